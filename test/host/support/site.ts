/** What the global setup provides, as the test files see it. */
import { inject } from "vitest";
import type { Site } from "./setup.ts";

let provided = process.env["VITEST"] === undefined ? null : inject("site");

/** For `describe.skipIf`. Under CI=true the global setup fails instead. */
export const cannotBoot = provided === null;

/** For a benchmark, which has no global setup. */
export const useSite = (opened: Site): void => void (provided = opened);

export function site(): Site {
  if (provided === null) throw new Error("no host can boot here: use describe.skipIf(cannotBoot)");
  return provided;
}
