/** Notices that the updater was frozen, as by a signal or by swapping. Collectors can come and go meanwhile. */
import { GAP_MS } from "./skipped-lines.ts";

export class PauseWatch {
  private tickMs: number | undefined;
  private hasPaused = false;

  /** Call each second. True if a pause has just ended. */
  tick(nowMs: number): boolean {
    const hasEnded = nowMs - (this.tickMs ?? nowMs) > GAP_MS;
    [this.tickMs, this.hasPaused] = [nowMs, this.hasPaused || hasEnded];
    return hasEnded;
  }

  /** Whether there was a pause since the last call. */
  take(nowMs: number): boolean {
    this.tick(nowMs);
    const { hasPaused } = this;
    this.hasPaused = false;
    return hasPaused;
  }
}
