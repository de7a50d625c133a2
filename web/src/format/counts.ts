/** Phases of targets, and formats for counts. */
import type { Counts, Phase, RolloutState } from "../api/api-types.ts";

/** In the order of an attempt. The type requires every phase of the API. */
const ORDER: Record<Phase, "waiting" | "in flight" | "ended"> = {
  pending: "waiting",
  offered: "in flight",
  downloading: "in flight",
  verifying: "in flight",
  installing: "in flight",
  restarting: "in flight",
  health_check: "in flight",
  rolling_back: "in flight",
  applying: "in flight",
  health_wait: "in flight",
  succeeded: "ended",
  failed: "ended",
  rolled_back: "ended",
  cancelled: "ended",
};
export const PHASES = Object.keys(ORDER) as Phase[];
export const isPhase = (text: string): text is Phase => Object.hasOwn(ORDER, text);

const FINAL: Record<RolloutState, boolean> = {
  preparing: false,
  waiting_window: false,
  waiting_approval: false,
  running: false,
  baking: false,
  paused: false,
  rolling_back: false,
  succeeded: true,
  failed: true,
  aborted: true,
  rolled_back: true,
  superseded: true,
};
export const isFinal = ({ state }: { state: RolloutState }): boolean => FINAL[state];

const sum = (counts: Counts, phases: readonly Phase[]): number =>
  phases.reduce((total, phase) => total + (counts[phase] ?? 0), 0);
export const IN_FLIGHT = PHASES.filter((phase) => ORDER[phase] === "in flight");
export const totalOf = (counts: Counts): number => sum(counts, PHASES);

const GROUPED = new Intl.NumberFormat("en-US");
export const number = (value: number): string => GROUPED.format(value);
export const plural = (count: number, one: string, many = `${one}s`): string =>
  `${number(count)} ${count === 1 ? one : many}`;
