/** Turns the rows of a rollout's log into sentences. */
import { plural } from "../plural.ts";
export const LOG_KINDS = ["state", "hold", "wave", "control", "host"] as const;
export type LogKind = (typeof LOG_KINDS)[number];
type Data = Record<string, unknown>;

/** `by` is null for an automatic event. Missing fields, as in a row from another release, show as "?". */
export function describeLog(kind: LogKind, data: Data): { says: string; by: string | null } {
  return { says: SAYS[kind](data), by: kind === "hold" || kind === "control" ? textOf(data, "by") : null };
}

const SAYS: Record<LogKind, (data: Data) => string> = {
  state: (data) => {
    const reason = textOf(data, "reason");
    return `${textOf(data, "to") ?? "?"}${because(reason)}`;
  },
  hold: (data) =>
    data["isSet"] === true
      ? `paused (${textOf(data, "hold") ?? "?"})${because(textOf(data, "reason"))}`
      : `pause cleared (${textOf(data, "hold") ?? "?"})`,
  wave: (data) => {
    const size = data["size"];
    const of = typeof size === "number" && data["to"] === "running" ? `, ${plural(size, "host")}` : "";
    return `wave ${textOf(data, "wave") ?? "?"}: ${textOf(data, "to") ?? "?"}${of}`;
  },
  control: (data) => {
    const wave = textOf(data, "wave");
    const asked = `${textOf(data, "control") ?? "?"}${wave === null ? "" : ` wave ${wave}`}`;
    const claimed = textOf(data, "claimed");
    const who = `${textOf(data, "by") ?? "?"}${claimed === null ? "" : ` (unverified sender: ${claimed})`}`;
    if (data["outcome"] === "refused")
      return `${who}: ${asked} refused${because(textOf(data, "because") ?? textOf(data, "code"))}`;
    const kept = data["changed"] === false ? " (no change)" : "";
    return `${who}: ${asked}${kept}${because(textOf(data, "reason"))}`;
  },
  host: (data) => {
    const failed = textOf(data, "failureClass") ?? textOf(data, "code");
    const error = textOf(data, "error");
    const back = data["direction"] === "back" ? " in the rollback" : "";
    return `${textOf(data, "host") ?? "?"} ${textOf(data, "phase") ?? "?"}${back}${failed === null ? "" : ` (${failed})`}${because(error)}`;
  },
};

const textOf = (data: Data, key: string): string | null => {
  const value = data[key];
  return typeof value === "string" && value !== "" ? value : null;
};
const because = (reason: string | null): string => (reason === null ? "" : `: ${reason}`);
