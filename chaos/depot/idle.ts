/** What an execution costs when there is nothing to do: real nodes with one disk each, over loopback, in this process. */
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createDepotClient } from "../../src/depot/client.ts";
import { parseDepotConfig } from "../../src/depot/config.ts";
import { runDepot, type RunningDepot } from "../../src/depot/run.ts";
import { readWantedSet } from "../../src/store/depots.ts";
import { TOKENS } from "../../test/support/depot-process.ts";
import { startDepotProxy, type DepotProxy } from "../../test/support/depot-proxy.ts";
import { sha256Of, type Executed, type ReplicationWorld } from "../../test/support/replication-world.ts";
import { inOwnWorld, type Servers } from "./stage.ts";

export const IDLE = { nodes: 50, artifacts: 2_000 } as const;
/** `wireBytes`: both directions, heads included. `largestMessageBytes`: of the inputs and results of its activities. */
export type IdleCost = { did: Executed["did"]; requests: number; wireBytes: number; largestMessageBytes: number };
type Node = { depot: RunningDepot; proxy: DepotProxy };

export async function measureIdle(servers: Omit<Servers, "pool">): Promise<IdleCost> {
  const root = await mkdtemp(join(tmpdir(), "myriarch-idle-"));
  const nodes: Node[] = [];
  try {
    await writeFile(join(root, "control"), TOKENS.control);
    await writeFile(join(root, "read"), TOKENS.read);
    await mkdir(join(root, "files"));
    // fifty nodes, their proxies and who asks them share one thread
    return await inOwnWorld(servers, { patienceMs: 60_000 }, async (world) => {
      while (nodes.length < IDLE.nodes) nodes.push(await startNode(world, root, `n${nodes.length}`));
      await fill(world, nodes, join(root, "files"));
      return costOf(world, nodes);
    });
  } finally {
    await Promise.all(nodes.map(({ proxy }) => proxy.close()));
    await Promise.all(nodes.map(({ depot }) => depot.close()));
    await rm(root, { recursive: true, force: true });
  }
}

/** All disks show the same files, which is nothing to their nodes. */
async function startNode(world: ReplicationWorld, root: string, nodeId: string): Promise<Node> {
  const disk = join(root, nodeId);
  await mkdir(join(disk, "trash"), { recursive: true });
  await symlink(join(root, "files"), join(disk, "artifacts"));
  const listener = (token: string) => `{listen: "127.0.0.1:0", tokenFile: ${join(root, token)}}`;
  const text = `{nodeId: ${nodeId}, disks: [${disk}], control: ${listener("control")}, read: ${listener("read")}}`;
  const depot = await runDepot(parseDepotConfig(text, "depot.yaml"), () => undefined);
  const proxy = await startDepotProxy(() => depot.controlUrl);
  await world.register([{ nodeId, controlUrl: proxy.url, readUrl: depot.readUrl }]);
  return { depot, proxy };
}

/** Everything is wanted and everywhere afterwards, without one transfer. */
async function fill(world: ReplicationWorld, nodes: readonly Node[], files: string): Promise<void> {
  const contents = Array.from({ length: IDLE.artifacts }, (_, i) => Buffer.from(`content ${i}`));
  await world.pool.query(
    `insert into artifacts (distribution, version, os, arch, file_name, sha256, size_bytes, source_url, state, wanted)
     select 'otelcol', n::text || '.0.0', 'linux', 'amd64', 'a', decode(sha256, 'hex'), size, 'file:///a', 'verified', true
     from unnest($1::text[], $2::int[]) with ordinality as c (sha256, size, n)`,
    [contents.map(sha256Of), contents.map((bytes) => bytes.length)],
  );
  // the nodes have no file yet, so they take their first configuration
  const wanted = await readWantedSet(world.pool);
  const peers = nodes.map(({ depot }) => depot.readUrl);
  for (const { depot } of nodes) {
    const client = createDepotClient(depot, { tokens: TOKENS });
    await client.putConfig(wanted, peers);
    await client.close();
  }
  await Promise.all(contents.map((bytes) => writeFile(join(files, sha256Of(bytes)), bytes)));
  await world.execute(); // the first one tells the nodes what is held, and finds all of it
}

async function costOf(world: ReplicationWorld, nodes: readonly Node[]): Promise<IdleCost> {
  for (const { proxy } of nodes) proxy.forget();
  const { did, workflowId } = await world.execute();
  const { events } = await world.client.workflow.getHandle(workflowId).fetchHistory();
  const messages = (events ?? []).flatMap(
    ({ activityTaskScheduledEventAttributes: from, activityTaskCompletedEventAttributes: to }) =>
      [...(from?.input?.payloads ?? []), ...(to?.result?.payloads ?? [])].map(({ data }) => data?.length ?? 0),
  );
  return {
    did,
    requests: nodes.reduce((sum, { proxy }) => sum + proxy.passed.length, 0),
    wireBytes: nodes.reduce((sum, { proxy }) => sum + proxy.wireBytes(), 0),
    largestMessageBytes: Math.max(...messages),
  };
}
