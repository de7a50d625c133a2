/**
 * Replication activities: query depots, plan transfers, release staged files, and wait for a reason to run again.
 * Inputs and outputs are references and counts; lists are stored as rows.
 */
import type { FindingsMark } from "../../domain/depot/node-status.ts";
import { planReplication, seededChoose } from "../../domain/depot/plan-replication.ts";
import { failure, isFailure } from "../../domain/errors.ts";
import { artifactsWithDigest } from "../../store/artifact/artifacts.ts";
import { transaction, type Pool } from "../../store/database.ts";
import { leaveDrained } from "../../store/depot/depot-lifecycle.ts";
import * as rows from "../../store/depot/depots.ts";
import { appendEvent } from "../../store/events.ts";
import { depotPinsOf } from "../../store/artifact/depot-pins.ts";
import { noteFindings, noteWords } from "../../store/depot/replication-history.ts";
import { abandonHolder, stagingHolders } from "../../store/artifact/staging.ts";
import { withActivityFailures } from "../artifact/artifact-failure.ts";
import { hasNewFindings } from "./check-depots.ts";
import { pullNode, pushNode, pushStaged, type NodeWork } from "./replication-transfers.ts";
import { createReplicationWatcher } from "./watch-replication.ts";
import { startFetch } from "../start-workflows.ts";
import { compareDepot } from "../../store/restore-check/compare-depot.ts";
import type { ReplicationDeps } from "./replication-deps.ts";

export type ReplicationActivities = ReturnType<typeof createReplicationActivities>;
export type Execution = { execution: string; epoch: string; generation: number };
export type Probe = { node: string; answer: "ok" | "silent" | "stale" | "superseded" };
export type Planned = {
  /** Always empty now. Executions that started before `holders` was added use it to push to one depot at a time. */
  pushes: { holder: string; node: string }[];
  /** Hosts that have staged artifacts to upload. */
  holders?: string[];
  /** Depots that must copy artifacts from other depots. */
  pulls: string[];
  /** No transfers are planned. Releases up to 0.2.0 never set it. */
  isEmpty?: true;
  missing: number;
  lost: number;
};
export type Summary = {
  nodes: number;
  puts: number;
  copies: number;
  failed: number;
  bytes: number;
  have: string;
  want: number;
};

/** Queues: `releaseStaging` and `pushNode` on `staging-<host>`, `pullNode` and `watchReplication` on `observe`. */
export function createReplicationActivities(deps: ReplicationDeps) {
  const wantedSet = rememberSet(deps.pool);
  return withActivityFailures(
    {
      readGeneration: () => rows.readGeneration(deps.pool),
      /** Step 1: records the execution, and returns the current generation, the depots and the staging hosts. */
      openExecution: (it: Execution & { cause: string }) => openExecution(deps, it),
      /** Steps 2 and 3 for one depot: sends it the configuration, then lists its artifacts. */
      probeNode: (it: Execution & { node: string }) => probeNode(deps, it, wantedSet),
      /** Step 4 for this host: deletes the staged files that this execution found on enough depots. */
      releaseStaging: (it: Execution) => deps.staging.release({ ...it, minCopies: deps.minCopies }),
      /** Stores the planned transfers as rows. Artifacts with no copy are fetched again. */
      planWork: (it: Execution) => planWork(deps, it),
      /** Step 5: uploads this host's staged artifacts to their planned depots. */
      pushStaged: (it: Execution) => pushStaged(deps, it),
      /** Steps 5 and 6 for one depot: `pushNode` uploads to it, and `pullNode` makes it copy from other depots. */
      pushNode: (it: NodeWork) => pushNode(deps, it),
      pullNode: (it: NodeWork) => pullNode(deps, it),
      /** Fails the work of an activity that never returned, so that nothing waits for it. */
      failPending: (it: { execution: string; node: string; kind: "put" | "copy" }) =>
        rows.failPending(deps.pool, it.execution, it.node, it.kind),
      failPuts: (it: { execution: string; holder: string }) => rows.failPuts(deps.pool, it.execution, it.holder),
      /** Gives up on an unreachable staging host, so that artifacts that only it has are fetched again. */
      abandonStaging: (holder: string) => abandonHolder(deps.pool, holder),
      closeExecution: (it: {
        execution: string;
        state: "ended" | "stale" | "superseded";
        lost: number;
        released: number;
        skipped: string[];
      }) => closeExecution(deps, it),
      watchReplication: createReplicationWatcher(deps),
    },
    deps.log,
  );
}

async function openExecution({ pool }: ReplicationDeps, it: Execution & { cause: string }) {
  const { epoch, generation } = await rows.readGeneration(pool);
  await rows.openExecution(pool, { id: it.execution, cause: it.cause, epoch, generation });
  const nodes = await rows.listDepots(pool);
  return { generation, nodes: nodes.map((node) => node.nodeId), holders: await stagingHolders(pool) };
}

/**
 * Returns a reader of the desired artifact set. The set is cached per generation, so that probing many depots reads it
 * once.
 */
function rememberSet(pool: Pool): () => Promise<rows.WantedSet> {
  let known: Promise<rows.WantedSet> | undefined;
  return async () => {
    const { epoch, generation } = await rows.readGeneration(pool);
    const before = await known?.catch(() => undefined);
    if (before?.epoch === epoch && before.generation === generation) return before;
    known = rows.readWantedSet(pool);
    return known;
  };
}

async function probeNode(
  deps: ReplicationDeps,
  it: Execution & { node: string },
  wantedSet: () => Promise<rows.WantedSet>,
): Promise<Probe> {
  const { pool } = deps;
  const { node } = it;
  const [wanted, all, holds] = await Promise.all([wantedSet(), rows.listDepots(pool), depotPinsOf(pool, it.execution)]);
  const depot = all.find(({ nodeId }) => nodeId === node);
  if (wanted.generation !== it.generation || depot === undefined) return { node, answer: "superseded" };
  const client = deps.depots.of(depot);
  const peers = all.map((other) => new URL(other.readUrl).origin);
  try {
    await client.putConfig({ ...wanted, ...holds }, peers);
    const { generation, epoch, copies: found, disks, findings } = await client.listOf(wanted.artifacts);
    if (generation !== it.generation || epoch !== it.epoch)
      throw failure("depot_generation", { sent: it.generation, current: generation });
    const well = Math.max(1, disks.filter(({ state }) => state === "ok").length);
    const copies = found.flatMap((it, i) => {
      const count = { none: 0, some: 1, all: well }[it];
      return count === 0 ? [] : [{ sha256: wanted.artifacts[i] ?? "", disks: count }];
    });
    await transaction(pool, (tx) =>
      rows.depotAnswered(tx, node, { execution: it.execution, generation, disks, copies }),
    );
    await readFindings(deps, depot, findings);
    return { node, answer: "ok" };
  } catch (error) {
    if (!isFailure(error)) throw error;
    deps.log.warn({ node, code: error.code }, error.message);
    await rows.depotSilent(pool, node, `${error.code}: ${error.message}`);
    const config = error.code === "depot_generation" ? await client.config().catch(() => undefined) : undefined;
    if (config !== undefined) await compareDepot(pool, node, config, new Date());
    return { node, answer: OUT_OF_DATE.has(error.code) ? "stale" : "silent" };
  }
}

/** Fetches and stores a depot's disk findings, if it has new ones since the last read. */
async function readFindings(
  { pool, depots }: ReplicationDeps,
  depot: rows.DepotRow,
  mark?: FindingsMark,
): Promise<void> {
  if (!hasNewFindings(depot, mark)) return;
  const { findings } = await depots.of(depot).status();
  if (findings !== undefined) await transaction(pool, (tx) => noteFindings(tx, depot.nodeId, findings));
}

/** Error codes of a depot whose generation or artifact set differs from the server's. */
const OUT_OF_DATE = new Set(["depot_generation", "depot_set"]);

async function planWork(deps: ReplicationDeps, { execution }: Execution): Promise<Planned> {
  // Record the artifacts' status as the probes found it. `closeExecution` records the effect of the transfers.
  await transaction(deps.pool, (tx) => noteWords(tx, deps.minCopies, new Date()));
  const { nodes, wanted } = await rows.planFacts(deps.pool, execution);
  const { work, lost, missing } = planReplication(nodes, wanted, deps.minCopies, seededChoose(seedOf(execution)));
  await transaction(deps.pool, (tx) => rows.savePlan(tx, execution, work));
  for (const sha256 of lost) await bringBack(deps, sha256);
  const saved = await rows.plannedNodes(deps.pool, execution);
  return {
    pushes: [],
    holders: [...new Set(saved.flatMap(({ kind, source }) => (kind === "put" ? [source] : [])))],
    pulls: [...new Set(saved.flatMap(({ node, kind }) => (kind === "copy" ? [node] : [])))],
    missing,
    lost: lost.length,
    ...(saved.length === 0 && { isEmpty: true }),
  };
}

/** Reports a needed artifact with no reachable copy as lost, and fetches it again from its source. */
async function bringBack({ pool, client, log }: ReplicationDeps, sha256: string): Promise<void> {
  log.error({ sha256 }, "artifact is not staged and no reachable depot has it; fetching it again");
  await appendEvent(pool, "depots", { kind: "lost", sha256 });
  for (const artifact of await artifactsWithDigest(pool, sha256)) await startFetch(client, artifact);
}

/** The seed comes from the workflow, not its run, so an execution always makes the same plan. */
const seedOf = (execution: string): number => {
  let seed = 0;
  for (const char of execution.slice(0, execution.lastIndexOf("/")))
    seed = (Math.imul(seed, 31) + (char.codePointAt(0) ?? 0)) | 0;
  return seed;
};

type Closing = {
  execution: string;
  state: "ended" | "stale" | "superseded";
  lost: number;
  released: number;
  skipped: string[];
};

async function closeExecution({ pool, minCopies, log }: ReplicationDeps, it: Closing): Promise<Summary> {
  const { lost, released, skipped } = it;
  const result = await rows.closeExecution(pool, it.execution, it.state, { lost, released, skipped });
  const { nodes, puts, copies, failed, bytes, want } = result;
  const left = await transaction(pool, async (tx) => {
    const gone = it.state === "ended" ? await leaveDrained(tx, { execution: it.execution, minCopies }, new Date()) : [];
    // If nothing changed since planning, the status that `planWork` recorded is still current.
    const isAsPlanned = it.state === "ended" && puts + copies + failed === 0 && gone.length === 0;
    if (!isAsPlanned) await noteWords(tx, minCopies, new Date());
    return gone;
  });
  for (const node of left) log.info({ node }, "depot drained and removed; its artifacts are safe elsewhere");
  await appendEvent(pool, "depots", {
    kind: "execution",
    id: it.execution,
    state: it.state,
    puts,
    copies,
    failed,
    lost,
    released,
  });
  const counts = Object.values(result.have);
  const have = counts.length === 0 ? "-" : `${Math.min(...counts)}..${Math.max(...counts)}`;
  return { nodes, puts, copies, failed, bytes, have, want };
}
