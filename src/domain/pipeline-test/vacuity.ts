/** Finds expectations that would pass whatever the processors do. */
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { normalized, placesOf } from "./expectations.ts";
import { reachable, type Feed, type Graph, type Pipeline } from "./graph.ts";
import { requireTestableHeaders } from "./header-checks.ts";
import { matches, nearlyMatches } from "./match.ts";
import { mapAt, OTLP } from "./otlp.ts";
import { CannotTest, suggestion, type Problem } from "./problem.ts";
import { listed } from "./record-text.ts";
import { sortedRecords, type Output } from "./records.ts";
import { SIGNALS, type Expectation, type TestSpec } from "./test-schema.ts";

/** Throws CannotTest. */
export function requireMeaningful(spec: TestSpec, graph: Graph, feeds: readonly Feed[]): void {
  const stubs = Object.keys(spec.stubs ?? {});
  requireKnownStubs(stubs, graph.config);
  const running = reachable(graph, feeds, (id) => !stubs.includes(id));
  const behindStubs = reachable(graph, feeds, () => true).filter((it) => !running.includes(it));
  const checked = Object.entries(spec.expect ?? {}).flatMap(([exporter, expectation]) => {
    const pipelines = checkedPipelines(graph, exporter, expectation);
    const cut = pipelines.find((it) => behindStubs.includes(it));
    if (cut === undefined) return pipelines;
    const message = `${exporter} cannot be checked, because its pipeline ${cut.id} gets data from a stubbed connector`;
    throw new CannotTest(message, ["expect", exporter]);
  });
  if (checked.length > 0 && !checked.some((it) => running.includes(it))) {
    const reached = running.map(({ id, exporters }) => `${id} (to ${exporters.join(", ")})`).join(", ");
    throw new CannotTest(`the input reaches no pipeline that this test checks. It reaches ${reached}.`, ["expect"]);
  }
  requireSentText(spec, graph.config, feeds);
  requireTestableHeaders(spec, graph, feeds);
}

function requireKnownStubs(stubs: readonly string[], config: PlainMap): void {
  const known = Object.keys({ ...mapAt(config, "processors"), ...mapAt(config, "connectors") });
  const id = stubs.find((it) => !known.includes(it));
  if (id !== undefined)
    throw new CannotTest(`there is no processor or connector ${id}. ${suggestion(id, known)}`, ["stubs", id]);
}

function checkedPipelines(graph: Graph, exporter: string, expectation: Expectation): Pipeline[] {
  const path = ["expect", exporter];
  const known = graph.pipelines.flatMap((it) => it.exporters).filter((id) => !graph.connectors.has(id));
  if (!known.includes(exporter))
    throw new CannotTest(`no pipeline has the exporter ${exporter}. ${suggestion(exporter, known)}`, path);
  const own = graph.pipelines.filter((it) => it.exporters.includes(exporter));
  const { includes, excludes, headers } = expectation;
  const signals = SIGNALS.filter((it) => (expectation[it] ?? includes?.[it] ?? excludes?.[it]) !== undefined);
  const foreign = signals.find((signal) => !own.some((it) => it.signal === signal));
  if (foreign !== undefined)
    throw new CannotTest(`${exporter} is in no ${OTLP[foreign].pipeline} pipeline`, [...path, foreign]);
  return own.filter(({ signal }) => (excludes?.text ?? headers) !== undefined || signals.includes(signal));
}

function requireSentText(
  { expect = {}, input, env, providers, stubs }: TestSpec,
  config: PlainMap,
  feeds: readonly Feed[],
): void {
  const sources = [input, env, providers, stubs, config, sortedRecords(feeds.flatMap((it) => it.payloads))];
  for (const [exporter, { excludes }] of Object.entries(expect)) {
    const index = excludes?.text?.findIndex((text) => placesOf(text, sources).length === 0) ?? -1;
    if (index === -1) continue;
    const message = "this text is in neither the input nor the configuration, so its absence proves nothing";
    throw new CannotTest(message, ["expect", exporter, "excludes", "text", index]);
  }
}

/**
 * Finds excluded patterns that match no record at all. These are only warnings, because a pattern may describe a record
 * after processing.
 */
export function unmatchedExclusions({ expect = {} }: TestSpec, feeds: readonly Feed[], output: Output): Problem[] {
  const seen = [sortedRecords(feeds.flatMap((it) => it.payloads)), ...output.values()];
  const message = "this excluded pattern matches no input record either. Check its spelling.";
  return Object.entries(expect).flatMap(([exporter, { excludes }]) =>
    SIGNALS.flatMap((signal) =>
      (excludes?.[signal] ?? []).flatMap((pattern, index) =>
        seen.some((records) => records[signal].some((it) => matches(normalized(pattern), it)))
          ? []
          : [{ path: ["expect", exporter, "excludes", signal, index], message }],
      ),
    ),
  );
}

/** Excluding `severity: DEBUG` must not pass while `debug` gets through, unless the test has both spellings. */
export function misspelledExclusions({ expect = {} }: TestSpec, feeds: readonly Feed[], output: Output): Problem[] {
  const seen = [sortedRecords(feeds.flatMap((it) => it.payloads)), ...output.values()];
  return Object.entries(expect).flatMap(([exporter, { excludes }]) =>
    SIGNALS.flatMap((signal) =>
      (excludes?.[signal] ?? []).map(normalized).flatMap((pattern, index) => {
        const near = output.get(exporter)?.[signal].filter((it) => nearlyMatches(pattern, it)) ?? [];
        if (near.length === 0 || seen.some((all) => all[signal].some((it) => matches(pattern, it)))) return [];
        const message = `${exporter} got this excluded record with another case or type. If that is correct, check it with includes instead:`;
        return [{ path: ["expect", exporter, "excludes", signal, index], message, diff: listed("+", near) }];
      }),
    ),
  );
}
