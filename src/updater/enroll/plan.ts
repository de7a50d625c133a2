/** Checks the host and the server, and works out what enrollment would change. It changes nothing on the host. */
import { X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { lacksNop } from "../../domain/adoption/collector-build.ts";
import { folderProblem } from "../../domain/adoption/collector-unit.ts";
import { withFeatureGates } from "../../domain/adoption/feature-gates.ts";
import type { Replacement } from "../../domain/adoption/retired-units.ts";
import { withoutIdlePipeline } from "../../domain/adoption/without-nop.ts";
import { enrollmentFiles, type ExistingFiles } from "../../domain/agents/enrollment-files.ts";
import type { SnippetTransport } from "../../domain/agents/enrollment-snippet.ts";
import type { VariableChanges } from "../../domain/agents/environment-file.ts";
import { hostLayoutOf } from "../../domain/agents/host-layout.ts";
import { formatIssue } from "../../domain/config/strict-yaml.ts";
import { configFileOf } from "../../domain/updater/collector-launch.ts";
import { adaptSupervisorConfig, settingIn, type SupervisorBuild } from "../../domain/updater/supervisor-config.ts";
import { collectorProblem, supervisorProblem, TESTED_SUPERVISORS } from "../../domain/updater/supervisor-support.ts";
import { readPem, readText } from "../../files/read.ts";
import { isProxied, type Environment } from "../../net/proxy-settings.ts";
import { loadTrustedRoot } from "../../verify/policy.ts";
import { parseUpdaterConfig, type UpdaterSettings } from "../config.ts";
import { obtainCredential, type Obtained } from "../credential/obtain.ts";
import { systemFiles } from "../disk/files.ts";
import { readSupervisorBuild } from "../host/supervisor-version.ts";
import { planVariables } from "./adopted-variables.ts";
import { planAdoption, type Adoption } from "./adoption-plan.ts";
import { inspectLinux } from "./linux.ts";
import { resolveCollector, type CollectorChoice } from "./collector-choice.ts";
import { portProblems } from "./port-problems.ts";
import { layoutOf } from "./prepare-supervisor.ts";
import { probeServer, type Probe } from "./probe-server.ts";
import { publicTrustedRoot } from "../../verify/public-root.ts";
import { Refused } from "./refused.ts";
import { findReplacement } from "./retired-units.ts";
import { SUPERVISOR, type PlannedFile, type System } from "./system.ts";
import type { Unit } from "./units.ts";
import { inspectWindows } from "./windows.ts";

export type EnrollRequest = {
  server: string;
  token: string;
  /** Certificates in PEM. */
  ca: string | undefined;
  collector: CollectorChoice;
  trustedRootFile: string | undefined;
  transport: SnippetTransport | undefined;
  variables: VariableChanges;
  logs: boolean | undefined;
  samples?: boolean | undefined;
  /** The unit to adopt, or true for the unit of the collector's package. */
  adopt: string | boolean;
  /** The arguments of this run, for advice that repeats them. */
  argv: readonly string[];
  sharedToken: boolean;
  timeoutMs: number;
};
export type Plan = {
  settings: UpdaterSettings;
  files: PlannedFile[];
  system: System;
  supervisorVersion: string;
  /** The active version before enrollment. */
  collectorVersion: string | undefined;
  /** Undefined when the updater has a collector already, for example after an adoption that was killed. */
  adoption: Adoption | undefined;
  replacement: Replacement<Unit>;
  /** Whether the updater reaches the server through a proxy. */
  usesProxy: boolean;
  /** `former` is the host's secret before this enrollment. */
  credential: Obtained & { former: string | undefined };
};

const LAYOUT = hostLayoutOf(process.platform);
const PATHS = LAYOUT.paths;
const NO_REPLACEMENT: Replacement<Unit> = { source: undefined, units: [], record: [], problems: [] };

/** Comes before the other checks: they take such a service's files for the updater's, and advise `unenroll`. */
function refuseSharedFolders(units: readonly Unit[], settings: UpdaterSettings): void {
  const { stable, versions } = layoutOf(settings);
  const problems = units.flatMap(
    ({ name, command }) => folderProblem(name, command, [dirname(stable), versions]) ?? [],
  );
  if (problems.length > 0) throw new Refused(problems.join("\n"));
}

/** Throws `Refused`, which lists every problem found. */
export async function planEnrollment(request: EnrollRequest, program: readonly string[]): Promise<Plan> {
  const { settings } = await planConfiguration(request);
  const system = await (LAYOUT.manager === "windows" ? inspectWindows : inspectLinux)(settings, program);
  const { supervisorCommand } = system;
  const collectorVersion = await layoutOf(settings).activeVersion();
  const replacement =
    LAYOUT.manager === "windows"
      ? NO_REPLACEMENT
      : await findReplacement(request.adopt, settings, collectorVersion !== undefined);
  refuseSharedFolders(replacement.units, settings);

  const problems = [...system.problems, ...replacement.problems];
  const check = async <T>(work: Promise<T>): Promise<T | undefined> =>
    await work.catch((error: Error) => void problems.push(error.message));
  const build = supervisorCommand && (await check(identifySupervisor(supervisorCommand)));
  const adoption =
    replacement.source &&
    (await check(planAdoption(replacement.source, settings, request.server, supervisorCommand?.[0])));
  const version = adoption?.version ?? collectorVersion;
  const mismatch = version === undefined ? undefined : collectorProblem(build?.version, version, settings.distribution);
  if (mismatch !== undefined) problems.push(`${mismatch}. Upgrade the collector, or install an older supervisor.`);
  // A running supervisor has its ports already, and its configuration may have moved them.
  if (!system.supervisor.isActive) problems.push(...(await portProblems(settings, replacement.units, request.argv)));
  const trustFiles = await check(planTrust(request, settings));
  const probe = await check(checkServer(request, settings, system.env));
  if (problems.length > 0 || build === undefined || probe === undefined) throw new Refused(problems.join("\n"));

  const { variables, backups, notes } = await planVariables(adoption, request.variables);
  const credential = await planCredential(request, settings, probe);
  const { files: configFiles } = await planConfiguration({ ...request, variables, token: credential.secret });
  const adapted = configFiles.map((file) => {
    if (file.path !== PATHS.supervisor) return file;
    const content = adaptSupervisorConfig(file.content, build);
    return { ...file, content: adoption === undefined ? content : withFeatureGates(content, adoption.args) };
  });
  const files = lacksNop(settings.distribution, adoption?.components) ? withoutIdlePipeline(adapted, LAYOUT) : adapted;
  files.push(...(trustFiles ?? []), ...(adoption?.files ?? []), ...system.files);
  return {
    settings,
    system,
    files: [...backups, ...files],
    supervisorVersion: build.version,
    collectorVersion,
    adoption: adoption && { ...adoption, notes: [...adoption.notes, ...notes] },
    replacement,
    credential,
    usesProxy: isProxied(new URL(settings.server.endpoint), system.env),
  };
}

async function planConfiguration(request: EnrollRequest): Promise<Pick<Plan, "settings" | "files">> {
  const existing: ExistingFiles = {};
  for (const [name, path] of Object.entries(PATHS) as [keyof ExistingFiles, string][]) {
    const text = await systemFiles.read(path);
    if (text !== undefined) existing[name] = text;
  }
  const before = existing.updater === undefined ? undefined : settingsIn(existing.updater);
  const { manager = LAYOUT.manager, service = SUPERVISOR } = before?.supervisor ?? {};
  if (manager !== LAYOUT.manager || service.replace(/\.service$/, "") !== SUPERVISOR)
    throw new Refused(`${PATHS.updater} does not manage the service ${SUPERVISOR}. Edit it by hand, or move it away.`);
  const runs = settingIn(existing.supervisor ?? "", ["agent", "executable"]);
  const foreign = `${PATHS.supervisor} does not run the updater's collector. Stop the supervisor and move that file away.`;
  if (existing.supervisor !== undefined && runs === undefined) throw new Refused(foreign);

  const collector = resolveCollector(request.collector, before);
  const planned = enrollmentFiles(
    { ...request, collector, caFile: request.ca === undefined ? undefined : LAYOUT.ca },
    existing,
    LAYOUT,
  );
  const contentOf = (name: keyof ExistingFiles): string => planned.find((file) => file.name === name)?.content ?? "";
  const settings = settingsIn(contentOf("updater"));
  const { stable } = layoutOf(settings);
  if (settingIn(contentOf("supervisor"), ["agent", "executable"]) !== stable)
    throw new Refused(
      runs === undefined
        ? `${PATHS.updater} uses custom directories. Create ${PATHS.supervisor} with agent.executable set to ${stable}.`
        : foreign,
    );
  return {
    settings,
    files: planned.map(({ path, content, mode }) => ({ path, content, mode: Number.parseInt(mode, 8) })),
  };
}

function settingsIn(text: string): UpdaterSettings {
  const read = parseUpdaterConfig(text, PATHS.updater);
  if (!read.ok) throw new Refused(read.issues.map(formatIssue).join("\n"));
  return read.settings;
}

async function identifySupervisor(command: readonly string[]): Promise<SupervisorBuild> {
  const wanted = `upstream's ${SUPERVISOR} package, ${TESTED_SUPERVISORS.oldest} or newer`;
  const build = await readSupervisorBuild(command[0] ?? "");
  if (build === undefined) throw new Refused(`${command[0]} is not a known OpAMP Supervisor. Install ${wanted}.`);
  const problem = supervisorProblem(build.version);
  if (problem !== undefined) throw new Refused(`${problem}.`);
  if (configFileOf(command) !== PATHS.supervisor)
    throw new Refused(`The service ${SUPERVISOR} does not use --config=${PATHS.supervisor}. Restore that option.`);
  return build;
}

/** The trusted root comes from the operator or from this program, never from the server whose offers it verifies. */
async function planTrust({ ca, trustedRootFile }: EnrollRequest, { update }: UpdaterSettings): Promise<PlannedFile[]> {
  const files = ca === undefined ? [] : [{ path: LAYOUT.ca, content: ca, mode: 0o644 }];
  const path = update.trustedRootFile;
  if (update.publicKeys !== undefined) {
    if (trustedRootFile !== undefined) throw new Refused("This host trusts cosign keys. Omit --trusted-root.");
    return files;
  }
  if (path === "" && trustedRootFile !== undefined)
    throw new Refused(
      `${PATHS.updater} fetches the trusted root through TUF. Set update.trustedRootFile, or omit --trusted-root.`,
    );
  if (path === "") return files;
  if (trustedRootFile === undefined && path === LAYOUT.trustedRoot && !existsSync(path))
    return [...files, { path, content: publicTrustedRoot(), mode: 0o644 }];
  await loadTrustedRoot(trustedRootFile ?? path);
  if (trustedRootFile === undefined) return files;
  return [...files, { path, content: await readText(trustedRootFile), mode: 0o644 }];
}

async function checkServer(
  { token, ca }: EnrollRequest,
  { server }: UpdaterSettings,
  env: Environment,
): Promise<Probe> {
  if (ca !== undefined && !hasOnlyCertificates(ca))
    throw new Refused("--ca-file must contain certificates in PEM format, and no private key.");
  const read = async (path: string | undefined) => (path === undefined ? undefined : Buffer.from(await readPem(path)));
  const { caFile, certFile, keyFile } = server.tls ?? {};
  const tls = { ca: ca ?? (await read(caFile)), cert: await read(certFile), key: await read(keyFile) };
  const probe = { endpoint: server.endpoint, token, tls, env };
  const problem = await probeServer(probe);
  if (problem !== undefined) throw new Refused(problem);
  return probe;
}

async function planCredential(
  request: EnrollRequest,
  settings: UpdaterSettings,
  probe: Probe,
): Promise<Plan["credential"]> {
  const former = (await systemFiles.read(PATHS.token))?.trim() || undefined;
  return { ...(await obtainCredential({ ...probe, settings, current: former, shared: request.sharedToken })), former };
}

/** A private key is refused because the installed copy of the CA file is world-readable. */
function hasOnlyCertificates(pem: string): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0 && !pem.includes("PRIVATE KEY-----");
  } catch {
    return false;
  }
}
