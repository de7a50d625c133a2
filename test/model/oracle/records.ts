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
  /** The commits since the last known good state before it. */
  commits: Git[];
  commit: Fleet;
  fleet: FleetRecord;
  isRevert: boolean;
  /** By the rollback of an older rollout. */
  isUndone?: boolean;
  /** The hosts that it has sent its change to. */
  receivers: Set<Host>;
  /** Where its rollback must return each host that has not arrived there yet. */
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

  /** The first configuration completes the states that had none. */
  complete(config: Config | null): void {
    if (this.good.config !== null) return;
    const completed = (state: State): State => ({ ...state, config: state.config ?? config });
    this.baseline = completed(this.baseline);
    this.goods = this.goods.map((one) => ({ ...one, state: completed(one.state) }));
  }

  /** A user stops each setting, and the server only their combination. */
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
  /** A user's pause, which passes to every successor but a revert. An abort or a rollback ends it. */
  isPaused = false;
  catchUp: "free" | "paused" | "aborted" = "free";
  /** The commit of its last known good state, and all later ones. */
  commits: Git[] = [];
  /** What Git last gave it while it had no host. */
  unproven: State | undefined;
  /** As Git has it now, or had it last. */
  spec: Fleet;

  constructor(spec: Fleet) {
    super();
    this.spec = spec;
  }
}

export class HostRecord extends Past {
  readonly host: Host;
  fleet: FleetRecord | undefined;
  /** A commit has moved it, and no rollout of its new fleet has succeeded since. */
  isMoving = false;
  /** It came from elsewhere, or joined a site whose hosts were being moved. */
  hasMovedIn = false;
  /** After an abort, it must keep what it runs. */
  isKept = false;
  /** A rollback or revert has asked for its good state, so no window or freeze delays its return. */
  isReturning = false;
  /** A rollback has asked for its good state, and no later change has reached it. */
  mustReturn = false;
  /** Its last attempt has failed at this goal, in the rollout `of`. */
  failure: { goal: Partial<State>; of: { fleet: string; n: number }; isReturn: boolean } | undefined;
  /** How many good states it had when it became a target of each rollout. */
  readonly targetedAt = new Map<Rollout, number>();
  /** Rollbacks that had not returned it when a newer change reached it. They still count it. */
  readonly overtaken = new Set<Rollout>();
  /** Its good state until a rollout succeeded in this turn. Catch-up may have opened an offer earlier in the turn. */
  justReplaced: State | undefined;
  /** The values that rollbacks have undone since its last good state. */
  undone: { parts: Part[]; by: Rollout }[] = [];

  constructor(host: Host) {
    super();
    this.host = host;
  }

  /** What it runs of a change that is unfinished or was rolled back. A host that is only behind has none. */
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

  /** Its good state, with the configuration of Git while it has no good one. */
  get dueState(): State {
    const { version, config } = this.good;
    return { version, config: config ?? (this.fleet === undefined ? null : stateOf(this.fleet.spec).config) };
  }

  /** It has just failed on its way to that state. Another fleet, also by name only, tries once more. */
  get awaitsRetry(): boolean {
    const { failure } = this;
    if (failure === undefined || !(failure.isReturn || failure.of.fleet === this.fleet?.spec.fleet)) return false;
    return isPartOf(failure.goal, this.dueState);
  }

  get isChanged(): boolean {
    return Object.keys(this.change).length > 0;
  }

  /** What it runs once it has answered the offer in flight. */
  get next(): State {
    const { version = this.host.version, config = this.host.config } = this.host.unanswered ?? {};
    return { version, config };
  }

  /** False: a later commit has moved the host here, and its rollout is queued. */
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
    this.mustReturn = false;
    this.undone = [];
  }
}
