/** Turns the results for a host's services into one finding for each signal and kind of loss. */
import { COLLECTOR, type Details } from "../../finding.ts";
import { sumOf } from "../../ledger.ts";
import { hasLostCounts } from "./outlets.ts";
import { allowanceOf, lostOf, type ServiceResult, type ServiceState } from "../../services/result.ts";
import { SIGNALS } from "../../summary.ts";
import { outright, type Gap, type Gauge } from "../rule.ts";
import type { HostScene, Scene } from "../scene.ts";
import { MAX_NAMED } from "../../../plural.ts";

const detailsOf = (own: readonly ServiceResult[]): Details => ({
  services: {
    names: own.slice(0, MAX_NAMED).map((it) => it.name),
    count: own.length,
    exporter: own.find((it) => it.exporter !== undefined)?.exporter,
  },
  rateBefore: sumOf(own, (it) => it.before ?? 0),
  ...(own.some((it) => it.mayHaveLeft) && { because: "shifted" }),
  ...(own.every((it) => it.goneMs !== undefined) && { because: own.every((it) => it.isBack) ? "is_back" : "vanished" }),
});

export const lostServices =
  (state: ServiceState, basis: ServiceResult["basis"]) =>
  ({ services }: Scene): Gauge[] =>
    (services === undefined ? [] : SIGNALS).map((signal) => {
      const own = services?.filter((it) => it.signal === signal && it.state === state && it.basis === basis) ?? [];
      return {
        site: { ...COLLECTOR, signal },
        measure: ({ ms }) => {
          // A finding ends only with a measure above 0.
          const items = (key: "before" | "after"): number =>
            own.length === 0 ? 1 : (sumOf(own, (it) => it[key] ?? 0) * ms) / 1000;
          return outright(own.length > 0, {
            offered: items("before"),
            expected: items("before"),
            measured: items("after"),
          });
        },
        explain: ({ total }) => {
          const beganMs = Math.min(...own.map((it) => it.seenMs ?? total.endMs - total.ms));
          return { details: { ...detailsOf(own), beganMs }, allowances: lostOf(own).map(allowanceOf) };
        },
      };
    });

export function unseenServices({ services = [], ledger, check, policy, nowMs }: HostScene): Gap[] {
  const unseen = services.filter(({ state }) => state === "awaited" || state === "unknown");
  if (unseen.length > 0 && hasLostCounts(ledger)) {
    const untilMs = (check.fromMs ?? nowMs) + policy.maxWaitMs;
    return [{ site: COLLECTOR, details: { because: "stopped" }, untilMs, action: "await" }];
  }
  if (unseen.length > 0 && ledger.sum?.services === undefined)
    return [{ site: COLLECTOR, details: { because: "turned_off" }, action: "none" }];
  return [...Map.groupBy(unseen, (it) => it.signal)].map(([signal, own]) => {
    const all = own.filter(({ state }) => state === "awaited");
    const awaited = all.some((it) => it.goneMs !== undefined) ? all.filter((it) => it.goneMs !== undefined) : all;
    const site = { ...COLLECTOR, signal };
    return awaited.length > 0
      ? { site, details: detailsOf(awaited), action: "await" }
      : { site, details: detailsOf(own), action: "none" };
  });
}
