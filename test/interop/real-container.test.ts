/**
 * Container mode with upstream's supervisor and a collector written in Go: the updater is the first process of a PID
 * namespace, and two folders stand in for the volume and the image. The API process of `myriarchd` offers the versions.
 */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { InteropHost } from "../support/worlds/interop-host.ts";
import { startInteropServer, type InteropServer } from "../support/worlds/interop-server.ts";
import { archiveOf, ENDS_EARLY, NEW, OLD, openPeers, skipPeers, type Peers } from "../support/processes/peers.ts";
import { namespaceFlags } from "../support/worlds/updater-container.ts";

const flags = namespaceFlags;
if (flags === undefined) console.warn("skipped: container mode (unshare may not make a pid namespace here)");

describe.skipIf(skipPeers() !== undefined || flags === undefined)("a container with the real supervisor", () => {
  let peers: Peers;
  let server: InteropServer;
  let host: InteropHost;
  const artifacts = new Map<string, string>();
  const offer = async (version: string) => await host.update(version, artifacts.get(version) ?? "");

  beforeAll(async () => {
    peers = await openPeers();
    server = await startInteropServer();
    for (const version of [NEW, ENDS_EARLY]) {
      const { artifact } = await server.release(version, await archiveOf(peers, version));
      artifacts.set(version, artifact);
    }
  });
  afterEach(async () => await host?.end());
  afterAll(async () => await server?.stop());

  it("takes its image's collector, is updated, is rolled back, ends cleanly, and keeps its version over a restart", async () => {
    host = await InteropHost.prepare({ server, peers, name: "container-1" });
    await host.startContainer(OLD, flags ?? []);
    const { uid } = await host.runs(OLD);
    // The collector starts from the image, while the volume is still being seeded.
    await expect.poll(() => host.version()).toBe(OLD);
    await host.configure(host.config());

    expect(await offer(NEW)).toMatchObject({ from: OLD, status: "succeeded", error: "" });
    expect(await host.runs(NEW)).toMatchObject({ uid });
    const failed = await offer(ENDS_EARLY);
    expect(failed.status).toBe("rolled_back");
    expect(failed.error).toMatch(/^update to v0\.153\.0 failed: health: .*; rolled back to v0\.150\.0$/);
    await host.runs(NEW);
    await host.pair();

    expect(await host.stopContainer()).toEqual({ code: 0, signal: null });
    expect(await host.processes()).toEqual([]);
    await host.agent("collector", "gone", ({ connected }) => !connected);

    await host.startContainer(OLD, flags ?? []); // The image's version is older than the volume's.
    expect(await host.runs(NEW)).toMatchObject({ uid });
    expect(await host.version()).toBe(NEW);
    await host.pair();
  });

  it("on a noexec volume, names the cause, and with MYRIARCH_RUN_DIR installs, rolls back and keeps versions", async () => {
    host = await InteropHost.prepare({ server, peers, name: "container-noexec" });
    const volume = join(host.folder, "install");
    // The mount is in the container's own mount namespace.
    const mount = 'mkdir -p "$0" && mount --bind "$0" "$0" && mount -o remount,bind,noexec "$0" && exec "$@"';
    const start = async (runDir: string) =>
      await host.startContainer(OLD, [
        ...(flags ?? []),
        "sh",
        "-c",
        mount,
        volume,
        "env",
        `MYRIARCH_RUN_DIR=${runDir}`,
      ]);

    await start("");
    await expect.poll(() => readFile(host.containerLog, "utf8")).toContain(`${volume} is mounted noexec`);
    await host.stopContainer();

    await start(join(host.folder, "run-1"));
    await host.runs(OLD);
    await host.configure(host.config());
    expect(await offer(NEW)).toMatchObject({ from: OLD, status: "succeeded", error: "" });
    expect(await offer(ENDS_EARLY)).toMatchObject({ status: "rolled_back" });
    await host.runs(NEW);
    expect(await readdir(join(host.folder, "run-1/collectors/versions"))).toHaveLength(2);
    await host.stopContainer();
    await host.agent("collector", "gone", ({ connected }) => !connected);

    await start(join(host.folder, "run-2")); // A replaced pod starts with an empty run folder.
    await host.runs(NEW);
    expect((await host.pair()).collector.executable).toContain("/run-2/");
  });
});
