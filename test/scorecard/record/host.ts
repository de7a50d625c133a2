/** One host: its collector, its backend and its readings. Times are epoch milliseconds. */
import { request } from "undici";
import { COMPLAINT_PATTERN } from "../../../src/domain/data-flow/complaint-log.ts";
import { parseMetrics } from "../../../src/domain/data-flow/prometheus-text.ts";
import { FLOW_TIMING } from "../../../src/domain/data-flow/summary.ts";
import { valueAt } from "../../../src/domain/value-at.ts";
import type { HostRecording } from "../recording.ts";
import { PORTS, startBackend } from "./backend.ts";
import { randomOf, repeat } from "./clock.ts";
import { startCollector, type Machine, type Running } from "./collector.ts";
import { receiveCounts } from "./counts.ts";
import { scrapedItems, type Item } from "./decode.ts";
import type { Config, Scenario } from "./scenario.ts";
import { REMOTE_ADDRESS, type Destination } from "./sender.ts";
import type { Ledger } from "./truth.ts";
import { LineCounter } from "../../../src/updater/data-flow/line-counter.ts";
import { portUseOf, readSockets } from "../../../src/updater/data-flow/port-use.ts";
import type { Socket } from "../../../src/updater/host/ports.ts";
import { systemClock } from "../../../src/updater/clock.ts";
import { readsLines } from "../../../src/domain/data-flow/components.ts";
import { queueSettingsOf } from "../../../src/domain/data-flow/queue-settings.ts";

const RELEVANT = new RegExp(COMPLAINT_PATTERN);

const hexOf = (address: string): string =>
  Buffer.from(address.split(".").map(Number).toReversed()).toString("hex").toUpperCase();

/** All hosts share one network, so its table is read at most twice a second. */
let table = { atMs: 0, sockets: new Map<string, Socket[]>() };
function socketsByAddress(): Map<string, Socket[]> {
  if (Date.now() - table.atMs > 500)
    table = { atMs: Date.now(), sockets: Map.groupBy(readSockets(process.pid), ({ address }) => address) };
  return table.sockets;
}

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
  #running: Running | undefined;
  readonly #lines = new LineCounter(systemClock);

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
    return this.#running !== undefined;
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
      (this.#config !== this.#before || fromMs < 0) && Date.now() >= change + fromMs && Date.now() < change + toMs;
    return startBackend(this.address, { refusal: () => (isRefusing() ? status : undefined), keep: this.#keep });
  }

  async start(config: Config): Promise<void> {
    this.#config = config;
    const { binary, upgrade = binary } = this.#machine;
    const machine = { ...this.#machine, binary: config === this.#before ? binary : upgrade };
    if (machine.countsServices) this.recording.services ??= await receiveCounts(this.address);
    this.#running = await startCollector(machine, config, (line) => {
      if (RELEVANT.test(line)) this.recording.logLines.push({ atMs: Date.now(), line });
    });
    this.started = Date.now();
  }

  async stop(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    await running?.stop();
  }

  /** Records the collector's own metrics, at regular intervals whose offset depends on the seed. */
  readUntil(end: number, seed: string): Promise<void> {
    const { fastEveryMs } = FLOW_TIMING;
    return repeat(this.started + randomOf(seed)() * fastEveryMs, end, fastEveryMs, async () => {
      // A name that was cut from the metrics page would keep that whole page in memory.
      const reading = structuredClone(await this.#read());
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
    const pid = text === undefined ? undefined : this.#running?.pid;
    const readsFiles = Object.keys(this.#config["receivers"] as Config).some(readsLines);
    const files = await this.#lines.count(pid === undefined || !readsFiles ? undefined : { pid, run: String(pid) });
    if (text === undefined || pid === undefined) return { unavailable: "unreachable" };
    const reading = parseMetrics(text, queueSettingsOf(this.#config));
    if ("unavailable" in reading) return reading;
    const ports = portUseOf(pid, () => this.#sockets(), 8888);
    return { ...reading, offered: { ...reading.offered, files: readsFiles ? files : undefined, ports } };
  }

  /** The host's sockets as they would be on a machine of its own, where remote senders use another interface. */
  #sockets(): Socket[] {
    return (socketsByAddress().get(hexOf(this.address)) ?? []).map((it) => {
      if (it.isListening) return this.isOpenToOthers(it.port) ? { ...it, address: hexOf("0.0.0.0") } : it;
      return it.peer === hexOf(REMOTE_ADDRESS) ? { ...it, address: hexOf("192.0.2.1") } : it;
    });
  }

  #getMetrics(port: number): Promise<string | undefined> {
    return request(`http://${this.address}:${port}/metrics`, { signal: AbortSignal.timeout(4_000) })
      .then(({ body }) => body.text())
      .catch(() => undefined);
  }
}
