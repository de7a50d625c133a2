/** Reports the changes and pipelines that a forecast does not cover. */
import { stepRowOf, typeOf } from "../collector/id.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { mapAt, OTLP, without } from "../pipeline-test/otlp.ts";
import type { StreamForecast } from "./compare-stream.ts";
import { receiversOf, type Revisions, type RunPlan } from "./plan-runs.ts";
import { endsOf, keyOf } from "./routes.ts";
import { isSampler, type Step } from "./stand-ins.ts";
import { namesText, type Finding } from "./comparison.ts";
import { stubFindings } from "./stub-readers.ts";

type Steps = Record<"before" | "after", ReadonlyMap<string, Step>>;

const note = (code: string, names: readonly string[], text: (list: string) => string): Finding[] =>
  names.length === 0 ? [] : [{ code, message: text(namesText([...new Set(names)])) }];

export function coverageOf(
  revisions: Revisions,
  steps: Steps,
  { runs, covered, unused, assumed, enriched }: RunPlan,
  streams: readonly StreamForecast[],
): { effects: Finding[]; notes: Finding[] } {
  const { after } = revisions;
  const changed = changedSteps(revisions, steps).filter(({ id }) => stepRowOf(id).batchesBy === undefined);
  const masks = changed.filter(({ id }) => typeOf(id) === "redaction");
  const limiters = changed.filter(({ id }) => stepRowOf(id).test === "bypassed");
  const unseen = changed.filter(({ id, runs: didRun }) => !didRun && !isSampler(id));
  const uncovered = after.pipelines.filter((it) =>
    endsOf(after, "receivers", [it]).some((end) => !covered.has(keyOf(end))),
  );
  const unreached = streams.filter(({ trend }) => trend === "unreached");
  const ids = (all: readonly { id: string }[]): string[] => all.map(({ id }) => id);
  return {
    effects: [
      ...stubFindings(revisions, steps, enriched),
      ...note("masking_changed", ids(masks), (list) => `masking changes in ${list}`),
      ...note(
        "step_not_run",
        ids(unseen),
        (list) => `the change to ${list} cannot be run here, so its effect is unknown`,
      ),
    ],
    notes: [
      ...note("sample_unused", unused, (list) => `No pipeline takes the data in ${list}.`),
      ...note(
        "receiver_assumed",
        assumed,
        (list) => `The sample has nothing from ${list}, whose services it cannot check.`,
      ),
      ...note(
        "pipeline_uncovered",
        runs.some(({ isBuiltIn }) => !isBuiltIn) ? ids(uncovered) : [],
        (list) => `Pipelines with a receiver that only the built-in sample covers: ${list}.`,
      ),
      ...note(
        "exporter_unreached",
        unreached.map(({ id, signal }) => `${id} (${OTLP[signal].pipeline})`),
        (list) => `No sample reaches ${list}.`,
      ),
      ...note(
        "receiver_not_run",
        [...editedReceivers(revisions, runs), ...ids(limiters)],
        (list) => `the effect of the change to ${list} is unknown, because a forecast does not apply those settings`,
      ),
    ],
  };
}

/** The processors and connectors that were edited, or added to or removed from a signal's pipelines. */
function changedSteps({ before, after }: Revisions, steps: Steps): Step[] {
  const [was = [], is = []] = (
    [
      [before, steps.before],
      [after, steps.after],
    ] as const
  ).map(([graph, known]) =>
    graph.pipelines.flatMap(({ signal, processors, exporters }) =>
      [...processors, ...exporters]
        .flatMap((id) => known.get(id) ?? [])
        .map((step) => ({ step, key: signal + step.text })),
    ),
  );
  const onlyIn = (one: typeof was, other: typeof was): Step[] =>
    one.filter(({ key }) => !other.some((it) => it.key === key)).map(({ step }) => step);
  return [...onlyIn(is, was), ...onlyIn(was, is)];
}

/** Only a test's `lines` go through a real receiver, and only through its operators. */
function editedReceivers(revisions: Revisions, runs: RunPlan["runs"]): string[] {
  const { before, after, oldIds } = revisions;
  const read = new Set(runs.flatMap(({ feeds }) => feeds.flatMap((it) => (it.lines === undefined ? [] : it.receiver))));
  return receiversOf(revisions).flatMap(({ id }) => {
    const [was, is] = [mapAt(before.config, "receivers")[oldIds.get(id) ?? id], mapAt(after.config, "receivers")[id]];
    const unseen = (settings: unknown): string =>
      canonicalJson(without(mapAt(settings), read.has(id) ? ["operators"] : []));
    return was !== undefined && is !== undefined && unseen(was) !== unseen(is) ? `receiver ${id}` : [];
  });
}
