/**
 * What the guarantees speak of, derived from commits, controls and the screen: the last known good state and the stops.
 * Written from docs/guarantees.md; it shares no code with the engine.
 */
import type { Host } from "./hosts.ts";
import { INSTALLED, isSameConfig, type Fleet, type Config } from "./repository.ts";
import type { ShownRollout } from "./screen.ts";
import type { Event } from "./world.ts";

export type State = { version: string; config: Config | null };
/** A version, or the settings that a change gave new values. */
export type Part = { version: string } | Partial<Config>;
export type Stop = { part: Part; why: string };
export type Rollout = {
  shown: ShownRollout;
  commit: Fleet;
  isRevert: boolean;
  mayStartPaused: boolean;
  isStopped: boolean;
};

export const stateOf = ({ version, batch, sampling }: Fleet): State => ({ version, config: { batch, sampling } });
export const isSameState = (a: State, b: State): boolean => a.version === b.version && isSameConfig(a.config, b.config);
export const isOpen = ({ state }: ShownRollout): boolean =>
  !["succeeded", "failed", "aborted", "rolled_back", "superseded"].includes(state);
export const isHeld = ({ holds }: ShownRollout): boolean => Object.keys(holds).length > 0;
export const nameOf = ({ fleet, n }: { fleet: string; n: number }): string => `${fleet}/${n}`;

export function carries(state: Partial<State>, part: Part): boolean {
  const values: Record<string, unknown> = { version: state.version, ...state.config };
  return Object.entries(part).every(([key, value]) => values[key] === value);
}

export class History {
  head: Fleet | undefined;
  /** No host may receive these. */
  stops: Stop[] = [];
  /** Changes that inherited a pause, or failed: the guarantees allow a successor to start paused or running. */
  doubtful: Part[] = [];
  /** A person's pause, which passes to every successor but a revert. `maybe`: the paused rollout was ended since. */
  pause: "no" | "yes" | "maybe" = "no";
  /** Updated hosts must stay as they are. */
  isAborted = false;
  catchUp: "free" | "paused" | "aborted" = "free";
  /** The baseline, then each state that became the last known good one. */
  readonly #good: { state: State; from?: Rollout }[] = [{ state: { version: INSTALLED, config: null } }];
  readonly #commits = new Map<string, Fleet>();
  readonly #rollouts = new Map<string, Rollout>();
  readonly #offeredConfig = new Set<Host>();
  /** Commits that found a configured host. The configuration of any other one is not a change. */
  readonly #afterFirstConfig = new Set<Fleet>();
  readonly #hosts: () => readonly Host[];

  constructor(hosts: () => readonly Host[]) {
    this.#hosts = hosts;
  }

  get good(): State {
    return this.#good.at(-1)?.state ?? { version: INSTALLED, config: null };
  }

  get rollouts(): Rollout[] {
    return [...this.#rollouts.values()];
  }

  find(of: { fleet: string; n: number }): Rollout | undefined {
    return this.rollouts.find(({ shown }) => nameOf(shown) === nameOf(of));
  }

  isNew(host: Host): boolean {
    return !this.#offeredConfig.has(host);
  }

  /** The parts in which this host runs something that is not, and never was, a good state. */
  changedParts({ version, config }: Host): ("version" | "config")[] {
    const states = this.#good.map(({ state }) => state);
    const isGoodVersion = states.some((state) => state.version === version);
    const isGoodConfig = config === null || states.some((state) => isSameConfig(state.config, config));
    return [...(isGoodVersion ? [] : ["version" as const]), ...(isGoodConfig ? [] : ["config" as const])];
  }

  /** What a commit changes against the last known good state. */
  partsOf(commit: Fleet): Part[] {
    const { version, config } = this.good;
    const keys = (["batch", "sampling"] as const).filter((key) => commit[key] !== config?.[key]);
    const changesConfig = keys.length > 0 && (config !== null || this.#afterFirstConfig.has(commit));
    return [
      ...(commit.version === version ? [] : [{ version: commit.version }]),
      ...(changesConfig ? [Object.fromEntries(keys.map((key) => [key, commit[key]]))] : []),
    ];
  }

  stopsOf(state: Partial<State>): Stop[] {
    return this.stops.filter(({ part }) => carries(state, part));
  }

  mayBeStopped(state: State): boolean {
    return this.pause !== "no" || this.stopsOf(state).length > 0 || this.doubtful.some((part) => carries(state, part));
  }

  note(event: Event): void {
    if (event.is === "commit") this.#noteCommit(event.id, event.commit);
    if (event.is === "control") this.#noteControl(event);
    if (event.is === "screen") this.#noteScreen(event.rollouts);
    if (event.is !== "answer") return;
    const { host, config = null } = event.receipt;
    if (config !== null) this.#offeredConfig.add(host);
    // The first configuration that a host runs completes the baseline, unless Git has replaced it in the meantime.
    if (this.head === undefined || !isSameConfig(config, stateOf(this.head).config)) return;
    if (event.isRefused || event.receipt.offer.n > 0) return;
    for (const { state } of this.#good) state.config ??= config;
  }

  #noteCommit(id: string, commit: Fleet): void {
    const before = this.head;
    const isChange = before?.fleet !== commit.fleet || !isSameState(stateOf(before), stateOf(commit));
    this.head = commit;
    this.#commits.set(id, commit);
    if (this.#offeredConfig.size > 0) this.#afterFirstConfig.add(commit);
    if (!isChange || !isSameState(stateOf(commit), this.good)) return;
    this.isAborted = false;
    if (this.pause === "yes") this.pause = "maybe";
  }

  #noteControl({ control, rollout: shown, by, reason }: Extract<Event, { is: "control" }>): void {
    if (shown.n === 0) {
      if (control === "abort") this.catchUp = "aborted";
      else if (control === "retry" || this.catchUp !== "aborted")
        this.catchUp = control === "pause" ? "paused" : "free";
      return;
    }
    const rollout = this.find(shown);
    if (rollout === undefined) throw new Error(`a control was accepted by the unknown rollout ${nameOf(shown)}`);
    if (control === "pause" && shown.ending !== "rollback") {
      this.pause = "yes";
      this.#stop(rollout, `paused by ${by}: ${reason}`);
    }
    if (control !== "retry" && (control !== "resume" || shown.ending === "rollback")) return;
    const state = stateOf(rollout.commit);
    this.stops = this.stops.filter(({ part }) => !carries(state, part));
    this.doubtful = this.doubtful.filter((part) => !carries(state, part));
    this.pause = "no";
    this.isAborted &&= control !== "retry";
    rollout.isStopped = false;
    rollout.shown = { ...shown, ending: shown.ending === "supersede" ? "supersede" : null };
  }

  #noteScreen(rollouts: readonly ShownRollout[]): void {
    for (const shown of rollouts.filter(({ n }) => n > 0)) this.#noteRollout(shown);
    if (this.head === undefined || this.rollouts.some(({ shown }) => isOpen(shown))) return;
    // A change that needed no rollout.
    const desired = stateOf(this.head);
    // After a rename, the successor of an unfinished rollout is planned one turn later.
    const last = this.rollouts.at(-1);
    if (last?.shown.state === "superseded" && isSameState(stateOf(last.commit), desired)) return;
    const hasIt = (host: Host): boolean =>
      isSameState(host, desired) || (this.isNew(host) && host.version === desired.version);
    const isReached = this.#hosts().every(hasIt) && this.#hosts().some((host) => !this.isNew(host));
    if (isReached && this.stopsOf(desired).length === 0 && !isSameState(desired, this.good)) this.#prove(desired);
  }

  #noteRollout(shown: ShownRollout): void {
    const key = `${shown.commit}/${shown.n}`;
    const rollout = this.#rollouts.get(key) ?? this.#firstSight(shown);
    const before = rollout.shown;
    this.#rollouts.set(key, Object.assign(rollout, { shown }));
    const at = this.#good.findIndex(({ from }) => from === rollout);
    if (shown.state === "succeeded" && at < 0) this.#prove(stateOf(rollout.commit), rollout);
    if (shown.ending === "rollback" && at > 0) this.#good.length = at;
    if (shown.ending !== before.ending && (shown.ending === "abort" || shown.ending === "rollback")) {
      this.#stop(rollout, `${shown.ending} of ${nameOf(shown)}`);
      this.isAborted = shown.ending === "abort";
      if (this.pause === "yes") this.pause = "maybe";
    }
    // A hold for lack of evidence lifts when a host of the wave returns or recovers.
    if (Object.keys(before.holds).join() === "no_evidence" && !isHeld(shown) && shown.ending === null) {
      this.stops = this.stops.filter(({ why }) => !why.startsWith(`${nameOf(shown)}: `));
      rollout.isStopped = false;
    }
    // The last host of a superseded rollout can exceed the threshold in the turn in which the rollout ends.
    const hasStopped = isOpen(shown) ? isHeld(shown) : isOpen(before) && "threshold" in shown.holds;
    if (hasStopped && !rollout.isStopped) this.#stop(rollout, `${nameOf(shown)}: ${shown.reason}`);
    if (shown.state === "failed" && before.state !== "failed") this.doubtful.push(...this.partsOf(rollout.commit));
  }

  #firstSight(shown: ShownRollout): Rollout {
    const commit = this.#commits.get(shown.commit);
    if (commit === undefined) throw new Error(`${nameOf(shown)} is for an unknown commit`);
    const mayStartPaused = this.mayBeStopped(stateOf(commit));
    if (isHeld(shown)) this.doubtful.push(...this.partsOf(commit));
    const isRevert = this.partsOf(commit).length === 0;
    // The reverted rollout can be paused after the commit, while its last hosts finish.
    if (isRevert && this.pause === "yes") this.pause = "maybe";
    return { shown: { ...shown, ending: null }, commit, isRevert, mayStartPaused, isStopped: isHeld(shown) };
  }

  #stop(rollout: Rollout, why: string): void {
    rollout.isStopped = true;
    this.stops.push(...this.partsOf(rollout.commit).map((part) => ({ part, why })));
  }

  #prove(state: State, from?: Rollout): void {
    // A rollout of a version can succeed before any host has answered its first configuration.
    const config = this.#offeredConfig.size === 0 ? null : state.config;
    this.#good.push({ state: { ...state, config }, ...(from && { from }) });
    this.isAborted = false;
    if (this.pause === "yes") this.pause = "maybe";
  }
}
