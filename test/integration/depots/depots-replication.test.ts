import { readdir, truncate } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { MockActivityEnvironment } from "@temporalio/testing";
import { afterEach, describe, expect, onTestFinished, test } from "vitest";
import { createDepotClients } from "../../../src/activities/replication/depot-clients.ts";
import { createReplicationWatcher } from "../../../src/activities/replication/watch-replication.ts";
import { listDepots, readGeneration } from "../../../src/store/depot/depots.ts";
import { artifactFor, artifactReadiness } from "../../../src/store/artifact/artifacts.ts";
import { digest } from "../../support/worlds/depot.ts";
import { contentOf, PATIENT, TOKENS } from "../../support/processes/depot-process.ts";
import { flipByte } from "../../support/flip-byte.ts";
import { createArtifactWorld, type ArtifactWorld } from "../../support/worlds/artifact-world.ts";

let world: ArtifactWorld;
afterEach(() => world.close());

const artifact = async (version: string) => artifactFor(world.pool, "otelcol-contrib", version, "linux", "amd64");
const executions = async () =>
  (
    await world.pool.query<{
      state: string;
      result: { puts: number; copies: number; released: number; failed: number };
    }>("select state, result from replication_executions where state = 'ended' order by started_at")
  ).rows;
const staged = async (): Promise<string[]> => (await readdir(world.stagingDir)).filter((name) => name !== "partial");
const everywhere = async (sha256: string): Promise<boolean> => {
  const files = await Promise.all(world.depots.map((depot) => depot.files()));
  return files.flat().every((names) => names.includes(sha256));
};

describe("replication over real depots", () => {
  test("a fetched artifact is on every disk of every node after one execution; the second releases the staged copy [R2][R5][R6][R25][R28][R31][R33][R47][D19][D25]", async () => {
    world = await createArtifactWorld({ depots: 4 });
    await world.register();
    await world.startWorker();
    const ref = await world.publish("0.161.0");
    expect(await world.fetch(ref)).toMatchObject({ state: "verified" });
    const row = await artifact("0.161.0");
    const sha256 = row?.sha256 ?? "";
    await world.until("staging is released", async () => (await staged()).length === 0);
    expect(await everywhere(sha256)).toBe(true);
    for (const depot of world.depots)
      for (const disk of depot.disks) expect(digest(await contentOf(disk, sha256))).toBe(sha256);
    const busy = (await executions()).filter(({ result }) => result.puts + result.copies > 0);
    expect(busy.map(({ result }) => [result.puts, result.copies, result.failed])).toEqual([[3, 1, 0]]);
    // The staging folder becomes empty before the execution is recorded as ended.
    const releasing = async () => (await executions()).find(({ result }) => result.released === 1);
    await world.until("that execution has ended", async () => (await releasing()) !== undefined);
    expect((await releasing())?.result.puts).toBe(0);
    const question = { distribution: "otelcol-contrib", version: "0.161.0", platforms: [{ os: "linux", arch: "x64" }] };
    expect(await artifactReadiness(world.pool, question)).toMatchObject({
      ready: true,
      copies: 4,
      want: 3,
      degraded: false,
    });
  });

  test("a node that is killed during replication gets every artifact after its restart [R8][R32]", async () => {
    world = await createArtifactWorld();
    await world.register();
    await world.startWorker();
    const refs = await Promise.all(
      ["0.161.0", "0.162.0", "0.163.0"].map((version) => world.publish(version, {}, 4_000_000)),
    );
    const [, second] = world.depots;
    for (const ref of refs) await world.startFetch(ref);
    await world.until("the second node has something being written or stored", async () => {
      const { rows } = await world.pool.query("select from replication_work where node_id = $1", [second?.nodeId]);
      return rows.length > 0;
    });
    await second?.kill();
    await world.until("replication noticed", async () => {
      const { rows } = await world.pool.query("select from depots where node_id = $1 and error is not null", [
        second?.nodeId,
      ]);
      return rows.length > 0;
    });
    // Only two of three nodes are reachable, so the readiness check requires only two copies.
    await world.until("both others have all", async () => {
      const ready = await Promise.all(
        refs.map(({ version }) =>
          artifactReadiness(world.pool, { distribution: "otelcol-contrib", version, platforms: refs }),
        ),
      );
      return ready.every((it) => it.ready && it.want === 2 && it.degraded);
    });
    expect((await staged()).length).toBe(3);
    await second?.start();
    await world.until("the returned node has all, and staging is released", async () => (await staged()).length === 0);
    for (const { version } of refs) expect(await everywhere((await artifact(version))?.sha256 ?? "")).toBe(true);
  });

  test("a depot that joins later gets what the others have [R8]", async () => {
    world = await createArtifactWorld({ depots: 3, minCopies: 2 });
    await world.register(world.depots.slice(0, 2));
    await world.startWorker();
    const ref = await world.publish("0.161.0");
    await world.fetch(ref);
    await world.until("staging is released", async () => (await staged()).length === 0);
    await world.register();
    const sha256 = (await artifact("0.161.0"))?.sha256 ?? "";
    await world.until(
      "the third has it",
      async () => (await world.depots[2]?.files())?.flat().filter((name) => name === sha256).length === 2,
    );
  });

  test("an artifact with no copy left is reported as lost, and fetched again [D29]", async () => {
    world = await createArtifactWorld({ depots: 1, minCopies: 1 });
    await world.register();
    const worker = await world.startWorker();
    const ref = await world.publish("0.161.0");
    await world.fetch(ref);
    await world.until("staging is released", async () => (await staged()).length === 0);
    const sha256 = (await artifact("0.161.0"))?.sha256 ?? "";
    await worker.stop();
    const { rm } = await import("node:fs/promises");
    for (const disk of world.depots[0]?.disks ?? []) await rm(`${disk}/artifacts/${sha256}`);
    await world.startWorker();
    await world.client.workflow.getHandle("artifact-replication").signal("poke", { cause: "test" });
    await world.until("it is back", async () => (await world.depots[0]?.files())?.flat().length === 2);
    const lost = await world.pool.query("select from events where topic = 'depots' and data->>'kind' = 'lost'");
    expect(lost.rowCount).toBeGreaterThan(0);
  });

  test("the periodic check asks for an execution only when a copy is damaged or a depot is down", async () => {
    world = await createArtifactWorld({ depots: 1, minCopies: 1 });
    await world.register();
    const worker = await world.startWorker();
    await world.fetch(await world.publish("0.161.0"));
    await world.until("staging is released", async () => (await staged()).length === 0);
    await worker.stop();
    const { pool } = world;
    const depots = createDepotClients(TOKENS, PATIENT);
    onTestFinished(() => depots.close());
    const listener = { next: () => delay(10) } as unknown as typeof world.listener;
    const input = { ...(await readGeneration(pool)), atMostMs: 0, idleMs: Infinity };
    const watch = (attempt = 1) =>
      new MockActivityEnvironment({ attempt }).run(
        createReplicationWatcher({ pool, listener, depots, minCopies: 1 }),
        input,
      );
    const answeredMs = async () => Number((await listDepots(pool))[0]?.answeredAt);
    expect(await watch(2), "a retry ends at its first check").toBe("quantum");
    const watching = watch();
    for (let checks = 0; checks < 2; checks += 1) {
      const before = await answeredMs();
      await world.until("another check", async () => (await answeredMs()) > before);
    }
    for (const disk of world.depots[0]?.disks ?? [])
      await truncate(`${disk}/artifacts/${(await artifact("0.161.0"))?.sha256}`);
    expect(await watching).toBe("quantum");
    await world.depots[0]?.kill();
    expect(await watch()).toBe("quantum");
  });

  test("an emptied or truncated staged archive is fetched again", async () => {
    world = await createArtifactWorld({ depots: 1, minCopies: 1 });
    await world.startWorker();
    for (const version of ["0.161.0", "0.162.0"]) await world.fetch(await world.publish(version));
    const digests = await staged();
    expect(digests).toHaveLength(2);
    for (const [i, sha256] of digests.entries()) await truncate(`${world.stagingDir}/${sha256}`, i * 1_000);
    await world.register();
    for (const sha256 of digests) await world.until("the depot has it", () => everywhere(sha256));
  });

  test("a source quarantines corrupt copies instead of serving them, and the artifact is restored", async () => {
    world = await createArtifactWorld({ depots: 2, minCopies: 1 });
    await world.register(world.depots.slice(0, 1));
    const worker = await world.startWorker();
    await world.fetch(await world.publish("0.161.0"));
    await world.until("staging is released", async () => (await staged()).length === 0);
    const sha256 = (await artifact("0.161.0"))?.sha256 ?? "";
    await worker.stop();
    const [rotten] = world.depots;
    for (const disk of rotten?.disks ?? []) await flipByte(`${disk}/artifacts/${sha256}`, 1_000);
    await world.register();
    await world.startWorker();
    await world.until("both have it", async () => await everywhere(sha256));
    for (const depot of world.depots)
      for (const disk of depot.disks) expect(digest(await contentOf(disk, sha256))).toBe(sha256);
    // No scrub runs, so only the joiner's read can have revealed the corrupt copies.
    await world.until("it is in the history", async () => {
      const said = await world.pool.query("select from replication_history where kind = 'corrupt' and node_id = $1", [
        rotten?.nodeId,
      ]);
      return said.rowCount === 2;
    });
  });
});

describe("fetching", () => {
  const failing = async (
    version: string,
    ref = { distribution: "otelcol-contrib", version, os: "linux", arch: "amd64" },
  ) => {
    expect(await world.fetch(ref)).toMatchObject({ state: "failed" });
    const row = await artifact(version);
    expect(row).toMatchObject({ state: "failed", wanted: false });
    const { failed } = await artifactReadiness(world.pool, {
      distribution: "otelcol-contrib",
      version,
      platforms: [ref],
    });
    const audited = await world.pool.query<{ code: string }>("select code from audit where object = $1", [row?.id]);
    expect(audited.rows.at(-1)?.code).toBe(row?.errorCode);
    return [row?.errorCode, failed?.code];
  };
  test("an unverifiable artifact is refused with its cause and never admitted; a later fetch may succeed [U3][U110]", async () => {
    world = await createArtifactWorld({ depots: 0 });
    await world.startWorker();
    const { rm, writeFile } = await import("node:fs/promises");
    const file = (version: string) => `${world.mirror}/v${version}/otelcol-contrib_${version}_linux_amd64.tar.gz`;
    await world.publish("0.1.0");
    await rm(`${file("0.1.0")}.sha256`);
    await world.publish("0.2.0");
    await rm(`${file("0.2.0")}.sigstore.json`);
    await world.publish("0.3.0");
    await writeFile(file("0.3.0"), "other bytes");
    await world.publish("0.4.0");
    await writeFile(`${file("0.4.0")}.sha256`, "not a digest");
    await world.publish("0.5.0", { defect: "wrong-digest" }).catch(() => undefined);
    await world.publish("0.6.0");
    await rm(file("0.6.0"));
    expect(await failing("0.1.0")).toEqual(["artifact_incomplete", "artifact_incomplete"]);
    expect(await failing("0.2.0")).toEqual(["artifact_incomplete", "artifact_incomplete"]);
    expect(await failing("0.3.0")).toEqual(["digest_mismatch", "digest_mismatch"]);
    expect(await failing("0.4.0")).toEqual(["checksum_malformed", "checksum_malformed"]);
    expect(await failing("0.6.0")).toEqual(["artifact_incomplete", "artifact_incomplete"]);
    expect((await readdir(`${world.stagingDir}/partial`)).length).toBe(0);
    const generation = await world.pool.query<{ generation: bigint }>("select generation from artifact_config");
    expect(generation.rows[0]?.generation).toBe(0n);
    await rm(`${world.mirror}/v0.1.0`, { recursive: true });
    const ref = await world.publish("0.1.0");
    expect(await world.fetch(ref)).toMatchObject({ state: "verified" });
    expect(await artifact("0.1.0")).toMatchObject({ state: "verified", wanted: true, errorCode: null });
    expect(await world.fetch(ref)).toMatchObject({ state: "already" });
  });

  test("a signature of another release is refused [U3][U111]", async () => {
    world = await createArtifactWorld({ depots: 0 });
    await world.startWorker();
    const { cp, mkdir } = await import("node:fs/promises");
    await world.publish("0.152.0");
    await mkdir(`${world.mirror}/v0.15.2`);
    for (const end of ["", ".sha256", ".sigstore.json"])
      await cp(
        `${world.mirror}/v0.152.0/otelcol-contrib_0.152.0_linux_amd64.tar.gz${end}`,
        `${world.mirror}/v0.15.2/otelcol-contrib_0.15.2_linux_amd64.tar.gz${end}`,
      );
    expect(await failing("0.15.2")).toEqual(["identity_version_mismatch", "identity_version_mismatch"]);
  });
});
