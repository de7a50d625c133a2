/** A log of what happens to simulated hosts, for checking a server without reading its database. */
import type { AttemptOutcome } from "../domain/updater/attempt.ts";

export type HostEvent =
  /** A package offer arrived. Repeated offers are recorded too. */
  | { what: "offer"; version: string }
  | { what: "begun"; version: string }
  /** From here on an attempt cannot be withdrawn. */
  | { what: "stopping"; version: string }
  | { what: "ended"; version: string; outcome: AttemptOutcome }
  /** A configuration arrived that the host does not have yet. */
  | { what: "config"; hash: string }
  | { what: "config_ended"; hash: string; applied: boolean }
  | { what: "health"; healthy: boolean };
export type JournalEntry = HostEvent & {
  /** The `performance.now()` time, in milliseconds. */
  at: number;
  host: string;
};
