/** When a host of an ephemeral fleet has left. Times in ms since 1970. */
import { durationMs } from "../gitops/duration.ts";
import type { Fleet } from "../gitops/kinds.ts";

/** Null: the fleet's hosts are not ephemeral. */
export const forgetAfterMsOf = ({ spec: { hosts } }: Fleet): number | null =>
  hosts?.ephemeral === true ? durationMs(hosts.forgetAfter ?? "5m") : null;

/** Long enough to reconnect to another replica. */
const SILENT_FOR_MS = 30_000;
/** Agents back off while the server is unreachable. */
const RECONNECT_MS = 90_000;

/** A host with no connected agent. A supervisor also says goodbye at each update, so only the updater's goodbye counts. */
export type Absence = { sinceMs: number; hasUpdaterSaidGoodbye: boolean };

/** `outageMs`: when the server may last have been unreachable. */
export const hasLeft = ({ sinceMs, hasUpdaterSaidGoodbye }: Absence, outageMs: number, nowMs: number): boolean =>
  hasUpdaterSaidGoodbye || (nowMs - sinceMs >= SILENT_FOR_MS && nowMs - outageMs >= RECONNECT_MS);
