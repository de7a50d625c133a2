import { describe, expect, test } from "vitest";
import { GO_SCALARS } from "../../../../test/fixtures/go-scalars.ts";
import { layered, NOP } from "../../../../test/support/layered.ts";
import { maskSpec } from "../mask-spec.ts";

const withValue = (value: string) => layered([`config: {${NOP}, processors: {p: {a: ${value}}}}`]);
const lineOf = (text: string | undefined): string | undefined => /^ {4}a: (.*)$/m.exec(text ?? "")?.[1];

describe("an unquoted scalar in a configuration", () => {
  test.each(GO_SCALARS)("%s is rendered as %s", (written, rendered) => {
    expect(lineOf(withValue(written).text)).toBe(rendered);
  });

  const refused = ["18446744073709551616", "-9223372036854775809", "+9223372036854775808", "0x1ffffffffffffffff"];
  test.each([...refused, "1_000_000_000_000_000_000_000", "09007199254740993", ".inf"])("%s is refused", (written) => {
    expect(withValue(written).issues).toEqual(["invalid_value spec.config.processors.p.a"]);
  });

  test.each(["65_536", "0644", "0b11", "-0x1F"])("%s is reported, because release 0.1.0 read it differently", (it) => {
    expect(withValue(it).issues).toEqual(["rendering_changed spec.config.processors.p.a"]);
  });

  test.each(["0x1F", "0o17", "007", "089", '"65_536"', "9223372036854775807"])("%s is not reported", (written) => {
    expect(withValue(written).issues).toEqual([]);
  });
});

test("numbers in lists, keys, aliases, merge keys and fragments are also read as the collector reads them", () => {
  const config = "&m {one: &n 1_0, list: [010, *n], 0_1: x}";
  const fragment = "{name: f, config: {processors: {q: {<<: *m, two: *n}}}}";
  const { data } = layered([`config: {${NOP}, processors: {p: ${config}}}, fragments: [${fragment}]`]);
  const p = { one: 10, list: [8, 10], 1: "x" };
  expect(data["processors"]).toEqual({ p, q: { ...p, two: 10 } });
});

test("two keys that the collector reads as one are refused", () => {
  expect(withValue("{010: a, 0b1000: b}").issues).toContain("invalid_yaml spec.config.processors.p.a.0b1000");
});

test("a field that no collector reads stays YAML 1.2, also when it shares an anchor with the configuration", () => {
  const { objects, text } = layered([
    `config: {${NOP}, processors: {p: {a: &n 1_0}}}, fragments: [{name: *n, config: {}}]`,
  ]);
  expect([lineOf(text), objects[0]?.spec]).toMatchObject(["10", { fragments: [{ name: "1_0" }] }]);
});

test.each([
  ["integer", "0644", "420"],
  ["string", "2026_01", '"2026_01"'],
  ["map", "{size: 65_536}", "65536"],
  ["integer", "65_536", undefined],
  ["integer", "9223372036854775807", undefined],
  ["map", "{size: 9_223_372_036_854_775_807}", undefined],
])("a %s parameter with the value %s is rendered as %s", (type, value, rendered) => {
  const template = `{{ parameters.p${type === "map" ? ".size" : ""} }}`;
  const spec = `parameters: {p: {type: ${type}}}, config: {${NOP}, processors: {p: {a: "${template}"}}}`;
  const { text, issues } = layered([spec], { parameters: `{p: ${value}}` });
  expect(lineOf(text)).toBe(rendered);
  expect(issues.some((issue) => issue.startsWith("invalid_value spec.parameters.p"))).toBe(rendered === undefined);
});

test("a large integer merges as a scalar, and is shown with all its digits", () => {
  const large = "9223372036854775807";
  const { text, objects } = layered([
    `config: {${NOP}, processors: {p: {a: {b: 1}, c: ${large}}}}`,
    `config: {processors: {p: {a: ${large}, c: {d: 1}}}}`,
  ]);
  expect(text).toContain(`    a: ${large}\n    c:\n      d: 1\nreceivers`);
  expect(maskSpec(objects[0]?.spec)).toMatchObject({ config: { processors: { p: { c: large } } } });
});
