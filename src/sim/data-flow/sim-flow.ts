/** The flow reports of a simulated host. They follow the real updater's rules, with simulated traffic as their source. */
import { BRAND } from "../../domain/brand.ts";
import { FlowReporter } from "../../domain/data-flow/reporter.ts";
import { FLOW_TIMING, type FlowReport } from "../../domain/data-flow/summary.ts";
import type { CustomSender } from "../../protocol/agent-client.ts";
import { reportMessage, watchIn } from "../../protocol/data-flow.ts";
import type { ConfigMap, ServerToAgent } from "../../protocol/messages.ts";
import type { Fault } from "../fault.ts";
import type { HostProfile } from "../plan.ts";
import { FLOW_FAULTS, Traffic, type FlowFault, type TrafficSettings } from "./traffic.ts";
import { countedAttributes, servicesOf } from "./sim-services.ts";

/** The first of the host's flow faults that applies to this version and configuration. */
export function flowFaultOf(faults: readonly Fault[], version: string, config: ConfigMap): FlowFault | undefined {
  const contains = (text: string): boolean => [...config.values()].some(({ body }) => Buffer.from(body).includes(text));
  return faults
    .filter((it) => (it.version ?? version) === version && (it.config === undefined || contains(it.config)))
    .flatMap(({ kind }) => FLOW_FAULTS.filter((known) => known === kind))[0];
}

export class SimFlow {
  private readonly host: HostProfile;
  private readonly traffic: Traffic;
  private readonly reporter: FlowReporter;
  /** Set while the connected server accepts data flow reports. */
  private client: CustomSender | undefined;
  private timer: NodeJS.Timeout | undefined;
  private running: { version: string; config: ConfigMap } | undefined;
  private outages = 0;
  private attributes: readonly string[] | undefined;
  private counted = { uptimeMs: 0, items: 0 };

  constructor(host: HostProfile, { reportEveryMs, fastEveryMs, ...spec }: TrafficSettings) {
    this.host = host;
    this.traffic = new Traffic(host.seed, host.name, spec);
    this.reporter = new FlowReporter({ ...FLOW_TIMING, restEveryMs: reportEveryMs, fastEveryMs });
  }

  collectorStopped(): void {
    this.traffic.stop();
  }

  collectorStarted(version: string, config: ConfigMap): void {
    const { running } = this;
    this.running = { version, config };
    this.attributes = countedAttributes(config);
    this.traffic.start(performance.now(), flowFaultOf(this.host.faults, version, config));
    if (running !== undefined && (running.version !== version || running.config !== config)) this.noteChange();
  }

  /** Outages may overlap; the backend is back when the last one ends. */
  noteOutage(change: "begins" | "ends"): void {
    this.outages = Math.max(0, this.outages + (change === "begins" ? 1 : -1));
    this.traffic.setBackendDown(performance.now(), this.outages > 0);
  }

  noteChange(): void {
    this.reporter.noteChange(performance.now());
    this.schedule();
  }

  receive(message: ServerToAgent, client: CustomSender): void {
    const watch = watchIn(message);
    if (watch !== undefined) this.reporter.noteWatch(performance.now(), watch);
    if (message.customCapabilities?.includes(BRAND.dataFlow.capability) === true) this.client = client;
    if (watch !== undefined || message.customCapabilities !== undefined) this.schedule();
  }

  disconnected(): void {
    this.client = undefined;
    this.schedule();
  }

  private schedule(): void {
    clearTimeout(this.timer);
    if (this.client === undefined) return;
    this.timer = setTimeout(() => this.report(), Math.ceil(this.reporter.dueInMs(performance.now()))).unref();
  }

  private report(): void {
    const nowMs = performance.now();
    const reading = this.traffic.read(nowMs);
    const report =
      reading === undefined
        ? this.reporter.noteFailure(nowMs, "unreachable")
        : this.reporter.noteReading(reading, { newRun: Date.now().toString(36), restarts: 0 });
    if (report !== undefined) this.client?.sendCustom(reportMessage(this.withServices(report)));
    this.schedule();
  }

  private withServices(report: FlowReport): FlowReport {
    if (this.attributes === undefined || !("run" in report) || report.exporters[0] === undefined) return report;
    const [{ uptimeMs, windowMs }, last, items] = [report, this.counted, this.traffic.exported()];
    this.counted = { uptimeMs, items };
    const before = uptimeMs - windowMs === last.uptimeMs ? last.items : items * (1 - windowMs / uptimeMs);
    return { ...report, services: servicesOf(this.attributes, report.exporters[0], [before, items]) };
  }
}
