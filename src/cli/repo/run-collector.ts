/** `validate --collector` and `--fetch-collectors`: runs a collector's own `validate` on each distinct rendering. */
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { emitYaml } from "../../domain/fleet/emit-yaml.ts";
import { chainOf } from "../../domain/gitops/chain.ts";
import type { Issue } from "../../domain/gitops/issue-codes.ts";
import type { Blueprint, Fleet } from "../../domain/gitops/kinds.ts";
import { knownSecrets } from "../../domain/gitops/known-secrets.ts";
import type { Plain, PlainMap } from "../../domain/gitops/parse/plain-json.ts";
import { issueAt, type Source } from "../../domain/gitops/parse/read-objects.ts";
import { readBack, readYaml } from "../../domain/gitops/parse/yaml-source.ts";
import { withBase } from "../../domain/gitops/repository-files.ts";
import { fleets } from "../../domain/gitops/snapshot.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import { readCollectorErrors, type CollectorError } from "../../domain/lint/collector-errors.ts";
import { originOf, valueAt } from "../../domain/lint/config-origin.ts";
import { withPlaceholders } from "../../domain/lint/host-values.ts";
import { maskInText } from "../../domain/secrets/mask.ts";
import type { FetchOptions, Release } from "../collectors/options.ts";
import { releaseFetcher, releaseOf } from "../collectors/release.ts";
import type { Context } from "../command.ts";
import { UsageError } from "../usage-error.ts";
import { renderFleet, type Configuration } from "./configurations.ts";
import { CannotRun, type ReadRevision } from "./revision.ts";
import { uncounted } from "../../domain/fleet/count-services.ts";

export type CollectorOptions = FetchOptions & {
  fetchCollectors?: boolean;
  collector?: string;
  collectorEnv?: string[];
  collectorFleet?: string[];
};
type Collector = { file: string; variables: Record<string, string>; signal: AbortSignal };

const TIMEOUT_MS = 120_000;
/** The supervisor adds this extension on every host. `validate` does not connect. */
const SUPERVISOR = 'extensions: {opamp: {server: {ws: {endpoint: "ws://127.0.0.1:4320/v1/opamp"}}}}\n';
const PROBE = "myrctl_probe";

/**
 * Returns a function that checks a valid revision with the collector, or undefined if no collector was requested.
 * Throws UsageError and CannotRun.
 */
export async function openCollector(
  options: CollectorOptions,
  context: Context,
  signal: AbortSignal,
): Promise<((revision: ReadRevision, verdict: Verdict) => Promise<Issue[]>) | undefined> {
  const { collector: path, fetchCollectors, collectorEnv = [], collectorFleet = [] } = options;
  if (path === undefined && fetchCollectors !== true) {
    if (collectorEnv.length + collectorFleet.length === 0) return undefined;
    throw new UsageError("--collector-env and --collector-fleet require --collector PATH or --fetch-collectors");
  }
  const variables = Object.fromEntries(collectorEnv.map(variableOf));
  const open = (file: string): Promise<Collector> => probe(file, variables, signal);
  const given = path === undefined ? undefined : await open(path);
  const collectorOf = given ? () => Promise.resolve(given) : releaseFetcher(options, context, signal, open);
  return (revision, verdict) => checkFleets(collectorOf, revision, verdict, chosenFleets(verdict, collectorFleet));
}

async function probe(path: string, variables: Collector["variables"], signal: AbortSignal): Promise<Collector> {
  const collector = { file: basename(path) === path ? path : resolve(path), variables, signal };
  // Probe with an invalid configuration, because a program that accepts everything would pass every check.
  const refusal = await rejectionOf(collector, `receivers: {${PROBE}: {}}\n`);
  if (refusal?.includes(PROBE) !== true)
    throw new CannotRun(
      `${path} is not a collector with a validate command: ${refusal?.split("\n")[0] ?? "it accepts an invalid configuration"}`,
    );
  if (refusal.includes('unknown type: "opamp"'))
    throw new CannotRun(
      `${path} lacks the opamp extension, which the supervisor needs. Use the build that your hosts run.`,
    );
  return collector;
}

function variableOf(text: string): [string, string] {
  const [, name, value = ""] = /^([A-Za-z_]\w*)=(.*)$/s.exec(text) ?? [];
  if (name === undefined) throw new UsageError("--collector-env must be NAME=VALUE");
  return [name, value];
}

function chosenFleets(verdict: Verdict, names: readonly string[]): Fleet[] {
  const all = fleets(verdict);
  const unknown = names.find((name) => !all.some((fleet) => fleet.name === name));
  if (unknown !== undefined) throw new UsageError(`--collector-fleet: there is no fleet ${unknown}`);
  return all.filter(({ name }) => names.length === 0 || names.includes(name));
}

/** Reports each error once per source location, naming the first fleet and sample that have it. */
async function checkFleets(
  collectorOf: (release: Release) => Promise<Collector>,
  revision: ReadRevision,
  verdict: Verdict,
  chosen: readonly Fleet[],
): Promise<Issue[]> {
  const checked = new Map<string, Checked>();
  const secrets = knownSecrets(verdict.objects);
  const issues = new Map<string, Issue>();
  for (const fleet of chosen) {
    const chain = chainOf(verdict, fleet.spec.blueprint);
    const blueprints = chain.ok ? chain.blueprints : [];
    for (const { text, sha256, sample, release } of renderingsOf(verdict, fleet)) {
      const collector = await collectorOf(release);
      const result = checked.get(sha256 + collector.file) ?? (await checkRendering(collector, text));
      checked.set(sha256 + collector.file, result);
      for (const { code, path, message } of result.errors) {
        const origin = originOf(blueprints, path, valueAt(result.config, path));
        const key = JSON.stringify([origin, code, message]);
        if (issues.has(key)) continue;
        const source = sourceOf(
          revision,
          blueprints.find(({ name }) => name === origin.blueprint),
        );
        const said = `the collector says: ${maskInText(message, secrets)} (fleet ${fleet.name}, sample ${sample})`;
        issues.set(key, issueAt(source, { code, path: origin.path, at: "key", message: said }));
      }
    }
  }
  return [...issues.values()];
}

const renderingsOf = ({ objects, samples }: Verdict, fleet: Fleet): (Configuration & { release: Release })[] =>
  samples.flatMap((sample) =>
    renderFleet(objects, uncounted(fleet), [sample]).configurations.map((it) => ({
      ...it,
      release: releaseOf(fleet, sample.agent),
    })),
  );

type Checked = { config: Plain; errors: CollectorError[] };

async function checkRendering(collector: Collector, text: string): Promise<Checked> {
  const config = readBack(text, "1.2");
  if (config === undefined) throw new TypeError("a rendered configuration cannot be read back");
  const filled = withPlaceholders(config, new Set(Object.keys(collector.variables)));
  const given = filled.replaced.length === 0 ? text : emitYaml(filled.config as PlainMap);
  if (given === undefined) throw new TypeError("a configuration with placeholders cannot be serialized");
  const output = await rejectionOf(
    collector,
    given,
    valueAt(config, ["extensions", "opamp", "server", "http"]) === undefined,
  );
  if (output === undefined) return { config, errors: [] };
  const errors = readCollectorErrors(output, config, filled.replaced);
  if (errors.length === 0) throw new CannotRun(`${collector.file} validate failed without naming an error`);
  return { config, errors };
}

function sourceOf({ files, limits }: ReadRevision, blueprint: Blueprint | undefined): Source {
  const bytes = files.find(({ path }) => withBase(limits, path) === blueprint?.source.file)?.bytes;
  const document = bytes && readYaml(bytes).documents.find(({ line }) => line === blueprint?.source.line);
  if (blueprint === undefined || document === undefined) throw new TypeError("a rendered blueprint has no source");
  return { file: blueprint.source.file, document, kind: blueprint.kind, name: blueprint.name };
}

/** The collector's error for `config`, or undefined if it is valid. */
async function rejectionOf(
  { file, variables, signal }: Collector,
  config: string,
  addExtension = true,
): Promise<string | undefined> {
  const cwd = await mkdtemp(join(tmpdir(), "myrctl-"));
  try {
    await writeFile(join(cwd, "supervisor.yaml"), addExtension ? SUPERVISOR : "{}\n");
    await writeFile(join(cwd, "config.yaml"), config);
    const args = ["validate", "--config=file:supervisor.yaml", "--config=file:config.yaml"];
    // Pass a minimal environment: the collector's errors quote values, and could leak a CI job's secrets.
    const env = { PATH: process.env["PATH"], SystemRoot: process.env["SystemRoot"], ...variables };
    return await new Promise((done, fail) => {
      execFile(file, args, { cwd, env, signal, timeout: TIMEOUT_MS, killSignal: "SIGKILL" }, (error, out, err) => {
        if (error === null) return done(undefined);
        if (error.code === 1) return done(err || out);
        const why = error.killed === true ? `no answer within ${TIMEOUT_MS / 1000} s` : (error.signal ?? error.code);
        return fail(
          new CannotRun(`cannot run ${file} validate (${why}). Pass the path of a collector for this machine.`),
        );
      });
    });
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}
