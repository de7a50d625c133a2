/** An in-process depot with in-memory disks and a control listener on loopback. It has no scrub or reconcile timers. */
import { createDepotClient, type DepotClient } from "../../src/depot/client.ts";
import type { ReadSource } from "../../src/depot/transfer/read-source.ts";
import type { DepotFs } from "../../src/depot/disk/files.ts";
import { buildControlServer } from "../../src/depot/http/control-server.ts";
import { TOKENS } from "../../test/support/processes/depot-process.ts";
import { createTestNode, type TestNode } from "../../test/support/worlds/depot.ts";
import { createForgetfulDisks, type ForgetfulDisks } from "../../test/support/fakes/forgetful-disks.ts";

/** Generous, because all depots and their clients share one thread. */
export const PATIENCE_MS = 120_000;

export type NearNode = TestNode & {
  url: string;
  disks: ForgetfulDisks;
  /** The depot's file system, for writing files without going through the depot. */
  fs: DepotFs;
  client: DepotClient;
  close: () => Promise<void>;
};

export async function startNearNode(diskCount: number, readFrom?: (origin: string) => ReadSource): Promise<NearNode> {
  const disks = createForgetfulDisks(diskCount, async () => undefined);
  const fs = disks.boot();
  const memory = { ...disks, boot: () => fs };
  const test = await createTestNode({ memory, diskTimeoutMs: PATIENCE_MS, ...(readFrom && { readFrom }) });
  const server = buildControlServer(test.node, {
    token: TOKENS.control,
    idleTimeoutMs: PATIENCE_MS,
    log: () => undefined,
  });
  const url = await server.listen({ host: "127.0.0.1", port: 0 });
  const patience = { connectTimeoutMs: PATIENCE_MS, idleTimeoutMs: PATIENCE_MS, confirmTimeoutMs: PATIENCE_MS };
  const client = createDepotClient({ controlUrl: url, readUrl: url }, { tokens: TOKENS, ...patience });
  const close = async (): Promise<void> => {
    await client.close();
    await server.close();
    await test.remove();
  };
  return { ...test, url, disks, fs, client, close };
}
