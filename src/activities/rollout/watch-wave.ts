/**
 * Watches a wave. It wakes on reports and deadlines, advances the attempts that they concern, and fills the slots that
 * they free. It returns when the workflow must decide, and now and then to record its progress in the history.
 */
import { Context } from "@temporalio/activity";
import { isAboutStatus, readAgentChange } from "../../domain/agents/agent-change.ts";
import { CHANNELS } from "../../domain/channels.ts";
import type { Agenda } from "../../domain/rollout/agenda.ts";
import { batchTransaction, transaction } from "../../store/database.ts";
import { announceDue, attemptsPayload } from "../../store/rollout/announce.ts";
import { hostsInFlight } from "../../store/rollout/attempts.ts";
import { followAwaitedHosts } from "../../store/rollout/recorded-problems.ts";
import { readRollout, type RolloutRow } from "../../store/rollout/rollouts.ts";
import { createChangeWaiter } from "../wait-for-change.ts";
import { advanceHosts } from "./advance-attempts.ts";
import type { Agendas, Borrowed } from "./agendas.ts";
import { checkDataFlow } from "./check-data-flow.ts";
import { refreshArtifactsNote } from "./artifacts-note.ts";
import { lookAt, type Look, type Seen, type WatchInput } from "./check-wave.ts";
import { offerInChunks } from "./open-offers.ts";
import type { RolloutDeps } from "./rollout-deps.ts";
import { timingsOf } from "./timings.ts";
import { mayHaveUnhandledSignal } from "./unhandled-signals.ts";
import { OFFER_BATCH } from "../../domain/rollout/offer-queues.ts";

export type { Seen, WatchInput };

const NEVER = Number.POSITIVE_INFINITY;
/** `LOOK_MS`: the polling interval of the wave. `ANNOUNCE_MS`: the delay before the web UI is notified of a change. */
const [LOOK_MS, ANNOUNCE_MS] = [4_000, 1_000];
/** While attempts are in flight, reports of other hosts cause a check at most this often. */
const BUSY_LOOK_MS = 1_000;
/** While a signal may be unhandled, the wait before the next check doubles within these bounds. */
const SIGNAL_WAIT_MS = { least: 100, most: 1_600 };
/** How often to check for offline hosts that the wave waits for. That is also checked before a wave is parked. */
const AWAITED_MS = 20_000;
/** A timer may fire a millisecond early. */
const TIMER_SLACK_MS = 2;
/** Each heartbeat is a write in Temporal. The timeout is 12 s. */
const BEAT_MS = 5_000;

export async function watchWave(deps: RolloutDeps, agendas: Agendas, input: WatchInput): Promise<Seen> {
  const { release, ...borrowed } = agendas.borrow(input);
  let seen: Seen | undefined;
  try {
    seen = await new WaveWatch(deps, borrowed, input).run();
    return seen;
  } finally {
    release(seen !== undefined);
  }
}

class WaveWatch {
  readonly #deps: RolloutDeps;
  readonly #agenda: Agenda;
  readonly #askTurn: Borrowed["askTurn"];
  readonly #input: WatchInput;
  #row: RolloutRow | undefined;
  #look: Look = { counts: {}, nextMs: null };
  #lookedMs = -NEVER;
  /** True if a slot became free or a rollout of the fleet changed since the last check. */
  #isStale = true;
  /** True if a host that is not in flight changed since the last check. */
  #haveOthersChanged = false;
  /** True if the rollout itself changed since the last pass, as by a control. */
  #isUrgent = false;
  #announceMs = NEVER;
  /** When the next data flow check is due. */
  #flowMs = NEVER;
  /** The earliest start of the next pass. A change to the rollout itself, such as a control, resets it. */
  #restsUntilMs = 0;
  #beatMs = performance.now() + BEAT_MS;
  #awaitedMs = NEVER;
  #opened = 0;
  /** Until this time, the watcher fills freed slots itself. */
  #refillsUntilMs = 0;
  /** True if the last offers took every free slot, so that the next ones will probably find hosts too. */
  #hasFilled = false;
  #signalWaitMs = SIGNAL_WAIT_MS.least;

  constructor(deps: RolloutDeps, { agenda, askTurn }: Omit<Borrowed, "release">, input: WatchInput) {
    this.#deps = deps;
    this.#agenda = agenda;
    this.#askTurn = askTurn;
    this.#input = input;
  }

  async run(): Promise<Seen> {
    const { quantumMs, idleMs = NEVER, refillMs = 0, holds } = this.#input;
    const clock = (): number => this.#deps.now().getTime();
    const startedMs = clock();
    let [busyMs, wakeMs] = [startedMs, -NEVER];
    // The check before parking has `quantumMs` 0, so it opens no offer that would stay unwatched.
    this.#refillsUntilMs = startedMs + Math.min(refillMs, quantumMs);
    if (this.#input.n > 0 && this.#input.direction === "forward")
      this.#awaitedMs = startedMs + Math.min(AWAITED_MS, quantumMs);
    const waking = (hear: (payload: string) => void) => (payload: string) => {
      hear(payload);
      return this.#dueMs() < wakeMs;
    };
    // The agenda subscribed first, so it has already processed a notification when these handlers run.
    const alarm = createChangeWaiter(
      this.#deps,
      {
        [CHANNELS.agents]: waking((payload) => this.#hearAgents(payload)),
        [CHANNELS.rollouts]: waking((payload) => this.#hearRollouts(payload)),
      },
      () => this.#beat(),
    );
    try {
      for (;;) {
        wakeMs = -NEVER;
        const seen = clock() < this.#restsUntilMs ? undefined : await this.#work();
        if (seen !== undefined) return { ...seen, ...(this.#opened > 0 && { opened: this.#opened }) };
        const nowMs = clock();
        if (this.#agenda.size > 0 || this.#flowMs < NEVER) busyMs = nowMs;
        const endMs = Math.min(startedMs + quantumMs, busyMs + idleMs);
        if (nowMs >= endMs) return { reason: "quantum", holds, counts: this.#look.counts, nextMs: this.#look.nextMs };
        wakeMs = Math.min(this.#dueMs(), endMs, nowMs + this.#beatMs - performance.now());
        await alarm.wait(nowMs, wakeMs + TIMER_SLACK_MS);
      }
    } finally {
      alarm.close();
    }
  }

  /** A rollback and a control wait for no turn. */
  async #work(): Promise<Seen | undefined> {
    const turn = this.#askTurn();
    try {
      while (!turn.isGranted && !this.#isUrgent && this.#input.direction === "forward") {
        this.#beat();
        await Promise.race([turn.granted, Context.current().sleep(timingsOf(this.#deps).leastWakeMs)]);
      }
      this.#isUrgent = false;
      const seen = await this.#pass();
      if (seen?.reason !== "slots_free" || this.#deps.now().getTime() >= this.#refillsUntilMs) return seen;
      await this.#refill();
      return undefined;
    } finally {
      turn.leave();
    }
  }

  /** The Temporal UI shows the details beside the pending activity. */
  #beat(): void {
    if (performance.now() < this.#beatMs) return;
    this.#beatMs = performance.now() + BEAT_MS;
    Context.current().heartbeat({ opened: this.#opened, hosts: this.#look.counts });
  }

  async #refill(): Promise<void> {
    const { pool, now } = this.#deps;
    const { fleet, n, k, direction } = this.#input;
    if (await mayHaveUnhandledSignal(this.#deps, this.#input)) {
      this.#restsUntilMs = Math.max(this.#restsUntilMs, now().getTime() + this.#signalWaitMs);
      this.#signalWaitMs = Math.min(SIGNAL_WAIT_MS.most, 2 * this.#signalWaitMs);
      this.#isStale = true;
      return;
    }
    this.#signalWaitMs = SIGNAL_WAIT_MS.least;
    const { opened } = await offerInChunks(this.#deps, { fleet, n, k, direction }, OFFER_BATCH);
    const hosts = await batchTransaction(pool, (tx) => hostsInFlight(tx, fleet, n));
    this.#agenda.setInFlight(hosts, now().getTime(), false);
    this.#opened += opened;
    if (this.#row?.policy.dataFlow !== undefined) this.#flowMs = now().getTime();
    // With all slots taken, there is nothing to decide until one is freed.
    this.#hasFilled = opened === this.#look.room;
    this.#isStale ||= !this.#hasFilled;
  }

  #hearAgents(payload: string): void {
    if (this.#haveOthersChanged) return;
    const change = readAgentChange(payload);
    if (change !== undefined && isAboutStatus(change))
      this.#haveOthersChanged = change.hosts.some((host) => !this.#agenda.has(host));
  }

  /** Other rollouts of the fleet share its slots and its hosts. */
  #hearRollouts(payload: string): void {
    const { fleet, n } = this.#input;
    this.#isStale ||= payload.startsWith(`${fleet}/`) && payload !== attemptsPayload(fleet, n);
    if (payload === `${fleet}/${n}`) [this.#restsUntilMs, this.#isUrgent] = [0, true];
  }

  #dueMs(): number {
    return Math.max(
      this.#restsUntilMs,
      Math.min(this.#agenda.nextMs, this.#lookDueMs(), this.#announceMs, this.#flowMs),
    );
  }

  #lookDueMs(): number {
    const isIdle = this.#agenda.size === 0;
    if (this.#isStale || (this.#haveOthersChanged && isIdle)) return 0;
    const restMs = this.#haveOthersChanged && this.#look.lacksHosts === true ? BUSY_LOOK_MS : LOOK_MS;
    const { longestWaitMs = restMs } = timingsOf(this.#deps);
    const waitMs = Math.min(restMs, longestWaitMs) * this.#agenda.slowdown;
    return Math.min(this.#look.nextMs ?? NEVER, this.#lookedMs + waitMs);
  }

  /** Does whatever is due. */
  async #pass(): Promise<Seen | undefined> {
    const { pool, now } = this.#deps;
    const { slowdown } = this.#agenda;
    if (slowdown > 1) this.#restsUntilMs = now().getTime() + slowdown * timingsOf(this.#deps).leastWakeMs;
    await this.#advance();
    const at = now();
    if (at.getTime() >= this.#announceMs) {
      this.#announceMs = NEVER;
      await transaction(pool, announceDue);
    }
    await refreshArtifactsNote(this.#deps, this.#input, at, slowdown);
    if (at.getTime() < this.#lookDueMs()) return undefined;
    [this.#isStale, this.#haveOthersChanged, this.#lookedMs] = [false, false, at.getTime()];
    if (at.getTime() >= this.#awaitedMs) {
      this.#awaitedMs = at.getTime() + AWAITED_MS * slowdown;
      await followAwaitedHosts(pool, this.#input, at);
    }
    const skipsDryRun = this.#hasFilled && at.getTime() < this.#refillsUntilMs;
    this.#look = await lookAt(this.#deps, { ...this.#input, skipsDryRun }, at);
    return this.#look.seen;
  }

  async #advance(): Promise<void> {
    const { pool, now } = this.#deps;
    const { fleet, n } = this.#input;
    const agenda = this.#agenda;
    const nowMs = now().getTime();
    const isSweep = agenda.isSweepDue(nowMs);
    if (isSweep) agenda.beginSweep(nowMs);
    // The first pass also reads the hosts in flight, because offers may have opened since the previous watcher.
    if (isSweep || this.#row === undefined) {
      this.#row = await readRollout(pool, fleet, n);
      agenda.setInFlight(await batchTransaction(pool, (tx) => hostsInFlight(tx, fleet, n)), nowMs, isSweep);
      this.#isStale = true;
      if (this.#row !== undefined) this.#flowMs = nowMs;
    }
    if (this.#row === undefined) return;
    if (nowMs >= this.#flowMs) await this.#checkFlow(this.#row);
    const { hasMoved, nextMs } = await advanceHosts(pool, this.#row, agenda.take(nowMs), now);
    for (const [host, atMs] of nextMs) {
      agenda.schedule(host, atMs);
      this.#isStale ||= atMs === null;
    }
    // While many waves run, the sweep `announceChanges` sends the delayed events for all of them.
    if (hasMoved && agenda.slowdown === 1) this.#announceMs = Math.min(this.#announceMs, now().getTime() + ANNOUNCE_MS);
  }

  async #checkFlow(row: RolloutRow): Promise<void> {
    const { pool, now } = this.#deps;
    const { changed, hasNews, nextMs } = await checkDataFlow(pool, row, now());
    for (const host of changed) this.#agenda.schedule(host, 0);
    this.#flowMs = nextMs ?? NEVER;
    this.#isStale ||= hasNews;
    if (hasNews) this.#announceMs = Math.min(this.#announceMs, now().getTime() + ANNOUNCE_MS);
  }
}
