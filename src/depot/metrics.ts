/** A depot's Prometheus metrics. They contain disk paths, but no tokens, addresses or digests. */
import { randomUUID } from "node:crypto";
import type { FastifyInstance } from "fastify";
import { Counter, Gauge, Registry } from "prom-client";
import type { NodeStatus } from "../domain/depot/node-status.ts";
import { baseServer, type ListenerOptions } from "./http/listener.ts";
import { FLOWS } from "./transfer/meter.ts";
import type { DepotNode } from "./node.ts";

type Value = { labels?: Record<string, string>; value: number };
type Define = (name: string, labelNames: readonly string[], help: string, values: readonly Value[]) => void;

/** Read at scrape time, so no stale series remain. */
export async function readMetrics(node: DepotNode): Promise<{ type: string; text: string }> {
  const registry = await nodeMetrics(node);
  return { type: registry.contentType, text: await registry.metrics() };
}

/** The metrics as a registry, including those that have no values yet. */
export async function nodeMetrics(node: DepotNode): Promise<Registry> {
  const registry = new Registry();
  const registers = [registry];
  const gauge: Define = (name, labelNames, help, values) => {
    const metric = new Gauge({ name, help, labelNames, registers });
    metric.remove({}); // a gauge without labels would otherwise start at 0
    for (const { labels = {}, value } of values) metric.set(labels, value);
  };
  const counter: Define = (name, labelNames, help, values) => {
    const metric = new Counter({ name, help, labelNames, registers });
    for (const { labels = {}, value } of values) metric.inc(labels, value);
  };
  const status = await node.status();
  defineCopies(gauge, status, await node.quarantined());
  defineTraffic(gauge, counter, node);
  defineScrubs(gauge, counter, status, node.scrub.bytes());
  return registry;
}

function defineCopies(gauge: Define, { config, disks }: NodeStatus, quarantined: number): void {
  const generation = config === null ? [] : [{ value: config.generation }];
  gauge(
    "depot_config_generation",
    [],
    "Generation of the applied configuration; absent while there is no trusted one",
    generation,
  );
  gauge(
    "depot_artifacts",
    ["state"],
    "Desired artifacts on every disk (ok), on some (degraded) or on none (missing), and quarantined copies (corrupt)",
    [
      { labels: { state: "ok" }, value: config?.complete ?? 0 },
      { labels: { state: "degraded" }, value: config?.partial ?? 0 },
      { labels: { state: "missing" }, value: config?.missing ?? 0 },
      { labels: { state: "corrupt" }, value: quarantined },
    ],
  );
  const up = disks.map(({ path, state }) => ({ labels: { disk: path }, value: state === "ok" ? 1 : 0 }));
  gauge("depot_disk_up", ["disk"], "1 if the disk is in use, 0 if it has failed", up);
  const free = disks.flatMap(({ path: disk, freeBytes }) =>
    freeBytes === null ? [] : [{ labels: { disk }, value: freeBytes }],
  );
  gauge("depot_disk_free_bytes", ["disk"], "Free bytes on each responsive disk", free);
}

function defineTraffic(gauge: Define, counter: Define, { meter, slots, ended }: DepotNode): void {
  counter(
    "depot_bytes_total",
    ["dir", "peer_class"],
    "Artifact bytes received, by source (controller, depot), and sent, by purpose (install, replicate)",
    FLOWS.map((flow) => ({ labels: { dir: flow.dir, peer_class: flow.peer }, value: meter.bytes(flow) })),
  );
  gauge("depot_transfers", ["state"], "Incoming transfers that are active or queued", [
    { labels: { state: "active" }, value: slots.taken() },
    { labels: { state: "queued" }, value: slots.waiting() },
  ]);
  const { done, failed } = ended();
  counter("depot_transfers_ended_total", ["result"], "Finished incoming transfers, by result", [
    { labels: { result: "done" }, value: done },
    { labels: { result: "failed" }, value: failed },
  ]);
}

function defineScrubs(gauge: Define, counter: Define, { scrub }: NodeStatus, bytes: number): void {
  const found = Object.entries(scrub.found).map(([result, value]) => ({ labels: { result }, value }));
  counter("depot_scrub_copies_total", ["result"], "Copies checked by scrubs, by result", found);
  counter("depot_scrub_bytes_total", [], "Bytes read by scrubs", [{ value: bytes }]);
  const ended = [
    { kind: "light", at: scrub.lightEndedAt },
    { kind: "deep", at: scrub.deepEndedAt },
  ].flatMap(({ kind, at }) => (at === null ? [] : [{ labels: { kind }, value: Date.parse(at) / 1_000 }]));
  gauge(
    "depot_scrub_ended_timestamp_seconds",
    ["kind"],
    "When the last scrub finished; absent before the first one",
    ended,
  );
  const running = scrub.running === null ? [] : [{ labels: { kind: scrub.running.kind }, value: 1 }];
  gauge("depot_scrub_running", ["kind"], "1 while a scrub of this kind is running", running);
}

/** Builds an unauthenticated server for `/metrics` only. The caller must call `listen`. */
export function buildMetricsServer(node: DepotNode, options: Pick<ListenerOptions, "log">): FastifyInstance {
  const app = baseServer({ ...options, token: randomUUID() });
  app.get("/metrics", { config: { open: true } }, async (_request, reply) => {
    const { type, text } = await readMetrics(node);
    return reply.type(type).send(text);
  });
  return app;
}
