/**
 * Checks and compares the headers of an exporter's requests. A header can contain a credential, so few values are
 * shown.
 */
import { canonicalJson, compareText, isPlainMap } from "../gitops/parse/plain-json.ts";
import { certaintyOfHeader } from "../secrets/names.ts";
import { MASK, replaceRanges, valueFinder } from "../secrets/spans.ts";
import type { Feed, Graph } from "./graph.ts";
import { matches } from "./match.ts";
import { outgoingHeaders } from "./outgoing-headers.ts";
import { CannotTest, suggestion, type Problem } from "./problem.ts";
import { scalarOf } from "./references.ts";
import type { Captured } from "./run-pipelines.ts";
import type { TestSpec } from "./test-schema.ts";

const HOW_TO_KEEP =
  "For from_context, the receiver needs include_metadata, and each batch processor needs the header in metadata_keys.";

const expectedHeaders = ({ expect = {} }: TestSpec) =>
  Object.entries(expect).flatMap(([exporter, { headers = {} }]) =>
    Object.entries(headers).map(([key, pattern]) => ({
      exporter,
      name: key.toLowerCase(),
      pattern,
      path: ["expect", exporter, "headers", key],
    })),
  );

export const expectsHeaders = (spec: TestSpec): boolean => expectedHeaders(spec).length > 0;

/** Throws CannotTest. */
export function requireTestableHeaders(spec: TestSpec, graph: Graph, feeds: readonly Feed[]): void {
  for (const { exporter, name, path } of expectedHeaders(spec)) {
    const found = outgoingHeaders(graph, spec, feeds, exporter);
    if (found?.names.includes(name) === true) continue;
    const reason =
      found === undefined
        ? "its auth.authenticator is not a headers_setter that is in service.extensions"
        : (found.untestable.get(name) ?? `its headers_setter does not set it. ${suggestion(name, found.names)}`);
    throw new CannotTest(`header ${name} of ${exporter} cannot be checked: ${reason}`, path);
  }
}

export const checkHeaders = (spec: TestSpec, captured: readonly Captured[]): Problem[] =>
  expectedHeaders(spec).flatMap(({ exporter, name, pattern, path }) => {
    const values = valuesOf(captured, exporter, name);
    if (values.length === 0) return [{ path, message: `${exporter} got no data, so it sent no header ${name}` }];
    // A header is text, and an empty one counts as missing.
    const wanted =
      pattern === "" ? null : (scalarOf(pattern) ?? (typeof pattern === "boolean" ? String(pattern) : pattern));
    const wrong = values.filter((it) => !matches(wanted, it));
    if (wrong.length === 0) return [];
    const hint =
      wanted !== null && wrong.some((it) => !isFromInput(spec, it)) && sendsHeaders(spec) ? ` ${HOW_TO_KEEP}` : "";
    return [{ path, message: `${exporter} sent ${shown(spec, name, wrong)}.${hint}` }];
  });

/** Skips an exporter that gets data in only one revision, because the comparison of records already reports it. */
export function compareHeaders(
  spec: TestSpec,
  before: readonly Captured[],
  after: readonly Captured[],
  label: string,
): Problem[] {
  return [...Map.groupBy([...before, ...after], (it) => it.exporter)].flatMap(([exporter, requests]) =>
    [...new Set(requests.flatMap((it) => Object.keys(it.headers ?? {})))].flatMap((name) => {
      const [was, is] = [valuesOf(before, exporter, name), valuesOf(after, exporter, name)];
      if (was.length === 0 || is.length === 0 || canonicalJson(was) === canonicalJson(is)) return [];
      const diff = [`- ${shown(spec, name, was)}`, `+ ${shown(spec, name, is)}`];
      return [{ path: [], message: `${exporter} sent a different header (- ${label}, + now):`, diff }];
    }),
  );
}

/** Returns a function that masks the credentials that a test sends or expects, because reports quote the test file. */
export function headerMask(spec: TestSpec): (text: string) => string {
  const sent = Object.values(spec.input).flatMap(({ headers = {} }) => Object.entries(headers));
  const expected = expectedHeaders(spec).map(({ name, pattern }) => [name, pattern] as const);
  const secrets = [...sent, ...expected]
    .filter(([name]) => certaintyOfHeader(name) === "certain")
    .flatMap(([, value]) => (isPlainMap(value) ? Object.values(value) : [value]));
  const find = valueFinder(secrets.map(String));
  return (text) => replaceRanges(text, find(text));
}

export const sendsHeaders = ({ input }: TestSpec): boolean => Object.values(input).some((it) => it.headers);

const valuesOf = (captured: readonly Captured[], exporter: string, name: string): (string | undefined)[] =>
  [...new Set(captured.filter((it) => it.exporter === exporter).map((it) => it.headers?.[name]))].toSorted((a, b) =>
    compareText(a ?? "", b ?? ""),
  );

/** The names under which the test sends this value. */
const sourcesOf = ({ input }: TestSpec, value: string | undefined): string[] =>
  Object.values(input).flatMap(({ headers = {} }) => Object.keys(headers).filter((key) => headers[key] === value));

const isFromInput = (spec: TestSpec, value: string | undefined): boolean => sourcesOf(spec, value).length > 0;

/** Shows only values of the test's own input, and only if no name suggests a credential. */
function shown(spec: TestSpec, name: string, values: readonly (string | undefined)[]): string {
  const texts = values.map((value) => {
    if (value === undefined) return `no ${name}`;
    if (!isFromInput(spec, value)) return `${name} with a value that is not one of the input's headers`;
    const isSecret = [name, ...sourcesOf(spec, value)].some((it) => certaintyOfHeader(it) === "certain");
    return `${name} ${isSecret ? MASK : JSON.stringify(value)}`;
  });
  return [...new Set(texts)].join(", and ");
}
