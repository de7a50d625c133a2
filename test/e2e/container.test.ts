/** The updater as PID 1 of a container: seeding, image changes, shutdown and reaping of orphans. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { BRAND } from "../../src/domain/brand.ts";
import { textAttribute, type AgentToServer } from "../../src/protocol/messages.ts";
import type { SigningAuthority } from "../../src/demo/signing/authority.ts";
import { ContainerHost, namespaceFlags, type StartOptions } from "../support/worlds/updater-container.ts";
import {
  openTestAuthority,
  removeAuthority,
  serveArchives,
  type Archive,
  type ArchiveServer,
} from "../support/worlds/updater-host.ts";
import { BUILD_MS, executablePrograms } from "../support/processes/executable.ts";
import { FROM_SOURCE, type UpdaterPrograms } from "../support/processes/updater-scripts.ts";
import { demoArchive } from "../support/processes/updater-process.ts";

if (namespaceFlags === undefined) console.warn("skipped: container mode (unshare may not make a pid namespace here)");

const CLONE = fileURLToPath(new URL("../..", import.meta.url));

let programs: UpdaterPrograms;
let authority: SigningAuthority;
let newer: Archive;
let older: Archive;
let archives: ArchiveServer;
let container: ContainerHost;

beforeAll(async () => void (programs = await executablePrograms()), BUILD_MS);
beforeAll(async () => {
  authority = await openTestAuthority();
  newer = await demoArchive(authority, "0.162.0");
  older = await demoArchive(authority, "0.160.0");
  archives = await serveArchives([newer, older]);
});
afterAll(async () => {
  removeAuthority(authority);
  await archives.close();
});
beforeEach(async () => {
  container = await ContainerHost.create(archives, authority, "0.161.0");
  container.host.programs = programs;
});
afterEach(async () => await container.destroy());

const { attributes } = BRAND;
const told = (name: string) => {
  const { agentDescription } = container.host.opamp.stateOf(true);
  return agentDescription && textAttribute(agentDescription.nonIdentifyingAttributes, name);
};
/**
 * Asserts that the container runs this version, according to the `current` link, the binary and the collector's own
 * report.
 */
const runs = async (version: string): Promise<void> => {
  const { host } = container;
  expect([host.active, host.binaryVersion, host.journalExists]).toEqual([
    version,
    `otelcol-contrib version ${version}`,
    false,
  ]);
  await host.opamp.until(`collector ${version}`, () => host.reportedVersion === version);
};
/** Starts the container, and resolves when the updater has sent its agent description. */
const start = async (options: StartOptions = {}): Promise<void> => {
  const { opamp } = container.host;
  const before = opamp.messages.length;
  const isUpdater = ({ agentDescription: it }: AgentToServer) =>
    it !== undefined && textAttribute(it.identifyingAttributes, "service.name") === BRAND.updaterServiceName;
  await container.start(options);
  await opamp.until("updater", () => opamp.messages.slice(before).some(isUpdater));
};
const stop = async (): Promise<void> => expect(await container.stop()).toEqual({ code: 0, signal: null });
const restart = async (): Promise<void> => {
  await stop();
  await start();
};

describe.skipIf(namespaceFlags === undefined)("seeding from the image", () => {
  it("seeds an empty volume with the image's collector, and reports that in the marker, attributes and log [U16]", async () => {
    await start();
    await runs("0.161.0");
    expect(container.host.marker("0.161.0")).toMatchObject({ source: "image", previousVersion: "", archiveSha256: "" });
    expect([told(attributes.installMethod), told(attributes.imageCollectorVersion)]).toEqual(["container", "0.161.0"]);
    expect(container.host.attempt).toBeUndefined(); // seeding does not count as an attempt
    expect(container.stderr).toContain('"version":"0.161.0"');
    // The supervisor's output goes to both the container's log and its own log file.
    const said = '"msg":"collector described"';
    expect(container.stdout).toContain(said);
    expect(readFileSync(join(container.host.stateDir, "supervisor.log"), "utf8")).toContain(said);
  });

  // `image-seed.test.ts` has the table of every precedence and version.
  it("a newer image replaces the active version, and a version from the server survives a restart unless imagePrecedence is always [U90]", async () => {
    await container.image("0.160.0");
    await start();
    await stop();
    await container.image("0.161.0");
    await start();
    await runs("0.161.0");
    expect(container.host.marker("0.161.0")).toMatchObject({ source: "image", previousVersion: "0.160.0" });

    container.host.offer(older); // a seeded version may return to the previous one
    await container.host.attemptEnds("succeeded", "0.160.0");
    await restart();
    await runs("0.160.0");

    container.host.offer(newer);
    await container.host.attemptEnds("succeeded", "0.162.0");
    await restart();
    await runs("0.162.0");
    expect(told(attributes.imageCollectorVersion)).toBe("0.161.0");
    expect(container.host.marker("0.162.0")).toMatchObject({ source: "package", previousVersion: "0.160.0" });
    expect(container.host.attempt).toMatchObject({ version: "0.162.0", status: "succeeded" });

    container.configure({ imagePrecedence: "always" });
    await restart();
    await runs("0.161.0");
  });

  it("an image that does not become healthy is rolled back and remembered; one without a usable collector is ignored", async () => {
    await start();
    await stop();
    await container.image("0.163.0", 1);
    await container.host.shortenHealthTimeout();
    await start();
    await runs("0.161.0");
    expect(container.stderr).toMatch(/health: .*503/);
    expect(container.memory.collectors.at(-1)).toMatchObject({ version: "0.163.0", history: "taken_back" });
    await stop();
    await container.image("not-a-version");
    await start();
    await runs("0.161.0");
    expect(container.stderr).toContain('"error":"preflight: ');
    expect(told(attributes.imageCollectorVersion)).toBeUndefined();
  });
});

/** One kill point before the activation and one after it. `seed.test.ts` covers every kill point. */
const MOMENTS = ["after stop#1", "after start#1"];

describe.skipIf(namespaceFlags === undefined)("a container that is killed while it seeds the volume", () => {
  it.each(MOMENTS)("runs the image's version on the next start (kill point: %s)", async (label) => {
    await start();
    await stop();
    await container.image("0.162.0");
    container.launch({ env: { MYRIARCH_FAULT: `kill:${label}` } });
    expect((await container.ended()).code).toBe(137);
    expect(await container.host.processes()).toEqual({ supervisors: [], collectors: [] });
    await start();
    await runs("0.162.0");
    expect(container.host.marker("0.162.0")).toMatchObject({ source: "image", previousVersion: "0.161.0" });
    expect(container.host.attempt).toBeUndefined();
  });
});

describe.skipIf(namespaceFlags === undefined)("the updater as PID 1", () => {
  it("reaps orphaned processes, leaving no zombies", async () => {
    await start();
    await runs("0.161.0");
    container.exec("for i in $(seq 20); do (true &) ; done; sh -c 'sh -c \"true & true\" &'; true");
    const [supervisor] = (await container.host.processes()).supervisors;
    process.kill(supervisor?.pid ?? 0, "SIGKILL"); // orphans its collector, which the updater stops
    await container.says('"program":'); // the warning that names the leftover process
    await container.host.untilProcesses({ supervisors: 1, collectors: 1 });
    expect(container.zombies).toBe(0);
  });

  it("on SIGTERM stops the supervisor and collector and exits with 0, and ignores SIGHUP and a second SIGTERM", async () => {
    await start();
    await runs("0.161.0");
    await container.host.untilProcesses({ supervisors: 1, collectors: 1 });
    container.signal("SIGHUP");
    process.kill(container.updater, "SIGHUP");
    container.signal("SIGTERM");
    await container.says('"msg":"stopping"');
    container.signal("SIGTERM");
    expect(await container.ended()).toEqual({ code: 0, signal: null });
    expect(container.stderr).not.toMatch(/"level":40,.*"pid":/); // killing a process would log a warning
    expect(await container.host.processes()).toEqual({ supervisors: [], collectors: [] });
  });

  it.skipIf(process.getuid?.() !== 0)("runs on a read-only root and as another account", async () => {
    container.giveTo(65_534);
    container.host.programs = FROM_SOURCE; // that user cannot read the folder of the executables
    // Only the volume, a private /tmp and the namespace's /proc are writable.
    const { root } = container.host;
    const mounts = [
      "mount -n --make-rprivate /",
      `mkdir -p /run/myriarch-volume && mount -n --bind ${root} /run/myriarch-volume`,
      // Keep the clone reachable: if it is below /tmp, the new tmpfs would hide it.
      `mkdir -p /run/myriarch-code && mount -n --bind ${CLONE} /run/myriarch-code`,
      "mount -n -o remount,bind,ro /run/myriarch-code",
      "mount -n -o remount,bind,ro /",
      "mount -n -t tmpfs none /tmp",
      `mkdir -p ${root} && mount -n --move /run/myriarch-volume ${root}`,
      `mkdir -p ${CLONE} && mount -n --move /run/myriarch-code ${CLONE}`,
      "if touch /usr/.probe 2>/dev/null; then exit 9; fi",
      'exec setpriv --reuid=65534 --regid=65534 --clear-groups -- "$@"',
    ];
    await start({ before: ["sh", "-ec", mounts.join("\n"), "sh"] });
    await runs("0.161.0");
    expect(container.processes().map(({ uid }) => uid)).not.toContain(0);
    await stop();
  });
});
