/** Validates and renders a chain of blueprints, through JSON as the server stores it. */
import { parse } from "yaml";
import type { FleetAgent } from "../../src/domain/fleet/agent.ts";
import { renderConfig } from "../../src/domain/fleet/render.ts";
import type { GitObject } from "../../src/domain/gitops/kinds.ts";
import { DEFAULT_LIMITS } from "../../src/domain/gitops/repository-files.ts";
import { fleets } from "../../src/domain/gitops/snapshot.ts";
import { applicable, validateRevision } from "../../src/domain/gitops/validate.ts";
import { withoutLint } from "../fixtures/invalid-repositories/repository.ts";

export const NOP =
  "receivers: {nop: }, exporters: {nop: }, service: {pipelines: {logs: {receivers: [nop], exporters: [nop]}}}";

const object = (kind: string, name: string, spec: string): string =>
  `{apiVersion: myriarch.dev/v1alpha1, kind: ${kind}, metadata: {name: ${name}}, spec: {${spec}}}\n`;

/** The objects as release 0.1.0 stored them. */
export function withoutBareKeys(objects: GitObject[]): GitObject[] {
  const copies = structuredClone(objects);
  for (const copy of copies) delete copy.bareKeys;
  return copies;
}

const AGENT: FleetAgent = {
  uid: "one",
  hostName: "one",
  os: "linux",
  arch: "amd64",
  serviceName: "otelcol-contrib",
  version: "",
  credential: "",
  credentialLabels: {},
  attributes: {},
};

/** Renders the first fleet's configuration for a Linux host. Undefined if that fails. */
export function renderedBy(objects: GitObject[]): string | undefined {
  const [fleet] = fleets({ objects });
  const rendered = fleet && renderConfig({ objects }, fleet, AGENT, "", (bytes) => bytes);
  return rendered?.ok === true ? new TextDecoder().decode(rendered.bytes) : undefined;
}

type Options = { parameters?: string; storedBy?: "0.1.0" };
/** `issues` are codes with their paths. `text` is undefined if the revision is invalid. */
type Layered = { issues: string[]; objects: GitObject[]; text: string | undefined; data: Record<string, unknown> };

/**
 * Each of `specs` is a blueprint's `spec` as a YAML flow mapping without braces, and extends the previous one. The
 * result is rendered for a Linux host.
 */
export function layered(specs: readonly string[], { parameters = "{}", storedBy }: Options = {}): Layered {
  const files = Object.entries({
    ...Object.fromEntries(
      specs.map((spec, k) => [
        `b${k}.yaml`,
        object("Blueprint", `b${k}`, k === 0 ? spec : `extends: b${k - 1}, ${spec}`),
      ]),
    ),
    "fleet.yaml": object("Fleet", "f", `selector: {}, blueprint: b${specs.length - 1}, parameters: ${parameters}`),
    "samples/agents/one.yaml": "name: one\nattributes: {host.name: one, os.type: linux}\n",
  }).map(([path, text]) => ({ path, mode: "100644", size: text.length, bytes: new TextEncoder().encode(text) }));
  const verdict = validateRevision(files, DEFAULT_LIMITS);
  const issues = withoutLint(verdict.issues).map(({ code, path }) => `${code} ${path}`);
  const stored = JSON.parse(JSON.stringify(applicable(verdict) ?? [])) as GitObject[];
  const objects = storedBy === undefined ? stored : withoutBareKeys(stored);
  const text = renderedBy(objects);
  return { issues, objects, text, data: parse(text ?? "{}") as Record<string, unknown> };
}
