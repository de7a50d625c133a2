/** Depot fault scenarios and their invariants. Each seed gives a different run. */
import { open, readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { createDepotClient } from "../../src/depot/client.ts";
import { runSchedules } from "../../test/support/worlds/depot-schedules.ts";
import { TOKENS } from "../../test/support/processes/depot-process.ts";
import type { Executed } from "../../test/support/worlds/replication-world.ts";
import { seededChance } from "../../test/support/seeded-chance.ts";
import { demand } from "../breach.ts";
import { IDLE, measureIdle } from "./idle.ts";
import { seeds } from "./seeds.ts";
import { demandOneExecution, demandRelease, demandRight, MIN_COPIES, wrongOn } from "./stage.ts";
import type { Counted, Stage, StageNode } from "./stage.ts";

export type Scenario = {
  name: string;
  /** The number of runs in a full session. */
  runs: number;
  /** The scenario has a fixed size and a test covers it, so timed rounds skip it. */
  isFixed?: true;
  run(stage: Stage, seed: number): Promise<Counted>;
};

const MORE_WITH_CUTS = 1.05;
const FLIPS_PER_RUN = 10;
const KILLS_PER_RUN = 250;
const SCHEDULES_PER_RUN = 100;

type Dice = (count: number) => number;
const seededRandom = (seed: number): Dice => {
  const chance = seededChance(seed);
  for (let i = 0; i < 8; i++) chance(); // adjacent seeds start with similar values
  return (count) => Math.floor(chance() * count);
};

/** The first replication run must copy everything, and the second must empty the staging folder. */
async function replicate(stage: Stage, seed: number): Promise<Counted> {
  const { scale } = stage;
  await stage.fresh(`replicate ${seed}`);
  const first = await stage.execute();
  const [sent, copied] = [stage.sentBytes(), stage.copiedBytes()];
  demandOneExecution(first, { sent, copied }, scale);
  demandPutOnce(stage);
  await stage.demandEverywhere("after one execution");
  await demandRelease(stage.world, scale);
  return {
    "bytes wanted": scale.artifacts * scale.bytes,
    "sent by the control plane": sent,
    "copied between nodes": copied,
  };
}

/**
 * Asserts that no depot received an upload twice. Copy requests are exempt: they may repeat while the source is busy.
 */
function demandPutOnce(stage: Stage): void {
  for (const { nodeId, control } of stage.nodes) {
    const puts = control.passed.flatMap(({ method, path, sent }) =>
      method === "PUT" && sent > 0 ? (/^\/artifacts\/([0-9a-f]{64})/.exec(path)?.[1] ?? []) : [],
    );
    demand(new Set(puts).size === puts.length, `${nodeId} received an artifact twice`);
  }
}

/** Interrupts one upload of each artifact at a random byte. */
async function cuts(stage: Stage, seed: number): Promise<Counted> {
  const dice = seededRandom(seed);
  await stage.fresh(`cuts ${seed}`);
  const left = new Set(stage.wanted);
  for (const { control } of stage.nodes)
    control.cutAfter = (method, path) => {
      const sha256 = /^\/artifacts\/([0-9a-f]{64})\?/.exec(path)?.[1];
      return method === "PUT" && sha256 !== undefined && left.delete(sha256)
        ? 1 + dice(stage.scale.bytes - 1)
        : undefined;
    };
  try {
    const { did } = await stage.execute();
    demand(did.failed === 0, `${did.failed} transfers failed`);
  } finally {
    for (const { control } of stage.nodes) control.cutAfter = () => undefined;
  }
  demand(left.size === 0, `${left.size} transfers were not interrupted`);
  const share = stage.sentBytes() / (MIN_COPIES * stage.scale.artifacts * stage.scale.bytes);
  demand(share <= MORE_WITH_CUTS, `the control plane sent ${share.toFixed(3)} of the expected bytes`);
  await stage.demandEverywhere("after cuts");
  return {
    cuts: stage.scale.artifacts,
    "bytes sent again": stage.sentBytes() - MIN_COPIES * stage.scale.artifacts * stage.scale.bytes,
  };
}

/** Replaces a disk with an empty one. The depot must refill it from its other disk. */
async function disk(stage: Stage, seed: number): Promise<Counted> {
  await settled(stage, seed);
  const dice = seededRandom(seed);
  const { depot } = picked(stage, dice);
  const replaced = depot.disks[dice(2)] ?? "";
  await depot.kill();
  await rm(replaced, { recursive: true });
  stage.forget();
  await depot.start();
  await stage.until(
    "the new disk is filled",
    async () => (await readdir(join(replaced, "artifacts"))).length >= stage.wanted.length,
  );
  const { did } = await stage.execute();
  demand(did.puts + did.copies + did.failed === 0, "an execution moved something for a replaced disk");
  demand(stage.sentBytes() + stage.copiedBytes() === 0, "a replaced disk cost network bytes");
  await stage.demandEverywhere("with a new disk");
  return { "disks replaced": 1, "network bytes": stage.sentBytes() + stage.copiedBytes() };
}

/** A replication run must send only one probe to each depot that is down or hangs. */
async function dead(stage: Stage, seed: number): Promise<Counted> {
  const dice = seededRandom(seed);
  await stage.fresh(`dead ${seed}`);
  const count = 1 + dice(Math.max(1, Math.floor(stage.scale.nodes / 3)));
  const away = shuffled(stage.nodes, dice).slice(0, count);
  for (const [i, node] of away.entries()) {
    if (i % 2 === 0) await node.depot.kill();
    else node.control.hang(true);
  }
  try {
    const { did } = await stage.execute();
    demand(did.skipped.length === count, `${did.skipped.length} of ${count} dead nodes were skipped`);
    demand(did.failed === 0, `${did.failed} transfers failed`);
    for (const { nodeId, control, read } of away)
      demand(control.passed.length + read.passed.length <= 1, `${nodeId} got more than its probe`);
  } finally {
    for (const { control } of away) control.hang(false);
    for (const [i, { depot }] of away.entries()) if (i % 2 === 0) await depot.start();
  }
  const { did } = await stage.execute();
  demand(did.failed === 0 && did.skipped.length === 0, "nodes that came back received no copies");
  await stage.demandEverywhere("after dead nodes came back");
  return { "dead nodes": count };
}

/** Kills depots during transfers, over as many replication runs as it takes to reach the planned number of kills. */
async function kill(stage: Stage, seed: number): Promise<Counted> {
  const dice = seededRandom(seed);
  const transfers = stage.scale.artifacts * stage.scale.nodes;
  const kills = Math.min(KILLS_PER_RUN, Math.ceil(transfers / 4));
  const gap = (): number => 1 + dice((2 * transfers) / kills);
  let [left, untilNext] = [kills, gap()];
  const killAfterMs = (): number | undefined => {
    if (left === 0 || --untilNext > 0) return undefined;
    [left, untilNext] = [left - 1, gap()];
    return dice(30);
  };
  await stage.fresh(`kill ${seed}`);
  for (let execution = 1; ; execution++) {
    const { did } = await executeUnderKills(stage, killAfterMs);
    if (left === 0) break;
    if (did.failed > 0 || did.skipped.length > 0) continue;
    await demandHealed(stage, "after kills");
    await stage.fresh(`kill ${seed}/${execution}`);
  }
  await demandHealed(stage, "after kills");
  return { kills };
}

/** `killAfterMs` is called for each transfer of a running depot. All depots are running again on return. */
async function executeUnderKills(stage: Stage, killAfterMs: () => number | undefined): Promise<Executed> {
  const down = new Set<StageNode>();
  const strikes: Promise<void>[] = [];
  const strike = async (node: StageNode, afterMs: number): Promise<void> => {
    down.add(node);
    await delay(afterMs);
    await node.depot.kill();
    for (const path of node.depot.disks) await demandRight(path, `${node.nodeId} killed`);
    await node.depot.start();
    down.delete(node);
  };
  for (const node of stage.nodes)
    for (const proxy of [node.control, node.read])
      proxy.arriving = (_, path) => {
        const afterMs = down.has(node) || !/[0-9a-f]{64}/.test(path) ? undefined : killAfterMs();
        if (afterMs === undefined) return;
        const struck = strike(node, afterMs);
        struck.catch(() => undefined); // awaited below
        strikes.push(struck);
      };
  try {
    return await stage.execute();
  } finally {
    for (const { control, read } of stage.nodes) for (const proxy of [control, read]) proxy.arriving = () => undefined;
    await Promise.allSettled(strikes);
    await Promise.all(strikes);
  }
}

/**
 * Asserts that no artifact is lost, and that every disk is eventually refilled from a peer or the depot's other disk.
 */
async function demandHealed(stage: Stage, what: string): Promise<void> {
  await settle(stage);
  await stage.until(`${what}: both disks of each node`, async () => {
    const files = (await Promise.all(stage.nodes.map(({ depot }) => depot.files()))).flat();
    return files.every((names) => stage.wanted.every((sha256) => names.includes(sha256)));
  });
  await stage.demandEverywhere(what);
}

/** Flips bits. A scrub must quarantine each corrupt copy, which is then restored from the other disk or from a peer. */
async function flips(stage: Stage, seed: number): Promise<Counted> {
  await settled(stage, seed);
  const dice = seededRandom(seed);
  const hit = new Map<string, StageNode>();
  const flipOn = async (node: StageNode, path: string, sha256: string): Promise<void> => {
    const key = join(path, "artifacts", sha256);
    if (hit.has(key)) return;
    await flip(key, dice);
    hit.set(key, node);
  };
  while (hit.size < FLIPS_PER_RUN) {
    const node = picked(stage, dice);
    const sha256 = stage.wanted[dice(stage.wanted.length)] ?? "";
    const both = dice(5) === 0;
    for (const path of both ? node.depot.disks : [node.depot.disks[dice(2)] ?? ""]) await flipOn(node, path, sha256);
  }
  const found = await Promise.all([...new Set(hit.values())].map((node) => scrubbed(stage, node)));
  demand(found.reduce((a, b) => a + b, 0) >= hit.size, `${found.join("+")} wrong copies found of ${hit.size}`);
  await demandHealed(stage, "after bit flips");
  return { "bit flips healed": hit.size };
}

async function flip(path: string, dice: Dice): Promise<void> {
  const file = await open(path, "r+");
  try {
    const at = dice((await stat(path)).size);
    const byte = Buffer.alloc(1);
    await file.read(byte, 0, 1, at);
    byte[0] = (byte[0] ?? 0) ^ (1 << dice(8));
    await file.write(byte, 0, 1, at);
  } finally {
    await file.close();
  }
}

/** Runs a deep scrub and returns the number of corrupt copies. */
async function scrubbed(stage: Stage, { nodeId, depot }: StageNode): Promise<number> {
  const client = createDepotClient(depot, { tokens: TOKENS });
  try {
    const before = (await client.status()).scrub.found.wrong;
    await client.scrub("deep");
    await stage.until(`the scrub of ${nodeId}`, async () => (await client.status()).scrub.running === null);
    for (const path of depot.disks) demand((await wrongOn(path)).length === 0, `${nodeId}: a scrub passed wrong bytes`);
    return (await client.status()).scrub.found.wrong - before;
  } finally {
    await client.close();
  }
}

/** Runs random schedules with two controllers, one of them stale, and with every kind of disk and process fault. */
async function controllers(_stage: Stage, seed: number): Promise<Counted> {
  const broken = await runSchedules(seed * SCHEDULES_PER_RUN, SCHEDULES_PER_RUN);
  demand(broken.length === 0, JSON.stringify(broken[0]));
  return { schedules: SCHEDULES_PER_RUN };
}

/** Tests the schedules themselves: they must catch a deliberately broken store that checks and unlinks in two steps. */
async function nonAtomic(): Promise<Counted> {
  const broken = await runSchedules(1, SCHEDULES_PER_RUN, { unlocked: true, calm: true });
  demand(broken.length > 0, "no schedule caught the wrong store");
  return { schedules: SCHEDULES_PER_RUN, "caught the wrong store": broken.length };
}

async function idle({ servers }: Stage): Promise<Counted> {
  const { did, requests, wireBytes } = await measureIdle(servers);
  demand(did.skipped.length + did.puts + did.copies + did.failed === 0, "the execution was not idle");
  demand(requests <= 100 && wireBytes <= 10_000_000, `${requests} requests, ${wireBytes} bytes`);
  return { ...IDLE, requests, bytes: wireBytes };
}

/** Ensures that there are fully replicated artifacts, reusing those of an earlier run. */
async function settled(stage: Stage, seed: number): Promise<void> {
  if (stage.wanted.length === 0) await stage.fresh(`settled ${seed}`);
  await settle(stage);
}
async function settle(stage: Stage): Promise<void> {
  for (let tries = 1; ; tries++) {
    const { did } = await stage.execute();
    demand(did.lost === 0, `${did.lost} wanted artifacts are lost`);
    if (did.puts + did.copies + did.failed === 0 && did.skipped.length === 0) return;
    demand(tries < 5, `still ${did.failed} failed, ${did.skipped.length} skipped after ${tries} executions`);
  }
}

const picked = (stage: Stage, dice: Dice): StageNode => {
  const node = stage.nodes[dice(stage.nodes.length)];
  if (node === undefined) throw new Error("there are no nodes");
  return node;
};
const shuffled = <T>(all: readonly T[], dice: Dice): T[] =>
  all
    .map((one) => ({ one, at: dice(1_000_000) }))
    .toSorted((a, b) => a.at - b.at)
    .map(({ one }) => one);

/** In execution order. `runs` applies to a full session. */
export const SCENARIOS: readonly Scenario[] = [
  { name: "replicate", runs: 2, run: replicate },
  { name: "cuts", runs: 2, run: cuts },
  { name: "disk", runs: 4, run: disk },
  { name: "flips", runs: 10, run: flips },
  { name: "dead", runs: 2, run: dead },
  { name: "kill", runs: 4, run: kill },
  { name: "seeds", runs: 20, run: seeds },
  { name: "controllers", runs: 100, run: controllers },
  { name: "non-atomic", runs: 1, isFixed: true, run: nonAtomic },
  { name: "idle", runs: 1, isFixed: true, run: idle },
];
