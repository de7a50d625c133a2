/** Starts the collector with `effective.yaml`, polls its health, and restarts it when it exits. */
import type { AgentLog } from "../../protocol/agent-client.ts";
import type { ComponentHealth } from "../../protocol/messages.ts";
import { emit, expandEnvironment, healthEndpointOf, type Mapping } from "./collector-config.ts";
import { healthReport, STARTING, watchHealth, type CollectorHealth } from "./collector-health.ts";
import { CollectorProcess } from "./collector-process.ts";
import type { SupervisorConfig } from "./supervisor-config.ts";
import type { SupervisorStorage } from "./supervisor-storage.ts";

export type ManagedCollectorOptions = {
  agent: SupervisorConfig["agent"];
  storage: SupervisorStorage;
  environment: NodeJS.ProcessEnv;
  /** Serializes operations on the collector. */
  inTurn: (work: () => Promise<void>) => Promise<void>;
  onHealth: () => void;
  /** Called once per start, when the collector is up with its configuration. */
  onStarted: () => void;
  onCrash: (exit: string) => Promise<void>;
  log: AgentLog;
};

/** The real supervisor's fixed restart delay. */
const RESTART_MS = 5_000;

export class ManagedCollector {
  private readonly options: ManagedCollectorOptions;
  private readonly child: CollectorProcess;
  private config: Mapping = {};
  private health: CollectorHealth = { healthy: false, status: "", lastError: "" };
  private stopWatching: () => void = () => undefined;
  private again: NodeJS.Timeout | undefined;

  constructor(options: ManagedCollectorOptions) {
    const { agent, storage, environment, inTurn } = options;
    this.options = options;
    this.child = new CollectorProcess({
      executable: agent.executable,
      args: agent.args,
      environment,
      logFile: storage.logFile,
      onCrash: (exit) => void inTurn(() => this.crashed(exit)),
    });
  }

  get healthy(): boolean {
    return this.health.healthy;
  }

  /** True from the collector's start until its health endpoint first responds. */
  get starting(): boolean {
    return this.health === STARTING;
  }

  get running(): boolean {
    return this.child.running !== undefined;
  }

  report(): ComponentHealth {
    return healthReport(this.health, this.config, this.child.running?.startedAtMs);
  }

  /** Stops the current collector, writes the configuration, and starts a new collector with it. */
  async run(config: Mapping): Promise<void> {
    await this.stop();
    this.config = config;
    const { storage, environment, onStarted } = this.options;
    await storage.writeEffective(emit(config));
    await this.child.start(storage.effectiveFile);
    this.setHealth(STARTING);
    const endpoint = expandEnvironment(healthEndpointOf(config) ?? "", environment);
    let started = false;
    this.stopWatching = watchHealth(endpoint, this.child.running?.pid, (health) => {
      if (!started) onStarted();
      started = true;
      this.setHealth(health);
    });
  }

  async stop(): Promise<void> {
    clearTimeout(this.again);
    this.stopWatching();
    await this.child.stop();
    this.setHealth({ healthy: false, status: "", lastError: "" });
  }

  /** Sets the health to report, and calls `onHealth` if it changed. */
  setHealth(health: CollectorHealth): void {
    const before = this.health;
    this.health = health;
    const same = before.healthy === health.healthy && before.status === health.status;
    if (!same || before.lastError !== health.lastError) this.options.onHealth();
  }

  private async crashed(exit: string): Promise<void> {
    const { inTurn, log, onCrash } = this.options;
    if (this.child.running !== undefined) return; // A new collector has already been started.
    this.stopWatching();
    log.warn({ exit }, "collector exited; restarting it");
    const lastError = `Agent process exited unexpectedly with ${exit}. Will restart in a bit...`;
    this.setHealth({ healthy: false, status: "", lastError });
    await onCrash(exit);
    this.again = setTimeout(() => void inTurn(() => this.run(this.config)), RESTART_MS);
  }
}
