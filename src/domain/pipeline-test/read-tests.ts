/** Reads a file of pipeline tests. */
import { isPlainMap } from "../gitops/parse/plain-json.ts";
import { checkSchema, type Finding } from "../gitops/parse/schema-issues.ts";
import type { Path, Position } from "../gitops/parse/yaml-convert.ts";
import { readYaml, type SourceDocument } from "../gitops/parse/yaml-source.ts";
import { decodeText } from "../text/decode.ts";
import { valueAt } from "../value-at.ts";
import { typedDocuments, withDoubles } from "./decimals.ts";
import { matcherProblems } from "./match.ts";
import type { Problem } from "./problem.ts";
import { SIGNALS, testFileSchema, type Input, type TestSpec } from "./test-schema.ts";

/** `spec` includes the shared settings from the top of the file. */
export type PipelineTest = { spec: TestSpec; locate: (path: Path) => Position };
type FileError = Position & { message: string; hint?: string };
type Read = { tests: PipelineTest[]; errors: FileError[] };

let schema: ReturnType<typeof testFileSchema> | undefined;

export function readTests(bytes: Uint8Array): Read {
  const { documents, problems } = readYaml(bytes);
  if (problems.length > 0) return { tests: [], errors: problems };
  const typed = typedDocuments(decodeText(bytes));
  const read = documents.map((it, index) => readDocument(it, typed[index]));
  const tests = read.flatMap((it) => it.tests);
  const repeated = [...Map.groupBy(tests, ({ spec }) => spec.name).values()]
    .flatMap((same) => same.slice(1))
    .map(({ locate }) => ({ ...locate(["name"]), message: "another test in this file has the same name" }));
  return { tests, errors: [...read.flatMap((it) => it.errors), ...repeated] };
}

function readDocument(document: SourceDocument, typed: unknown): Read {
  const { value, findings } = checkSchema((schema ??= testFileSchema()), document.data);
  if (value === undefined) return { tests: [], errors: findings.map((it) => errorOf(it, document)) };
  const { tests: specs, ...shared } = value;
  const tests = specs.map((own, index): PipelineTest => {
    const isShared = (path: Path): boolean => valueAt(own, path) === undefined && valueAt(shared, path) !== undefined;
    return {
      spec: {
        ...shared,
        ...own,
        input: withDoubles(own.input, valueAt(typed, ["tests", index, "input"])),
        env: { ...shared.env, ...own.env },
        providers: { ...shared.providers, ...own.providers },
        stubs: { ...shared.stubs, ...own.stubs },
      },
      locate: (path) => document.keyAt(isShared(path) ? path : ["tests", index, ...path]),
    };
  });
  const errors = tests.flatMap(({ spec, locate }) => problemsOf(spec).map((it) => ({ ...it, ...locate(it.path) })));
  return { tests, errors };
}

/** Prefixes the message with the field's name, because one line often has several fields. */
function errorOf(finding: Finding, document: SourceDocument): FileError {
  const { path, at, message } = finding;
  const field = path.findLast((it) => typeof it === "string") ?? "the file";
  return { ...finding, ...document.keyAt(path), message: at === "value" ? `${field}: ${message}` : message };
}

const when = (isWrong: boolean, path: Path, message: string): Problem[] => (isWrong ? [{ path, message }] : []);

const problemsOf = ({ fleet, input, expect }: TestSpec): Problem[] => [
  ...when(fleet === undefined, [], "fleet is missing: set it in the test, or at the top of the file"),
  ...when(Object.keys(input).length === 0, ["input"], "input names no receiver"),
  ...Object.entries(input).flatMap(([receiver, it]) => inputProblems(it, ["input", receiver])),
  ...emptyChecks(expect, ["expect"]),
  ...matcherProblems(expect, ["expect"]),
];

function inputProblems(input: Input, path: Path): Problem[] {
  const hasRecords = SIGNALS.some((signal) => input[signal] !== undefined);
  const hasRequests = hasRecords || input.otlpJson !== undefined;
  const hasLines = (input.lines ?? "").trim() !== "";
  const needs = (key: keyof Input, isMet: boolean, what: string): Problem[] =>
    when(input[key] !== undefined && !isMet, [...path, key], `${key} requires ${what}`);
  return [
    ...when(!hasRequests && !hasLines, path, "the input is empty: add logs, spans, metrics, otlpJson or lines"),
    ...needs("lines", !hasRequests, "a receiver that gets no other input"),
    ...needs("file", hasLines, "lines"),
    ...needs("resource", hasRecords, "logs, spans or metrics"),
    ...needs("headers", hasRequests, "logs, spans, metrics or otlpJson"),
    ...(input.metrics ?? []).flatMap((metric, index) => {
      const { type = "gauge" } = metric;
      return FOREIGN_FIELDS[type].flatMap((key) =>
        when(key in metric, [...path, "metrics", index, key], `a metric of type ${type} has no ${key}`),
      );
    }),
  ];
}

const HISTOGRAM_FIELDS = ["count", "sum", "bounds", "buckets"];
const FOREIGN_FIELDS = {
  gauge: [...HISTOGRAM_FIELDS, "temporality", "monotonic"],
  sum: HISTOGRAM_FIELDS,
  histogram: ["value", "monotonic"],
};

function emptyChecks(value: unknown, path: Path): Problem[] {
  if (!isPlainMap(value)) return [];
  const members = Object.entries(value);
  if (members.length > 0) return members.flatMap(([key, member]) => emptyChecks(member, [...path, key]));
  return [{ path, message: `${path.at(-1)} checks nothing. To expect no log records, write logs: []` }];
}
