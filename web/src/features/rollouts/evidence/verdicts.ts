/** Labels and icons for the server's verdicts on data flow and analysis. The page evaluates nothing itself. */
import type { Wave } from "../../../api/api-types.ts";
import { number } from "../../../format/counts.ts";

export type WaveFlow = NonNullable<Wave["dataFlow"]>;
export type Check = NonNullable<Wave["analysis"]>[number];
/** `state` selects the icon and tone in `format/status.ts`. */
type Verdict = { state: "pending" | "running" | "succeeded" | "warning" | "failed" | "skipped"; text: string };

/** Most important first. One host that passed is enough for a wave, so that outranks missing evidence. */
const FLOW_STATES: Record<keyof WaveFlow["counts"] | "partlyUnknown", Verdict> = {
  regressed: { state: "failed", text: "regressed" },
  backend: { state: "warning", text: "in a backend outage" },
  unconfirmed: { state: "warning", text: "not passed" },
  suspect: { state: "warning", text: "being checked again" },
  checking: { state: "running", text: "being checked" },
  partlyUnknown: { state: "warning", text: "partly checked" },
  passed: { state: "succeeded", text: "passed" },
  no_evidence: { state: "warning", text: "unchecked" },
  unfinished: { state: "skipped", text: "unfinished" },
};

/** One entry for each state that has hosts, such as "3 passed". */
export function flowVerdicts({ counts: all, partlyUnknown = 0 }: WaveFlow): Verdict[] {
  const counts = { ...all, passed: all.passed - partlyUnknown, partlyUnknown };
  return (Object.keys(FLOW_STATES) as (keyof typeof FLOW_STATES)[])
    .filter((name) => counts[name] > 0)
    .map((name) => ({ state: FLOW_STATES[name].state, text: `${number(counts[name])} ${FLOW_STATES[name].text}` }));
}

export function flowVerdict(flow: WaveFlow): Verdict {
  const all = flowVerdicts(flow);
  return { state: all[0]?.state ?? "pending", text: all.map(({ text }) => text).join(", ") };
}

export const CHECK_STATES: Record<Check["state"], Verdict> = {
  pending: { state: "pending", text: "Not started" },
  running: { state: "running", text: "Measuring" },
  inconclusive: { state: "warning", text: "Inconclusive" },
  passed: { state: "succeeded", text: "Passed" },
  failed: { state: "failed", text: "Failed" },
  overridden: { state: "warning", text: "Overridden" },
  cancelled: { state: "skipped", text: "Cancelled" },
};
