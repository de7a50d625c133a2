/** The decisions of a rollout as they are stored, and the events that its Temporal history shows for them. */
import type { FailureClass } from "../brand.ts";
import type { Brief } from "../problems/brief.ts";
import type { Evaluation } from "../rollout/analysis/condition.ts";
import type { ControlName, ControlVia } from "../rollout/check-control.ts";
import type { Hold } from "../rollout/holds.ts";
import type { Direction, Ending, Phase, RolloutState, WaveState } from "../rollout/phases.ts";

export type DecidedHost = {
  name: string;
  phase: Phase;
  failureClass: FailureClass | "regressed" | null;
  /** From the data flow check, such as "stopped delivering logs". */
  harm: string | null;
  /** The headline of that check. Absent up to 0.5.0. */
  cause?: string | null;
  /** Redacted when the server received it. */
  error: string;
};
export type HostsDecision = {
  kind: "offer" | "failure" | "skip";
  /** The wave's name. Null for a rollback or a catch-up. */
  wave: string | null;
  direction: Direction;
  /** The hosts return to their last good version before they get the change. */
  isStepBack: boolean;
  /** What a catch-up offers, which differs between its hosts. */
  offered?: { version: string | null; hasConfig: boolean };
  count: number;
  /** The first few of the `count` hosts. */
  hosts: DecidedHost[];
};
export type MeasurementDecision = Pick<Evaluation, "outcome" | "message"> & {
  kind: "measurement";
  wave: string;
  check: string;
  provider: string;
  condition: string;
  /** A check measures until the rollout ends, so this can exceed `count`. */
  number: number;
  count: number;
};
export type ControlDecision = {
  kind: "control";
  control: ControlName;
  via: ControlVia;
  principal: string;
  claimed?: string | undefined;
  reason: string;
  wave?: string | undefined;
  /** Why the control had no effect. */
  refused?: string;
  /** Later decisions up to this ID are effects of this control. */
  untilId?: number;
};
export type VerdictDecision = {
  kind: "verdict";
  wave: string;
  hosts: string;
  /** Every host of the wave has succeeded. */
  isClean?: boolean;
  /** Hosts have failed, and none has succeeded. */
  hasFailed?: boolean;
  bakeMs: number | null;
  flow: string[];
};
export type Decision =
  | HostsDecision
  | MeasurementDecision
  | ControlDecision
  | VerdictDecision
  /** Updated hosts that had been down or unhealthy for a while when a user stopped the rollout. */
  | { kind: "stuck"; names: string[] }
  /**
   * What is wrong, and what to do. `isNamed`: the event before it has the headline. `isUnheld`: no hold shows it, so a
   * decision `resolved` follows when it ends.
   */
  | { kind: "problem"; problem: Brief; isNamed: boolean; isUnheld?: true }
  | { kind: "resolved"; headline: string }
  | { kind: "thaw"; freeze: string; reason: string; by: string | null }
  // Database triggers write the next four kinds.
  | { kind: "ending"; ending: Ending; by: string; reason: string }
  | { kind: "state"; from: RolloutState; to: RolloutState; reason: string }
  | { kind: "hold"; hold: Hold; isSet: boolean; by: string; reason: string; isAfterThreshold?: boolean | null }
  | { kind: "wave"; wave: string; from: WaveState; to: WaveState; size: number | null };

export type StoredDecision = { id: number; atMs: number; dueMs: number | null; topic: string | null; data: Decision };

/** The text of one event. It is plain text, not Markdown. */
export type Line = { summary: string; details?: string[]; isFailure?: true };
/** One event of a history. It stands for the decisions from `firstId` to `id`. */
export type StoryEvent = Line & {
  firstId: number;
  id: number;
  at: string;
  /** Its place on the timeline would mislead, so its label names its time. */
  isLate?: true;
};
/**
 * `lastId`: the rollout's latest decision, whether or not it has an event. `plan` is the first row of a workflow
 * run, and is set only for its first read.
 */
export type Story = { events: StoryEvent[]; lastId: number; plan?: Line & { at: string } };

export const NAMED_HOSTS = 10;

const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000];

/** An offer that the wave's own workflow shows, as an activity. */
export const isWaveOffer = (it: Decision): boolean => it.kind === "offer" && it.wave !== null && !it.isStepBack;

/**
 * Frequent decisions share a topic, and are reported at most once in `everyMs`. That bounds the history. The first of a
 * topic is reported at once, unless `firstWaits` is set.
 */
export function paceOf(it: Decision): { topic: string; everyMs: number; firstWaits?: boolean } | undefined {
  if ("hosts" in it && it.kind !== "verdict")
    return {
      topic: [it.kind, it.direction, it.wave, it.isStepBack, JSON.stringify(it.offered)].join(" "),
      everyMs: MINUTE_MS,
      firstWaits: isWaveOffer(it),
    };
  if (it.kind === "problem" && !it.isNamed) return { topic: it.kind, everyMs: MINUTE_MS };
  if (it.kind !== "measurement" || it.number <= Math.max(it.count, 10) || it.outcome === "failed") return undefined;
  return { topic: `${it.outcome} ${it.wave} ${it.check}`, everyMs: HOUR_MS };
}
