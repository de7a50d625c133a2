/**
 * During a rollout one depot is killed, one loses a disk's contents, and one has a corrupt byte. The rollout must
 * finish with no host affected, and the replication view must show each fault while it lasts.
 */
import { createHash } from "node:crypto";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, Connection } from "@temporalio/client";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { z } from "zod";
import type { artifactList, depotStatus } from "../../src/domain/api-schemas/artifact.ts";
import type { copyMatrix, replicationHistory } from "../../src/domain/api-schemas/depot.ts";
import { editYaml } from "../../src/demo/stage/repository.ts";
import { openStage, startHosts, type Stage } from "../../src/demo/stage/stage.ts";
import { createTourApi, type TourApi } from "../../src/demo/tour/api.ts";
import { commitPolicy } from "../../src/demo/tour/commit-policy.ts";
import { FLEET, setVersion, waitingWave } from "../../src/demo/tour/parts.ts";
import { LEAN_TEMPORAL } from "../../src/embedded/temporal.ts";
import { poke, WORKFLOW_IDS } from "../../src/temporal/messages.ts";
import { followEvents, type EventStream } from "../support/event-stream.ts";
import { flipByte } from "../support/flip-byte.ts";
import { reserveStagePorts } from "../support/stage-ports.ts";

const SIMULATED = 9;
/** A host that is not simulated: its updater really installs a collector under a supervisor. */
const DEMO_HOST = "demo-1";
const HOSTS = SIMULATED + 1;
const VERSION = "0.161.0";
const WITHIN_MS = 180_000;
const LIMIT_MS = 600_000;
let dataDir: string;
let stage: Stage;
let api: TourApi;
let events: EventStream;
let temporal: Connection;

beforeAll(async () => {
  dataDir = await mkdtemp(join(tmpdir(), "myriarch-depot-faults-"));
  await reserveStagePorts(dataDir);
  stage = await openStage({
    dataDir,
    log: () => undefined,
    simulated: SIMULATED,
    temporalSettings: LEAN_TEMPORAL,
    pollInterval: "1h",
    // The canary would fill the cache, and no later download would reach a broken depot.
    configureServer: (file) => editYaml(file, ["artifacts", "downloadCacheSize"], 0),
  });
  api = createTourApi(stage.server.url, stage.credentials.adminToken);
  temporal = await Connection.connect({ address: stage.services.temporalAddress });
  events = await followEvents(stage.server.url, stage.credentials.adminToken);
  await startHosts(stage, { realHosts: [DEMO_HOST], healthTimeout: "2m", applyTimeout: "1s" });
}, LIMIT_MS);
afterAll(async () => {
  await events?.close();
  await temporal?.close();
  await stage?.stop();
  await rm(dataDir, { recursive: true, force: true });
}, LIMIT_MS);

const until = <T>(what: string, look: () => Promise<T | false | undefined>): Promise<T> =>
  events.until(what, look, WITHIN_MS);
const diskOf = (node: string, disk: "a" | "b"): string => join(dataDir, "depots", node, `disk-${disk}`);

/** Whether the rollout is in this state. Throws if it has stopped in another state, so that the test fails early. */
async function isIn(state: string): Promise<boolean> {
  const rollout = (await api.rollouts()).find(({ fleet, n }) => fleet === FLEET && n === 1);
  if (rollout !== undefined && rollout.state !== state && STOPPED.has(rollout.state))
    throw new Error(`the rollout is ${rollout.state}: ${rollout.reason}`);
  return rollout?.state === state;
}
const STOPPED = new Set<string>(["paused", "failed", "aborted", "rolled_back", "superseded"]);

/** The one archive that the fleet needs, when it is verified. */
async function archive(): Promise<{ sha256: string; replication: string } | undefined> {
  const { items } = await api.get<z.output<typeof artifactList>>("/api/v1/artifacts");
  const found = items.find(({ version, state }) => version === VERSION && state === "verified");
  return found?.sha256 ? { sha256: found.sha256, replication: found.replication } : undefined;
}
const isReplicated = async (): Promise<string | undefined> => {
  const found = await archive();
  return found?.replication === "replicated" ? found.sha256 : undefined;
};
/** The replication history, oldest entry first. */
async function history(): Promise<z.output<typeof replicationHistory>["items"]> {
  const { items } = await api.get<z.output<typeof replicationHistory>>("/api/v1/replication/history?limit=500");
  return items.toReversed();
}
/**
 * Whether the newest archive-level history entry has this kind. Replication writes such entries when an execution ends.
 */
async function isToldLast(kind: string, sha256: string): Promise<boolean> {
  const words = (await history()).filter((entry) => entry.sha256 === sha256 && entry.node === null);
  return words.at(-1)?.kind === kind;
}
/** Wakes the replication workflow instead of waiting for its watchdog timer, as an operator's script would. */
const lookNow = (): Promise<void> =>
  new Client({ connection: temporal }).workflow
    .getHandle(WORKFLOW_IDS.artifactReplication)
    .signal(poke, { cause: "somebody wants to know" });

async function scrub(node: string): Promise<void> {
  const response = await fetch(`${stage.server.url}/api/v1/depots/${node}/scrub`, {
    method: "POST",
    headers: { authorization: `Bearer ${stage.credentials.adminToken}`, "content-type": "application/json" },
    body: "{}",
  });
  expect(response.status, await response.text()).toBe(202);
}

/** Querying the depot's status also copies its findings into the replication history. */
async function hasRepaired(node: string, sha256: string): Promise<boolean> {
  const { findings } = await api.get<z.output<typeof depotStatus>>(`/api/v1/depots/${node}/status`);
  return findings?.recent.some((it) => it.kind === "repaired" && it.sha256 === sha256) ?? false;
}

async function beginRollout(): Promise<string> {
  await until("every host is linked", async () => {
    const linked = (await api.agents()).filter(({ kind, link }) => kind === "updater" && link.state === "linked");
    return linked.length === HOSTS;
  });
  // This tests depots, so any host may be the canary, and the only real host need not wait for data flow.
  await commitPolicy({ stage, api }, "Loosen the policy", async (work) => {
    await editYaml(join(work, "policies/demo.yaml"), ["spec", "dataFlow"], false);
    await editYaml(join(work, "policies/demo.yaml"), ["spec", "waves", 0, "selector"], undefined);
  });
  await stage.repository.commit(`The demo fleet runs ${VERSION}`, (work) => setVersion(work, VERSION));
  await api.syncGit();
  await until("the canary succeeded, the second wave waits", () => isIn("waiting_approval"));
  const sha256 = await until("the archive is on every disk of every depot", isReplicated);
  await until("that is told", () => isToldLast("replicated", sha256));
  return sha256;
}

async function breakDepots(sha256: string): Promise<void> {
  const killed = stage.programs.get("depot-1");
  killed?.signal("SIGKILL");
  await killed?.exited;
  for (const name of await readdir(diskOf("depot-2", "a")))
    await rm(join(diskOf("depot-2", "a"), name), { recursive: true });
  await flipByte(join(diskOf("depot-3", "a"), "artifacts", sha256), 1_000);
}

test(
  "a rollout finishes despite a killed depot, an emptied disk and a corrupt byte, and each is reported",
  async () => {
    const sha256 = await beginRollout();
    await breakDepots(sha256);
    const wave = waitingWave(await api.rollout(FLEET, 1));
    await api.control(FLEET, 1, "approve", { wave, reason: "the canary looks good" });

    // The faults must be reported while the rollout runs.
    await scrub("depot-3");
    await lookNow();
    await until("the archive is called degraded, and the copy corrupt", async () => {
      const kinds = (await history()).map(({ kind }) => kind);
      return kinds.includes("degraded") && kinds.includes("corrupt");
    });
    expect((await archive())?.replication).not.toBe("replicated");

    await until("the rollout succeeded", () => isIn("succeeded"));
    await until("every host runs it and is healthy", async () => {
      const collectors = await api.collectors();
      return collectors.filter((it) => it.version === VERSION && it.healthy).length === HOSTS;
    });
    const attempts = (await api.targets(FLEET, 1)).map((target) => target.attempts.map(({ phase }) => phase));
    expect(attempts).toEqual(Array.from({ length: HOSTS }, () => ["succeeded"]));

    const node = stage.depots.nodes.find(({ nodeId }) => nodeId === "depot-1");
    stage.programs.set("depot-1", await (node as NonNullable<typeof node>).start());
    await until("depot-2 has filled its empty disk from the other one", () => hasRepaired("depot-2", sha256));
    await lookNow();
    await until("it is on every disk of every depot again", isReplicated);
    await until("that is told", () => isToldLast("healed", sha256));
    await allIsTold(sha256);
    await allIsRight(sha256);
  },
  LIMIT_MS,
);

/**
 * Asserts that the replication history has the faults and repairs in order, and that the event stream reported them.
 */
async function allIsTold(sha256: string): Promise<void> {
  const told = (await history()).filter((entry) => entry.sha256 === sha256);
  const at = (kind: string, which: "find" | "findLast"): number =>
    Date.parse(told[which]((entry) => entry.kind === kind)?.at ?? "");
  expect(at("degraded", "find")).toBeGreaterThan(at("replicated", "find"));
  expect(told.find(({ kind }) => kind === "corrupt")).toMatchObject({ node: "depot-3" });
  expect(told.filter(({ kind }) => kind === "repaired").map((entry) => entry.node)).toEqual(
    expect.arrayContaining(["depot-2", "depot-3"]),
  );
  expect(at("healed", "findLast")).toBeGreaterThan(at("degraded", "findLast"));
  expect(at("healed", "findLast")).toBeGreaterThan(at("corrupt", "find"));
  const heard = events.changes.filter((change) => change["kind"] === "replication" && change["sha256"] === sha256);
  expect(heard.map((change) => change["what"])).toEqual(expect.arrayContaining(["degraded", "corrupt", "healed"]));
}

async function allIsRight(sha256: string): Promise<void> {
  const matrix = await api.get<z.output<typeof copyMatrix>>("/api/v1/replication/matrix");
  expect(matrix.rows.find((row) => row.sha256 === sha256)?.cells).toBe("###");
  for (const { nodeId } of stage.depots.nodes)
    for (const disk of ["a", "b"] as const) {
      const bytes = await readFile(join(diskOf(nodeId, disk), "artifacts", sha256));
      expect(createHash("sha256").update(bytes).digest("hex"), `${nodeId} ${disk}`).toBe(sha256);
    }
}
