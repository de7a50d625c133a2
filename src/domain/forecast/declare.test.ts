import { expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import type { Declaration } from "../gitops/kinds/data-flow.ts";
import { declarationsOf, withDeclarations } from "./declare.ts";

const stream = { exporter: "otlp_http/main", signal: "logs", items: -0.384, bytes: -0.999, records: 10_000 } as const;
const forecast = (...streams: object[]) => ({
  fleet: "shop",
  effects: [],
  notes: [],
  streams: streams.map((it) => ({ ...stream, ...it })),
});
const ENTRIES = declarationsOf(forecast({}), "a12345678901");
const HEAD = "kind: RolloutPolicy\nmetadata: {name: careful}\n";
const write = (text: string, entries = ENTRIES) =>
  withDeclarations(text, "careful", entries, (it: Declaration) => it.fleet === "shop");

test("declares whole percentages, -100% only for everything, and a wider margin for a small sample", () => {
  const changes = [
    {},
    { items: -1, bytes: -1 },
    { items: 1, bytes: 0.001 },
    { items: -0.5, records: 100 },
    { items: null },
  ];
  expect(declarationsOf(forecast(...changes), "a").map((it) => Object.values(it.forecast ?? {}).slice(0, 3))).toEqual([
    ["-38%", "-99%", "10%"],
    ["-100%", "-100%", "10%"],
    ["+100%", "0%", "10%"],
    ["-50%", "-99%", "15%"],
  ]);
});

test.each([
  ["empty braces", "spec:\n  dataFlow: {} # on\n  healthWait: 1m\n"],
  ["braces with a setting", "spec:\n    dataFlow: {onNoEvidence: continue}\n    # next\n    healthWait: 1m"],
  [
    "a block",
    "spec:\n  dataFlow:\n    # first\n    window: 10s # short\n\n    maxWait: 1m\n\n  # next\n  healthWait: 1m\n",
  ],
  ["a block at the end", "spec:\n  dataFlow:\n    window: 10s\n    # last\n"],
  ["a list in brackets", 'spec:\n  dataFlow:\n    expected: [{exporter: old, drop: "100%"}]\n'],
  [
    "an unindented list",
    'spec:\n  dataFlow:\n    expected:\n    # why\n    - exporter: old\n      drop: "100%" # all\n  healthWait: 1m\n',
  ],
  ["one line", "spec: {dataFlow: {window: 10s}, healthWait: 1m} # short\n"],
  ["an anchor", "spec:\n  dataFlow: &flow\n    window: 10s\n"],
])("adds the forecast to a policy with %s, keeps the rest, and replaces its own entries", (_, spec) => {
  for (const newline of ["\n", "\r\n"]) {
    const other = "\uFEFFkind: Fleet\nmetadata: {name: careful}\nspec: {dataFlow:    {}}\n---\n";
    const text = `${other}${HEAD}${spec}`.replaceAll("\n", newline);
    const once = write(text) ?? "";
    const { spec: before } = parse(spec);
    const expected = [...(before.dataFlow.expected ?? []), ...ENTRIES];
    const document = parseAllDocuments(once)[1];
    expect(document?.errors).toEqual([]);
    expect(document?.toJS().spec).toEqual({ ...before, dataFlow: { ...before.dataFlow, expected } });
    expect(once.startsWith(other.replaceAll("\n", newline))).toBe(true);
    expect(once.match(/# \w+/g)).toEqual(text.match(/# \w+/g));
    expect(once.replaceAll(newline, "")).not.toMatch(/[\r\n]/);
    expect(write(once)).toBe(once);
    expect(parseAllDocuments(write(once, []) ?? "")[1]?.toJS().spec).toEqual(before);
  }
});

test.each([
  "spec: {}\n",
  "spec: {healthWait: 1m} # short\n",
  "spec:\n  # first\n  healthWait: 1m # short\n  waves:\n  - {name: canary, upTo: 1} # one\n# last\n",
  "spec:\r\n    waves:\r\n      - name: canary\r\n        upTo: 1",
  "spec:\n  dataFlow: true # on\n  healthWait: 1m\n",
])("adds the forecast to the policy %j, whose gate has no settings", (spec) => {
  const written = write(HEAD + spec) ?? "";
  expect(parse(written).spec).toEqual({ ...parse(spec).spec, dataFlow: { expected: ENTRIES } });
  expect(written.match(/# \w+/g)).toEqual(spec.match(/# \w+/g));
});

test.each([
  "x: &flow {}\nspec: {dataFlow: *flow}",
  "x: &flow {}\nspec: {dataFlow: {<<: *flow}}",
  "x: &all {}\nspec: {<<: *all}",
])("does not edit the policy %j, which has no dataFlow map of its own", (spec) =>
  expect(write(HEAD + spec)).toBeUndefined(),
);
