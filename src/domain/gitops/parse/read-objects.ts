/** Turns a file's documents into objects, checking envelope, kind and spec. Every issue has a position. */
import { BRAND } from "../../brand.ts";
import { BUILT_IN, BUILT_IN_SPEC } from "../snapshot.ts";
import { valueAt } from "../../value-at.ts";
import { closest } from "../../config/closest.ts";
import { ISSUE_CODES, type Issue } from "../issue-codes.ts";
import { KINDS, metadata, SPECS, type GitObject, type Kind } from "../kinds.ts";
import { NAME } from "../kinds/fields.ts";
import { bareKeysOf, collectorValues } from "./collector-values.ts";
import { componentLinesOf } from "./component-lines.ts";
import { isPlainMap, type PlainMap } from "./plain-json.ts";
import { checkSchema, type Finding } from "./schema-issues.ts";
import { pathText, type Place, type Problem, type SourceDocument } from "./yaml-convert.ts";

/** A document, with as much of its identity as could be read, and the positions of its fields. */
export type Source = { file: string; document: Place; kind?: string; name?: string };
/** A valid object and the positions of its fields. */
export type Located = Source & { object: GitObject };
export type ReadObject = { source: Source; object: GitObject | undefined; issues: Issue[] };

const ENVELOPE = ["apiVersion", "kind", "metadata", "spec"];

/** Reads one document. `object` is undefined if the document has any error. */
export function readObject(file: string, document: SourceDocument): ReadObject {
  const { data } = document;
  const source: Source = { file, document, ...namesOf(data) };
  if (!isPlainMap(data)) {
    const hint = Array.isArray(data) ? { hint: "write one object per document, separated by ---" } : {};
    const findings = ["apiVersion", "kind"].map((field) => ({
      ...missing(field, "the document is not a map"),
      ...hint,
    }));
    return { source, object: undefined, issues: findings.map((finding) => issueAt(source, finding)) };
  }
  const kind = KINDS.find((known) => known === data["kind"]);
  const findings = [...validateEnvelope(data), ...checkKind(data)];
  const meta = checkSchema(metadata, data["metadata"] ?? {}, ["metadata"]);
  findings.push(...(isPlainMap(data["metadata"]) ? meta.findings : []));
  const values = collectorValues(kind ?? "", document);
  findings.push(...values.errors);
  const spec = kind === undefined ? undefined : checkSpec(kind, values.data as PlainMap, findings);
  const isAccepted = findings.length === 0 && kind !== undefined && meta.value !== undefined && spec !== undefined;
  const object = isAccepted
    ? ({
        kind,
        name: meta.value?.name ?? "",
        metadata: meta.value,
        spec,
        ...(kind === "Blueprint" ? { bareKeys: bareKeysOf(document), componentLines: componentLinesOf(document) } : {}),
        ...(kind === "Fleet" ? { countsByDefault: true } : {}),
        source: { file, line: document.line },
      } as GitObject)
    : undefined;
  return { source, object, issues: [...findings, ...values.warnings].map((finding) => issueAt(source, finding)) };
}

function namesOf(data: unknown): { kind?: string; name?: string } {
  if (!isPlainMap(data)) return {};
  const name = isPlainMap(data["metadata"]) ? data["metadata"]["name"] : undefined;
  return {
    ...(typeof data["kind"] === "string" ? { kind: data["kind"] } : {}),
    ...(typeof name === "string" && NAME.test(name) ? { name } : {}),
  };
}

const missing = (field: string, because?: string): Finding => ({
  code: "missing_field",
  path: [field],
  at: "key",
  message: because === undefined ? `${field} is missing` : `${field} is missing: ${because}`,
});

function validateEnvelope(data: PlainMap): Finding[] {
  const findings: Finding[] = ENVELOPE.filter((field) => (data[field] ?? null) === null).map((field) => missing(field));
  for (const key of Object.keys(data)) {
    if (ENVELOPE.includes(key)) continue;
    const near = closest(key, ENVELOPE);
    const hint = near === undefined ? {} : { hint: `did you mean ${near}?` };
    findings.push({ code: "unknown_field", path: [key], at: "key", message: `${key} is not a known field`, ...hint });
  }
  for (const field of ["metadata", "spec"]) {
    if ((data[field] ?? null) === null || isPlainMap(data[field])) continue;
    findings.push({ code: "invalid_value", path: [field], at: "value", message: `${field} must be a map` });
  }
  return findings;
}

function checkKind(data: PlainMap): Finding[] {
  const findings: Finding[] = [];
  const { apiVersion = null, kind = null } = data;
  if (apiVersion !== null && apiVersion !== BRAND.apiVersion) {
    const message = `must be ${BRAND.apiVersion}`;
    findings.push({ code: "invalid_api_version", path: ["apiVersion"], at: "value", message });
  }
  if (kind !== null && !KINDS.some((known) => known === kind)) {
    const near = typeof kind === "string" ? closest(kind, KINDS) : undefined;
    const hint = near === undefined ? {} : { hint: `did you mean ${near}?` };
    const message = `must be one of ${KINDS.join(", ")}`;
    findings.push({ code: "unknown_kind", path: ["kind"], at: "value", message, ...hint });
  }
  return findings;
}

function checkSpec(kind: Kind, data: PlainMap, findings: Finding[]): unknown {
  const spec = data["spec"] ?? null;
  if (!isPlainMap(spec)) return undefined;
  // Declaring a drop under the built-in policy must not remove its canary.
  const isBuiltIn = kind === "RolloutPolicy" && valueAt(data, ["metadata", "name"]) === BUILT_IN.policy;
  const checked = checkSchema(SPECS[kind], isBuiltIn ? { ...BUILT_IN_SPEC, ...spec } : spec, ["spec"]);
  findings.push(...checked.findings);
  return checked.value;
}

/** Converts a finding to an issue with its position in `source`. */
export function issueAt(source: Source, finding: Finding): Issue {
  const { code, path, message, hint } = finding;
  const place = finding.at === "key" ? source.document.keyAt(path) : source.document.valueAt(path);
  return {
    code,
    severity: ISSUE_CODES[code].severity,
    ...(source.kind === undefined ? {} : { kind: source.kind }),
    ...(source.name === undefined ? {} : { name: source.name }),
    file: source.file,
    ...place,
    path: pathText(path),
    message,
    ...(hint === undefined ? {} : { hint }),
  };
}

/** Converts a YAML problem to an issue. */
export const issueOf = (file: string, problem: Problem, documents: readonly SourceDocument[]): Issue => {
  const { code, line, column, path, message, hint, document } = problem;
  return {
    code,
    severity: ISSUE_CODES[code].severity,
    ...(document === undefined ? {} : namesOf(documents[document]?.data)),
    file,
    line,
    column,
    path,
    message,
    ...(hint === undefined ? {} : { hint }),
  };
};
