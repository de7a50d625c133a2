/** Reads the variables and files that the collector can use. Their values never leave the host. */
import { constants } from "node:fs";
import { access, readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { hasValue } from "../../domain/diagnostics/references.ts";
import { LIMITS, type ReferenceReport } from "../../domain/diagnostics/wire.ts";
import type { Environment } from "../../domain/updater/collector-launch.ts";
import { readForeignFile } from "../disk/files.ts";
import { asAccount, canActAs, ownerOf } from "../host/account.ts";
import { runProgram } from "../host/run-program.ts";
import { parseConfig, readLaunch, type CollectorLaunch } from "../install/collector-launch.ts";
import type { HostDeps } from "../install/install-deps.ts";

export type HostAccess = { host: HostDeps; launch: () => Promise<CollectorLaunch> };
export type HostValues = {
  /** How the collector would be launched after a restart of the supervisor. */
  launch: CollectorLaunch;
  /** The environment of a collector that the running supervisor starts. Undefined if unknown. */
  running: Environment | undefined;
  /** The running supervisor's own environment, which has its credential. */
  supervisor: Environment | undefined;
  supervisorPid: number | undefined;
};

const TEST_TIMEOUT_MS = 2_000;

export async function readHostValues({ host, launch: readNext }: HostAccess): Promise<HostValues> {
  const [launch, supervisorPid] = await Promise.all([readNext(), host.service.supervisorPid()]);
  const run = (await host.health.deps.collector?.())?.runs.run;
  // The service's main process may be a wrapper that adds variables for the supervisor.
  const environment = (await environmentOf(run?.supervisorPid)) ?? (await environmentOf(supervisorPid));
  const { environment: running } = environment ? await readLaunch({ ...launch, environment }, host) : launch;
  return { launch, running, supervisor: environment, supervisorPid };
}

async function environmentOf(pid: number | undefined): Promise<Environment | undefined> {
  const text = pid === undefined ? "" : await readFile(`/proc/${pid}/environ`, "utf8").catch(() => "");
  const pairs = Array.from(text.matchAll(/([^\0=]+)=([^\0]*)/g), ([, name = "", value = ""]) => [name, value] as const);
  return pairs.length === 0 ? undefined : Object.fromEntries(pairs);
}

/** Parsed YAML with its references unexpanded. Undefined if the text lacks `marker`, which saves parsing it. */
export async function readEffectiveConfig({ preflight }: HostDeps, marker = ""): Promise<unknown> {
  const bytes = preflight.effectiveConfig === undefined ? undefined : await readForeignFile(preflight.effectiveConfig);
  return bytes?.includes(marker) === true ? parseConfig(bytes.toString("utf8")) : undefined;
}

export async function reportOf(values: HostValues, files: readonly string[], host: HostDeps): Promise<ReferenceReport> {
  const [running, next] = [namesOf(values.running), namesOf(values.launch.environment) ?? []];
  const isSet = (name: string): boolean => hasValue(values.running?.[name]);
  const afterReload = next.filter(
    (name) => running !== null && !isSet(name) && hasValue(values.launch.environment?.[name]),
  );
  const report: ReferenceReport = {
    variables: running?.filter(isSet) ?? null,
    emptyVariables: running?.filter((name) => !isSet(name)) ?? [],
    afterReload,
    readableFiles: [],
    missingFiles: [],
  };
  for (const file of [...new Set(files)].filter(({ length }) => length <= LIMITS.nameChars).slice(0, LIMITS.files)) {
    const verdicts = await Promise.all(placesOf(values, file).map((path) => canRead(values.launch, path, host)));
    if (verdicts.includes(true)) report.readableFiles.push(file);
    else if (verdicts.length > 0 && !verdicts.includes(undefined)) report.missingFiles.push(file);
  }
  const denied = await Promise.all(report.missingFiles.map((file) => isDenied(placesOf(values, file))));
  return { ...report, unreadableFiles: report.missingFiles.filter((_, at) => denied[at]) };
}

/** For a file that the collector cannot open: true if it exists or a parent directory is inaccessible. */
async function isDenied(places: readonly string[]): Promise<boolean> {
  const codes = await Promise.all(
    places.map((path) =>
      access(path).then(
        () => "found",
        ({ code }: NodeJS.ErrnoException) => code,
      ),
    ),
  );
  return codes.includes("found") || codes.every((code) => code === "EACCES");
}

function namesOf(environment: Environment | undefined): string[] | null {
  // Windows ignores the case of names, so a list would not tell what is missing.
  if (environment === undefined || process.platform === "win32") return null;
  const names = Object.keys(environment).filter((name) => /^\w+$/.test(name) && name.length <= LIMITS.nameChars);
  return names.length > LIMITS.variables ? null : names.toSorted();
}

/**
 * The paths at which to look for `file`. The supervisor may have its own mounts, such as a private /tmp or systemd's
 * credentials.
 */
export function placesOf({ launch, supervisorPid }: HostValues, file: string): string[] {
  // On Windows, the service's working directory is unknown, and opening a UNC path would contact another machine.
  if (process.platform === "win32") return /^[A-Za-z]:[\\/]/.test(file) ? [file] : [];
  const path = resolve(launch.workingDirectory ?? ".", file);
  return supervisorPid === undefined || process.platform !== "linux"
    ? [path]
    : [path, `/proc/${supervisorPid}/root${path}`];
}

/** Whether the collector's account can read `path`. Undefined if that cannot be determined. */
async function canRead(launch: CollectorLaunch, path: string, { clock }: HostDeps): Promise<boolean | undefined> {
  if (ownerOf(launch) === undefined)
    return await access(path, constants.R_OK).then(
      () => true,
      ({ code }: NodeJS.ErrnoException) => (code === "ENOENT" || canActAs(launch) ? false : undefined),
    );
  // Opens the file and reads nothing. `test -r` would ignore the service's capabilities.
  const open = { file: "head", args: ["-c", "0", "--", path], timeoutMs: TEST_TIMEOUT_MS };
  const result = await runProgram(asAccount({ ...launch, environment: undefined }, open), clock).catch(() => undefined);
  return result?.code === 0 || (result?.code === 1 ? false : undefined);
}
