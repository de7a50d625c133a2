/** Records one host: its senders, its collector and its backend. Times are epoch milliseconds. */
import { hash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { request } from "undici";
import { parseMetrics } from "../../../src/domain/flow/prometheus-text.ts";
import { FLOW_TIMING } from "../../../src/domain/flow/summary.ts";
import { valueAt } from "../../../src/domain/value-at.ts";
import { seededChance } from "../../support/seeded-chance.ts";
import type { HostRecording, Recording } from "../recording.ts";
import { PORTS, startBackend } from "./backend.ts";
import { startCollector, type Machine } from "./collector.ts";
import { scrapedItems } from "./decode.ts";
import type { Base, Config, Scenario, Source } from "./scenario.ts";
import { send } from "./sender.ts";
import { Ledger } from "./truth.ts";

/** Senders and readings stop at `end`. The collector runs until `drained`. */
export type Schedule = { start: number; change: number; end: number; drained: number };
/** A control has no `after`. The name seeds the traffic. */
type Role = { name: string; base: Base } & Partial<Pick<Scenario, "after" | "refusal">>;
export type HostResult = HostRecording & { started: number; truth: Recording["truth"] };

export async function recordHost(machine: Machine, role: Role, schedule: Schedule): Promise<HostResult> {
  const { name, base, after, refusal } = role;
  const { start, change, end, drained } = schedule;
  const ledger = new Ledger(change);
  const recording: HostRecording = { readings: [], logLines: [] };
  const onLine = (line: string): void => {
    if (/partial success/i.test(line)) recording.logLines.push({ atMs: Date.now(), line });
  };
  const { status, fromMs = 0, toMs = Infinity } = refusal ?? {};
  await startBackend(machine.address, {
    refusal: () => (Date.now() >= change + fromMs && Date.now() < change + toMs ? status : undefined),
    keep: (items) => ledger.deliver(items),
  });

  await until(start);
  let config = base.config;
  let stop = await startCollector(machine, config, onLine);
  const firstStarted = Date.now();
  let started = firstStarted;

  const runSource = (source: Source): Promise<void> => {
    const countAt = source.pattern(randomOf(`${name} ${source.stream}`));
    return repeat(started + 1_000, end, 1_000, (time) => {
      const second = Math.floor((time - change) / 1_000);
      const count = countAt(second);
      for (const stream of source.arrivesAs ?? [source.stream]) ledger.offer(stream, time, count);
      if (count > 0) void send(source, { count, second, time }, machine);
    });
  };
  const { fastEveryMs } = FLOW_TIMING;
  const loops = base.sources.map(runSource);
  loops.push(
    repeat(started + randomOf(name)() * fastEveryMs, end, fastEveryMs, async () => {
      const reading = await readOwnMetrics(machine, config);
      recording.readings.push({ atMs: Date.now(), reading });
    }),
  );
  const scrape = async (): Promise<void> =>
    ledger.deliver(scrapedItems((await getMetrics(machine, PORTS.scraped)) ?? ""));
  if ("prometheus" in (config["exporters"] as Config)) loops.push(repeat(started, drained, 5_000, scrape));

  if (after !== undefined) {
    await until(change);
    await stop();
    config = after;
    stop = await startCollector(machine, config, onLine);
    started = Date.now();
  }
  await Promise.all([...loops, until(drained)]);
  await stop();
  ledger.offerScrapes(base.config, firstStarted, change);
  ledger.offerScrapes(config, Math.max(started, change), drained);
  return { ...recording, started, truth: ledger.truth() };
}

async function readOwnMetrics(machine: Machine, config: Config): Promise<ReturnType<typeof parseMetrics>> {
  if (valueAt(config, ["service", "telemetry", "metrics", "level"]) === "none") return { unavailable: "disabled" };
  const text = await getMetrics(machine, 8888);
  return text === undefined ? { unavailable: "unreachable" } : parseMetrics(text);
}

const getMetrics = ({ address }: Machine, port: number): Promise<string | undefined> =>
  request(`http://${address}:${port}/metrics`, { signal: AbortSignal.timeout(4_000) })
    .then(({ body }) => body.text())
    .catch(() => undefined);

const randomOf = (seed: string): (() => number) => seededChance(hash("sha256", seed, "buffer").readUInt32LE());
const until = (time: number): Promise<void> => sleep(Math.max(0, time - Date.now()));

async function repeat(from: number, to: number, everyMs: number, run: (time: number) => unknown): Promise<void> {
  for (let time = from; time < to; time += everyMs) {
    await until(time);
    await run(time);
  }
}
