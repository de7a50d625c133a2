/** A host is not sent the state that it has just failed at, until a retry or a move. Any other state reaches it as usual. */
import { isInFlight, isOpen, nameOf, type ShownRollout, type ShownTarget } from "../support/screen.ts";
import type { Event } from "../support/world.ts";
import type { Context } from "./context.ts";
import type { HostRecord } from "./records.ts";
import { differenceOf, stateOf, type State } from "./state.ts";

const keyOf = (rollout: { fleet: string; n: number }, host: string, attempt: number | null): string =>
  `${nameOf(rollout)}/${host}/${attempt}`;

/** Keeps `HostRecord.failure` up to date. */
export class Failures {
  readonly #context: Context;
  /** By attempt key, the parts of the host's state that the attempt is meant to change. */
  readonly #goals = new Map<string, Partial<State>>();
  readonly #ended = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
  }

  note(event: Event): void {
    const { members } = this.#context;
    if (event.is === "control" && event.control === "retry")
      for (const one of members.hosts)
        if (one.failure && nameOf(one.failure.of) === nameOf(event.rollout)) one.failure = undefined;
    if (event.is !== "screen") return;
    for (const rollout of event.rollouts)
      for (const target of rollout.targets) {
        const record = members.hosts.find(({ host }) => host.name === target.host);
        if (record !== undefined && target.phase !== "pending") this.#noteAttempt(rollout, target, record);
      }
  }

  #noteAttempt(rollout: ShownRollout, target: ShownTarget, record: HostRecord): void {
    const key = keyOf(rollout, target.host, target.attempt);
    if (this.#ended.has(key)) return;
    const goal = this.#goals.get(key) ?? differenceOf(this.#goalOf(rollout, target, record), record.host);
    this.#goals.set(key, goal);
    if (isInFlight(target)) return;
    this.#ended.add(key);
    // A refused downgrade is no fault of the host.
    const hasFailed = ["failed", "rolled_back"].includes(target.phase) && target.failureClass !== "policy_refused";
    record.failure = hasFailed ? { goal, of: rollout, isReturn: target.direction === "back" } : undefined;
  }

  #goalOf(shown: ShownRollout, { direction }: ShownTarget, record: HostRecord): Partial<State> {
    const { history } = this.#context;
    const rollout = history.find(shown);
    if (rollout !== undefined) return direction === "back" ? record.dueState : stateOf(rollout.commit);
    // While a rollout runs, a new host gets only its first configuration, without a version.
    const newest = history.newestOf(record.fleet);
    const isRollingOut =
      newest !== undefined && isOpen(newest.shown) && newest.shown.ending === null && !newest.isRevert;
    return record.host.config === null && isRollingOut ? { config: record.dueState.config } : record.dueState;
  }
}
