/**
 * Quarantines a saved remote configuration that keeps the supervisor from starting or from running a collector. The
 * file is renamed in place with a timestamp. The supervisor's local configuration applies until the server sends one.
 */
import { lstat } from "node:fs/promises";
import type { Clock } from "../clock.ts";
import type { Files } from "../disk/files.ts";
import type { Log, ServiceManager } from "../host/service.ts";
import { readSavedConfig } from "./saved-config.ts";

/** The supervisor logs this and exits when it cannot load its saved or local configuration. */
const CANNOT_LOAD = "failed loading initial config";

export type SavedConfigDeps = {
  service: Pick<ServiceManager, "start" | "stop">;
  /** The supervisor's copy of its last remote configuration. */
  savedConfig: string;
  files: Pick<Files, "rename">;
  clock: Clock;
  log: Log;
};
export type SupervisorFacts = {
  /** The supervisor exited without being stopped. */
  failed: boolean;
  /** The supervisor's output since its start; undefined where it is not available. */
  said: string | undefined;
};

export class SavedConfigRepair {
  private readonly deps: SavedConfigDeps;
  private moved: { to: string; because: string } | undefined;
  private putBack = false;
  /**
   * The file's stamp, if it was empty or undecodable at the last check. A file that is being written also looks
   * damaged, so it is quarantined only if the next check finds the same stamp.
   */
  private suspect: string | undefined;

  constructor(deps: SavedConfigDeps) {
    this.deps = deps;
  }

  /** Allows one more quarantine. */
  begin(): void {
    this.moved = undefined;
    this.putBack = false;
  }

  /** The repairs since `begin`, for the attempt's error. */
  get note(): string | undefined {
    if (this.moved === undefined) return undefined;
    if (this.putBack)
      return "the supervisor cannot load its configuration, with or without the saved remote configuration";
    return `the supervisor could not read its saved remote configuration, which was moved to ${this.moved.to}`;
  }

  /** Repairs if needed. Returns true if it acted, or will act on the next check. File and service errors are thrown. */
  async look({ failed, said }: SupervisorFacts): Promise<boolean> {
    const { savedConfig } = this.deps;
    const saysSo = said?.includes(CANNOT_LOAD);
    if (this.moved !== undefined) return saysSo === true && (await this.giveBack());
    const found = await readSavedConfig(savedConfig);
    if (saysSo ?? (failed && found.state === "refused")) {
      await this.moveAside("because" in found ? found.because : "cannot be loaded");
      await this.startAnew();
      return true;
    }
    if (found.state !== "empty" && found.state !== "undecodable") return this.forget();
    if (!(await this.isSettled())) return true;
    await this.moveAside(found.because);
    if (found.state === "empty" || failed) await this.startAnew(); // an empty file starts no collector
    return true;
  }

  /** Stops the supervisor even if it has exited, so that later output comes only from the new start. */
  private async startAnew(): Promise<void> {
    const { service } = this.deps;
    await service.stop();
    await service.start();
  }

  private forget(): false {
    this.suspect = undefined;
    return false;
  }

  /** Whether the file is unchanged since the previous check. */
  private async isSettled(): Promise<boolean> {
    const { mtimeMs, size, ino } = await lstat(this.deps.savedConfig);
    const now = `${mtimeMs} ${size} ${ino}`;
    const settled = this.suspect === now;
    this.suspect = now;
    return settled;
  }

  /** Keeps the file under a unique name, for later diagnosis. */
  private async moveAside(because: string): Promise<void> {
    const { savedConfig, files, clock, log } = this.deps;
    const at = new Date(Number(clock.nowNanos() / 1_000_000n)).toISOString().replaceAll(/[:.]/g, "-");
    const to = `${savedConfig}.unreadable-${at}`;
    await files.rename(savedConfig, to);
    this.moved = { to, because };
    this.suspect = undefined;
    log.warn({ movedTo: to, because }, "quarantined a saved remote configuration that the supervisor cannot use");
  }

  /** Restores the file, because the supervisor fails the same way without it. */
  private async giveBack(): Promise<boolean> {
    const { savedConfig, files, log } = this.deps;
    if (this.moved === undefined || this.putBack) return false;
    if ((await readSavedConfig(savedConfig)).state !== "absent") return false;
    await files.rename(this.moved.to, savedConfig);
    this.putBack = true;
    log.error({}, "the supervisor cannot load its local configuration files; restored its saved remote configuration");
    return true;
  }
}
