/**
 * Runs `container.fallbackConfigFile` while the server has provided no pipelines. The supervisor reads its local
 * configuration files again for each remote configuration. One of them, the layer, holds the fallback or is empty.
 */
import { chownSync, writeFileSync } from "node:fs";
import { isBaseConfig } from "../../domain/agents/base-config.ts";
import type { AgentRemoteConfig } from "../../protocol/messages.ts";
import type { Clock } from "../clock.ts";
import type { Owner } from "../disk/files.ts";
import type { Log } from "../host/service.ts";

export type FallbackDeps = {
  layer: string;
  owner: Owner | undefined;
  /** The validated fallback; empty if it is unusable. */
  load: () => Promise<string>;
  restartSupervisor: () => Promise<void>;
  clock: Clock;
  log: Log;
  signal: AbortSignal;
};

/** How long the server has to send a first configuration. */
export const FIRST_CONFIG_MS = 5_000;

export class Fallback {
  /** Resolves when no restart for the fallback is under way. */
  settled: Promise<void> = Promise.resolve();
  private readonly deps: FallbackDeps;
  private isConfigured = false;
  private isDue = false;
  private loaded: Promise<string> | undefined;

  constructor(deps: FallbackDeps) {
    this.deps = deps;
  }

  /** What the layer must contain while `remote` is the supervisor's remote configuration. */
  async layerFor(remote: AgentRemoteConfig | undefined): Promise<string> {
    this.isConfigured = remote !== undefined;
    const isIdle = remote && isBaseConfig(Buffer.from(remote.configHash).toString("hex"));
    return (isIdle ?? this.isDue) ? await this.text() : "";
  }

  /**
   * Writes the layer synchronously, so that nothing runs between the write and passing on the server's message. Writes
   * in place, so that the layer can be emptied on a full disk.
   */
  write(text: string): void {
    const { layer, owner, log } = this.deps;
    writeFileSync(layer, text, { mode: 0o600 });
    if (owner !== undefined) chownSync(layer, owner.uid, owner.gid);
    if (text !== "") log.warn({}, "running the fallback configuration until the server sends one");
  }

  /** Starts the fallback after `waitMs`, unless a configuration has arrived by then. */
  startAfter(waitMs: number): void {
    const { log, signal } = this.deps;
    if (this.isConfigured || this.isDue) return;
    this.start(waitMs).catch((error: unknown) => {
      if (!signal.aborted) log.error({ error: String(error) }, "cannot start the fallback configuration");
    });
  }

  private async start(waitMs: number): Promise<void> {
    const { clock, signal, restartSupervisor } = this.deps;
    const isNeeded = (): boolean => !this.isConfigured && !this.isDue && !signal.aborted;
    await clock.sleep(waitMs, signal);
    if (!isNeeded() || (await this.text()) === "" || !isNeeded()) return;
    this.isDue = true;
    const restarted = restartSupervisor();
    this.settled = restarted.catch(() => undefined); // thrown below
    await restarted;
  }

  /** An unusable file is read again next time, because a mounted file can be corrected. */
  private async text(): Promise<string> {
    const text = await (this.loaded ??= this.deps.load());
    if (text === "") this.loaded = undefined;
    return text;
  }
}
