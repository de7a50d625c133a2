/** The entries of `dataFlow.expected` that grant allowances. It is the inverse of `declaredAllowances`. */
import type { GatePrediction } from "../../api-schemas/gate-prediction.ts";
import { largest, type Allowance } from "../gate/flow-policy.ts";

type Entry = GatePrediction["declarations"][number];

/** Leaves out what only `resume` can grant. */
export const declarationsFor = (fleet: string, allowances: readonly Allowance[]): Entry[] =>
  largest(allowances).flatMap(({ of, signal, component: id, drop }) => {
    if (id === undefined || signal === null) return [];
    const amount = `${Math.max(1, Math.round(drop * 100))}%`;
    const entries: Partial<Record<Allowance["of"], Omit<Entry, "fleet">>> = {
      delivery: { exporter: id, signal, drop: amount },
      growth: { exporter: id, signal, growth: amount },
      rate: { receiver: id, signal, drop: amount },
      service: { service: id, signal, drop: amount },
      queue: { exporter: id, signal, abandonState: true },
      offsets: { receiver: id, signal, abandonState: true },
      series: { exporter: id, signal, mergeSeries: true },
      split: { exporter: id, signal, splitTraces: true },
    };
    return entries[of] === undefined ? [] : { fleet, ...entries[of] };
  });
