/** Metrics of this process: each replica has its own. */
import { collectDefaultMetrics, Counter, Gauge, Registry } from "prom-client";
import { countAnswers, type Answered } from "./http-metrics.ts";
import type { OpampStats } from "../opamp/server.ts";

export type ProcessFacts = {
  version: string;
  temporal: { reachable: () => Promise<boolean> };
  opamp: { stats: () => OpampStats };
};

export function createProcessMetrics({ version, temporal, opamp }: ProcessFacts): {
  registry: Registry;
  answered: (answered: Answered) => void;
} {
  const registry = new Registry();
  const registers = [registry];
  collectDefaultMetrics({ register: registry, prefix: "myriarch_" });
  new Gauge({
    name: "myriarch_build_info",
    help: "1, with the version of the server as label",
    labelNames: ["version"],
    registers,
  }).set({ version }, 1);
  gauge(registers, "myriarch_temporal_up", "1: Temporal answers this process within a second", async () =>
    (await temporal.reachable()) ? 1 : 0,
  );
  defineOpamp(registers, opamp.stats);
  return { registry, answered: countAnswers(registers) };
}

/** Read when it is asked for. */
const gauge = (registers: Registry[], name: string, help: string, read: () => number | Promise<number>): Gauge =>
  new Gauge({
    name,
    help,
    registers,
    async collect() {
      this.set(await read());
    },
  });

function defineOpamp(registers: Registry[], stats: () => OpampStats): void {
  gauge(
    registers,
    "myriarch_opamp_connections",
    "Agents' connections that this process holds",
    () => stats().connections,
  );
  const counter = (name: string, help: string, read: () => number): Counter =>
    new Counter({
      name,
      help,
      registers,
      collect() {
        this.reset();
        this.inc(read());
      },
    });
  counter(
    "myriarch_opamp_connected_total",
    "WebSocket connections of agents that were let in",
    () => stats().connected,
  );
  counter(
    "myriarch_opamp_refused_total",
    "Agents' connections and messages that were refused; the log says which and why",
    () => stats().refused,
  );
  const messages = new Counter({
    name: "myriarch_opamp_messages_total",
    help: "Messages of agents by kind: plain ones said nothing new, full ones were read whole",
    labelNames: ["kind"],
    registers,
    collect() {
      messages.reset();
      for (const [kind, count] of Object.entries(stats().messages)) messages.inc({ kind }, count);
    },
  });
}
