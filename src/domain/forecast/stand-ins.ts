/**
 * Makes any configuration runnable without a written test. Components that cannot run are replaced by pass-through
 * stubs, and the forecast reports which figures are unavailable as a result.
 */
import { rowOf, typeOf } from "../collector/id.ts";
import { selectionOf } from "../collector/steps.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { converts } from "../pipeline-test/components.ts";
import type { Graph } from "../pipeline-test/graph.ts";
import { mapAt } from "../pipeline-test/otlp.ts";
import type { TestSpec } from "../pipeline-test/test-schema.ts";

export type Settings = Pick<TestSpec, "env" | "providers" | "stubs" | "featureGates">;
/** A processor or connector. `text` is its type and settings, so it does not change with a rename. */
export type Step = { id: string; text: string; runs: boolean; noFigure?: string };

const REFERENCE = /(?<!\$)\$\{(?:(?:env:)?([A-Za-z_]\w*)|(?!env:|yaml:)([A-Za-z][\w+.-]+:[^{}]*))\}/g;

/** `isLarge`: whether the input is large enough for a random sampler to leave something of everything. */
export function stepsOf(graph: Graph, settings: Settings, isLarge: boolean): Map<string, Step> {
  const used = graph.pipelines.flatMap(({ processors, exporters }) => [
    ...processors.map((id) => [id, "processors"] as const),
    ...exporters.filter((id) => graph.connectors.has(id)).map((id) => [id, "connectors"] as const),
  ]);
  return new Map(
    used.map(([id, kind]) => {
      const text = `${typeOf(id)} ${canonicalJson(mapAt(graph.config, kind, id))}`;
      return [id, { id, text, ...treatmentOf({ kind, id, text }, settings, isLarge) }];
    }),
  );
}

type Written = { kind: "processors" | "connectors"; id: string; text: string };

function treatmentOf({ kind, id, text }: Written, settings: Settings, isLarge: boolean): Omit<Step, "id" | "text"> {
  const type = typeOf(id);
  const { test, batchesBy, takesPlaceholders } = rowOf(kind, id);
  const keepsCounts = test === "stubbed" || batchesBy !== undefined;
  const skipped = (reason: string) => ({ runs: false, ...(!keepsCounts && { noFigure: `${id} ${reason}` }) });
  const [unset] = unsetReferences(text, settings);
  if (test === "bypassed") return { runs: true };
  if (Object.hasOwn(settings.stubs ?? {}, id)) return skipped("is stubbed by a test");
  if (type === "tailsampling") return skipped("decides on whole traces, which a sample does not have");
  if (test !== "runs" && test !== "runsApart") return skipped("cannot run outside a host");
  if (unset !== undefined && !takesPlaceholders) return skipped(`uses ${unset[0]}, which no test sets`);
  if (isSampler(id) && !isLarge && !/"sampling_percentage":0[,}]/.test(text)) return skipped("needs a larger sample");
  if (converts(id)) return { runs: true, noFigure: `${id} emits by batch or by timer, not by record` };
  return type === "filter" && /\bNow\(/.test(text)
    ? { runs: true, noFigure: `${id} depends on the records' age` }
    : { runs: true };
}

export const isSampler = (id: string): boolean => selectionOf(id) === "bySampling";

const unsetReferences = (text: string, { env = {}, providers = {} }: Settings): RegExpExecArray[] =>
  [...text.matchAll(REFERENCE)].filter(([, name, uri]) =>
    name === undefined ? !Object.hasOwn(providers, uri ?? "") : !Object.hasOwn(env, name),
  );

/** Each unset reference gets a value of its own, so that a change from one variable to another shows. */
export function runnableSpec(steps: ReadonlyMap<string, Step>, settings: Settings): TestSpec {
  const [env, providers] = [{ ...settings.env }, { ...settings.providers }];
  for (const [, name, uri = ""] of [...steps.values()].flatMap(({ text }) => unsetReferences(text, settings))) {
    const placeholder = `value_of_${(name ?? uri).replaceAll(/\W/g, "_")}`;
    if (name === undefined) providers[uri] = placeholder;
    else env[name] = placeholder;
  }
  const stubs = Object.fromEntries([...steps.values()].flatMap(({ id, runs }) => (runs ? [] : [[id, {}]])));
  return { ...settings, name: "forecast", input: {}, env, providers, stubs: { ...stubs, ...settings.stubs } };
}
