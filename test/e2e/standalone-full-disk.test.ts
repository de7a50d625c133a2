/** One standalone installation on a small disk, in a mount namespace of its own. The tests run in order. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, statSync, truncateSync } from "node:fs";
import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { RESERVE_BYTES } from "../../src/domain/disk-space.ts";
import type { Child } from "../../src/embedded/child.ts";
import { findProcesses } from "../../src/embedded/processes.ts";
import { withDatabase } from "../../src/standalone/database.ts";
import { eventually } from "../support/eventually.ts";
import { lowPort } from "../support/low-port.ts";
import { myrctl } from "../support/myrctl.ts";
import { PATIENCE_MS, untilPrinted } from "../support/page-steps.ts";
import { FLEET, prepareSources } from "../support/worlds/standalone-fleet.ts";
import { openStandaloneMachine, type StandaloneMachine } from "../support/worlds/standalone.ts";

const WAIT = { timeout: PATIENCE_MS / 2, interval: 500 };
const FROZEN = [{ fleet: null, by: "system" }];
const MOUNT = "mount -t tmpfs -o size=600m tmpfs myriarch-data; cp -p settings.yaml myriarch-data; echo mounted";

let folder: string;
let url: string;
let machine: StandaloneMachine;
/** Keeps the disk mounted between starts. */
let holder: Child;
let server: Child & { said: string };

const at = (file: string): string => join(`/proc/${holder.pid}/root`, machine.data, file);
const serve = (flags = "") =>
  machine.serve(`nsenter -m -t ${holder.pid} myriarchd standalone --data ~/myriarch-data ${flags}`);
const run = (command: string) =>
  myrctl(command.split(" "), {
    MYRIARCH_SERVER: url,
    MYRIARCH_TOKEN_FILE: at("secrets/admin-token"),
    MYRIARCH_CA_FILE: at("enroll/ca.pem"),
  });
const query = (text: string) =>
  withDatabase(readFileSync(at("secrets/database-url"), "utf8").trim(), async (pool) => (await pool.query(text)).rows);
const freezes = () => query("select fleet, set_by as by from freezes where not ended");
const servers = () => findProcesses((args) => args.includes(join(machine.data, "server.yaml")));
const untilRollout = (expected: object) =>
  expect
    .poll(async () => JSON.parse((await run("describe rollout linux/1 -o json")).out) as unknown, WAIT)
    .toMatchObject(expected);
const control = (command: string) =>
  expect.poll(() => run(`${command} --reason test`), WAIT).toMatchObject({ code: 0 });
/** Too little for a new reserve. */
const freeSome = (): void => truncateSync(at("filler"), statSync(at("filler")).size - 100 * 1024 ** 2);

/** The disk fills, and `meanwhile` runs, between two checks. */
async function fillDisk(meanwhile?: () => Promise<void>): Promise<void> {
  server.signal("SIGSTOP");
  try {
    spawnSync("sh", ["-c", 'cat /dev/zero >>"$0"', at("filler")]);
    await meanwhile?.();
  } finally {
    server.signal("SIGCONT");
  }
}

describe.skipIf(spawnSync("unshare", ["-m", "true"]).status !== 0)("a full disk", { timeout: PATIENCE_MS }, () => {
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), `myriarch-test-${process.pid}-`));
    await chmod(folder, 0o711);
    url = `https://127.0.0.1:${await lowPort()}`;
    const { repository, places, artifacts } = await prepareSources(folder, url);
    machine = await openStandaloneMachine(join(folder, "home"), places, { artifacts });
    holder = await machine.start(`mv myriarch-data/settings.yaml .\nunshare -m sh -ec '${MOUNT}; exec sleep 1d'`);
    await untilPrinted(holder, "mounted");
    server = await serve(`--git ${repository.url} --url ${url}`);
    await machine.start(`cp '${at("enroll")}'/* .
myriarch-sim --server ${url.replace("https", "wss")} --token-file token --ca-file ca.pem --hosts 3`);
    await eventually("the hosts", async () => (await query("select from agents where connected")).length === 6);
    await repository.commit("Add a fleet", (work) => writeFile(join(work, "linux.yaml"), FLEET));
    await run("gitops sync");
  });
  afterAll(async () => {
    await machine.stop();
    await rm(folder, { recursive: true, force: true });
  });

  test("releases the reserve", async () => {
    await untilRollout({ state: "waiting_approval" });
    await expect.poll(() => statSync(at("reserve")).size, WAIT).toBe(RESERVE_BYTES);
    await fillDisk();
    await expect.poll(() => existsSync(at("reserve")), WAIT).toBe(false);
    expect(await freezes()).toEqual([]);
  });

  test("refuses a pause, for which the next start freezes all fleets", async () => {
    // Its next row then needs a new page.
    await query("truncate control_requests");
    await fillDisk(async () => {
      const { code, err } = await run("pause linux/1 --reason test");
      expect([code, err]).toEqual([3, expect.stringContaining("database_full")]);
      // Stopping in order could free enough space for the pause.
      for (const { pid } of servers()) process.kill(pid, "SIGKILL");
    });
    await server.stop();
    freeSome();
    server = await serve();
    await expect.poll(freezes, WAIT).toEqual(FROZEN);
    expect(server.said).toContain(`Warning: ${machine.data}/reserve`);
  });

  test("lets the rollout continue only after an unfreeze and a resume", async () => {
    await rm(at("filler"));
    await expect.poll(() => statSync(at("reserve")).size, WAIT).toBe(RESERVE_BYTES);
    await untilRollout({ state: "paused", counts: { succeeded: 1 } });
    for (const command of ["unfreeze", "resume linux/1", "approve linux/1 --wave others"]) await control(command);
    await untilRollout({ state: "succeeded", counts: { succeeded: 3 } });
  });
});
