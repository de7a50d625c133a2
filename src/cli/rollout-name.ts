/** Parses a rollout name: `FLEET/N` or `FLEET#N`. */
import { UsageError } from "./usage-error.ts";

/** Returns the API path parameters for a rollout name. Throws `UsageError`. */
export function rolloutPath(name: string): { fleet: string; n: number } {
  const [, fleet, n] = /^([a-z0-9][a-z0-9-]{0,62})[/#](\d{1,9})$/.exec(name) ?? [];
  if (fleet === undefined || n === undefined)
    throw new UsageError(`invalid rollout name ${name}: use FLEET/N, for example demo/3`);
  return { fleet, n: Number(n) };
}
