/** Everything that the rules know of one host. */
import type { Baseline, SignalBaseline } from "../gate/baseline.ts";
import type { FlowCheck } from "../gate/flow-check.ts";
import { routesOf, type Route } from "../gate/routes.ts";
import { isLocalExporter } from "../components.ts";
import type { Totals } from "../ledger.ts";
import { queueState } from "../queue.ts";
import { SIGNALS } from "../summary.ts";
import { sourcesOf, type Given, type Source } from "./sources.ts";
import type { ServiceResult } from "../services/result.ts";

export type Scene = Given & {
  /** Traffic varies with the time of day. A `dated` baseline is too old for volumes, and an `old` one always was. */
  age: "current" | "dated" | "old";
  wave?: number;
  /** The part of the total up to the end of the latest outage or other firm failure. */
  excused?: Totals | undefined;
  /** Only the host under check has them. */
  services?: readonly ServiceResult[] | undefined;
  routes: readonly Route[];
  sources: readonly Source[];
};

/** The scene of the host under check. `untested`: the touched streams that no changed host has delivered. */
export type HostScene = Scene & {
  check: FlowCheck;
  untested: readonly string[] | "all";
  /** The number of comparison hosts. */
  others: number;
  changedMs: number;
  nowMs: number;
};

export function sceneOf(given: Omit<Scene, "routes" | "sources">): Scene {
  const { baseline, change, ledger } = given;
  const signals = [...baseline.signals, ...newSignals(baseline, ledger.total)];
  return {
    ...given,
    routes: signals.flatMap((of) => routesOf(of, ledger.total, change)),
    sources: baseline.signals.flatMap((of) => sourcesOf(of, given)),
  };
}

/** Empty baselines for the signals whose first traffic comes after the change. Their exporters are checked like new ones. */
export const newSignals = ({ signals }: Baseline, after: Totals): SignalBaseline[] =>
  SIGNALS.flatMap((signal) => {
    const { accepted, exporters } = after.signals[signal];
    const hasTraffic = accepted > 0 || [...exporters.values()].some((it) => queueState(it) !== "idle");
    if (!hasTraffic || signals.some((it) => it.signal === signal)) return [];
    const nothing = { rate: 0, minRate: 0, activeShare: 0, refusedShare: 0, filteredShare: 0, exporters: [] };
    const ignored = [...exporters.keys()].filter(isLocalExporter);
    return { signal, isNew: true, isDerived: accepted === 0, ignored, ...nothing };
  });
