/**
 * Depot processes behind proxies that count bytes and interrupt transfers, plus their controller. Reused across runs.
 */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { createTestDatabase } from "../../test/support/database.ts";
import { startDepotProxy, type DepotProxy, type Passed } from "../../test/support/fakes/depot-proxy.ts";
import { startDepots, type DepotProcess } from "../../test/support/processes/depot-process.ts";
import {
  createReplicationWorld,
  sha256Of,
  type Executed,
  type Given,
  type ReplicationWorld,
} from "../../test/support/worlds/replication-world.ts";
import type { Pool } from "../../src/store/database.ts";
import { Breach, demand } from "../breach.ts";

export type Servers = { pool: Pool; databaseUrl: string; temporalAddress: string };
export type Scale = { nodes: number; artifacts: number; bytes: number };
export type Counted = Readonly<Record<string, number>>;
export type StageNode = { nodeId: string; depot: DepotProcess; control: DepotProxy; read: DepotProxy };

export const MIN_COPIES = 3;
/** A short grace period, so that many runs fit on one disk. */
const SETTINGS = { trashGrace: "1s", reconcileInterval: "20s" };
const SETTLE_MS = 60_000;

export class Stage {
  readonly servers: Servers;
  readonly scale: Scale;
  readonly world: ReplicationWorld;
  readonly nodes: readonly StageNode[];
  /** Digests of the currently desired artifacts. */
  wanted: string[] = [];
  private readonly removeDepots: () => Promise<void>;

  private constructor(
    servers: Servers,
    scale: Scale,
    world: ReplicationWorld,
    nodes: StageNode[],
    removeDepots: () => Promise<void>,
  ) {
    this.servers = servers;
    this.scale = scale;
    this.world = world;
    this.nodes = nodes;
    this.removeDepots = removeDepots;
  }

  /** Pass `patienceMs` to lengthen the request timeouts, but only for runs in which no depot hangs. */
  static async open(servers: Servers, scale: Scale, patienceMs?: number): Promise<Stage> {
    const group = await startDepots(scale.nodes, SETTINGS);
    const world = await createReplicationWorld({ ...servers, minCopies: MIN_COPIES, patienceMs });
    const nodes = await Promise.all(
      group.depots.map(async (depot): Promise<StageNode> => {
        const control = await startDepotProxy(() => depot.controlUrl);
        const read = await startDepotProxy(() => depot.readUrl);
        return { nodeId: depot.nodeId, depot, control, read };
      }),
    );
    const addresses = nodes.map(({ nodeId, control, read }) => ({
      nodeId,
      controlUrl: control.url,
      readUrl: read.url,
    }));
    await world.register(addresses);
    return new Stage(servers, scale, world, nodes, () => group.remove());
  }

  async close(): Promise<void> {
    await this.world.close();
    await Promise.all(this.nodes.flatMap(({ control, read }) => [control.close(), read.close()]));
    await this.removeDepots();
  }

  /** Replaces the desired artifacts with new ones that exist only in staging, and resets the counters. */
  async fresh(name: string): Promise<void> {
    await this.world.unwantAll();
    this.wanted = await this.world.want(contentsOf(name, this.scale));
    this.forget();
  }
  forget(): void {
    for (const { control, read } of this.nodes) for (const proxy of [control, read]) proxy.forget();
  }

  execute(): Promise<Executed> {
    return this.world.execute("chaos");
  }

  /** Bytes that the control plane sent. */
  sentBytes = (): number => sum(this.requests("control", "PUT", "/artifacts/").map(({ sent }) => sent));
  /** Bytes that depots copied from each other. */
  copiedBytes = (): number => sum(this.requests("read", "GET", "/artifact/").map(({ received }) => received));
  requests = (listener: "control" | "read", method: string, prefix: string): Passed[] =>
    this.nodes.flatMap((node) =>
      node[listener].passed.filter((it) => it.method === method && it.path.startsWith(prefix)),
    );

  /** Asserts that both disks of every depot have an intact copy of every desired artifact. */
  async demandEverywhere(what: string): Promise<void> {
    for (const { nodeId, depot } of this.nodes)
      for (const disk of depot.disks) {
        const names = new Set(await readdir(join(disk, "artifacts")));
        const missing = this.wanted.filter((sha256) => !names.has(sha256));
        demand(missing.length === 0, `${what}: ${nodeId} lacks ${missing.length} artifacts on ${disk}`);
        await demandRight(disk, what);
      }
  }

  /** Polls until the condition is true. Throws a `Breach` on timeout. */
  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    for (const end = performance.now() + SETTLE_MS; performance.now() < end; await delay(100))
      if (await holds()) return;
    throw new Breach(`timed out after ${SETTLE_MS} ms: ${what}`);
  }
}

/** Generates artifact contents that differ for each `name`. */
export const contentsOf = (name: string, { artifacts, bytes }: Scale): Buffer[] =>
  Array.from({ length: artifacts }, (_, i) => Buffer.alloc(bytes, `${name}/${i}/`));

/** Runs `work` with a temporary controller and an empty database, for scenarios that start their own depots. */
export async function inOwnWorld<T>(
  { databaseUrl, temporalAddress }: Omit<Servers, "pool">,
  given: Pick<Given, "patienceMs" | "depots">,
  work: (world: ReplicationWorld) => Promise<T>,
): Promise<T> {
  const database = await createTestDatabase(databaseUrl);
  try {
    const world = await createReplicationWorld({
      ...given,
      pool: database.pool,
      databaseUrl: database.url,
      temporalAddress,
    });
    try {
      return await work(world);
    } finally {
      await world.close();
    }
  } finally {
    await database.drop();
  }
}

/** Asserts that the server uploaded each artifact three times, and that every other depot copied it exactly once. */
export function demandOneExecution(
  { did }: Executed,
  { sent, copied }: { sent: number; copied: number },
  scale: Scale,
): void {
  const size = scale.artifacts * scale.bytes;
  const { puts, copies, failed, lost } = did;
  demand(failed === 0 && lost === 0, `${failed} transfers failed, ${lost} lost`);
  demand(puts === MIN_COPIES * scale.artifacts, `${puts} puts`);
  demand(copies === (scale.nodes - MIN_COPIES) * scale.artifacts, `${copies} copies`);
  demand(sent === MIN_COPIES * size, `the control plane sent ${sent / size} × size`);
  demand(copied === (scale.nodes - MIN_COPIES) * size, `nodes read ${copied / size} × size`);
  demand(did.bytes === scale.nodes * size, `nodes took ${did.bytes / size} × size`);
}

/**
 * Asserts that staged files survive the first replication run, and that the second transfers nothing and releases them.
 */
export async function demandRelease(world: ReplicationWorld, scale: Scale): Promise<void> {
  demand(
    (await world.staged()).length === scale.artifacts,
    "staged copies were released before the depots listed them",
  );
  const second = await world.execute();
  demand(second.did.puts + second.did.copies + second.did.failed === 0, "the second execution moved something");
  demand(second.released === scale.artifacts, `${second.released} of ${scale.artifacts} staged copies were released`);
  demand((await world.staged()).length === 0, "staged copies remain");
}

/** Asserts that every file on this disk matches the digest in its name. */
export async function demandRight(disk: string, what: string): Promise<void> {
  const wrong = await wrongOn(disk);
  demand(wrong.length === 0, `${what}: wrong bytes under ${wrong.join(", ")} on ${disk}`);
}

export async function wrongOn(disk: string): Promise<string[]> {
  const folder = join(disk, "artifacts");
  const wrong: string[] = [];
  for (const name of await readdir(folder)) {
    const bytes = await readFile(join(folder, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return undefined; // just quarantined
      throw error;
    });
    if (bytes !== undefined && sha256Of(bytes) !== name) wrong.push(name);
  }
  return wrong;
}

const sum = (all: readonly number[]): number => all.reduce((a, b) => a + b, 0);
