/** The summaries of a rollout's own steps and waits. */
import { printableName } from "../explain/describe-headline.ts";
import { countHosts, describeHosts, shownState, type Counted } from "../explain/rollout-status.ts";
import { formatTime } from "../format-time.ts";
import { plural } from "../plural.ts";
import type { Next } from "../rollout/decide.ts";
import { isFinalPhase, type Direction, type FinalState, type Phase, type WaveState } from "../rollout/phases.ts";
import { describeVersions } from "./describe-plan.ts";

type Shown = {
  hasDataFlow?: boolean;
  healthWait?: string;
  next: { what: string; at: string | null } | null;
  waves: readonly ({ k: number; name: string; state: WaveState; size?: number | null } & Partial<Counted>)[];
  control: { updated: number };
  rollbackVersions?: readonly string[];
};

export const waveName = ({ waves }: Shown, k: number): string =>
  waves.find((it) => it.k === k)?.name ?? `wave ${k + 1}`;

export type ChosenHosts = { k: number; names: string[] };
/** `hosts`: the names of the wave's first hosts, for its details. `only`: the name of its only host. */
export type StepText = { summary: string; hosts?: string; only?: string };

const NAMES_CHARS = 50;

export function describeWave(view: Shown, k: number, chosen?: ChosenHosts): StepText {
  const { size, state, counts = {} } = view.waves.find((it) => it.k === k) ?? {};
  const names = chosen?.k === k ? chosen.names.map(printableName) : [];
  const [listed, others] = [names.join(", "), (size ?? 0) - names.length];
  const isNamed = names.length > 0 && others === 0 && listed.length <= NAMES_CHARS;
  const counted = size == null ? "its hosts" : plural(size, "host");
  // A wave that is resumed without a retry may have no host left.
  const phases = Object.keys(counts) as Phase[];
  const isOver = state === "running" && phases.length > 0 && phases.every(isFinalPhase);
  const what = isOver
    ? "no host is left to update"
    : `${state === "baking" ? "watch" : "update"} ${isNamed ? listed : counted}`;
  return {
    summary: `${waveName(view, k)}: ${what} (wave ${k + 1} of ${view.waves.length})`,
    ...(names.length > 0 && { hosts: others > 0 ? `${listed} and ${others} more` : listed }),
    ...(isNamed && size === 1 && { only: listed }),
  };
}

/** Any other end is followed by an event with its reason. */
export const describeEnd = (view: Counted, outcome: FinalState): string =>
  `end: ${shownState({ ...view, state: outcome })}${outcome === "succeeded" ? ` (${describeHosts(countHosts(view), true) || "no hosts"})` : ""}`;

export function describeRollback({ control, rollbackVersions = [] }: Shown): string {
  if (control.updated === 0) return "roll back: no host is left with the change";
  const target = rollbackVersions.length === 0 ? "the previous state" : describeVersions(rollbackVersions);
  return `roll back ${plural(control.updated, "host")} to ${target}`;
}

export function describeHealthWait({ hasDataFlow, healthWait }: Shown, direction: Direction): string {
  const length = healthWait === undefined ? "" : ` (${healthWait})`;
  return `wait for health${length}${hasDataFlow === true && direction === "forward" ? " and data flow" : ""}`;
}

export const describeApprovalWait = (wave: string, size: number | null | undefined): string =>
  `waiting for approval of wave ${wave}${size == null ? "" : ` (${plural(size, "host")})`}`;

export function describeWait({ waves, next: shown }: Shown, next: Extract<Next, { do: "wait" }>): string {
  const until = shown?.at == null ? "" : `, until ${formatTime(shown.at)}`;
  const wave = waves.find(({ state }) => state === "waiting_approval");
  if (next.for === "approval" && wave !== undefined) return describeApprovalWait(wave.name, wave.size) + until;
  return next.for !== "hosts"
    ? `waiting until ${shown?.what ?? "it may continue"}`
    : `waiting for ${next.what}${until}`;
}
