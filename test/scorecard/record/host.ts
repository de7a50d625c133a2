/** One host: its collector, its backend and its readings. Times are epoch milliseconds. */
import { request } from "undici";
import { parseMetrics } from "../../../src/domain/data-flow/prometheus-text.ts";
import { FLOW_TIMING } from "../../../src/domain/data-flow/summary.ts";
import { valueAt } from "../../../src/domain/value-at.ts";
import type { HostRecording } from "../recording.ts";
import { PORTS, startBackend } from "./backend.ts";
import { randomOf, repeat } from "./clock.ts";
import { startCollector, type Machine } from "./collector.ts";
import { scrapedItems, type Item } from "./decode.ts";
import type { Config, Scenario } from "./scenario.ts";
import type { Destination } from "./sender.ts";
import type { Ledger } from "./truth.ts";

export class Host implements Destination {
  readonly recording: HostRecording = { readings: [], logLines: [] };
  readonly address: string;
  readonly folder: string;
  /** When the running collector was ready. */
  started = 0;
  readonly #machine: Machine;
  readonly #before: Config;
  readonly #keep: ((items: Item[]) => void) | undefined;
  #config: Config;
  #stop: (() => Promise<void>) | undefined;

  /** Without a ledger, the host's deliveries are not counted. */
  constructor(machine: Machine, before: Config, ledger: Ledger | undefined) {
    this.#machine = machine;
    this.address = machine.address;
    this.folder = machine.folder;
    this.#before = before;
    this.#config = before;
    this.#keep = ledger && ((items) => ledger.deliver(items, this.address));
  }

  get isRunning(): boolean {
    return this.#stop !== undefined;
  }

  /**
   * Whether the configuration binds this port to 0.0.0.0. The bind is simulated, because all hosts share one network.
   */
  isOpenToOthers(port: number): boolean {
    return JSON.stringify(this.#config["receivers"]).includes(`"0.0.0.0:${port}"`);
  }

  startBackend(refusal: Scenario["refusal"], change: number): Promise<void> {
    const { status, fromMs = 0, toMs = Infinity } = refusal ?? {};
    const isRefusing = (): boolean =>
      this.#config !== this.#before && Date.now() >= change + fromMs && Date.now() < change + toMs;
    return startBackend(this.address, { refusal: () => (isRefusing() ? status : undefined), keep: this.#keep });
  }

  async start(config: Config): Promise<void> {
    this.#config = config;
    this.#stop = await startCollector(this.#machine, config, (line) => {
      if (/partial success/i.test(line)) this.recording.logLines.push({ atMs: Date.now(), line });
    });
    this.started = Date.now();
  }

  async stop(): Promise<void> {
    const stop = this.#stop;
    this.#stop = undefined;
    await stop?.();
  }

  /** Records the collector's own metrics, at regular intervals whose offset depends on the seed. */
  readUntil(end: number, seed: string): Promise<void> {
    const { fastEveryMs } = FLOW_TIMING;
    return repeat(this.started + randomOf(seed)() * fastEveryMs, end, fastEveryMs, async () => {
      const reading = await this.#read();
      this.recording.readings.push({ atMs: Date.now(), reading });
    });
  }

  /** Acts as the Prometheus server of a host that has the Prometheus exporter. */
  async scrapeUntil(end: number): Promise<void> {
    if (!("prometheus" in (this.#before["exporters"] as Config))) return;
    await repeat(this.started, end, 5_000, async () => {
      const text = await this.#getMetrics(PORTS.scraped);
      this.#keep?.(scrapedItems(text ?? ""));
    });
  }

  async #read(): Promise<ReturnType<typeof parseMetrics>> {
    const level = valueAt(this.#config, ["service", "telemetry", "metrics", "level"]);
    if (level === "none") return { unavailable: "disabled" };
    const text = await this.#getMetrics(8888);
    return text === undefined ? { unavailable: "unreachable" } : parseMetrics(text);
  }

  #getMetrics(port: number): Promise<string | undefined> {
    return request(`http://${this.address}:${port}/metrics`, { signal: AbortSignal.timeout(4_000) })
      .then(({ body }) => body.text())
      .catch(() => undefined);
  }
}
