import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { exemptionsOfAdoption } from "../data-flow/gate/adoption.ts";
import { abandonedByAdoption } from "../data-flow/gate/restart-effects.ts";
import { canonicalJson, parseCanonical } from "../watch/reported-config.ts";
import { compareConfig } from "./config-compare.ts";
import { maskFiles } from "./mask-report.ts";

type Config = Record<string, unknown>;
const component = (settings: string, section = "processors"): Config => parse(`${section}: {a: ${settings}}`) as Config;
const stored = (data: Config, ...sent: unknown[]): unknown =>
  parseCanonical(canonicalJson(maskFiles([{ name: "", data }], sent)[0]?.data));
const driftOf = (sent: unknown, effective: unknown): string[] =>
  compareConfig(sent, effective).differences.map(({ path }) => path);

describe("a value of unknown origin", () => {
  test.each([
    ["{endpoint: 'https://a.test:1/tiger/v1/logs?tiger'}", "{endpoint: 'https://a.test:1/[masked]/v1/logs?[masked]'}"],
    ["{endpoint: 'https://a.test/x@tiger'}", "{endpoint: 'https://[masked]'}"],
    ["{url: 'https://7c9e6679-7425-40de-944b-e07fc1f90ae7.a.test'}", "{url: 'https://[masked].a.test'}"],
    ["{params: {level: [tiger], pin: 1234}}", "{params: {level: ['[masked]'], pin: '[masked]'}}"],
    ["{attributes: [{key: team, value: 1234}]}", "{attributes: [{key: team, value: '[masked]'}]}"],
    [
      "{anything: tiger, key: tiger, data: !!binary dGlnZXI=}",
      "{anything: '[masked]', key: '[masked]', data: '[masked]'}",
    ],
    [`{statements: ['set(attributes["team"], "tiger")']}`, `{statements: ['set(attributes["team"], "[masked]")']}`],
    [`{conditions: ['pin == 1234', tiger]}`, `{conditions: ['pin == [masked]', '[masked]']}`],
  ])("in %s is masked", (dump, expected) => expect(stored(component(dump))).toEqual(component(expected)));

  test.each([
    "{timeout: 1m30s, size: 8192, enabled: true, compression: gzip, endpoint: '[::1]:4317', address: ':8888'}",
    "{include: [/var/log/*.log], storage: file_storage/a, group_id: shop, traces_url_path: /v1/traces}",
  ])("in %s is harmless", (dump) => {
    expect(stored(component(dump, "receivers"))).toEqual(component(dump, "receivers"));
  });
});

test.each([
  ["a harmless setting", "{endpoint: '${env:A}', size: '${env:B}'}", "{endpoint: tiger, size: 1234}"],
  ["a whole block", "{tls: '${file:a}'}", "{tls: {tiger: 1234}}"],
  ["a list that grew", "{targets: [a, '${env:A}']}", "{targets: [tiger]}"],
  ["a setting under another key", "{topic: '${env:A}'}", "{logs: {topic: tiger}}"],
  ["a setting of another shape", "{topics: ['${env:A}']}", "{topics: {topic: tiger}}"],
  ["a derived default", "{endpoint: '${env:A}:1'}", "{endpoint: 'tigerlily:1', host: tigerlily}"],
  [
    "grouped statements",
    `{statements: ['f("a")', 'f(\${env:A})']}`,
    `{statements: [{statements: ['f("a")', 'f(tiger)']}]}`,
  ],
])("an expansion in %s is not stored, and the drift stays the same", (_, settings, effective) => {
  const [sent, dump] = [component(settings), component(effective)];
  expect(JSON.stringify(stored(dump, sent))).not.toMatch(/tiger|1234/);
  expect(driftOf(sent, stored(dump, sent))).toEqual(driftOf(sent, dump));
});

test.each([
  ["a", "a"],
  ["a", "'[REDACTED]'"],
  ["'a$$b'", "a$b"],
  ["'a,b'", "[a, b]"],
  ["{x: [90s, .inf]}", "{x: [1m30s, .inf]}"],
])("the literal %s that replaces a reference does not drift as %s", (literal, reported) => {
  const [before, after] = [component("{value: '${env:A}'}"), component(`{value: ${literal}}`)];
  expect(driftOf(after, stored(component(`{value: ${reported}}`), before, after))).toEqual([]);
});

test("masking neither hides nor adds drift", () => {
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 2 },
      fc.constantFrom<unknown>("a", "A", "b", "a,b", "${env:X}", "http://a/b", "60s", "1m0s", 1, "1", true, null, ""),
      fc.array(tie("value"), { maxLength: 2 }),
      fc.dictionary(fc.constantFrom("endpoint", "value", "name", "headers"), tie("value"), { maxKeys: 2 }),
    ),
  }));
  const check = (a: unknown, b: unknown): void => {
    const [sent, dump] = [{ exporters: { x: { settings: a } } }, { exporters: { x: { settings: b } } }];
    expect(driftOf(sent, stored(dump, sent)).length > 0).toBe(driftOf(sent, dump).length > 0);
  };
  fc.assert(fc.property(value, value, check), { numRuns: 500 });
});

test("an adopted collector's masked report still shows which backend and queue its first configuration keeps", () => {
  const config = (directory: string): Config =>
    parse(`
extensions: {file_storage: {directory: ${directory}}}
exporters: {otlp_http: {endpoint: https://a.test/tiger, sending_queue: {storage: file_storage}}}
service: {pipelines: {logs: {receivers: [otlp], exporters: [otlp_http]}}}`) as Config;
  const own = stored(config("/var/a"));
  expect(exemptionsOfAdoption(own, config("/var/a")).redirected).toEqual([]);
  expect(["/var/a", "/var/b"].map((it) => abandonedByAdoption(own, config(it)).length)).toEqual([0, 1]);
});
