/** What the oracle remembers of one host, one fleet and one rollout. */
import type { Host } from "../support/hosts.ts";
import { fleetOf, INSTALLED, type Config, type Fleet, type Git } from "../support/repository.ts";
import type { ShownRollout } from "../support/screen.ts";
import {
  carries,
  differenceOf,
  isPartOf,
  isSameState,
  partsOf,
  singleValues,
  stateOf,
  type Part,
  type State,
} from "./state.ts";

export type Rollout = {
  shown: ShownRollout;
  git: Git;
  /** The commits since the last known good state that preceded this rollout. */
  commits: Git[];
  commit: Fleet;
  fleet: FleetRecord;
  isRevert: boolean;
  /** True if the rollback of an older rollout has also undone this one. */
  isUndone?: boolean;
  /** The hosts that were sent this rollout's change. */
  receivers: Set<Host>;
  /** The hosts that this rollout's rollback has not yet restored, each with its rollback target. */
  returning: Map<HostRecord, State>;
};
export type StopKind = "user" | "automatic";
export type Stop = { part: Part; kind: StopKind; of: Rollout; why: string };
/** `by` is undefined for a state that needed no rollout. */
export type Good = { state: State; by?: Rollout | undefined };

/** The good states and stops of a host, or those that a fleet gives to a new host. */
class Past {
  baseline: State = { version: INSTALLED, config: null };
  /** Oldest first. */
  goods: Good[] = [];
  stops: Stop[] = [];
  /** How many good states a host had when each rollout first reached it. */
  readonly reachedAt = new Map<Rollout, number>();

  get good(): State {
    return this.goods.at(-1)?.state ?? this.baseline;
  }

  get goodStates(): State[] {
    return [this.baseline, ...this.goods.map(({ state }) => state)];
  }

  goodBefore(rollout: Rollout): State {
    return this.goodStates[this.indexOf(rollout)] ?? this.good;
  }

  indexOf(rollout: Rollout): number {
    return this.reachedAt.get(rollout) ?? this.goods.findIndex(({ by }) => by === rollout);
  }

  /** Forgets the good states since the first of these rollouts. */
  undo(rollouts: readonly Rollout[]): void {
    const length = Math.min(...rollouts.map((one) => this.indexOf(one)).filter((at) => at >= 0));
    this.goods = this.goods.slice(0, length);
    for (const [rollout, at] of this.reachedAt)
      if (at > length || rollouts.includes(rollout)) this.reachedAt.delete(rollout);
  }

  inherit({ baseline, goods, stops }: Past): void {
    this.baseline = baseline;
    this.goods = [...goods];
    this.stops = [...this.stops, ...stops];
  }

  /** Fills the first configuration into the good states that have no configuration yet. */
  complete(config: Config | null): void {
    if (this.good.config !== null) return;
    const completed = (state: State): State => ({ ...state, config: state.config ?? config });
    this.baseline = completed(this.baseline);
    this.goods = this.goods.map((one) => ({ ...one, state: completed(one.state) }));
  }

  /**
   * Records a stop. A user's stop applies to each changed setting separately, an automatic stop only to their
   * combination.
   */
  stop(of: Rollout, kind: StopKind, why: string, from = this.good): void {
    const parts = partsOf(stateOf(of.commit), from);
    for (const part of kind === "automatic" ? parts : parts.flatMap(singleValues))
      this.stops.push({ part, kind, of, why });
  }

  /** A value of the last known good state is never stopped. */
  stopOf(state: Partial<State>, except?: Rollout): Stop | undefined {
    return this.stops.find(({ part, of }) => of !== except && carries(state, part) && !carries(this.good, part));
  }
}

/** A renamed fleet keeps its record. */
export class FleetRecord extends Past {
  /**
   * Whether a user's pause applies. Every later rollout except a revert inherits it, and an abort or a rollback ends
   * it.
   */
  isPaused = false;
  catchUp: "free" | "paused" | "aborted" = "free";
  /** The commit of the fleet's last known good state, and all later commits. */
  commits: Git[] = [];
  /** The latest state that was committed while the fleet had no hosts. */
  unproven: State | undefined;
  /** The fleet's current definition in Git, or its last one if the fleet was deleted. */
  spec: Fleet;

  constructor(spec: Fleet) {
    super();
    this.spec = spec;
  }
}

export class HostRecord extends Past {
  readonly host: Host;
  fleet: FleetRecord | undefined;
  /** True if a commit has moved the host, and no rollout of its new fleet has succeeded since. */
  isMoving = false;
  /** True if the host was in another fleet or already configured, or joined a site whose hosts were being moved. */
  hasMovedIn = false;
  /** True after an abort: the host must keep the state that it runs. */
  isKept = false;
  /** True if a rollout has succeeded, and no rollout has reached the host since. A later abort does not withhold that fix. */
  awaitsFix = false;
  /** True if a rollback or revert is returning the host to its good state. No window or freeze delays that. */
  isReturning = false;
  /** True if a rollback requires the host to return to its good state, and no later change has reached the host. */
  mustReturn = false;
  /** Set if the host's last attempt failed. `goal` is the state that it tried to reach in the rollout `of`. */
  failure: { goal: Partial<State>; of: { fleet: string; n: number }; isReturn: boolean } | undefined;
  /** How many good states the host had when it became a target of each rollout. */
  readonly targetedAt = new Map<Rollout, number>();
  /** Rollbacks that had not yet restored the host when a newer change reached it. They still count the host. */
  readonly overtaken = new Set<Rollout>();
  /** The previous good state, if a rollout succeeded in this turn. Catch-up may have offered it earlier in the turn. */
  justReplaced: State | undefined;
  /** The values that rollbacks have undone since its last good state. */
  undone: { parts: Part[]; by: Rollout }[] = [];

  constructor(host: Host) {
    super();
    this.host = host;
  }

  /** The parts of an unfinished or rolled-back change that the host runs. Empty if the host is merely outdated. */
  get change(): Partial<State> {
    const { version, config } = differenceOf(this.host, this.good);
    const isGoodSince = (at: number): boolean => this.goodStates.slice(at).every((one) => isSameState(one, this.good));
    const isChange = (sent: Partial<State>): boolean =>
      !this.goodStates.some((state) => isPartOf(sent, state)) ||
      [...this.reachedAt].some(([{ commit }, at]) => isGoodSince(at) && isPartOf(sent, stateOf(commit))) ||
      this.undone.some(({ parts }) => parts.some((part) => carries(sent, part)));
    return {
      ...(version !== undefined && isChange({ version }) && { version }),
      ...(config && this.good.config && isChange({ config }) && { config }),
    };
  }

  /** The host's good state. If that has no configuration yet, the configuration in Git is used. */
  get dueState(): State {
    const { version, config } = this.good;
    return { version, config: config ?? (this.fleet === undefined ? null : stateOf(this.fleet.spec).config) };
  }

  /**
   * True if the host's last attempt to reach `dueState` failed, so that it needs an operator's retry. A different or
   * renamed fleet may try once more, unless the failed attempt was a return to the good state.
   */
  get awaitsRetry(): boolean {
    const { failure } = this;
    if (failure === undefined || !(failure.isReturn || failure.of.fleet === this.fleet?.spec.fleet)) return false;
    return isPartOf(failure.goal, this.dueState);
  }

  get isChanged(): boolean {
    return Object.keys(this.change).length > 0;
  }

  /** The state that the host will run once it has applied its unanswered offer. */
  get next(): State {
    const { version = this.host.version, config = this.host.config } = this.host.unanswered ?? {};
    return { version, config };
  }

  /** False if a later commit moved the host into this fleet, and the rollout of that commit is still queued. */
  isCoveredBy({ receivers, git, commit }: Rollout): boolean {
    return !this.isMoving || receivers.has(this.host) || fleetOf(git, this.host) === commit;
  }

  override stop(of: Rollout, kind: StopKind, why: string): void {
    if (this.isCoveredBy(of) || of.fleet !== this.fleet) super.stop(of, kind, why);
    else super.stop(of, kind, why, of.fleet.goodBefore(of));
  }

  prove(...goods: Good[]): void {
    const before = this.good;
    this.goods = [...this.goods, ...goods];
    this.isReturning &&= isSameState(before, this.good);
    this.isMoving = false;
    this.isKept = false;
    this.awaitsFix = true;
    this.mustReturn = false;
    this.undone = [];
  }
}
