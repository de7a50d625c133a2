/**
 * Checks demo hosts from their logs and disks. A host on which nothing was killed must reach the goal. One that was
 * killed during its update may keep its previous state, because an interrupted attempt fails. Also checks freezes.
 */
import { REMOTE_CONFIG_STATUS } from "../../src/protocol/messages.ts";
import { UNDER_WAY_MS, type Span } from "../rollout/check.ts";
import type { Goal } from "../rollout/plan.ts";

/** A line of the updater's or supervisor's log. `at` is a `performance.now()` time. */
export type LogLine = { at: number; msg: string; version?: string; status?: string | number };
export type HostStory = {
  host: string;
  before: Goal;
  after: Goal;
  /** Oldest first. */
  lines: readonly LogLine[];
  /** When its updater or its supervisor was killed. */
  killedAt: number | undefined;
};

const isStep = ({ msg, status }: LogLine, step: string): boolean => msg === "attempt" && status === step;
const isConfig = ({ msg }: LogLine): boolean => msg === "remote configuration status";
export const isBeginning = (line: LogLine): boolean => isStep(line, "downloading") || isConfig(line);
const isEnd = (line: LogLine): boolean =>
  isStep(line, "succeeded") || (isConfig(line) && line.status === REMOTE_CONFIG_STATUS.applied);

export const isAt = (state: Goal, goal: Goal): boolean =>
  state.version === goal.version && state.config === goal.config;

/** Whether the kill came after the update began. An earlier kill must not cause a failure. */
export const wasHit = ({ lines, killedAt }: HostStory): boolean =>
  killedAt !== undefined && lines.some((line) => isBeginning(line) && line.at <= killedAt);

/** Returns one message per violation. */
export function aboutRealHost(story: HostStory, goal: Goal): string[] {
  const { host, before, after, lines } = story;
  const swaps = lines.filter((line) => isStep(line, "restarting") && line.version === goal.version).length;
  const ran = lines.filter(({ msg }) => msg === "collector described").map(({ version }) => version);
  const foreign = [...ran, after.version].filter((version) => version !== before.version && version !== goal.version);
  const hasBegun = lines.some(isBeginning);
  const rules: [isBroken: boolean, complaint: string][] = [
    [swaps > 1, `was updated to ${goal.version} ${swaps} times`],
    [foreign.length > 0, `ran ${foreign.join(", ")}, outside the plan`],
    [
      after.config !== before.config && after.config !== goal.config,
      `has configuration ${after.config}, outside the plan`,
    ],
    [!hasBegun && !isAt(before, goal), "was forgotten"],
    [hasBegun && isAt(before, goal), "began something, and nothing changes for it"],
    [!wasHit(story) && !isAt(after, goal), `ended on ${after.version} with configuration ${after.config}`],
  ];
  return rules.flatMap(([isBroken, complaint]) => (isBroken ? [`${host} ${complaint}`] : []));
}

/**
 * When the host was certainly in flight; empty if it began no update. A kill ends the span, as the attempt may then
 * fail.
 */
export function spanOf(story: HostStory, healthWaitMs: number): Span[] {
  const { host, lines, killedAt = Infinity } = story;
  const from = lines.find(isBeginning)?.at;
  const to = (lines.findLast(isEnd)?.at ?? Infinity) + healthWaitMs;
  return from === undefined ? [] : [{ host, from, to: wasHit(story) ? Math.min(to, killedAt) : to }];
}

/** A freeze, from the server's confirmation until just before the request to lift it. */
export type Freeze = { answeredAt: number; liftedAt: number };
/** `isExempt`: a first configuration, or part of a revert. */
export type SentOffer = { host: string; attempt: string; at: number; isExempt: boolean };

/** Tolerance for the server's timestamps, which come from another clock and are rounded to milliseconds. */
const CLOCK_MS = 5;

/**
 * No update may start during a freeze. The server's recorded offers are checked strictly, and the hosts' own start
 * times with an allowance for offers in transit. The second offer of an update that has already begun is allowed.
 */
export function aboutFreezes(
  freezes: readonly Freeze[],
  offers: readonly SentOffer[],
  spans: readonly Span[],
): string[] {
  const forward = offers.filter(({ isExempt }) => !isExempt).toSorted((a, b) => a.at - b.at);
  const updates = Map.groupBy(forward, ({ host, attempt }) => `${host} ${attempt}`);
  const firsts = Array.from(updates.values()).flatMap((parts) => parts.slice(0, 1));
  return freezes.flatMap(({ answeredAt, liftedAt }) => [
    ...firsts
      .filter(({ at }) => at > answeredAt + CLOCK_MS && at < liftedAt - CLOCK_MS)
      .map(({ host, at }) => `${host} was sent an offer ${(at - answeredAt).toFixed(0)} ms into a freeze`),
    ...spans
      .filter(({ from }) => from > answeredAt + UNDER_WAY_MS && from < liftedAt)
      .map(({ host, from }) => `${host} began an update ${(from - answeredAt).toFixed(0)} ms into a freeze`),
  ]);
}
