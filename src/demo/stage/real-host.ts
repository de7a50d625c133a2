/**
 * A demo host of the quickstart: a folder in which a real `myriarch-updater` manages a supervisor and a collector
 * binary. It starts with a manually installed 0.160.0, which has no install marker. The interop tests substitute
 * the upstream supervisor and a collector written in Go.
 */
import { chmod, mkdir, readdir, readFile, readlink, stat, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseDocument } from "yaml";
import {
  enrollmentSnippet,
  TOKEN_VARIABLE,
  withToken,
  type EnrollmentSnippet,
  type SnippetTransport,
} from "../../domain/agents/enrollment-snippet.ts";
import { knowsSet, writeDemoBinary } from "../host/binary.ts";
import { programPath, startProgram, type Program } from "../../embedded/program.ts";

export type RealHostOptions = {
  name: string;
  folder: string;
  dataDir: string;
  serverUrl: string;
  enrollmentTokenFile: string;
  trustedRootFile: string;
  /** `collectorMetrics` takes effect only with `collectorArgs` that leave the collector's own metrics on. */
  ports: { supervisorHealth: number; collectorHealth: number; collectorMetrics?: number };
  attributes: Readonly<Record<string, string>>;
  /** Default: the stand-in supervisor and the demo collector. */
  software?: HostSoftware;
  /** Default: the snippet for upstream's distribution. */
  snippet?: EnrollmentSnippet;
  /** Default: the released entry point. */
  updaterScript?: string;
  /** Added to the updater's environment. */
  env?: Readonly<Record<string, string>>;
  /** Receives messages for the user. */
  log?: ((line: string) => void) | undefined;
  /** Aborts the start. */
  signal?: AbortSignal | undefined;
};

export type HostSoftware = {
  /** Starts the supervisor; `--config FILE` is added. */
  supervisor: readonly string[];
  /** The supervisor's transport. Default: websocket. */
  transport?: SnippetTransport;
  /** The supervisor's `config_apply_timeout`. Default: the snippet's value. */
  applyTimeout?: string;
  /** How long a new version may take to become healthy; default: 15 s. */
  healthTimeout?: string;
  /** The interval between the three checks that a new version must pass; default: 500 ms. */
  healthInterval?: string;
  /** Arguments of every collector that the supervisor starts. */
  collectorArgs?: readonly string[];
  /** Whether an installed collector would reject `collectorArgs`. Default: false. */
  refusesArgs?: (collector: string) => Promise<boolean>;
  /** The collector's file name; default: upstream's. */
  binary?: string;
  /** The manually installed version that the host starts with. */
  version: string;
  writeCollector: (file: string) => Promise<void>;
};

export type RealHost = {
  name: string;
  folder: string;
  installDir: string;
  stateDir: string;
  collectorHealthUrl: string;
  updater: Program;
};

export const FIRST_VERSION = "0.160.0";
const BINARY = "otelcol-contrib";
const SUPERVISOR = fileURLToPath(new URL("../host/supervisor.ts", import.meta.url));
export const demoSoftware = (version: string): HostSoftware => ({
  supervisor: [process.execPath, SUPERVISOR],
  // With its metrics configured on the command line, the updater's preflight does not require port 8888 to be free.
  collectorArgs: ["--set=service.telemetry.metrics.level=none"],
  applyTimeout: "3s",
  refusesArgs: async (collector) => !(await knowsSet(collector)),
  version,
  writeCollector: (file) => writeDemoBinary(file, version),
});

/** Prepares the folder the first time, then starts the updater, which starts the supervisor. */
export async function startRealHost(options: RealHostOptions): Promise<RealHost> {
  const { folder, name, ports } = options;
  const { updaterFile, paths, env } = await prepareRealHost(options);
  const updater = await startProgram({
    name: `host-${name}`,
    script: options.updaterScript ?? programPath("myriarch-updater"),
    args: ["run", "--config", updaterFile],
    dataDir: options.dataDir,
    env,
    signal: options.signal,
  });
  const collectorHealthUrl = `http://127.0.0.1:${ports.collectorHealth}/`;
  return { name, folder, installDir: paths.installDir, stateDir: paths.stateDir, collectorHealthUrl, updater };
}

/**
 * Writes the files that a host needs before its updater starts. Returns the paths and the updater's extra environment.
 */
export async function prepareRealHost(options: RealHostOptions) {
  const { folder, software = demoSoftware(FIRST_VERSION) } = options;
  const paths: Paths = {
    installDir: join(folder, "install"),
    stateDir: join(folder, "updater"),
    storageDir: join(folder, "supervisor"),
  };
  await installByHand(paths.installDir, software);
  // The updater refuses folders that the group can write to, as an earlier release made them under umask 0002.
  for (const dir of [paths.installDir, join(paths.installDir, "versions")]) await chmod(dir, 0o755);
  for (const dir of [paths.stateDir, paths.storageDir]) await mkdir(dir, { recursive: true, mode: 0o700 });
  const token = (await readFile(options.enrollmentTokenFile, "utf8")).trim();
  const collectorArgs = await argsFor(software, paths.installDir, options);
  const updaterFile = await writeSnippet({ ...options, software: { ...software, collectorArgs } }, paths, token);
  // Replaces the environment that the systemd drop-in would set.
  return { updaterFile, paths, env: { ...options.env, [TOKEN_VARIABLE]: token } };
}

/**
 * Collectors from an older quickstart exit on unknown arguments. Verified binaries must not be changed, so the host
 * omits the arguments while any of them is installed.
 */
async function argsFor(
  { collectorArgs = [], refusesArgs, binary = BINARY }: HostSoftware,
  installDir: string,
  { name, log }: RealHostOptions,
): Promise<readonly string[]> {
  if (refusesArgs === undefined) return collectorArgs;
  for (const version of await readdir(join(installDir, "versions"))) {
    if (!(await refusesArgs(join(installDir, "versions", version, binary)))) continue;
    log?.(
      `${name} has collector ${version} from an earlier quickstart, which does not support ${collectorArgs.join(" ")}. It runs without that flag, and its updates need port 8888 to be free. To get a new collector, stop the quickstart and delete its data folder.`,
    );
    return [];
  }
  return collectorArgs;
}

type Complete = RealHostOptions & { software: HostSoftware };
type Paths = { installDir: string; stateDir: string; storageDir: string };

async function installByHand(
  installDir: string,
  { version, writeCollector, binary = BINARY }: HostSoftware,
): Promise<void> {
  const current = join(installDir, "current");
  if (await exists(current)) return;
  await writeCollector(join(installDir, "versions", version, binary));
  await symlink(join("versions", version), current);
}

/**
 * Writes the server's enrollment files with this host's paths, ports and names. The supervisor runs as the updater's
 * child instead of a service. Returns the updater's configuration file.
 */
async function writeSnippet(options: Complete, paths: Paths, token: string): Promise<string> {
  const { serverUrl: publicUrl, software, folder } = options;
  const snippet = options.snippet ?? enrollmentSnippet({ publicUrl, transport: software.transport ?? "websocket" });
  const { files } = withToken(snippet, token);
  const changes = placesOf(options, paths);
  for (const { name, content, mode } of files) {
    const change = changes[name];
    if (change === undefined) continue;
    const document = parseDocument(content);
    for (const [path, value] of change) document.setIn(path, value);
    await writeFile(fileOf(folder, name), document.toString({ lineWidth: 0 }), { mode: Number.parseInt(mode, 8) });
  }
  return fileOf(folder, "updater");
}

const fileOf = (folder: string, name: string): string => join(folder, `${name}.yaml`);

type Change = readonly (readonly [path: readonly string[], value: unknown])[];

const metricsReader = (port: number | undefined): Change =>
  port === undefined
    ? []
    : [
        [
          ["service", "telemetry", "metrics", "readers"],
          [{ pull: { exporter: { prometheus: { host: "127.0.0.1", port } } } }],
        ],
      ];

/** The edits to each enrollment file. They are needed because a demo host shares its machine and has no systemd. */
function placesOf(options: Complete, { installDir, stateDir, storageDir }: Paths): Readonly<Record<string, Change>> {
  const { folder, name, ports, attributes, software } = options;
  const supervisorHealth = `127.0.0.1:${ports.supervisorHealth}`;
  const collectorHealth = `127.0.0.1:${ports.collectorHealth}`;
  const command = [...software.supervisor, "--config", fileOf(folder, "supervisor")];
  return {
    supervisor: [
      [["storage", "directory"], storageDir],
      [["agent", "executable"], join(installDir, "current", software.binary ?? BINARY)],
      [
        ["agent", "config_files"],
        [fileOf(folder, "base"), "$REMOTE_CONFIG"],
      ],
      [["agent", "args"], software.collectorArgs ?? []],
      [["agent", "description"], { non_identifying_attributes: { "host.name": name, ...attributes } }],
      [["healthcheck", "endpoint"], supervisorHealth],
      ...(software.applyTimeout === undefined
        ? []
        : [[["agent", "config_apply_timeout"], software.applyTimeout] as const]),
    ],
    base: [[["extensions", "health_check", "endpoint"], collectorHealth], ...metricsReader(ports.collectorMetrics)],
    updater: [
      [["server", "tokenFile"], options.enrollmentTokenFile],
      [["hostName"], name],
      [["stateDir"], stateDir],
      [["installDir"], installDir],
      [
        ["supervisor"],
        {
          manager: "process",
          command,
          storageDir,
          healthUrl: `http://${supervisorHealth}/health`,
          stateReadInterval: "2s",
        },
      ],
      [["collector", "healthUrl"], `http://${collectorHealth}/`],
      [["collector", "effectiveConfigFile"], join(storageDir, "effective.yaml")],
      [["update", "trustedRootFile"], options.trustedRootFile],
      // Shorter than the defaults, to keep the demo quick.
      [["update", "healthInterval"], software.healthInterval ?? "500ms"],
      [["update", "healthSuccesses"], 3],
      [["update", "healthTimeout"], software.healthTimeout ?? "15s"],
      [["update", "failedRetryBackoff"], "30s"],
    ],
  };
}

export const opampOf = (serverUrl: string): string => `${serverUrl.replace(/^http/, "ws")}/v1/opamp`;

// ---------------------------------------------------------------- Inspecting a host

/** The version that the `current` symlink points to. */
export const currentVersion = async (host: Pick<RealHost, "installDir">): Promise<string> =>
  (await readlink(join(host.installDir, "current"))).split("/").at(-1) ?? "";

export const binaryPath = (host: Pick<RealHost, "installDir">): string => join(host.installDir, "current", BINARY);

const exists = (path: string): Promise<boolean> =>
  stat(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return false;
      throw error;
    },
  );
