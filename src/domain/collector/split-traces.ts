/**
 * A tail sampler that sees only a part of a trace drops spans that it should keep. Its drops are intended, so no count
 * shows that, and it is found in the difference of the configurations.
 */
import { settingAt } from "./config.ts";
import { rowOf } from "./id.ts";

/** An exporter of traces. `selectors`: the filters and samplers before it. */
export type TraceOutput = { id: string; selectors?: string[]; routesByTrace?: true };

/** Stored as JSON. Without `sampler`, the exporter no longer keeps each trace together for the next fleet. */
export type Split = { exporter: string; sampler?: string };

export function routesByTrace(id: string, settings: unknown): boolean {
  const { routingKey } = rowOf("exporters", id);
  return routingKey !== undefined && (settingAt(settings, routingKey) || "traceID") === "traceID";
}

const tailSamplerIn = (processors: readonly string[] = []): string | undefined =>
  processors.find((id) => rowOf("processors", id).needsWholeTraces);

/** `exporter` is an ID from before the change. A further exporter has no traces to lose yet. */
export function splitTraces(before: readonly TraceOutput[], after: readonly TraceOutput[]): Split[] {
  const hadSampler = before.some((it) => tailSamplerIn(it.selectors) !== undefined);
  // One fleet can be both tiers: it routes to its own hosts in one pipeline, and samples in another.
  const routesFirst = after.some((it) => it.routesByTrace && tailSamplerIn(it.selectors) === undefined);
  const added = after.filter(({ id }) => !before.some((it) => it.id === id));
  return before.flatMap((old): Split | [] => {
    const same = after.filter(({ id }) => id === old.id);
    const heirs = same.length > 0 ? same : added;
    if (old.routesByTrace && heirs.length > 0 && !after.some((it) => it.routesByTrace)) return { exporter: old.id };
    const sampler = tailSamplerIn(heirs.flatMap((it) => it.selectors ?? []));
    return hadSampler || sampler === undefined || routesFirst ? [] : { exporter: old.id, sampler };
  });
}

/** `hosts`: those that have the exporter's traces. A sampler on a single host sees every span. */
export const maySplit = ({ sampler }: Split, hosts: number): boolean => hosts > (sampler === undefined ? 0 : 1);

/** Follows "the change". */
export const describeSplit = ({ exporter, sampler }: Split): string =>
  sampler === undefined
    ? `stops routing by trace ID at ${exporter}, so tail samplers behind it would drop parts of the traces that they should keep`
    : `adds ${sampler} on several hosts, where it drops parts of wanted traces unless the senders route by trace ID (load_balancing)`;

export const splitWarnings = (splits: readonly Split[], hosts: number): string[] =>
  splits.flatMap((it) => (maySplit(it, hosts) ? `the change ${describeSplit(it)}` : []));
