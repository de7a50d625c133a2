/** Real configurations render to the same data, whichever YAML parser reads them. */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { CORE_SCHEMA, load, mergeTag, YAML11_SCHEMA } from "js-yaml";
import { describe, expect, test } from "vitest";
import { withoutLint } from "../../../test/fixtures/invalid-repositories/repository.ts";
import { parse } from "yaml";
import { asBlueprint } from "../../../test/corpus/as-blueprint.ts";
import { fleets } from "../gitops/snapshot.ts";
import { DEFAULT_LIMITS, type RepositoryFile } from "../gitops/repository-files.ts";
import { validateRevision, type Verdict } from "../gitops/validate.ts";
import type { FleetAgent } from "./agent.ts";
import { renderConfig } from "./render.ts";

const FOLDER = new URL("../../../test/corpus/", import.meta.url);
const textsIn = (folder: URL): [string, string][] =>
  readdirSync(folder)
    .filter((name) => name.endsWith(".yaml"))
    .map((name) => [name.replace(/\.yaml$/, ""), readFileSync(new URL(name, folder), "utf8")]);
const corpus = textsIn(FOLDER);
const sourceOf = new Map(corpus);
const byHand = textsIn(new URL("by-hand/", FOLDER));

const FLEET = `apiVersion: myriarch.dev/v1alpha1
kind: Fleet
metadata: {name: all}
spec: {selector: {}, blueprint: corpus, version: {target: "0.162.0"}}
`;
const SAMPLE = "name: one\nattributes: {host.name: one, os.type: linux}\n";
const AGENT: FleetAgent = {
  uid: "one",
  hostName: "one",
  os: "linux",
  arch: "amd64",
  serviceName: "otelcol-contrib",
  version: "0.162.0",
  credential: "",
  credentialLabels: {},
  attributes: { "os.type": "linux" },
};
const fileOf = (path: string, text: string): RepositoryFile => {
  const bytes = new TextEncoder().encode(text);
  return { path, mode: "100644", size: bytes.length, bytes };
};
const validate = (blueprint: string): Verdict => {
  const files = [
    fileOf("blueprints/corpus.yaml", blueprint),
    fileOf("fleets/all.yaml", FLEET),
    fileOf("samples/agents/one.yaml", SAMPLE),
  ];
  return validateRevision(files, DEFAULT_LIMITS);
};
const sha256 = (bytes: Uint8Array): Uint8Array => createHash("sha256").update(bytes).digest();

/** A value such as `65_536`: a number for the collector, and a string in YAML 1.2 and in release 0.1.0. */
const GROUPED_DIGITS = /(?<=: )\d+(?:_\d+)+(?=[,}\s])/g;

function render(blueprint: string): string {
  const verdict = validate(blueprint);
  // The corpus has old components, blind exporters and sample credentials on purpose. None concerns the rendering.
  const issues = verdict.issues.filter(
    ({ code }) => code !== "component_removed" && code !== "data_flow_blind" && code !== "plaintext_secret",
  );
  expect(withoutLint(issues)).toMatchObject(
    Array.from(blueprint.matchAll(GROUPED_DIGITS), () => ({ code: "rendering_changed" })),
  );
  const [fleet] = fleets(verdict);
  if (fleet === undefined) throw new Error("the fleet is not there");
  const rendered = renderConfig(verdict, fleet, AGENT, "0.162.0", sha256);
  if (!rendered.ok) throw new Error(`${rendered.code}: ${rendered.message}`);
  expect(rendered.hash).toEqual(sha256(rendered.bytes));
  return new TextDecoder("utf-8", { fatal: true }).decode(rendered.bytes);
}

type Read = (text: string) => unknown;
/** Converts maps to objects whose keys keep their type, so that `22` and `"22"` differ. */
const withTypedKeys = (value: unknown): unknown => {
  if (Array.isArray(value)) return value.map(withTypedKeys);
  if (!(value instanceof Map)) return value;
  return Object.fromEntries([...value].map(([key, member]) => [JSON.stringify(key), withTypedKeys(member)]));
};
const yaml =
  (version: "1.1" | "1.2"): Read =>
  (text) =>
    withTypedKeys(parse(text, { version, uniqueKeys: true, merge: true, mapAsMap: true }));
const jsYaml =
  (schema: typeof CORE_SCHEMA): Read =>
  (text) =>
    load(text, { schema });

/**
 * Pairs of parsers: one for the rendered output, and one for the source. The source is always read as YAML 1.2, like a
 * repository.
 */
const READERS: [name: string, emitted: Read, source: Read][] = [
  ["yaml 1.1", yaml("1.1"), yaml("1.2")],
  ["yaml 1.2", yaml("1.2"), yaml("1.2")],
  ["js-yaml 1.1", jsYaml(YAML11_SCHEMA), jsYaml(CORE_SCHEMA.withTags(mergeTag))],
  ["js-yaml core", jsYaml(CORE_SCHEMA), jsYaml(CORE_SCHEMA.withTags(mergeTag))],
];

function expectSame(text: string, source: string): void {
  const meant = source.replaceAll(GROUPED_DIGITS, (digits) => digits.replaceAll("_", ""));
  for (const [name, readEmitted, readSource] of READERS) expect(readEmitted(text), name).toEqual(readSource(meant));
}

test("the corpus has at least forty configurations, and each hand-written blueprint has its source", () => {
  expect(corpus.length).toBeGreaterThanOrEqual(40);
  expect(byHand.filter(([name]) => !sourceOf.has(name))).toEqual([]);
});

describe("a configuration wrapped as a blueprint is valid, renders unchanged in meaning, and warns only of corrected numbers [G28][G40]", () => {
  test.each(corpus)("%s, wrapped automatically", (_, source) => {
    const text = render(asBlueprint("corpus", source));
    expectSame(text, source);
    expect(render(asBlueprint("corpus", text)), "what was rendered renders to itself").toBe(text);
  });

  test.each(byHand)("%s, wrapped by hand", (name, blueprint) => {
    expectSame(render(blueprint), sourceOf.get(name) ?? "");
  });
});
