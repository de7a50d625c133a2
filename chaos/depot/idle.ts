/** The cost of a replication run that has nothing to do. Uses in-process depots with one disk each, over loopback. */
import { readWantedSet } from "../../src/store/depot/depots.ts";
import { startDepotProxy, type DepotProxy } from "../../test/support/fakes/depot-proxy.ts";
import { sha256Of, type Executed, type ReplicationWorld } from "../../test/support/worlds/replication-world.ts";
import { PATIENCE_MS, startNearNode, type NearNode } from "./near-node.ts";
import { inOwnWorld, type Servers } from "./stage.ts";

export const IDLE = { nodes: 50, artifacts: 2_000 } as const;
/** `wireBytes` counts both directions, with headers. `largestMessageBytes` is the largest activity input or result. */
export type IdleCost = { did: Executed["did"]; requests: number; wireBytes: number; largestMessageBytes: number };
type Node = { depot: NearNode; proxy: DepotProxy };

export async function measureIdle(servers: Omit<Servers, "pool">): Promise<IdleCost> {
  const nodes: Node[] = [];
  try {
    return await inOwnWorld(servers, { patienceMs: PATIENCE_MS }, async (world) => {
      while (nodes.length < IDLE.nodes) nodes.push(await startNode(world, `n${nodes.length}`));
      await fill(world, nodes);
      return await costWithoutRetries(world, nodes);
    });
  } finally {
    await Promise.all(nodes.map(({ proxy }) => proxy.close()));
    await Promise.all(nodes.map(({ depot }) => depot.close()));
  }
}

async function startNode(world: ReplicationWorld, nodeId: string): Promise<Node> {
  const depot = await startNearNode(1);
  const proxy = await startDepotProxy(() => depot.url);
  await world.register([{ nodeId, controlUrl: proxy.url, readUrl: depot.url }]);
  return { depot, proxy };
}

/** Makes all artifacts desired and writes them directly to every depot. */
async function fill(world: ReplicationWorld, nodes: readonly Node[]): Promise<void> {
  const contents = Array.from({ length: IDLE.artifacts }, (_, i) => Buffer.from(`content ${i}`));
  const files = new Map(contents.map((bytes) => [sha256Of(bytes), bytes]));
  await world.pool.query(
    `insert into artifacts (distribution, version, os, arch, file_name, sha256, size_bytes, source_url, state, wanted)
     select 'otelcol', n::text || '.0.0', 'linux', 'amd64', 'a', decode(sha256, 'hex'), size, 'file:///a', 'verified', true
     from unnest($1::text[], $2::int[]) with ordinality as c (sha256, size, n)`,
    [[...files.keys()], contents.map((bytes) => bytes.length)],
  );
  // The depots have no files yet, so they accept their first configuration.
  const wanted = await readWantedSet(world.pool);
  const peers = nodes.map(({ depot }) => depot.url);
  for (const { depot } of nodes) {
    await depot.client.putConfig(wanted, peers);
    for (const [sha256, bytes] of files)
      await (await depot.fs.create(`${depot.folders[0]}/artifacts/${sha256}`)).append(bytes);
  }
  await world.execute(); // the first run sends the pins and records the existing copies
}

/** On a busy machine Temporal retries an activity, which repeats its requests. */
async function costWithoutRetries(world: ReplicationWorld, nodes: readonly Node[]): Promise<IdleCost> {
  let cost = await costOf(world, nodes);
  for (let repeats = 0; repeats < 2 && cost.retried; repeats++) cost = await costOf(world, nodes);
  return cost;
}

async function costOf(world: ReplicationWorld, nodes: readonly Node[]): Promise<IdleCost & { retried: boolean }> {
  for (const { proxy } of nodes) proxy.forget();
  const { did, workflowId } = await world.execute();
  const { events } = await world.client.workflow.getHandle(workflowId).fetchHistory();
  const messages = (events ?? []).flatMap(
    ({ activityTaskScheduledEventAttributes: from, activityTaskCompletedEventAttributes: to }) =>
      [...(from?.input?.payloads ?? []), ...(to?.result?.payloads ?? [])].map(({ data }) => data?.length ?? 0),
  );
  return {
    did,
    retried: (events ?? []).some(({ activityTaskStartedEventAttributes: started }) => (started?.attempt ?? 1) > 1),
    requests: nodes.reduce((sum, { proxy }) => sum + proxy.passed.length, 0),
    wireBytes: nodes.reduce((sum, { proxy }) => sum + proxy.wireBytes(), 0),
    largestMessageBytes: Math.max(...messages),
  };
}
