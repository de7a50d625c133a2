/** Real programs, with a worker that hangs, with none, and with a Temporal that hangs. */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import { openPortBook } from "../../../src/embedded/ports.ts";
import { startTemporal } from "../../../src/embedded/temporal.ts";
import { createWebReceiver } from "../../support/fakes/receivers.ts";
import { myrctl } from "../../support/myrctl.ts";
import { ownServices } from "../../support/own-services.ts";
import { prepareInstallation } from "../../support/worlds/small-installation.ts";

const closers: (() => unknown)[] = [];
const quiet = (): void => undefined;
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 180_000, interval: 250 });
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

async function prepare() {
  const dataDir = await mkdtemp(join(tmpdir(), "myriarch-outage-"));
  closers.push(() => rm(dataDir, { recursive: true, force: true }));
  await mkdir(join(dataDir, "logs"));
  const ports = await openPortBook(join(dataDir, "ports.json"), quiet);
  const [temporal, web] = [
    await startTemporal({ dataDir, ports, log: quiet, headless: true }),
    await createWebReceiver(),
  ];
  closers.push(() => temporal.stop(), web.close);
  const it = await prepareInstallation(["0.160.0", "0.161.0"], (close) => closers.push(close), {
    ...ownServices(),
    temporalAddress: temporal.address,
  });
  const secretFile = join(dataDir, "secret");
  await writeFile(secretFile, "a-secret-for-the-webhook-0123456789");
  await editYaml(it.server.configFile, ["artifacts", "discoverEvery"], "0s");
  await editYaml(
    it.server.configFile,
    ["notifications"],
    [{ name: "hook", type: "webhook", url: web.url, secretFile, events: ["stall_started", "stall_ended"] }],
  );
  return { ...it, web, signalTemporal: (signal: string) => process.kill(temporal.child.pid, signal) };
}

test(
  "a rollback says that it waits, stops still work, and the outage and its end are notified",
  { timeout: 600_000 },
  async () => {
    const it = await prepare();
    const column = async (text: string) =>
      (await it.db.pool.query({ text, rowMode: "array" })).rows.flat() as unknown[];
    const states = () => column("select state from rollouts where kind = 'change'");
    const readiness = async (): Promise<unknown> => (await fetch(`${it.server.url}/readyz`)).json();
    const run = (line: string) => myrctl(line.split(" "), it.env);
    const push = (version: string) =>
      it.repository.commit(version, async (work) => {
        await editYaml(join(work, "policies/demo.yaml"), ["spec"], { waves: [], healthWait: "1s" });
        await editYaml(join(work, "fleets/demo.yaml"), ["spec", "version", "target"], version);
      });
    /** Reads the receiver after moving the stall into the past, in place of waiting for minutes. */
    const received = (aging: string) => async () => {
      await it.db.pool.query(`update stalls set ${aging} = now() - interval '1 h' where key = 'workflows'`);
      return it.web.got.map(({ body }) => JSON.parse(body) as unknown);
    };
    const [worker] = await Promise.all([it.start("worker"), it.start("api")]);
    await poll(readiness).toMatchObject({ ready: true, degraded: false });
    await it.simulate(1, quiet);
    await poll(() => column("select 1 from agents where link = 'linked' and kind = 'updater'")).toHaveLength(1);
    await push("0.160.0");
    await poll(() => column("select phase from attempts")).toEqual(["succeeded"]);
    const commit = await push("0.161.0");
    await poll(states).toEqual(["succeeded"]);

    const waits = { code: 3, out: expect.stringContaining("Temporal") as string };
    worker.signal("SIGSTOP");
    expect(await run("rollback demo --reason bad")).toMatchObject(waits);
    worker.signal("SIGKILL");
    await poll(readiness).toMatchObject({ degraded: true, temporal: true, noWorker: true });
    expect(await run("rollback demo/1 --reason bad")).toMatchObject(waits);
    expect((await run("gitops sync")).out).toContain("worker");

    it.signalTemporal("SIGSTOP");
    try {
      await it.start("worker");
      expect(await run("rollback demo/1 --reason bad")).toMatchObject(waits);
      expect(await run(`rollback --commit ${commit} --reason bad`)).toMatchObject(waits);
      expect(await run("pause demo/0")).toMatchObject({ code: 0 });
      expect(await run("resume demo/0")).toMatchObject({ code: 3, err: expect.stringContaining("recorded") as string });
      await poll(received("since")).toMatchObject([{ kind: "stall_started", data: { cause: "temporal_unavailable" } }]);
      expect(await states()).toEqual(["rolling_back"]);
    } finally {
      it.signalTemporal("SIGCONT");
    }
    await poll(states).toEqual(["rolled_back"]);
    await poll(received("seen_at")).toMatchObject([{ kind: "stall_started" }, { kind: "stall_ended" }]);
  },
);
