import { expect, test } from "vitest";
import { parse } from "yaml";
import { forecastOf } from "../../domain/forecast/forecast.ts";
import { mapAt } from "../../domain/pipeline-test/otlp.ts";
import { effectLines } from "./forecast-text.ts";

const configOf = (processors: string, { behind = "", otlp = "{}" } = {}) =>
  mapAt(
    parse(`
receivers: {otlp: ${otlp}}
connectors: {forward: }
processors:
  k8s_attributes:
  geoip:
  batch:
  filter/team: {logs: {log_record: ['resource.attributes["team"] == "a"']}}
  filter/service: {logs: {log_record: ['resource.attributes["service.name"] == "a"']}}
  filter/level: {logs: {log_record: [severity_number < 9]}}
  resource/delete: {attributes: [{key: k8s.pod.uid, action: delete}]}
  resource/add: {attributes: [{key: a, value: b, action: upsert}]}
  transform: {log_statements: [{context: resource, statements: ['keep_keys(attributes, ["a"])']}]}
service:
  pipelines:
    logs: {receivers: [otlp], processors: [${processors}], exporters: [forward]}
    logs/b: {receivers: [forward], processors: [${behind}], exporters: [out]}`),
  );
type Config = ReturnType<typeof configOf>;

/** The code of the first line, in a forecast that also has a figure. */
async function headline(before: Config, after: Config): Promise<string | undefined> {
  const { notes, ...found } = await forecastOf({ before, after }, { files: [], tests: [] }, () => async () => [], 0);
  const effects = [{ code: "volume", message: "less" }, ...found.effects];
  const [first] = effectLines({ fleet: "a", streams: [], effects, notes });
  return [...effects, ...notes].find(({ message }) => message === first)?.code;
}

const K8S = "k8s_attributes";

test.each([
  [K8S, `${K8S}, filter/team`, "stub_dependent"],
  [`${K8S}, filter/team`, K8S, "stub_dependent"],
  [`filter/team, ${K8S}`, `${K8S}, filter/team`, "stub_dependent"],
  [`${K8S}, filter/team`, `${K8S}, filter/team, filter/level`, "stub_dependent"],
  [K8S, `${K8S}, resource/delete`, "stub_dependent"],
  [K8S, `${K8S}, transform`, "stub_dependent"],
  ["geoip", "geoip, filter/level", "stub_dependent"],
  ["", K8S, "step_not_run"],
  [K8S, `filter/team, ${K8S}`, "volume"],
  [K8S, `${K8S}, filter/level, filter/service, resource/add`, "volume"],
  [`${K8S}, filter/team`, `${K8S}, filter/team, batch`, "volume"],
])("the forecast from [%s] to [%s] starts with %s", async (before, after, code) => {
  expect(await headline(configOf(before), configOf(after))).toBe(code);
});

test("the headline covers a rule behind a connector, and a receiver's setting", async () => {
  expect(await headline(configOf(K8S), configOf(K8S, { behind: "filter/team" }))).toBe("stub_dependent");
  expect(await headline(configOf(""), configOf("", { otlp: "{protocols: {http: }}" }))).toBe("receiver_not_run");
});
