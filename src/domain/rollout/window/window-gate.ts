/**
 * Whether forward offers may be made now: inside a maintenance window and, with `finishInWindow`, early enough that a
 * host is expected to finish in it. Offers, the rollout state and the plan share this answer.
 */
import { expectedHostMs, type Measured } from "../plan/estimate-host.ts";
import type { Frozen } from "../freeze.ts";
import type { FrozenPolicy } from "../policy.ts";
import { spansFrom, type Span } from "./windows.ts";

export type WindowRules = Pick<FrozenPolicy, "healthWaitMs" | "windows" | "finishInWindow">;
/** The expected time per host, and the number of finished hosts that the estimate is based on. */
export type Need = { ms: number; hosts: number };
/** What the maintenance windows alone allow. */
export type WindowVerdict =
  /** `untilMs` is when the gate closes, or null if it never does. */
  | { open: true; untilMs: number | null }
  /** Outside all windows. `opensMs` is null if none opens within two weeks. */
  | { open: false; why: "closed"; opensMs: number | null }
  /** Inside a window, but a host that started now would not finish before it closes. */
  | { open: false; why: "too_late"; opensMs: number; closesMs: number; need: Need }
  /** No window in the next two weeks is long enough for one host. */
  | { open: false; why: "never_fits"; opensMs: null; longestMs: number; need: Need };
/** `opensMs` is when the freeze ends and the windows apply again. It is null if an operator must lift the freeze. */
export type FrozenGate = { open: false; why: "frozen"; opensMs: number | null; frozen: Frozen };
export type WindowGate = WindowVerdict | FrozenGate;
export type ClosedGate = Extract<WindowVerdict, { open: false }>;
/** A closed gate that opens without any action on the rollout. */
export type WaitingGate = Exclude<ClosedGate, { why: "never_fits" }> | FrozenGate;

export const frozenGate = (frozen: Frozen): FrozenGate => ({
  open: false,
  why: "frozen",
  opensMs: frozen.endsMs,
  frozen,
});

/** Allows for scheduling delay, so that a host that needs the whole window can still start when it opens. */
const GRACE_MS = 60_000;

/** `measured`: what hosts of this rollout took so far. */
export function evaluateWindow(policy: WindowRules, measured: Measured, nowMs: number): WindowVerdict {
  if (policy.windows.length === 0) return { open: true, untilMs: null };
  const needMs = policy.finishInWindow === true ? expectedHostMs(policy, measured) : 0;
  const need = { ms: needMs, hosts: measured.p90Ms === null ? 0 : measured.hosts };
  const spans = spansFrom(policy.windows, nowMs);
  const [first] = spans;
  const usable = spans.find((span) => nowMs < lastStart(span, needMs));
  if (first === undefined) return { open: false, why: "closed", opensMs: null };
  if (usable === undefined) {
    const longestMs = Math.max(...spans.map(({ fromMs, toMs }) => toMs - fromMs));
    return { open: false, why: "never_fits", opensMs: null, longestMs, need };
  }
  if (usable.fromMs <= nowMs) return { open: true, untilMs: lastStart(usable, needMs) };
  const opensMs = usable.fromMs;
  return first.fromMs <= nowMs
    ? { open: false, why: "too_late", opensMs, closesMs: first.toMs, need }
    : { open: false, why: "closed", opensMs };
}

/** The time before which a host must start in order to finish within this window. */
function lastStart({ fromMs, toMs }: Span, needMs: number): number {
  if (toMs - fromMs < needMs) return Number.NEGATIVE_INFINITY;
  return Math.min(toMs, Math.max(toMs - needMs, fromMs + GRACE_MS));
}
