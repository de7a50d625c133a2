/** Why some hosts of a fleet lack their desired version or configuration. */
import { plural } from "../plural.ts";
import { isTargetCode, textOfCode } from "./explain-advice.ts";

const CAUSES = {
  credential: "cannot connect with a revoked or expired credential",
  offline: "offline",
  render_failed: "the configuration does not render",
  updating: "an update is in progress",
  waiting: "waiting for a rollout or catch-up",
  skipped: "skipped",
  failed: "the last update did not succeed",
  unplanned: "no update is planned yet",
} as const;
export type GapCause = keyof typeof CAUSES;
export const GAP_CAUSES = Object.keys(CAUSES) as GapCause[];

/** `code` and `note` describe the host `example`. They come from the planner, the attempt or the rollout. */
export type Gap = { cause: GapCause; hosts: number; example: string; code: string | null; note: string };

const MAX_DETAIL_CHARS = 200;

export function gapText({ cause, hosts, example, code, note }: Gap): string {
  const full = note === "" && code !== null && isTargetCode(code) ? textOfCode(code, "").says : note;
  const detail = full.length > MAX_DETAIL_CHARS ? `${full.slice(0, MAX_DETAIL_CHARS).toWellFormed()}…` : full;
  const who = `${plural(hosts, "host")} (${hosts === 1 ? "" : "such as "}${example})`;
  return `${who}: ${CAUSES[cause]}${detail === "" ? "" : `: ${detail}`}`;
}
