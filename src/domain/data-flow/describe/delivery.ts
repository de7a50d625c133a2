/** The sentences about findings that have lasted: a fleet's incident, and a host that stalls or is silent. */
import { instantText, lengthText } from "../../explain/explain-time.ts";
import { listText } from "../../plural.ts";
import type { Silence } from "../delivery/host-silence.ts";
import type { Loss } from "../delivery/watch-streams.ts";
import { blocked, findInReport, isSending } from "../rules/reports.ts";
import type { FlowReport } from "../summary.ts";
import { describeFinding } from "./findings.ts";

/** `error`: the exporter's own. Notifications leave it out. */
type Named = Omit<Loss, "sinceMs"> & { error?: string | undefined; processor?: string | undefined };
const MAX_NAMED = 4;

/** For example "exporter otlp fails to deliver traces and logs; no metrics arrive". */
export function lossesText(losses: readonly Named[]): string {
  const groups = [
    ...Map.groupBy(
      losses,
      ({ kind, exporter, share }) => `${kind} ${exporter} ${exporter === null && share !== undefined}`,
    ).values(),
  ];
  const parts = groups.map((group) => {
    const [signals, exporter] = [listText(group.map(({ signal }) => signal)), group[0]?.exporter];
    const share = Math.max(...group.map((it) => it.share ?? 1));
    const part = `about ${Math.round(100 * share)}% of the fleet`;
    const error = group.find((it) => it.error !== undefined)?.error;
    const processor = group.find((it) => it.processor !== undefined)?.processor;
    return {
      failing: `exporter ${exporter} fails to deliver ${share < 1 ? `${part}'s ` : ""}${signals}${error === undefined ? "" : ` (${error})`}`,
      collectors_down:
        share < 1 ? `the collectors of ${part} are down or unhealthy` : "all its collectors are offline or unhealthy",
      not_sending: `exporter ${exporter} is given no ${signals}${processor === undefined ? "" : ` (${processor} passes none on)`}`,
      not_receiving: share < 1 ? `no data arrives at ${part}` : `no ${signals} arrive at its receivers`,
    }[group[0]?.kind ?? "failing"];
  });
  return someOf(parts);
}

export function stoppedVerb(losses: readonly Named[]): string {
  if (losses.every(({ share }) => share !== undefined)) return "partly stopped delivering";
  if (losses.every(({ kind }) => kind === "collectors_down")) return "stopped reporting";
  return losses.every(({ kind }) => kind === "not_receiving") ? "stopped receiving" : "stopped delivering";
}

export const incidentText = (losses: readonly Named[]): string => `${stoppedVerb(losses)}: ${lossesText(losses)}`;

const CHECKS: Readonly<Record<Loss["kind"], string>> = {
  failing: "read the exporter's error with `myrctl logs`, and check the backend's address and credential",
  not_sending: "check the processors and connectors before the exporter, and whether the receivers refuse data",
  collectors_down: "see why with `myrctl explain agent HOST`, and check the hosts' connection to the server",
  not_receiving: "check the senders, and the receivers' addresses",
};

/** Pass `rollout` only if the loss is attributed to it and it can still be rolled back. */
export function incidentAdvice(fleet: string, losses: readonly Named[], rollout: number | null): string {
  const check = [...new Set(losses.map(({ kind }) => CHECKS[kind]))].join("; ");
  if (rollout === null) return check;
  return `the loss began within minutes of a change to that path by rollout ${rollout}. If that is the cause, run \`myrctl rollouts rollback ${fleet}/${rollout} --reason TEXT\`. Otherwise, ${check}`;
}

/** `report` is the latest report in which an exporter had data and sent none. */
export function stallText(report: FlowReport | undefined, sinceMs: number): string {
  const found = report === undefined ? [] : findInReport(report);
  const causes = blocked(found, "exporter").map((it) => describeFinding({ ...it, details: {} }));
  const what = found.some(isSending) ? "part of its data" : "data";
  return `not delivering ${what} since ${instantText(sinceMs)}${causes.length === 0 ? "" : `: ${someOf(causes)}`}`;
}

const someOf = (parts: readonly string[]): string =>
  [...parts.slice(0, MAX_NAMED), ...(parts.length > MAX_NAMED ? [`and ${parts.length - MAX_NAMED} more`] : [])].join(
    "; ",
  );

export function silenceText({ state, sinceMs, quietMs }: Silence): string {
  if (sinceMs === null) return `idle: it has received no data in ${lengthText(quietMs)} of reports`;
  const since = instantText(sinceMs);
  if (state === "stopped") return `not receiving data since ${since}`;
  return `idle since ${since}${state === "moved" ? ": other hosts of its fleet now receive its traffic" : ""}`;
}
