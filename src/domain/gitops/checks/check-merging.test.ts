import { describe, expect, test } from "vitest";
import { layered, NOP } from "../../../../test/support/layered.ts";
import { compareObjects } from "../change.ts";

const config = (processors: string): string => `config: {processors: {${processors}}}`;
const root = (processors: string): string => `config: {${NOP}, processors: {${processors}}}`;
const fragments = (...layers: string[]): string => `fragments: [${layers.map((it) => `{name: f, ${it}}`).join(", ")}]`;
const codes = (issues: string[]): string[] => [...new Set(issues.map((issue) => issue.split(" ")[0] ?? ""))];

const CHANGED = ["rendering_changed"];
/** Each case has the processors of each layer, the result, the result in release 0.1.0, and the warnings. */
const CASES: [string[], object, object, string[]][] = [
  [["a: {x: 1}", "a: , b: "], { a: { x: 1 }, b: null }, { b: null }, CHANGED],
  [["a: ", "a"], { a: null }, {}, CHANGED],
  [["a: ", "a: ", "a: "], { a: null }, { a: null }, []],
  [["a: {x: 1}", "a: {x: }"], { a: { x: 1 } }, { a: {} }, CHANGED],
  [["a: {x: 1}", "<<: {a: }"], { a: { x: 1 } }, {}, CHANGED],
  [["a: {x: 1}", "b: &e , a: *e"], { a: { x: 1 }, b: null }, { b: null }, CHANGED],
  [["a: {x: 1}", "a: null"], {}, {}, []],
  [["a: null", "a: ~"], {}, {}, []],
  [["a: {x: 1}", "a: null", "a: ~"], {}, { a: null }, CHANGED],
  [["a: {x: 1}", "a: null", "a: null", "a: null"], {}, {}, []],
  [["a: {x: 1}", "a: null", "a: "], { a: null }, { a: null }, []],
  [["a: {x: 1}", "a: null", "a: {x: null}"], {}, { a: { x: null } }, CHANGED],
  [["a: {x: 1}", "a: null", "a: {x: null, y: }"], { a: { y: null } }, { a: { x: null, y: null } }, CHANGED],
  [
    ["a: {x: [1]}", "a: {x: [null, {y: null}]}"],
    { a: { x: [null, { y: null }] } },
    { a: { x: [null, { y: null }] } },
    [],
  ],
  [["", "a: null"], { a: null }, { a: null }, ["null_removes_nothing"]],
];

describe.each(["blueprints", "fragments"])("empty values in %s", (as) => {
  test.each(CASES)(
    "the layers %j give the expected result and warnings",
    ([first = "", ...later], now, before, warnings) => {
      const layers = later.map(config);
      const specs = as === "blueprints" ? [root(first), ...layers] : [`${root(first)}, ${fragments(...layers)}`];
      const { data, issues } = layered(specs);
      expect(data["processors"]).toEqual(now);
      expect(codes(issues)).toEqual(warnings);
      expect(layered(specs, { storedBy: "0.1.0" }).data["processors"]).toEqual(before);
    },
  );
});

const ON_WINDOWS = `when: 'agent.os == "windows"'`;

test("a null for the key of a conditional fragment does not add it on the other hosts", () => {
  const { data, issues } = layered([root(""), fragments(`${ON_WINDOWS}, ${config("a: ")}`, config("a: null"))]);
  expect(data["processors"]).toEqual({});
  expect(issues).toEqual(["rendering_changed spec.fragments[1].config.processors.a"]);
});

test("a changed rendering is reported although no sample gets the fragment", () => {
  const { issues } = layered([root("a: "), fragments(`${ON_WINDOWS}, ${config("a: ")}`)]);
  expect(issues).toEqual(["rendering_changed spec.fragments[0].config.processors.a"]);
});

test("replacing a bare key with null changes the blueprint, and an upgrade alone does not", () => {
  const chain = (value: string): string[] => [root("a: "), config(`a: ${value}`)];
  const { objects } = layered(chain("null"));
  expect(compareObjects(layered(chain("")).objects, objects).changed).toEqual(["Blueprint/b1"]);
  expect(compareObjects(layered(chain("null"), { storedBy: "0.1.0" }).objects, objects).changed).toEqual([]);
});
