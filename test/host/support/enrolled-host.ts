/** Sets up a managed host in its own fleet, the starting point of most host tests. */
import { parseDocument } from "yaml";
import { stepOf } from "../../support/page-steps.ts";
import { openFleet, type Desired, type Fleet } from "./fleet.ts";
import { bootHost, type Host, type HostOptions, type HostOwner } from "./host.ts";
import { FIRST } from "./releases.ts";
import { api } from "./server.ts";

const UPDATER_CONFIG = "/etc/myriarch/updater.yaml";
const SUPERVISOR_CONFIG = "/etc/opampsupervisor/config.yaml";

/** Values by their dotted path in a YAML file, such as `{ "update.healthTimeout": "20s" }`. */
export type Settings = Readonly<Record<string, unknown>>;

/** Shorter health and apply timings, for tests that do not depend on the defaults. */
const SHORT_WAITS = {
  updater: { "update.healthInterval": "1s", "update.healthSuccesses": 3 },
  supervisor: { "agent.config_apply_timeout": "3s" },
};

export type EnrolledOptions = HostOptions &
  Desired & {
    /** Changes to the updater's and the supervisor's configuration. */
    updaterSettings?: Settings;
    supervisorSettings?: Settings;
    /** Keeps the timing that enrollment writes. */
    defaultWaits?: boolean;
    /** Runs after enrollment, before the host gets its first collector. */
    prepare?: (host: Host) => Promise<unknown>;
  };

/** Resolves when the host runs the fleet's version (default: `FIRST`) and configuration. */
export async function enrolledHost(
  test: HostOwner,
  name: string,
  options: EnrolledOptions = {},
): Promise<{ host: Host; fleet: Fleet }> {
  const { version = FIRST } = options;
  const host = await connectedHost(test, name, options);
  const fleet = openFleet(name);
  await fleet.commit({ ...options, version });
  await settled(host, version);
  return { host, fleet };
}

/** An enrolled host that belongs to no fleet, and so has no collector yet. */
export async function connectedHost(test: HostOwner, name: string, options: EnrolledOptions = {}): Promise<Host> {
  const { updaterSettings, supervisorSettings, defaultWaits = false } = options;
  const host = await bootHost(test, name, options);
  await enroll(host);
  const waits = defaultWaits ? undefined : SHORT_WAITS;
  await editSettings(host, UPDATER_CONFIG, { ...waits?.updater, ...updaterSettings });
  await editSettings(host, SUPERVISOR_CONFIG, { ...waits?.supervisor, ...supervisorSettings });
  await options.prepare?.(host);
  await host.run("systemctl daemon-reload; systemctl restart myriarch-updater");
  return host;
}

/**
 * An enrolled host with default settings. Its fleet may already exist: unlike `connectedHost`, this does not restart
 * the updater, which could interrupt the first install.
 */
export async function defaultHost(test: HostOwner, name: string): Promise<Host> {
  const host = await bootHost(test, name);
  await enroll(host);
  return host;
}

/** Waits until the host runs this version and its fleet's configuration, and no attempt is open. */
export const settled = (host: Host, version: string): ReturnType<Host["collector"]> =>
  host.collector(
    ({ version: runs, connected, health, phase, remoteConfig, wants }) =>
      runs === version &&
      connected &&
      health.ok &&
      phase === null &&
      remoteConfig.status === "applied" &&
      remoteConfig.hash === wants.configHash,
  );

export async function editSettings(host: Host, file: string, settings: Settings): Promise<void> {
  const document = parseDocument(await host.run(`cat ${file}`));
  for (const [path, value] of Object.entries(settings)) document.setIn(path.split("."), value);
  await host.write(file, document.toString());
}

/**
 * Enrolls with the last of the documented commands; enrollment.test.ts runs all of them. Here dpkg installs the
 * packages, because apt-get would first compute four checksums of each. Our releases are signed by a test authority, so
 * its trusted root is installed first.
 */
async function enroll(host: Host): Promise<void> {
  const { token } = await api<{ token: string }>("/tokens/enrollment", "POST", { name: host.name });
  await host.write("/root/token", token);
  await host.run(`install -D -m 0644 trusted_root.json /etc/myriarch/trusted_root.json
dpkg --install opampsupervisor_*.deb myriarch-updater_*.deb
${stepOf("docs/operate/enrollment.md", "Enroll").trim().split("\n").at(-1)}`);
}
