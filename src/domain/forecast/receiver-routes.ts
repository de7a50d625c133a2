/** The routes that a receiver's data takes to the exporters, through pipelines and connectors. */
import { isConnector, type Pipeline, type Wiring } from "../collector/config.ts";
import { rowOf, typeOf } from "../collector/id.ts";
import { selects } from "../data-flow/components.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { valueAt } from "../value-at.ts";

export type Route = {
  exporter: string;
  /** The exporter's signal. */
  signal: string;
  /** The types of the connectors that make new data on the way. Empty for the receiver's own data. */
  madeBy: string;
  /** The filters and branches that let only some items pass. They are only compared. */
  conditions: string[];
};

/** The limit for one pipeline and exporter. Chained connectors can multiply the routes without bound. */
const MAX_ROUTES = 16;

export function createRouteReader(wiring: Wiring): (receiver: string, signal: string) => Route[] {
  const known = new Map<Pipeline, Route[]>();
  const fedBy = Map.groupBy(
    wiring.pipelines.flatMap((pipeline) => pipeline.receivers.map((id) => ({ id, pipeline }))),
    ({ id }) => id,
  );
  const through = (id: string, signal: string): Route[] => {
    if (!isConnector(wiring.config, id)) return [{ exporter: id, signal, madeBy: "", conditions: [] }];
    const type = typeOf(id);
    const { passes } = rowOf("connectors", id);
    const keepsData = passes !== undefined;
    const made = `${type} ${canonicalJson(valueAt(wiring.config, ["connectors", id]) ?? {})}`;
    return (fedBy.get(id) ?? []).flatMap(({ pipeline }) => {
      if (keepsData && pipeline.signal !== signal) return [];
      const condition = passes === "toSome" ? [`${id} ${pipeline.id}`] : keepsData ? [] : [made];
      return routesOf(pipeline).map((it) => ({
        ...it,
        madeBy: keepsData || it.madeBy !== "" ? it.madeBy : type,
        conditions: [...condition, ...it.conditions],
      }));
    });
  };
  const routesOf = (pipeline: Pipeline): Route[] => {
    const found = known.get(pipeline);
    if (found !== undefined) return found;
    // This placeholder stops the recursion if pipelines form a cycle, which the collector would reject.
    known.set(pipeline, []);
    const filters = pipeline.processors
      .filter(selects)
      .map((id) => canonicalJson(valueAt(wiring.config, ["processors", id])));
    const all = pipeline.exporters.flatMap((id) => through(id, pipeline.signal));
    const routes = [...Map.groupBy(all, (it) => `${it.signal} ${it.exporter} ${it.madeBy}`).values()]
      .flatMap((same) => same.slice(0, MAX_ROUTES))
      .map((it) => ({ ...it, conditions: [...new Set([...filters, ...it.conditions])] }));
    known.set(pipeline, routes);
    return routes;
  };
  return (receiver, signal) =>
    (fedBy.get(receiver) ?? []).flatMap(({ pipeline }) => (pipeline.signal === signal ? routesOf(pipeline) : []));
}

/**
 * How many copies of one item are certain to arrive. Routes with different filters may select different items, so they
 * count once.
 */
export function copiesOf(all: readonly Route[]): number {
  const routes = all.slice(0, MAX_ROUTES);
  const alsoTaken = (route: Route): Route[] =>
    routes.filter((it) => it.madeBy === route.madeBy && it.conditions.every((one) => route.conditions.includes(one)));
  return Math.max(0, ...routes.map((route) => alsoTaken(route).length));
}
