/**
 * Tracks which in-flight attempts are due for evaluation: those whose host has reported or whose timer has expired.
 * This is only an optimization. The database rows decide, and a periodic sweep evaluates all attempts, so a lost
 * notification causes only a delay.
 */
import type { AgentChange } from "../agents/agent-change.ts";

export type AgendaTimings = {
  /** An updater's intermediate steps decide nothing, so they are batched for this long. */
  stepsMs: number;
  /** The shortest time between two sweeps. */
  sweepMs: number;
};

/** A sweep costs about 0.1 ms per attempt, so this keeps it near 1% of a core. */
const SWEEP_MS_PER_ATTEMPT = 10;
const LONGEST_SWEEP_MS = 60_000;

const WAVES_AT_FULL_PACE = 25;
const MAX_SLOWDOWN = 8;

/**
 * The factor by which a watcher stretches its intervals when there are many waves. A pass costs almost the same for one
 * host as for ten, so fewer and larger passes are cheaper.
 */
export const slowdownOf = (waves: number): number => Math.min(MAX_SLOWDOWN, Math.max(1, waves / WAVES_AT_FULL_PACE));

export class Agenda {
  readonly #timings: AgendaTimings;
  /** When each in-flight attempt is next due, by host. */
  readonly #dueMs = new Map<string, number>();
  #soonestMs = Number.POSITIVE_INFINITY;
  #stepsDueMs = 0;
  #sweepDueMs = 0;
  /** See `slowdownOf`. */
  slowdown = 1;

  constructor(timings: AgendaTimings) {
    this.#timings = timings;
  }

  get size(): number {
    return this.#dueMs.size;
  }

  /** The next time at which a host or a sweep is due. */
  get nextMs(): number {
    return Math.min(this.#soonestMs, this.#sweepDueMs);
  }

  has(host: string): boolean {
    return this.#dueMs.has(host);
  }

  hear({ scope, hosts }: AgentChange, nowMs: number): void {
    for (const host of hosts) if (this.has(host)) this.#advance(host, scope === "step" ? this.#withSteps(nowMs) : 0);
  }

  /** Makes a sweep due at once. Call it when any attempt may have changed. */
  sweepNow(): void {
    this.#sweepDueMs = 0;
  }

  isSweepDue(nowMs: number): boolean {
    return nowMs >= this.#sweepDueMs;
  }

  /** Call it before reading the rows: a `sweepNow` during that read then causes another sweep. */
  beginSweep(nowMs: number): void {
    const scaledMs = Math.min(LONGEST_SWEEP_MS, this.size * SWEEP_MS_PER_ATTEMPT);
    this.#sweepDueMs = nowMs + Math.max(this.#timings.sweepMs * this.slowdown, scaledMs);
  }

  /**
   * Replaces the set of in-flight hosts. In a sweep all become due; otherwise new hosts join the next batch of steps.
   */
  setInFlight(hosts: readonly string[], nowMs: number, isSweep: boolean): void {
    const inFlight = new Set(hosts);
    for (const host of this.#dueMs.keys()) if (!inFlight.has(host)) this.#dueMs.delete(host);
    for (const host of hosts) if (isSweep || !this.has(host)) this.#advance(host, isSweep ? 0 : this.#withSteps(nowMs));
  }

  /**
   * Returns the hosts that are due. The caller must call `schedule` for each. A report that arrives in between makes
   * the host due again.
   */
  take(nowMs: number): string[] {
    if (nowMs < this.#soonestMs) return [];
    const due: string[] = [];
    this.#soonestMs = Number.POSITIVE_INFINITY;
    for (const [host, atMs] of this.#dueMs)
      if (atMs <= nowMs) due.push(host);
      else this.#soonestMs = Math.min(this.#soonestMs, atMs);
    for (const host of due) this.#dueMs.set(host, Number.POSITIVE_INFINITY);
    return due;
  }

  /** Sets when the host is next due, unless it is due earlier. Pass null if its attempt is no longer in flight. */
  schedule(host: string, atMs: number | null): void {
    if (atMs === null) this.#dueMs.delete(host);
    else this.#advance(host, atMs);
  }

  #advance(host: string, atMs: number): void {
    this.#dueMs.set(host, Math.min(atMs, this.#dueMs.get(host) ?? atMs));
    this.#soonestMs = Math.min(this.#soonestMs, atMs);
  }

  #withSteps(nowMs: number): number {
    if (this.#stepsDueMs <= nowMs) this.#stepsDueMs = nowMs + this.#timings.stepsMs * this.slowdown;
    return this.#stepsDueMs;
  }
}
