/** Finds the steps that may treat a host's data otherwise than a sample's, because a processor before them did not run. */
import { settingAt } from "../collector/config.ts";
import { stepRowOf } from "../collector/id.ts";
import { selectionOf } from "../collector/steps.ts";
import { connects, type Graph, type Pipeline } from "../pipeline-test/graph.ts";
import { mapAt } from "../pipeline-test/otlp.ts";
import { leadingEnrichment } from "../sampling/enrichment.ts";
import { namesText, type Finding } from "./comparison.ts";
import type { Enriched } from "./plan-runs.ts";
import type { Step } from "./stand-ins.ts";

export const STUB_DEPENDENT = "stub_dependent";

type Side = "before" | "after";
/** `chain` is equal in two revisions if the steps around the stub are. */
type Stub = { id: string; readers: string[]; chain: string };

export function stubFindings(
  graphs: Record<Side, Graph>,
  steps: Record<Side, ReadonlyMap<string, Step>>,
  enriched: readonly Enriched[],
): Finding[] {
  const sides = [stubsOf(graphs.before, steps.before, enriched), stubsOf(graphs.after, steps.after, enriched)];
  const isKept = ({ chain }: Stub): boolean => sides.every((all) => all.some((it) => it.chain === chain));
  const open = sides.flat().filter((it) => it.readers.length > 0 && !isKept(it));
  if (open.length === 0) return [];
  const names = (of: (stub: Stub) => string | string[]): string => namesText([...new Set(open.flatMap(of))]);
  const why = `${names((it) => it.readers)} may read what the stubbed ${names((it) => it.id)} would add`;
  const mayHelp =
    enriched.length === 0 &&
    open.every((it) => graphs.before.pipelines.some(({ processors }) => leadingEnrichment(processors).includes(it.id)));
  const advice = mayHelp ? "; try `myrctl sample --enriched`" : "";
  return [{ code: STUB_DEPENDENT, message: `the result is unknown, because ${why}${advice}` }];
}

function stubsOf(graph: Graph, steps: ReadonlyMap<string, Step>, enriched: readonly Enriched[]): Stub[] {
  return graph.pipelines.flatMap((pipeline) => {
    const all = idsFrom(graph, pipeline)
      .filter((id) => stepRowOf(id).test !== "bypassed" && stepRowOf(id).batchesBy === undefined)
      .flatMap((id) => steps.get(id) ?? []);
    const chain = [pipeline.signal, ...all.map(({ text }) => text)].join("\n");
    const sampled = enriched.find(
      (it) => it.signal === pipeline.signal && pipeline.receivers.every((id) => it.receivers.includes(id)),
    );
    return all.flatMap(({ id, runs, text }, at) => {
      if (runs || selectionOf(id) !== undefined || !pipeline.processors.includes(id)) return [];
      if (sampled?.processors.includes(id) === true) return [];
      // Enrichment adds only resource attributes. Any other processor may change anything.
      const reads = (it: Step): boolean => stepRowOf(id).test !== "stubbed" || readsResource(graph, it.id, text);
      return {
        id,
        chain,
        readers: all.slice(at + 1).flatMap((it) => (stepRowOf(it.id).test !== "stubbed" && reads(it) ? it.id : [])),
      };
    });
  });
}

/** The processors and connectors of a pipeline, and then those of the pipelines that it feeds. */
function idsFrom(graph: Graph, first: Pipeline): string[] {
  const connectorsOf = ({ exporters }: Pipeline): string[] => exporters.filter((id) => graph.connectors.has(id));
  const reached = new Set([first]);
  for (const from of reached)
    for (const to of graph.pipelines) if (connectorsOf(from).some((id) => connects(id, from, to))) reached.add(to);
  return [...reached].flatMap((it) => [...it.processors, ...connectorsOf(it)]);
}

const ASSIGNMENT = /\bset\(\s*(?:resource\.)?attributes\[/g;
const SERVICE_NAME = /(?:resource\.)?attributes\[\\"service\.name\\"\]|"key":"service\.name"/g;
const ANY_ATTRIBUTE = /\battributes\s*[[,)]|"(?:key|pattern|dimensions|\w+_(?:keys|values|patterns|attribute))"/;

/** Senders name their service, so a rule about it counts only if the stub's settings may name one too. */
function readsResource({ config, connectors }: Graph, id: string, stub: string): boolean {
  const written =
    JSON.stringify(mapAt(config, connectors.has(id) ? "connectors" : "processors", id), (_, it: unknown) =>
      /^(?:in|up)sert$/.test(String(settingAt(it, "action"))) && settingAt(it, "value") !== undefined ? undefined : it,
    )?.replaceAll(ASSIGNMENT, "") ?? "";
  const text = /service\.name|otel_annotations/.test(stub) ? written : written.replaceAll(SERVICE_NAME, "");
  if (/resource[._]attributes|"resources"/.test(text)) return true;
  return (stepRowOf(id).readsResource === true || text.includes('"resource"')) && ANY_ATTRIBUTE.test(text);
}
