/** Generates a test harness for each configuration that other projects publish. No collector runs them. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { typeOf } from "../../src/domain/collector/id.ts";
import { collectorConfig } from "../../src/domain/pipeline-test/collector-config.ts";
import { isSpanMetrics } from "../../src/domain/pipeline-test/components.ts";
import { graphOf, type Feed, type Graph } from "../../src/domain/pipeline-test/graph.ts";
import { planHarness } from "../../src/domain/pipeline-test/harness.ts";
import { mapAt } from "../../src/domain/pipeline-test/otlp.ts";
import { CannotTest } from "../../src/domain/pipeline-test/problem.ts";
import { OUTSIDE_DATA } from "../../scripts/testing/outside-data.ts";

const { folder: FOLDER, isExpected } = OUTSIDE_DATA.realConfigs;

function inputForAll({ pipelines, connectors, config }: Graph): Feed[] {
  const receivers = [...new Set(pipelines.flatMap((it) => it.receivers))];
  return (receivers.length > 0 ? receivers : Object.keys(mapAt(config, "receivers")))
    .filter((id) => !connectors.has(id) || isSpanMetrics(id))
    .map((receiver) => {
      if (typeOf(receiver) === "filelog") return { receiver, payloads: [], lines: "a" };
      const own = pipelines.filter((it) => it.receivers.includes(receiver));
      return { receiver, payloads: own.map(({ signal }) => ({ signal, json: "{}" })) };
    });
}

function outcomeOf(file: string): string {
  const source = readFileSync(join(FOLDER, file), "utf8");
  const env = Object.fromEntries(Array.from(source.matchAll(/\$\{(?:env:)?(\w+)\}/g), ([, name = ""]) => [name, "1"]));
  const spec = { name: file, input: {}, env };
  try {
    const graph = graphOf(mapAt(parse(source, { merge: true, logLevel: "error" })), spec);
    const harness = planHarness(graph, spec, inputForAll(graph));
    const written = collectorConfig(harness, spec, "http://127.0.0.1:0");
    const text = written.text.replaceAll("${env:MYRCTL_SINK}", written.env["MYRCTL_SINK"] ?? "");
    expect(text.replaceAll("$$", ""), file).not.toMatch(/\$\{(?!env:MYRCTL_)|^ *endpoint: (?!.*127\.0\.0\.1:0)/m);
    return harness.pipelines.length > 0 ? "generated" : `${file} has no pipeline`;
  } catch (error) {
    if (!(error instanceof CannotTest)) throw error;
    return /^(?:processor|connector|receiver) [^/ ]+(?=\S* cannot run)/.exec(error.message)?.[0] ?? error.message;
  }
}

test.skipIf(!isExpected)("each real config gets a harness or names what prevents it", { timeout: 120_000 }, () => {
  const outcomes = readdirSync(FOLDER)
    .filter((file) => file.endsWith(".yaml"))
    .map(outcomeOf);
  console.log([...Map.groupBy(outcomes, String)].map(([outcome, { length }]) => `${length} ${outcome}`).join("\n"));
  expect(outcomes.filter((it) => !/^(?:generated$|(?:processor|connector|receiver) \w+$)/.test(it))).toEqual([]);
  expect(outcomes.filter((it) => it === "generated").length).toBeGreaterThanOrEqual(132);
});
