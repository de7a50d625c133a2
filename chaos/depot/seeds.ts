/**
 * Full replication for many seeds, each with different zones, contents and plan. The workflow, activities and database
 * are real. The depots run in this process, with in-memory disks and no HTTP transfers, because 100 seeds would take an
 * hour with separate processes. The `replicate` scenario makes the same checks with processes.
 */
import { Readable } from "node:stream";
import type { DepotClient } from "../../src/depot/client.ts";
import type { ReadSource } from "../../src/depot/transfer/read-source.ts";
import { seededChoose } from "../../src/domain/depot/plan-replication.ts";
import { failure } from "../../src/domain/errors.ts";
import type { ReplicationWorld } from "../../test/support/worlds/replication-world.ts";
import { demand } from "../breach.ts";
import { startNearNode, type NearNode } from "./near-node.ts";
import {
  contentsOf,
  demandOneExecution,
  demandRelease,
  inOwnWorld,
  type Counted,
  type Scale,
  type Stage,
} from "./stage.ts";

const SEEDS_PER_RUN = 5;
const MOST_ZONES = 4;

export async function seeds({ servers, scale }: Stage, seed: number): Promise<Counted> {
  const nodes: NearNode[] = [];
  const at = (url: string): NearNode =>
    known(
      nodes.find((node) => node.url === url),
      url,
    );
  const readFrom =
    (origin: string): ReadSource =>
    async (sha256, offset) => {
      const opened = known(await at(origin).node.open(sha256), sha256);
      return { size: opened.size, offset, body: Readable.from(opened.read(offset, opened.size)) };
    };
  const depots = {
    of: ({ controlUrl }: { controlUrl: string }) => clientOf(at(controlUrl)),
    close: async () => undefined,
  };
  try {
    while (nodes.length < scale.nodes) nodes.push(await startNearNode(2, readFrom));
    await inOwnWorld(servers, { depots }, async (world) => {
      for (let i = 0; i < SEEDS_PER_RUN; i++) await replicate(world, nodes, scale, seed * SEEDS_PER_RUN + i);
    });
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
  return { "seeds replicated in one execution and released in the second": SEEDS_PER_RUN };
}

async function replicate(
  world: ReplicationWorld,
  nodes: readonly NearNode[],
  scale: Scale,
  seed: number,
): Promise<void> {
  const choose = seededChoose(seed);
  const zones = 1 + choose(MOST_ZONES);
  await world.register(
    nodes.map(({ url }, i) => ({ nodeId: `n${i}`, zone: `z${choose(zones)}`, controlUrl: url, readUrl: url })),
  );
  const contents = contentsOf(`seed ${seed}`, scale);
  await world.unwantAll();
  const wanted = await world.want(contents);
  const taken = (peer: "controller" | "depot"): number =>
    nodes.reduce((sum, { node }) => sum + node.meter.bytes({ dir: "in", peer }), 0);
  const [sent, copied] = [taken("controller"), taken("depot")];
  const first = await world.execute();
  demandOneExecution(first, { sent: taken("controller") - sent, copied: taken("depot") - copied }, scale);
  for (const { disks, clock, node } of nodes) {
    const isOn = (disk: number): boolean =>
      contents.every((bytes, i) => disks.read(disk, `artifacts/${wanted[i]}`, "lasting")?.equals(bytes));
    demand(isOn(0) && isOn(1), "after one execution a disk lacks an artifact, or would lose it in a power cut");
    // Empty the previous seed's trash: reconcile, then advance the clock by an hour.
    await node.reconcile();
    clock.ms += 3_600_000;
    await node.reconcile();
  }
  await demandRelease(world, scale);
}

/** A client that sends configurations and listings over HTTP, but makes transfers as direct method calls. */
const clientOf = ({ client, node }: NearNode): DepotClient => ({
  ...client,
  put: (sha256, fence, size, body, offset = 0) => node.put(sha256, fence, size - offset, body, offset),
  copyFromDepot: async (sha256, fence, source) => ({ job: (await node.copyFromDepot(sha256, fence, source)).id }),
  job: async (id, waitMs) => known(await node.job(id, waitMs), `job ${id}`),
});

function known<T>(found: T | undefined, what: string): T {
  if (found === undefined) throw failure("not_found", { what });
  return found;
}
