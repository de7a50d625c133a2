/** The server's side of the diagnostics capability: sends requests to updaters, and stores their reports and responses in batches. */
import { BRAND } from "../../../domain/brand.ts";
import { CHANNELS } from "../../../domain/channels.ts";
import type { ReferenceReport } from "../../../domain/diagnostics/wire.ts";
import { hasFeature } from "../../../domain/updater/features.ts";
import { decodeAgentToServer, Malformed } from "../../../protocol/codec.ts";
import { diagnosticsIn, diagnosticsMessage } from "../../../protocol/diagnostics.ts";
import type { AgentToServer } from "../../../protocol/messages.ts";
import type { Pool } from "../../../store/database.ts";
import {
  claimRequests,
  pruneRequests,
  storeResponses,
  type AddressedResponse,
} from "../../../store/diagnostics/host-requests.ts";
import { storeReports } from "../../../store/diagnostics/references.ts";
import { retryResolved } from "../../../store/diagnostics/retry-resolved.ts";
import type { Listener } from "../../../store/listen.ts";
import type { Registry } from "../ingest/registry.ts";
import type { Connection, Agent } from "../transport/connection.ts";

type Deps = { pool: Pool; listener: Listener; registry: Registry; onError: (error: unknown) => void };

/**
 * Batching delays. Requests and responses are urgent, because an offer or an operator waits for them. The reports of
 * connecting updaters are not.
 */
const URGENT_MS = 10;
const LAZY_MS = 500;
const PRUNE_EVERY_SWEEPS = 30;
const BATCH = 500;
const CAPABILITY = Buffer.from(BRAND.diagnosticsCapability);

export class DiagnosticsExchange {
  private readonly deps: Deps;
  private readonly off: () => void;
  /** The unanswered requests of each connection. Other responses are dropped, which bounds the memory. */
  private readonly awaited = new WeakMap<Connection, readonly string[]>();
  private readonly due = new Set<string>();
  private readonly reports = new Map<string, ReferenceReport>();
  private readonly responses: AddressedResponse[] = [];
  private readonly timers = new Map<number, NodeJS.Timeout>();
  private working: Promise<unknown> = Promise.resolve();
  private sweeps = 0;
  private isStopped = false;

  constructor(deps: Deps) {
    this.deps = deps;
    this.off = deps.listener.on(CHANNELS.hostRequests, (uid) => {
      for (const agent of uid ? [deps.registry.get(uid)] : deps.registry.all()) this.wake(agent, URGENT_MS);
    });
  }

  /** Called after the agents' rows were written, which happens at least once for each new connection. */
  written(agents: readonly Agent[]): void {
    for (const agent of agents)
      if (agent.connection !== undefined && !this.awaited.has(agent.connection)) this.wake(agent, LAZY_MS);
  }

  reported({ uid, record, connection }: Agent, message: AgentToServer): void {
    if (record?.kind !== "updater" || connection === undefined) return;
    const report = diagnosticsIn(message, "references");
    if (report !== undefined) {
      this.reports.set(uid, report);
      this.schedule(LAZY_MS);
    }
    const [answer, awaited] = [diagnosticsIn(message, "response"), this.awaited.get(connection)];
    if (answer === undefined || awaited?.includes(answer.id) !== true) return;
    this.awaited.set(
      connection,
      awaited.filter((id) => id !== answer.id),
    );
    if (answer.response.kind === "check") this.reports.set(uid, answer.response.report);
    this.responses.push({ ...answer, updater: uid });
    this.schedule(URGENT_MS);
  }

  /** Like `reported`, for an updater's frame that was not decoded. */
  receivedFrame(agent: Agent, frame: Buffer): void {
    try {
      if (frame.includes(CAPABILITY)) this.reported(agent, decodeAgentToServer(frame));
    } catch (error) {
      if (!(error instanceof Malformed)) throw error;
    }
  }

  /** Repeats work that failed, retries hosts that can now take their catch-up, and deletes expired requests. */
  sweep(): void {
    this.schedule(URGENT_MS);
    this.enqueue(() => retryResolved(this.deps.pool, new Date()));
    if (++this.sweeps % PRUNE_EVERY_SWEEPS === 0) this.enqueue(() => pruneRequests(this.deps.pool));
  }

  async stop(): Promise<void> {
    this.off();
    this.enqueue(() => this.store());
    this.isStopped = true;
    await this.working;
  }

  private wake(agent: Agent | undefined, afterMs: number): void {
    if (agent?.connection === undefined || agent.record?.kind !== "updater") return;
    if (!hasFeature(agent.record.attributes[BRAND.attributes.features], BRAND.features.diagnostics)) return;
    this.due.add(agent.uid);
    this.schedule(afterMs);
  }

  private schedule(afterMs: number): void {
    if (this.timers.has(afterMs)) return;
    const flush = async (): Promise<void> => {
      this.timers.delete(afterMs);
      await this.send();
      await this.store();
    };
    this.timers.set(afterMs, setTimeout(() => this.enqueue(flush), afterMs).unref());
  }

  private enqueue(work: () => Promise<unknown>): void {
    if (!this.isStopped) this.working = this.working.then(work).catch(this.deps.onError);
  }

  private async send(): Promise<void> {
    const { pool, registry } = this.deps;
    const connections = new Map([...this.due].map((uid) => [uid, registry.get(uid)?.connection]));
    this.due.clear();
    const here = [...connections].flatMap(([uid, connection]) => (connection === undefined ? [] : { uid, connection }));
    if (here.length === 0) return;
    const fresh = here.filter(({ connection }) => !this.awaited.has(connection));
    const requests = await claimRequests(
      pool,
      here.map(({ uid }) => uid),
      fresh.map(({ uid }) => uid),
    ).catch((error: unknown) => {
      for (const { uid } of here) this.due.add(uid);
      throw error;
    });
    for (const { connection } of fresh) this.awaited.set(connection, NONE);
    for (const { updater, ...request } of requests) {
      const connection = connections.get(updater);
      if (connection === undefined) continue;
      this.awaited.set(connection, [...(this.awaited.get(connection) ?? []).slice(1 - MAX_AWAITED), request.id]);
      const customMessage = diagnosticsMessage("request", request);
      connection.send({ instanceUid: updater, flags: 0n, capabilities: 0n, customMessage });
    }
  }

  /** Reports go first, because an answered check is decided from the stored report. After an error, the rest stays queued. */
  private async store(): Promise<void> {
    const [reports, responses] = [[...this.reports], [...this.responses]];
    for (let at = 0; at < reports.length; at += BATCH) {
      const batch = new Map(reports.slice(at, at + BATCH));
      await storeReports(this.deps.pool, batch);
      for (const [uid, report] of batch) if (this.reports.get(uid) === report) this.reports.delete(uid);
    }
    for (let at = 0; at < responses.length; at += BATCH) {
      const batch = responses.slice(at, at + BATCH);
      await storeResponses(this.deps.pool, batch);
      this.responses.splice(0, batch.length);
    }
  }
}

const NONE: readonly string[] = [];
const MAX_AWAITED = 32;
