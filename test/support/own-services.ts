import { inject } from "vitest";
import type { ServiceAddresses } from "./setup/services.ts";

/** The servers of the worker that this test file runs in: nobody else asks them while it does. */
export function ownServices(): ServiceAddresses {
  const worker = Number(process.env["VITEST_POOL_ID"]);
  const own = inject("services")[worker - 1];
  if (own === undefined) throw new Error(`no servers were started for worker ${worker}`);
  return own;
}
