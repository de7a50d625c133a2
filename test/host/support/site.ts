/** What the global setup provides, as the test files see it. */
import { inject } from "vitest";
import type { Site } from "./setup.ts";

/** For `describe.skipIf`. Under CI=true the global setup fails instead. */
export const cannotBoot = inject("site") === null;

export function site(): Site {
  const provided = inject("site");
  if (provided === null) throw new Error("no host can boot here: use describe.skipIf(cannotBoot)");
  return provided;
}
