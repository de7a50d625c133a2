/**
 * A forecast cannot run the processors that add what only a host knows, so a sample can be taken behind them. Their
 * pipeline is split there with a `forward` connector. A copy of them in the tap would keep a second cache of all pods.
 */
import { z } from "zod";
import { isConnector, pipelinesOf, textsAt, writtenPipelines, type Pipeline } from "../collector/config.ts";
import { rowOf } from "../collector/id.ts";
import { SIGNALS } from "../data-flow/summary.ts";
import { HEAD_SUFFIX, TAP_NAME } from "./limits.ts";

/** The data of all `receivers` together, after it has passed `processors`. */
export const behindSchema = z.object({ receivers: z.array(z.string()), processors: z.array(z.string()) });
export type Behind = z.output<typeof behindSchema>;

/** The enrichment that comes before every processor that changes records in a forecast, which would run twice. */
export function leadingEnrichment(processors: readonly string[]): string[] {
  const rows = processors.map((id) => rowOf("processors", id));
  const end = rows.findIndex((it) => it.test !== "stubbed" && !it.isLimiter && it.batchesBy === undefined);
  return processors.filter((_, at) => rows[at]?.test === "stubbed" && (end < 0 || at < end));
}

/** `parts` replace the pipeline `id`. */
type Split = { id: string; signal: string; connector: string; behind: Behind; parts: [string, object][] };

/** A receiver that feeds two pipelines is sampled as it is, because the other one may need its data unchanged. */
export function splitsOf(config: unknown): Split[] {
  const all = JSON.stringify(writtenPipelines(config) ?? {}).includes("${") ? [] : pipelinesOf(config);
  const ownsInput = ({ signal, receivers }: Pipeline): boolean =>
    receivers.every(
      (id) =>
        !isConnector(config, id) && all.filter((it) => it.signal === signal && it.receivers.includes(id)).length === 1,
    );
  return all.filter(ownsInput).flatMap(({ id, signal, receivers, processors }, at) => {
    const behind = { receivers, processors: leadingEnrichment(processors) };
    const end = processors.findLastIndex((it) => behind.processors.includes(it)) + 1;
    if (end === 0 || !SIGNALS.some((it) => it === signal)) return [];
    const connector = `forward/${TAP_NAME}-${at}`;
    const head = { receivers, processors: processors.slice(0, end), exporters: [connector] };
    // As written, because the connector that counts by service must stay.
    const exporters = textsAt(writtenPipelines(config), id, "exporters");
    const tail = { receivers: [connector], processors: processors.slice(end), exporters };
    const parts: Split["parts"] = [
      [id + HEAD_SUFFIX, head],
      [id, tail],
    ];
    return { id, signal, connector, behind, parts };
  });
}
