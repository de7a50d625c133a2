/** The state of a wave's analysis checks, how a measurement changes it, and what it means for the wave. */
import type { GateVerdict } from "../verdict.ts";
import type { FrozenCheck } from "./checks.ts";
import type { Evaluation } from "./condition.ts";

export type Measurement = Evaluation & { at: string };
export type StartedCheck = FrozenCheck & {
  /** `inconclusive` holds the rollout. A check measures until the rollout ends, unless it is `failed` or `overridden`. */
  state: "running" | "inconclusive" | "passed" | "failed" | "overridden";
  /** When the next measurement is due. It also identifies that measurement, so that none counts twice. */
  dueMs: number | null;
  passed: number;
  failed: number;
  /** The sequence numbers of the failures among the last `count` conclusive measurements. Absent in rows from 0.2.0. */
  recentFailures?: number[];
  /** The number of consecutive inconclusive measurements. */
  inconclusive: number;
  /** The latest measurements, oldest first. */
  measurements: Measurement[];
};

export const KEPT_MEASUREMENTS = 10;

export const startCheck = (check: FrozenCheck, nowMs: number): StartedCheck => ({
  ...check,
  state: "running",
  dueMs: nowMs + check.initialDelayMs,
  passed: 0,
  failed: 0,
  inconclusive: 0,
  measurements: [],
});

/** An inconclusive measurement does not count toward `count`. */
export function addMeasurement(check: StartedCheck, measurement: Measurement, nowMs: number): StartedCheck {
  const { outcome } = measurement;
  const counted = {
    ...check,
    passed: check.passed + Number(outcome === "passed"),
    failed: check.failed + Number(outcome === "failed"),
    inconclusive: outcome === "inconclusive" ? check.inconclusive + 1 : 0,
    measurements: [...check.measurements, measurement].slice(-KEPT_MEASUREMENTS),
  };
  const taken = takenOf(counted);
  const earlier = check.recentFailures ?? Array.from({ length: check.failed }, (_, at) => at + 1);
  counted.recentFailures = [...earlier, ...(outcome === "failed" ? [taken] : [])].filter(
    (at) => at > taken - check.count,
  );
  if (counted.recentFailures.length > check.failureLimit) return { ...counted, state: "failed", dueMs: null };
  const state =
    counted.inconclusive > check.inconclusiveLimit ? "inconclusive" : taken >= check.count ? "passed" : "running";
  // Workers' clocks differ, and the time must never repeat.
  return { ...counted, state, dueMs: Math.max(nowMs, check.dueMs ?? 0) + check.intervalMs };
}

export const takenOf = ({ passed, failed }: Pick<StartedCheck, "passed" | "failed">): number => passed + failed;
export const isHolding = ({ state }: StartedCheck): boolean => state === "failed" || state === "inconclusive";

/** The hold is lifted automatically once the provider gives a usable result. */
export const mayRecover = (checks: readonly StartedCheck[]): boolean =>
  checks.some(isHolding) && checks.every(({ state }) => state !== "failed");

/** `resume` overrides only the checks that hold the rollout. The others must still pass. */
export const overrideChecks = (checks: readonly StartedCheck[]): StartedCheck[] =>
  checks.map((check) => (isHolding(check) ? { ...check, state: "overridden", dueMs: null } : check));

/** Longer than a query may take. A check that is overdue by more has no current result. */
const OVERDUE_MS = 90_000;

export function analysisVerdict(checks: readonly StartedCheck[], nowMs: number): GateVerdict {
  const holding = checks.filter(isHolding);
  if (holding.length > 0) return { is: "hold", reason: describeChecks(holding) };
  const isOpen = checks.some(({ state, dueMs }) => state === "running" || (dueMs ?? Infinity) < nowMs - OVERDUE_MS);
  return isOpen ? { is: "wait", untilMs: null } : { is: "pass" };
}

export function nextDueMs(checks: readonly StartedCheck[]): number | null {
  const moments = checks.flatMap(({ dueMs }) => dueMs ?? []);
  return moments.length === 0 ? null : Math.min(...moments);
}

const MAX_DESCRIBED = 3;

/** Names the checks that failed or are inconclusive, failures first, each with its last measurement. */
export function describeChecks(checks: readonly StartedCheck[]): string {
  const parts = checks
    .toSorted((a, b) => Number(b.state === "failed") - Number(a.state === "failed"))
    .map(({ name, state, measurements }) => {
      const verb = state === "failed" ? "failed" : "is inconclusive";
      return `check ${name} ${verb}: ${measurements.at(-1)?.message ?? ""}`;
    });
  const more = parts.length > MAX_DESCRIBED ? [`${parts.length - MAX_DESCRIBED} more`] : [];
  return [...parts.slice(0, MAX_DESCRIBED), ...more].join("; ");
}

/** The reason and next step of a wave whose checks are measuring. Undefined when none is. */
export function describeMeasuring(
  wave: string,
  checks: readonly StartedCheck[],
): { reason: string; next: { what: string; atMs: number | null } } | undefined {
  const open = checks.filter(({ state }) => state === "running");
  const atMs = nextDueMs(open);
  const due = open.find(({ dueMs }) => atMs !== null && dueMs === atMs);
  if (due === undefined) return undefined;

  const names = open.slice(0, MAX_DESCRIBED).map((check) => `${check.name} (${takenOf(check)} of ${check.count})`);
  return {
    reason: `wave ${wave} is waiting for analysis: ${names.join(", ")}${open.length > MAX_DESCRIBED ? ", …" : ""}`,
    next: { what: `analysis check ${due.name} takes measurement ${takenOf(due) + 1} of ${due.count}`, atMs },
  };
}
