/**
 * A Temporal namespace with worker processes of the Git sync. Each test gets its own repository and database. Starting a
 * worker costs more than a test, so the one that survives a test serves the next.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { fileURLToPath } from "node:url";
import { join } from "node:path";
import { Client } from "@temporalio/client";
import { readGitopsState, type GitopsState } from "../../../src/store/gitops/gitops.ts";
import { QUEUES, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { createTestDatabase, type TestDatabase } from "../database.ts";
import type { Assignment, KillAt } from "../processes/git-sync-worker.ts";
import { untilReady } from "../processes/until-ready.ts";
import { causes } from "../workflows/git-sync.workflow.ts";
import { openNamespace, registerWhenReady } from "../own-namespace.ts";
import { createGitRepository, type GitRepository } from "./git-repository.ts";
import { bundleOf, type Bundle } from "../workflows/bundles.ts";

const PROGRAM = fileURLToPath(new URL("../processes/git-sync-worker.ts", import.meta.url));

export type GitSyncWorld = {
  repository: GitRepository;
  database: TestDatabase;
  client: Client;
  /** Starts the Git sync, and a stub planner that records its wake signals. */
  start: (pollIntervalMs: number) => Promise<void>;
  /** Reuses a worker left by the previous test, or starts one. Kills all other workers. */
  firstWorker: (killAt?: KillAt) => Promise<ChildProcess>;
  /** Starts an additional worker, and resolves once it is polling. */
  spawnWorker: () => Promise<ChildProcess>;
  state: () => Promise<GitopsState>;
  /** The causes for which the planner was woken, in order. */
  woken: () => Promise<string[]>;
  close: () => Promise<void>;
};
/** Only one world may be open at a time, because worlds share the namespace and the workers. */
export type GitSyncWorlds = { open: () => Promise<GitSyncWorld>; close: () => Promise<void> };
type Shared = {
  client: Client;
  children: Set<ChildProcess>;
  spawnWorker: (assignment: Assignment) => Promise<ChildProcess>;
};

export const bundleSync = (): Promise<Bundle> => bundleOf("test/support/workflows/git-sync.workflow.ts");

export async function createGitSyncWorlds(address: string): Promise<GitSyncWorlds> {
  const { codePath } = await bundleSync();
  const { namespace, connection } = await openNamespace(address);
  await registerWhenReady(connection, namespace);
  const children = new Set<ChildProcess>();
  const spawnWorker = (assignment: Assignment): Promise<ChildProcess> => {
    const args = [PROGRAM, address, namespace, codePath, JSON.stringify(assignment)];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "ignore", "inherit", "ipc"] });
    children.add(child);
    child.once("exit", () => children.delete(child));
    return untilReady(child);
  };
  return {
    open: () => openWorld({ client: new Client({ connection, namespace }), children, spawnWorker }),
    close: async () => {
      for (const child of children) child.kill("SIGKILL");
      await connection.close();
    },
  };
}

async function openWorld({ client, children, spawnWorker }: Shared): Promise<GitSyncWorld> {
  const sinceMs = Date.now();
  const [database, repository] = await Promise.all([createTestDatabase(), createGitRepository()]);
  const cloneDir = join(repository.folder, "clones");
  const git = { url: repository.url, branch: "main", path: "", timeoutMs: 120_000, cloneDir };
  const assignment: Assignment = { databaseUrl: database.url, git, sinceMs };
  const started: { terminate(): Promise<unknown> }[] = [];
  const taskQueue = QUEUES.control;
  return {
    repository,
    database,
    client,
    start: async (pollIntervalMs) => {
      const { workflow } = client;
      started.push(await workflow.start("listeningPlanner", { taskQueue, workflowId: WORKFLOW_IDS.reconcile }));
      const args = [{ pollIntervalMs }];
      started.push(await workflow.start("gitSync", { taskQueue, workflowId: WORKFLOW_IDS.gitSync, args }));
    },
    firstWorker: (killAt) => {
      const [survivor, ...others] = children;
      for (const other of others) other.kill("SIGKILL");
      if (survivor === undefined) return spawnWorker({ ...assignment, killAt });
      survivor.send({ ...assignment, killAt });
      return untilReady(survivor);
    },
    spawnWorker: () => spawnWorker(assignment),
    state: () => readGitopsState(database.pool),
    woken: () => client.workflow.getHandle(WORKFLOW_IDS.reconcile).query(causes),
    close: async () => {
      for (const workflow of started) await workflow.terminate();
      await database.drop();
      await repository.remove();
    },
  };
}
