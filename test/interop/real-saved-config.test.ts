/**
 * The updater refuses to stop a supervisor that could not restart with its saved remote configuration. This compares
 * the updater's prediction with upstream's supervisor.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { openSync, closeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { stringify } from "yaml";
import { lowPort } from "../support/low-port.ts";
import { listProcesses } from "../../src/updater/host/processes.ts";
import { savedConfigProblem } from "../../src/updater/recovery/saved-config.ts";
import { eventually } from "../support/eventually.ts";
import { OLD, openPeers, skipPeers, type Peers } from "../support/processes/peers.ts";
import { SAVED_BODIES, savedRemoteConfig } from "../support/saved-config.ts";
import { signalProcess } from "../../src/embedded/processes.ts";

describe.skipIf(skipPeers() !== undefined)("the real supervisor", () => {
  let peers: Peers;
  let root: string;
  beforeAll(async () => {
    peers = await openPeers();
    root = await mkdtemp(join(tmpdir(), "myriarch-saved-"));
  });
  afterAll(async () => {
    if (root !== undefined) await rm(root, { recursive: true, force: true });
  });

  /**
   * Starts the supervisor on a storage folder. Resolves with "starts" if it becomes healthy, or with its log if it
   * exits.
   */
  async function startOn(storage: string): Promise<string> {
    const port = await lowPort();
    const config = {
      server: { endpoint: "ws://127.0.0.1:1/v1/opamp" }, // The supervisor starts without a server too.
      capabilities: { accepts_remote_config: true, reports_remote_config: true },
      storage: { directory: storage },
      agent: {
        executable: peers.collector(OLD),
        args: ["--set=service.telemetry.metrics.level=none"],
        bootstrap_timeout: "30s",
      },
      healthcheck: { endpoint: `127.0.0.1:${port}` },
    };
    await writeFile(join(storage, "supervisor.yaml"), stringify(config));
    const log = openSync(join(storage, "log"), "w");
    const child = spawn(peers.supervisor, ["--config", join(storage, "supervisor.yaml")], {
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    const exited = once(child, "exit");
    const isUp = () =>
      fetch(`http://127.0.0.1:${port}/health`).then(
        (it) => it.status === 200,
        () => false,
      );
    const came = await eventually(
      "it starts or ends",
      async () => (child.exitCode === null ? ((await isUp()) ? "starts" : undefined) : "ended"),
      120_000,
    );
    child.kill("SIGINT");
    await exited;
    for (const { pid, args } of await listProcesses())
      if (args.some((word) => word.startsWith(`${storage}/`))) signalProcess(pid, "SIGKILL");
    return came === "starts" ? came : await readFile(join(storage, "log"), "utf8");
  }

  it.each(SAVED_BODIES)("agrees with the updater about a saved configuration with %s", async (name, body, problem) => {
    const storage = join(root, name.replaceAll(/\W+/g, "-"));
    await mkdir(storage);
    const file = join(storage, "last_recv_remote_config.dat");
    await writeFile(file, savedRemoteConfig("extensions: {}\n", body));
    expect(await savedConfigProblem(file)).toBe(problem);
    const came = await startOn(storage);
    if (problem === undefined) expect(came).toBe("starts");
    else expect(came).toContain("failed loading initial config");
  });
});
