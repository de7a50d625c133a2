/**
 * The transfers of one replication run, one activity per depot. Work and results are rows, so a retried activity
 * resumes what is pending, and a transfer that waits for a source is woken when that row finishes. An unreachable
 * depot or a generation conflict ends only that depot's work.
 */
import { cancellationSignal, heartbeat } from "@temporalio/activity";
import type { DepotClient } from "../../depot/client.ts";
import { nextSource } from "../../domain/depot/plan-replication.ts";
import { CHANNELS } from "../../domain/channels.ts";
import { failure, isFailure, type Failure } from "../../domain/errors.ts";
import { transaction } from "../../store/database.ts";
import * as rows from "../../store/depot/depots.ts";
import type { ReplicationDeps } from "./replication-deps.ts";

export type NodeWork = { execution: string; epoch: string; generation: number; node: string };

const WRONG_BYTES = new Set(["depot_digest_mismatch", "depot_short_body"]);
const TRIES = 3;
const RETRY_MS = 500;
const PUTS_AT_ONCE = 2;
const COPIES_AT_ONCE = 4;
const JOB_WAIT_MS = 10_000;
/** How long a copy waits for its planned source before it uses another depot that has the artifact. */
const PLANNED_SOURCE_MS = 15_000;

/** Uploads this host's staged archives to their planned depots, and waits for all uploads to end. */
export async function pushStaged(deps: ReplicationDeps, it: Omit<NodeWork, "node">): Promise<void> {
  const planned = await rows.plannedNodes(deps.pool, it.execution);
  const mine = planned.filter(({ kind, source }) => kind === "put" && source === deps.staging.holder);
  const ends = await Promise.allSettled(mine.map(({ node }) => pushNode(deps, { ...it, node })));
  for (const end of ends) if (end.status === "rejected") throw end.reason;
}

/** Uploads this host's staged archives to one depot, and waits for the uploads to end. */
export async function pushNode(deps: ReplicationDeps, task: NodeWork): Promise<void> {
  await work(deps, task, "put", PUTS_AT_ONCE, async (client, row, tries) => {
    // after an interruption, resume from the depot's offset
    const offset = tries > 1 ? await client.partial(row.sha256) : 0;
    const { size, body } = await deps.staging.open(row.sha256, offset);
    try {
      const answer = await client.put(row.sha256, task, size, body, offset);
      return { disks: answer.successful_writes, bytes: size, usedSource: deps.staging.holder };
    } catch (error) {
      // Either the transfer or the staged file is corrupt. A corrupt staged file must be removed.
      if (isFailure(error) && WRONG_BYTES.has(error.code)) await deps.staging.check(row.sha256);
      throw error;
    }
  });
}

/** Makes one depot copy its planned artifacts from other depots, and waits for all copies to end. */
export async function pullNode(deps: ReplicationDeps, task: NodeWork): Promise<void> {
  const failed = new Map<string, Set<string>>();
  await work(deps, task, "copy", COPIES_AT_ONCE, async (client, row) => {
    const tried = failed.get(row.sha256) ?? new Set<string>();
    failed.set(row.sha256, tried);
    const source = await waitForSource(deps, task, row, tried);
    try {
      const { job } = await client.copyFromDepot(row.sha256, task, source.readUrl);
      const ended = await waitForJob(client, job);
      return { disks: ended.disks, bytes: ended.bytes, usedSource: source.id };
    } catch (error) {
      tried.add(source.id);
      throw error;
    }
  });
}

type Made = { disks: number; bytes: number; usedSource: string };
type OneTransfer = (client: DepotClient, row: rows.WorkRow, tries: number) => Promise<Made>;

/** Runs a depot's pending transfers of one kind, `atOnce` at a time, each with a limited number of tries. */
async function work(
  deps: ReplicationDeps,
  task: NodeWork,
  kind: rows.WorkRow["kind"],
  atOnce: number,
  transfer: OneTransfer,
): Promise<void> {
  const depot = await rows.depotById(deps.pool, task.node);
  const all = await rows.workOf(deps.pool, task.execution, task.node, kind);
  // Each host uploads only the archives that it has staged.
  const pending = all.filter(
    (row) => row.state === "pending" && (kind === "copy" || row.source === deps.staging.holder),
  );
  const client = depot && deps.depots.of(depot);
  let over: Failure | undefined = client ? undefined : failure("not_found", { what: `depot ${task.node}` });
  const beat = setInterval(() => heartbeat(), HEARTBEAT_MS);
  const worker = async (): Promise<void> => {
    for (let row = pending.shift(); row !== undefined; row = pending.shift()) {
      cancellationSignal().throwIfAborted();
      const ended = over ?? (await oneWork(deps, task, row, client as DepotClient, transfer));
      if (ended === undefined) continue;
      if (endsTheNode(ended)) over = ended;
      const outcome = { state: "failed", tries: TRIES, code: ended.code, message: ended.message } as const;
      await rows.endWork(deps.pool, keyOf(task, row), outcome);
    }
  };
  try {
    await Promise.all(Array.from({ length: atOnce }, worker));
  } finally {
    clearInterval(beat);
  }
}
const HEARTBEAT_MS = 3_000;

/** Returns the failure, or undefined once the transfer has succeeded and is recorded. */
async function oneWork(
  deps: ReplicationDeps,
  task: NodeWork,
  row: rows.WorkRow,
  client: DepotClient,
  transfer: OneTransfer,
): Promise<Failure | undefined> {
  for (let tries = 1; ; tries++) {
    try {
      const { disks, ...made } = await transfer(client, row, tries);
      await transaction(deps.pool, async (tx) => {
        await rows.copyMade(tx, task.node, row.sha256, disks);
        await rows.endWork(tx, keyOf(task, row), { state: "done", tries, ...made });
      });
      return undefined;
    } catch (error) {
      cancellationSignal().throwIfAborted();
      if (!isFailure(error)) throw error;
      if (tries >= TRIES || error.handling === "halt" || error.code === "no_source") return error;
      await pause(RETRY_MS * tries);
    }
  }
}

const keyOf = ({ execution, node }: NodeWork, { sha256 }: rows.WorkRow) => ({ execution, nodeId: node, sha256 });

/** Whether this failure means that the depot's remaining transfers in this execution would fail too. */
const endsTheNode = (cause: Failure): boolean =>
  ["depot_generation", "depot_epoch", "depot_unreachable", "depot_stopping", "depot_full", "not_found"].includes(
    cause.code,
  );

/**
 * The planned source, once it has the artifact, or another one if the planned source fails or takes too long. Fails
 * with `no_source` if no depot has the artifact or is about to get it.
 */
async function waitForSource(
  { pool, listener }: ReplicationDeps,
  task: NodeWork,
  row: rows.WorkRow,
  tried: ReadonlySet<string>,
): Promise<{ id: string; readUrl: string }> {
  const signal = cancellationSignal();
  const since = performance.now();
  const nodeId = row.source ?? "";
  for (;;) {
    signal.throwIfAborted();
    const changed = listener.next(CHANNELS.artifacts, 1_000, (payload) => payload === row.sha256, signal);
    const planned = tried.has(nodeId) ? undefined : await rows.sourceAt(pool, { ...keyOf(task, row), nodeId });
    if (planned !== undefined) return planned;
    const works = await rows.workOn(pool, task.execution, row.sha256);
    const comes = !tried.has(nodeId) && works.some((other) => other.nodeId === nodeId && other.state === "pending");
    const late = performance.now() - since > PLANNED_SOURCE_MS;
    if (!comes || late) {
      // Read copies after transfers. In the other order, a transfer that ends in between would appear in neither.
      const have = await rows.sourcesOf(pool, task.execution, row.sha256);
      const usable = have.filter((source) => !tried.has(source.id) && source.id !== task.node);
      const me = { id: task.node, zone: have.find((source) => source.id === task.node)?.zone ?? "" };
      const best = nextSource(me, usable, tried);
      const source = usable.find(({ id }) => id === nodeId) ?? usable.find(({ id }) => id === best);
      if (source !== undefined) return source;
      if (!mayCome(task.node, works, have.length > 0 && !late)) throw failure("no_source", { sha256: row.sha256 });
    }
    await changed;
  }
}

/**
 * Whether another depot is about to get the artifact: by a put, or by a copy if `sources` exist. Copies without a
 * source would wait for each other forever.
 */
const mayCome = (me: string, works: readonly rows.WorkRow[], sources: boolean): boolean =>
  works.some((one) => one.nodeId !== me && one.state === "pending" && (one.kind === "put" || sources));

async function waitForJob(client: DepotClient, id: string): Promise<{ disks: number; bytes: number }> {
  for (;;) {
    const job = await client.job(id, JOB_WAIT_MS, cancellationSignal());
    if (job.state === "done") return { disks: job.successful_writes, bytes: job.bytes };
    if (job.state === "failed") throw failure("depot_source_failed", { message: job.message ?? job.code ?? "" });
  }
}

const pause = (ms: number): Promise<void> =>
  new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
