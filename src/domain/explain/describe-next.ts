/**
 * A rollout as Markdown for its workflow's details in the Temporal UI: the state and its reason, who decided what, and
 * what comes next. Text from users is escaped.
 */
import { escapeMarkdown as text } from "../escape-markdown.ts";
import { formatTime } from "../format-time.ts";
import { causeText, type Brief } from "../problems/brief.ts";
import { HOLDS, type Attribution, type Holds } from "../rollout/holds.ts";
import type { ApprovalEntry } from "../rollout/check-control.ts";
import { isFinalState, type Ending, type RolloutState, type WaveState } from "../rollout/phases.ts";
import {
  countHosts,
  describeHosts,
  describeTotal,
  shownState,
  substateSuffix,
  type Counted,
  type StatusFacts,
} from "./rollout-status.ts";
import type { Approval } from "../rollout/policy.ts";

type DescribedWave = Partial<Counted> & {
  k: number;
  name: string;
  approval: Approval;
  state: WaveState;
  /** The number of hosts, which is known only once the wave has started. */
  size?: number | null;
  /** Text lines that describe the wave's data flow. */
  flow?: readonly string[];
};
export type Described = StatusFacts & {
  fleet: string;
  n: number;
  version: string | null;
  commit: string;
  run: number;
  state: RolloutState;
  reason: string;
  next: { what: string; at: string | null } | null;
  problem?: Brief;
  holds: Holds;
  ending: Ending | null;
  endedBy?: Attribution | null;
  approvals: Record<string, ApprovalEntry[]>;
  total: number;
  waves: readonly DescribedWave[];
  /** When the rows were read. */
  readAt?: string;
};

export function describeNext(it: Described): string {
  const { fleet, n, state, reason, next, commit, run, readAt, problem } = it;
  const what = n === 0 ? "catch-up" : `rollout ${n}`;
  const waiting =
    next === null ? [] : [`**Next:** ${text(next.what)}${next.at === null ? "" : `, at ${time(next.at)}`}`];
  const again = run > 1 ? `, run ${run}` : "";
  const moves = isFinalState(state) ? "." : "; host counts may have changed since.";
  const read = readAt === undefined ? "" : ` As of ${time(readAt)}${moves}`;
  return [
    `### Fleet ${text(fleet)}, ${what} → ${targetText(it.version)}`,
    `**${shownState(it)}**${substateSuffix(it)}: ${text(problem ? causeText(problem) : reason) || "…"}`,
    ...(problem ? [nextStep(problem)] : waiting),
    ...held(it),
    ...asked(it),
    ...approved(it),
    `**Hosts:** ${describeTotal(it, isFinalState(state))}`,
    ...(it.waves.length === 0
      ? []
      : [it.waves.map((wave) => waveText(n === 0 ? { ...wave, size: null } : wave, it)).join("\n")]),
    `Commit \`${commit.slice(0, 12)}\`${again}.${read}`,
    `For the current state and the available controls, run \`myrctl rollouts show ${fleet}/${n}\`.`,
  ].join("\n\n");
}

/** Outside a code span, the Temporal UI turns the two hyphens of a flag into a dash. */
const nextStep = ({ action }: Brief): string =>
  `**Next step:** ${text(action.text)}${action.command === null ? "" : `: \`${action.command.replaceAll(/[`\n]/g, "")}\``}`;

export const targetText = (version: string | null): string => (version === null ? "configuration" : `v${version}`);

const held = ({ holds }: Described): string[] =>
  HOLDS.flatMap((hold) => {
    const entry = holds[hold];
    return entry === undefined ? [] : [`**Paused** (\`${hold}\`) ${entryText(entry)}`];
  });

const asked = ({ ending, endedBy = null }: Described): string[] =>
  ending === null || endedBy === null ? [] : [`**End requested** (\`${ending}\`) ${entryText(endedBy)}`];

const approved = ({ waves, approvals }: Described): string[] =>
  waves.flatMap(({ k, name }) =>
    (approvals[String(k)] ?? []).map(
      ({ principal, at, reason }) => `**Approved** wave ${text(name)} ${entryText({ by: principal, at, reason })}`,
    ),
  );

const entryText = ({ by, at, reason }: Attribution): string =>
  `by ${text(by)} at ${time(at)}: ${reason === "" ? "no reason given" : text(reason)}`;

function waveText(
  { k, name, approval, state, size, counts = {}, flow = [], ...wave }: DescribedWave,
  { approvals, state: overall }: Described,
): string {
  const given = (approvals[String(k)] ?? []).length;
  const needs = approval === "two_person" ? 2 : 1;
  const gate = approval === "none" ? "" : `, approvals ${Math.min(given, needs)} of ${needs}`;
  const hosts = size === undefined || size === null ? "" : `, ${size} ${size === 1 ? "host" : "hosts"}`;
  const lines = flow.map((line, at) => `. ${at === 0 ? "Data flow: " : ""}${text(line)}`);
  const outcomes = describeHosts(countHosts({ ...wave, counts }), isFinalState(overall));
  return `${k + 1}. ${text(name)}: \`${state}\`${gate}${hosts}${outcomes === "" ? "" : `: ${outcomes}`}${lines.join("")}`;
}

const time = (iso: string): string => (iso === "" ? "an unknown time" : formatTime(iso));
