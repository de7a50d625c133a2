/** What a test runs in place of each processor and connector. */
import { rowOf, typeOf } from "../collector/id.ts";
import type { Plain, PlainMap } from "../gitops/parse/plain-json.ts";
import { valueAt } from "../value-at.ts";
import { refusal } from "./components.ts";
import { hasZone, ZONE_NOTE } from "./file-log-rules.ts";
import type { Graph } from "./graph.ts";
import type { InputFacts } from "./input-facts.ts";
import { limiterProblem } from "./memory-limiter.ts";
import { mapAt } from "./otlp.ts";
import { CannotTest } from "./problem.ts";
import { resolveKnown, resolveReferences } from "./references.ts";
import type { Replacement, Rules } from "./replacement.ts";
import { isStubbed, stubRules, stubSettings } from "./stubs.ts";
import type { TestSpec } from "./test-schema.ts";
import { groupByTrace, stalenessRules, tailSampling } from "./timers.ts";

/** `inTest` runs under the ID `runsAs`. Without that ID, the processor is left out. */
export type Processor = Replacement & { runsAs?: string };

/** A component's settings, with references resolved from the test's `env` and `providers`. */
export function settingsOf({ config }: Graph, spec: TestSpec, kind: string, id: string): PlainMap {
  const written = valueAt(config, [`${kind}s`, id]) as Plain | undefined;
  if (written === undefined) throw new CannotTest(`${kind} ${id} is in a pipeline, but is not defined`);
  const settings = resolveReferences(written, spec, `${kind} ${id}`);
  if (typeof settings !== "object" || Array.isArray(settings))
    throw new CannotTest(`the settings of ${kind} ${id} are not a map`);
  return settings ?? {};
}

/** Throws CannotTest. */
export function processorOf(graph: Graph, spec: TestSpec, id: string, index: number, facts: InputFacts): Processor {
  const [type, owner] = [typeOf(id), `processor ${id}`];
  const { test, isLimiter } = rowOf("processors", id);
  const known = (): PlainMap => mapAt(resolveKnown(mapAt(graph.config, "processors", id), spec));
  if (isStubbed(spec, id) || test === "stubbed") {
    const [onHost, otherwise] = [known(), "the test says what its stub does"];
    const stub = stubSettings(onHost, spec, id);
    const replacement = { owner, onHost, inTest: mapAt(stub), rules: stubRules(onHost, spec, id), otherwise };
    return stub === undefined ? replacement : { ...replacement, runsAs: `resource/myrctl-${index}` };
  }
  if (type === "groupbytrace") return { owner, onHost: known(), ...groupByTrace(facts) };
  if (test === "bypassed") {
    const problem = isLimiter && limiterProblem(valueAt(graph.config, ["processors", id]));
    if (problem !== undefined) throw new CannotTest(`processor ${id} cannot run on a host: ${problem}`);
    return { owner, onHost: known(), inTest: {}, rules: {}, otherwise: "it changes no record" };
  }
  if (test !== "runs") throw new CannotTest(refusal("processor", id));
  const onHost = settingsOf(graph, spec, "processor", id);
  if (type === "tailsampling") return { owner, onHost, runsAs: id, ...tailSampling(onHost, facts) };
  const rules = { ...stalenessRules(id, facts), ...zoneRules(onHost, spec) };
  return { owner, onHost, runsAs: id, inTest: onHost, rules };
}

/** OTTL's `Time(text, layout)` without a third argument uses the local time zone. */
function zoneRules(settings: PlainMap, { env }: TestSpec): Rules {
  const calls = [...JSON.stringify(settings).matchAll(/\bTime\([^,]{1,200},\s*\\"([^"\\]*)\\"\s*\)/g)];
  return {
    location: () => env?.["TZ"] === undefined && calls.some(([, layout = ""]) => !hasZone(layout)) && ZONE_NOTE,
  };
}

/** Throws CannotTest. */
export function connectorOf(graph: Graph, spec: TestSpec, id: string): Replacement {
  const type = typeOf(id);
  if (rowOf("connectors", id).test !== "runs") throw new CannotTest(refusal("connector", id));
  const onHost = settingsOf(graph, spec, "connector", id);
  const isChecked = (pipeline: Plain): boolean =>
    graph.pipelines.some((it) => it.id === pipeline && it.exporters.some((to) => spec.expect?.[to] !== undefined));
  const rules: Rules = {
    priority_levels: (levels) =>
      Array.isArray(levels) &&
      levels.slice(1).flat().some(isChecked) &&
      "no exporter fails in a test, so only the first of the priority_levels gets data",
    pipelines: () =>
      type === "roundrobin" && "it passes each request to one pipeline, and a host's requests differ from a test's",
  };
  return { owner: `connector ${id}`, onHost, inTest: onHost, rules };
}
