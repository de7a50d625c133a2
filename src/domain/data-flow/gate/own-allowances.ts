/** The allowances that follow from one host's past: for the share of an accepted service, and for a repair. */
import { sumOf } from "../ledger.ts";
import type { GroupBaseline } from "../services/baseline.ts";
import type { Baseline, Level } from "./baseline.ts";
import type { FlowChange } from "./flow-change.ts";
import { ALMOST_ALL, allowanceFor, type Allowance, type FlowPolicy } from "./flow-policy.ts";

/** After this long, the lower traffic is the norm, and its return is growth. */
const REPAIR_MS = 14 * 86_400_000;

const levelsOf = ({ signals, takenMs: atMs = 0 }: Baseline): Level[] =>
  signals.flatMap(({ signal, receivers = [], exporters }) => [
    ...receivers.map(({ id, rate }): Level => ({ unit: "rate", signal, id, value: rate, atMs })),
    ...exporters.flatMap(({ id, volume }) =>
      (["items", "bytes"] as const).map((unit): Level => ({
        unit,
        signal,
        id,
        value: volume?.[unit]?.mean ?? 0,
        atMs,
      })),
    ),
  ]);

const isSame = (a: Level, b: Level): boolean => a.unit === b.unit && a.signal === b.signal && a.id === b.id;

/**
 * Adds the levels that the host had before its recent changes, where they were higher. A rate also varies with the time
 * of day, so it counts only if the last change is known to have `lowered` something.
 */
export function withFormerLevels(own: Baseline, earlier: Baseline, lowered: boolean, nowMs: number): Baseline {
  const present = levelsOf(own);
  const higher = [...(earlier.former ?? []), ...levelsOf(earlier).filter(({ unit }) => lowered || unit !== "rate")]
    .filter(
      (it) => nowMs - it.atMs < REPAIR_MS && it.value > 1.05 * (present.find((one) => isSame(it, one))?.value ?? 0),
    )
    .toSorted((a, b) => b.value - a.value);
  const former = higher.filter((it) => higher.find((one) => isSame(it, one)) === it);
  return former.length === 0 ? own : { ...own, former };
}

const repairsOf = (baseline: Baseline): Allowance[] =>
  (baseline.former ?? []).flatMap((it): Allowance | [] => {
    const at = { of: it.unit === "rate" ? "surge" : "growth", signal: it.signal, component: it.id } as const;
    const present = levelsOf(baseline).find((one) => isSame(it, one))?.value;
    if (present) return { ...at, drop: it.value / present - 1 };
    // A receiver that returns is compared with its whole signal.
    const rate = it.unit === "rate" && baseline.signals.find(({ signal }) => signal === it.signal)?.rate;
    return rate ? { ...at, drop: it.value / rate } : [];
  });

/** Whoever accepts the loss of a service accepts its part of the totals, up to that of its busiest minute. */
function sharesOf(group: GroupBaseline, policy: FlowPolicy, baseline: Baseline, change: FlowChange): Allowance[] {
  const { signal, services } = group;
  const lost = (key: "rate" | "peakRate"): number =>
    sumOf(services, (it) => it[key] * allowanceFor(policy, "service", signal, [it.name]));
  const [rate, peak] = [lost("rate"), lost("peakRate")];
  if (rate === 0) return [];
  const isAll =
    services.every((it) => allowanceFor(policy, "service", signal, [it.name]) >= 1) && group.unnamedRate === 0;
  const shareOf = (total: number): number =>
    isAll ? 1 : Math.min(ALMOST_ALL, peak / (Math.max(0, total - rate) + peak));
  const edited = baseline.signals
    .flatMap((it) => (it.signal === signal ? (it.receivers ?? []) : []))
    .filter(({ id }) => change.inputs.some((it) => it.signal === signal && it.isChanged && it.before?.id === id));
  return [
    ...group.exporters.map((component): Allowance => ({
      of: "delivery",
      signal,
      component,
      drop: shareOf(group.rate),
    })),
    ...edited.map((it): Allowance => ({ of: "rate", signal, component: it.id, drop: shareOf(it.rate) })),
  ];
}

export function policyFor(policy: FlowPolicy, baseline: Baseline, change: FlowChange): FlowPolicy {
  const groups = policy.allowances.some(({ of }) => of === "service") ? (baseline.services?.groups ?? []) : [];
  const own = [...repairsOf(baseline), ...groups.flatMap((it) => sharesOf(it, policy, baseline, change))];
  return own.length === 0 ? policy : { ...policy, allowances: [...policy.allowances, ...own] };
}
