/** Decides when a host of an ephemeral fleet has left. Times are Unix times in ms. */
import { durationMs } from "../gitops/duration.ts";
import type { Fleet } from "../gitops/kinds.ts";

/** Null if the fleet's hosts are not ephemeral. */
export const forgetAfterMsOf = ({ spec: { hosts } }: Fleet): number | null =>
  hosts?.ephemeral === true ? durationMs(hosts.forgetAfter ?? "5m") : null;

/** Long enough to reconnect to another replica. */
const SILENT_FOR_MS = 30_000;
/** The time that agents get to reconnect after a server outage, because they back off while it lasts. */
const RECONNECT_MS = 90_000;

/**
 * A host with no connected agent. Only the updater's disconnect message counts, because a supervisor also sends one at
 * each update.
 */
export type Absence = { sinceMs: number; hasUpdaterSaidGoodbye: boolean };

/** `outageMs`: when the server may last have been unreachable. */
export const hasLeft = ({ sinceMs, hasUpdaterSaidGoodbye }: Absence, outageMs: number, nowMs: number): boolean =>
  hasUpdaterSaidGoodbye || (nowMs - sinceMs >= SILENT_FOR_MS && nowMs - outageMs >= RECONNECT_MS);
