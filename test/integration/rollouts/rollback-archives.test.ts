/** A rollout fetches the archives of the versions that its hosts run, and is held without those that it cannot get. */
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { pokeReconcile, startFetch } from "../../../src/activities/start-workflows.ts";
import { createRolloutControls } from "../../../src/api/temporal/rollout-controls.ts";
import { recordHistory } from "../../../src/demo/tour/record.ts";
import { assetName } from "../../../src/domain/artifact/asset.ts";
import { ROLLBACK_FETCH } from "../../../src/domain/artifact/rollback-fetch.ts";
import { getRollout, listTargets } from "../../../src/store/rollout/rollouts.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { createRowHosts, type RowHosts } from "../../support/fakes/row-hosts.ts";
import { mentioning } from "../../support/mentioning.ts";
import { configureHosts } from "../../support/rows/configure-hosts.ts";
import { createArtifactWorld, type ArtifactWorld } from "../../support/worlds/artifact-world.ts";
import { applySnapshot, objectsFor } from "../../support/worlds/rollout-world.ts";

let world: ArtifactWorld;
let hosts: RowHosts;
let mirror: Server;
/** The HTTP status that the mirror returns for each version. The response waits until the promise resolves. */
const statuses = new Map<string, Promise<number>>();
/** The engine's clock stands still while this is set. */
let stoppedMs: number | undefined;

beforeAll(async () => {
  mirror = createServer(({ url = "" }, response) => {
    Promise.all([statuses.get(url.split("/")[1]?.slice(1) ?? ""), readFile(world.mirror + url)]).then(
      ([status = 200, body]) => response.writeHead(status).end(body),
      () => response.writeHead(404).end(),
    );
  });
  await new Promise<void>((resolve) => void mirror.listen(0, "127.0.0.1", resolve));
  const sourceBaseUrl = `http://127.0.0.1:${(mirror.address() as AddressInfo).port}`;
  const now = () => new Date(stoppedMs ?? Date.now());
  world = await createArtifactWorld({ depots: 1, minCopies: 1, rollouts: true, sourceBaseUrl, now });
  hosts = await createRowHosts(world.url, world.pool);
  await world.register();
  await world.startWorker();
  await world.publish("0.161.0");
});
afterAll(async () => {
  mirror.close().closeAllConnections();
  await hosts.close();
  await world.close();
});

const objectsOf = (fleet: string) =>
  objectsFor(fleet, "0.161.0", { waves: [{ name: "all", upTo: "100%" }], targetTimeout: "300s" }, {}, {});

/** Starts a rollout of 0.161.0 to one host on each of `versions`. Each host is named after its version. */
async function rollOut(fleet: string, versions: string[]): Promise<void> {
  await hosts.reset(fleet);
  for (const version of versions) await hosts.add(version, version);
  await configureHosts(world.pool, objectsOf(fleet));
  await applySnapshot(world.pool, randomBytes(20).toString("hex"), objectsOf(fleet));
  await pokeReconcile(world.client, "commit");
}
/** Publishes a version whose download hangs until the returned function is called with an HTTP status. */
async function publishHanging(version: string): Promise<(status: number) => void> {
  await world.publish(version);
  const { promise, resolve } = Promise.withResolvers<number>();
  statuses.set(version, promise);
  return resolve;
}
const reaches = (fleet: string, facts: object) =>
  expect.poll(() => getRollout(world.pool, fleet, 1)).toMatchObject(facts);
function control(fleet: string, name: "resume", reason: string): Promise<unknown> {
  const { pool, client } = world;
  const controls = createRolloutControls({ pool, client, now: () => new Date(), deadlineMs: 60_000 });
  return controls.control(fleet, 1, name, { reason }, "ada", `${fleet} ${name}`);
}
const waysBack = async (fleet: string, n = 1) =>
  Object.fromEntries((await listTargets(world.pool, fleet, n, {})).map((it) => [it.hostName, it.wayBack]));
const fetchOf = (version: string): string => WORKFLOW_IDS.rollbackFetch("otelcol-contrib", version, "linux_amd64");
const resultOf = (version: string): Promise<unknown> => world.client.workflow.getHandle(fetchOf(version)).result();

/** `RECORD_HISTORIES=<folder>` saves histories, for `test/workflow/replay.test.ts` to replay on later versions. */
async function keep(name: string, workflowId: string): Promise<void> {
  const folder = process.env["RECORD_HISTORIES"];
  if (folder !== undefined)
    await recordHistory(folder, name, await world.client.workflow.getHandle(workflowId).fetchHistory());
}

test("the first offer waits for the archive of the running version, and a late host gets its own fetched [C29]", async () => {
  const answer = await publishHanging("0.160.0");
  stoppedMs = Date.now();
  await rollOut("edge", ["0.160.0"]);
  await reaches("edge", { state: "preparing", reason: mentioning("0.160.0", "linux_amd64") });
  expect(await waysBack("edge")).toEqual({ "0.160.0": "no_way_back" });
  expect(hosts.sent).toEqual([]);
  await keep("rollout-preparing", WORKFLOW_IDS.rollout("edge", 1));
  await keep("rollback-fetch-running", fetchOf("0.160.0"));
  answer(200);
  await expect.poll(() => hosts.sent.length).toBeGreaterThan(0);
  expect(await waysBack("edge")).toEqual({ "0.160.0": "yes" });
  stoppedMs = undefined;
  await reaches("edge", { state: "succeeded" });
  await keep("rollback-fetch", fetchOf("0.160.0"));

  await world.publish("0.159.0");
  await hosts.add("late", "0.159.0", { script: { stopsAt: "installing" } });
  await configureHosts(world.pool, objectsOf("edge"));
  await pokeReconcile(world.client, "host");
  expect(await world.until("its archive is requested", () => resultOf("0.159.0").catch(() => false))).toEqual({
    code: null,
  });
  await expect.poll(() => waysBack("edge", 0)).toEqual({ late: "yes" });
});

test("a source that lacks a release, has wrong bytes, fails or hangs holds the rollout, raises no other alarm, and is retried", async () => {
  const [absent, wrong, failing, hanging] = ["0.150.0", "0.151.0", "0.152.0", "0.153.0"] as const;
  await writeFile(`${world.mirror}/v${wrong}/${assetName(await world.publish(wrong))}`, "other bytes");
  (await publishHanging(failing))(503);
  const answer = await publishHanging(hanging);
  stoppedMs = Date.now();
  await rollOut("lab", [absent, wrong, failing, hanging]);
  await reaches("lab", { state: "preparing", reason: mentioning(hanging) });
  await world.pool.query("update rollback_fetches set progress_at = progress_at - $1 * interval '1 ms'", [
    ROLLBACK_FETCH.silenceMs,
  ]);
  stoppedMs = undefined;
  await reaches("lab", { state: "paused", holds: { no_rollback: { reason: mentioning(absent, 4) } } });
  expect(hosts.sent).toEqual([]);
  await control("lab", "resume", "upstream has no such archive");
  await reaches("lab", { state: "succeeded", counts: { succeeded: 4 } });

  expect(await Promise.all([absent, wrong, failing].map(resultOf))).toEqual(
    ["artifact_incomplete", "digest_mismatch", "artifact_unreachable"].map((code) => ({ code })),
  );
  expect(new Set(Object.values(await waysBack("lab")))).toEqual(new Set(["no_way_back"]));
  await keep("rollback-fetch-unavailable", fetchOf(absent));
  const alarms = await world.pool.query(
    `select version from releases where version < '0.159' union all select kind from notices
     union all select kind from notifications where kind like 'artifact%'`,
  );
  expect(alarms.rows).toEqual([]);

  statuses.clear();
  answer(200);
  await resultOf(hanging);
  await world.pool.query("update rollback_fetches set retry_at = asked_at where retry_at is not null");
  await pokeReconcile(world.client, "retry");
  await expect
    .poll(() => waysBack("lab"))
    .toEqual({ [absent]: "no_way_back", [wrong]: "no_way_back", [failing]: "yes", [hanging]: "yes" });
});

test("the hold ends when the archive arrives [C29]", async () => {
  await rollOut("plant", ["0.140.0"]);
  await reaches("plant", { state: "paused", holds: { no_rollback: { reason: mentioning("0.140.0", "linux_amd64") } } });
  expect(hosts.sent).toEqual([]);
  await startFetch(world.client, await world.publish("0.140.0"));
  await reaches("plant", { state: "succeeded", counts: { succeeded: 1 } });
});
