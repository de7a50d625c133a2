/** Checks that each message to a host is allowed, by that host's own good state, stops and freezes. */
import { acceptsVersion, type Host, type Receipt } from "../support/hosts.ts";
import { configText, isInWindow, isSameConfig, type Fleet } from "../support/repository.ts";
import { isHeld, isInFlight, isOpen, nameOf } from "../support/screen.ts";
import type { Event } from "../support/world.ts";
import type { Context } from "./context.ts";
import type { HostRecord, Rollout } from "./records.ts";
import { differenceOf, isPartOf, isSameState, stateOf, stateText, type State } from "./state.ts";
import { Violation } from "./violation.ts";

type Gate = { check(rollout: Rollout, receipt: Receipt): void };
/** `change`: what the message changes on its host. `what` describes it for a violation. */
type Message = { receipt: Receipt; record: HostRecord; change: Partial<State>; what: string; isRepeated?: boolean };

export class Messages {
  readonly #context: Context;
  readonly #gates: readonly Gate[];
  /** What the host ran when an attempt began, and the first message of the attempt. */
  readonly #attempts = new Map<string, { before: State; first: Receipt }>();
  /** Unanswered offers of a first configuration that no host has run yet. */
  #trials: Receipt[] = [];
  /** The open rollouts on which a user has run `skip-window`. */
  readonly #skipsWindow = new Set<string>();

  constructor(context: Context, gates: readonly Gate[]) {
    this.#context = context;
    this.#gates = gates;
  }

  note(event: Event): void {
    if (event.is === "receipt") this.#check(event.receipt);
    if (event.is === "answer") this.#trials = this.#trials.filter(({ host }) => host !== event.receipt.host);
    if (event.is === "control" && event.control === "skip-window") this.#skipsWindow.add(nameOf(event.rollout));
    if (event.is !== "screen") return;
    for (const one of event.rollouts) if (!isOpen(one)) this.#skipsWindow.delete(nameOf(one));
    const inFlight = event.rollouts.flatMap(({ n, targets }) => (n === 0 ? targets.filter(isInFlight) : []));
    this.#trials = this.#trials.filter(({ host }) => inFlight.some((one) => one.host === host.name));
  }

  #check(receipt: Receipt): void {
    const { members, world, reached } = this.#context;
    const { host, offer } = receipt;
    const record = members.of(host);
    const key = `${nameOf(offer)}/${host.name}/${offer.attempt}`;
    const attempt = this.#attempts.get(key) ?? {
      before: { version: host.version, config: host.config },
      first: receipt,
    };
    if (offer.attempt !== null) this.#attempts.set(key, attempt);
    if (offer.direction === "resync" && record.stops.length > 0) reached.add("a resync followed a stop");
    if (isPartOf(receipt, host)) return;
    const change = differenceOf(receipt, host);
    const what = `${host.name} (${stateText(host)}; good: ${stateText(record.good)}) received ${stateText(change)} from ${nameOf(offer)}`;
    const message = { receipt, record, change, what };
    if (offer.direction === "take_back" || offer.direction === "withdraw") {
      if (isPartOf(change, attempt.before) || this.#isGood(message)) return;
      throw new Violation(2, "a failed host was not returned to what it ran", what);
    }
    // A host that has begun a change of both version and configuration may always get the second part.
    if ((attempt.first.version === undefined) !== (receipt.version === undefined)) return;
    if (world.revoked.has(change.version ?? "")) throw new Violation("revocation", "a revoked release was sent", what);
    const stop = this.#isGood(message) ? undefined : record.stopOf(change);
    if (stop !== undefined) throw new Violation(1, "a stopped change spread", `${what}; ${stop.why}`);
    const isRepeated = attempt.first !== receipt && isSameConfig(attempt.first.config ?? null, receipt.config ?? null);
    if (offer.direction === "resync") this.#checkResync(message);
    else if (offer.n === 0) this.#checkCatchUp({ ...message, isRepeated });
    else this.#checkRollout(message);
  }

  /**
   * Whether the message sends a last known good state. An earlier good version that the host has run also counts,
   * because a host that never ran the current good version returns to that one first.
   */
  #isGood({ receipt, record, change }: Message): boolean {
    const { host, good, goodStates, justReplaced = good } = record;
    if (isPartOf(change, good) || (receipt.offer.n === 0 && isPartOf(change, justReplaced))) return true;
    if (record.change.version === undefined || change.version === undefined) return false;
    const { version, ...rest } = change;
    const wasGood = (sent: Partial<State>): boolean => goodStates.some((state) => isPartOf(sent, state));
    return host.hasRun.has(version) && wasGood({ version }) && wasGood(rest);
  }

  #checkResync(message: Message): void {
    const { receipt, record, change, what } = message;
    const { world, members } = this.#context;
    const { host } = receipt;
    const wasSent = world.receipts.some(
      (one) => one !== receipt && one.host === host && isSameConfig(one.config ?? null, change.config ?? null),
    );
    if (!wasSent && !this.#isGood(message)) throw new Violation(6, "a resync was ahead of its rollout", what);
    if (members.isFrozen(host) && host.config !== null && !(record.isChanged && this.#isGood(message)))
      throw new Violation("freeze", "a resync changed a frozen host", what);
  }

  #checkCatchUp(message: Message): void {
    const { receipt, record, change, what } = message;
    const { world, reached } = this.#context;
    const { host, fleet } = record;
    const holds = world.catchUpOf(receipt.offer.fleet)?.holds ?? {};
    if (fleet?.catchUp === "paused") throw new Violation(1, "a paused catch-up sent", what);
    // Sending only a first configuration does not count as a retry of a failed attempt that included a version.
    const isOther = host.config === null && change.version === undefined && record.failure?.goal.version !== undefined;
    if (record.awaitsRetry && !record.isChanged && !isOther)
      throw new Violation(1, "a failed host was tried again unasked", what);
    if ((host.config === null || record.good.config === null) && change.version === undefined)
      return this.#checkFirstConfig(message);
    if (!this.#isGood(message))
      throw new Violation(6, "catch-up sent a state that is not the host's last known good one", what);
    const isReturn = Object.keys(record.change).some((part) => part in change);
    if (isReturn && record.isKept) throw new Violation(2, "catch-up undid an abort", what);
    reached.add(isReturn ? "catch-up returned a host" : "a host caught up");
    if (isReturn && record.isReturning) return;
    if (fleet === undefined) throw new Violation(6, "a host without a fleet was changed", what);
    if (holds.threshold && host.config !== null) throw new Violation(1, "a stopped catch-up sent", what);
    this.#checkTime(host, fleet.spec, "catch-up", what);
  }

  #checkFirstConfig(message: Message): void {
    const { receipt, record, what } = message;
    const { world, members, reached } = this.#context;
    const { host, config = null } = receipt;
    // An unanswered offer is sent again after a reconnect. Its first message was checked, and the host may have applied it.
    if (record.good.config !== null && !this.#isGood(message) && message.isRepeated !== true)
      throw new Violation(3, "a new host did not get what the unchanged hosts run", what);
    if (record.good.config === null && !isSameConfig(config, record.fleet?.spec ?? null))
      throw new Violation(3, "a new host got an outdated configuration", what);
    if (host.isAdopted === true && host.config === null && record.fleet !== undefined)
      this.#checkTime(host, record.fleet.spec, "a first configuration for a host with traffic", what);
    if (
      record.fleet !== undefined &&
      record.fleet.unproven !== undefined &&
      !isSameState(record.good, record.fleet.unproven)
    )
      reached.add("a new host got the state from before an unproven commit");
    if (record.stops.length > 0) reached.add("a host joined after a stop");
    if (members.isFrozen(host)) reached.add("a first configuration passed a freeze");
    if (world.everyHost.some(({ hasRun }) => hasRun.has(configText(config)))) return;
    const other = this.#trials.find(
      (one) => one.host !== host && one.offer.fleet === receipt.offer.fleet && isSameConfig(one.config ?? null, config),
    );
    if (other !== undefined)
      throw new Violation(3, "an untried configuration went to two hosts", `${what}, and so did ${other.host.name}`);
    this.#trials.push(receipt);
  }

  #checkRollout(message: Message): void {
    const { receipt, record, what } = message;
    const { history, members, reached } = this.#context;
    const rollout = history.find(receipt.offer);
    if (rollout === undefined || !isOpen(rollout.shown) || rollout.shown.state === "paused")
      throw new Violation(1, "a stopped rollout sent", what);
    if (receipt.offer.direction === "forward") return this.#checkForward(rollout, message);
    if (!this.#isGood(message))
      throw new Violation(2, "a rollback sent a state that is not the host's last known good one", what);
    // A host that has not answered its first configuration may have applied it.
    const mayBeChanged = record.isChanged || (record.host.config === null && record.next.config !== null);
    if (!mayBeChanged || record.undone.length === 0)
      throw new Violation(2, "a rollback moved a host without the change", what);
    reached.add("a host was rolled back");
    if (members.isFrozen(record.host)) reached.add("a rollback passed a freeze");
    if (history.newestOf(rollout.fleet) !== rollout) reached.add("a rollback ran behind a newer rollout");
    if (record.fleet?.spec.fleet !== rollout.shown.fleet) reached.add("a rollback followed a host to another fleet");
    if (!isSameState(record.good, rollout.fleet.good)) reached.add("a move was rolled back");
  }

  #checkForward(rollout: Rollout, message: Message): void {
    const { receipt, record, change, what } = message;
    const { world, reached } = this.#context;
    const { host, good } = record;
    const desired = stateOf(rollout.commit);
    const isReturn = record.isChanged && this.#isGood(message);
    if (isHeld(rollout.shown) || rollout.shown.ending !== null) throw new Violation(1, "a stopped rollout sent", what);
    if (record.fleet !== rollout.fleet) throw new Violation(6, "a rollout changed a host of another fleet", what);
    if (!isPartOf(change, desired) && !isReturn)
      throw new Violation(1, "a rollout sent something other than its commit", what);
    if (rollout.fleet.isPaused) throw new Violation(1, "a pause was lost", what);
    if (rollout.isRevert || (isReturn && isSameState(good, desired))) return;
    if (!isPartOf(change, desired)) reached.add("a host returned before its fix");
    const canReturn = host.previousVersion === good.version && !world.revoked.has(good.version);
    const after = { ...host, version: change.version ?? "", previousVersion: host.version };
    if (
      change.version !== undefined &&
      record.change.version !== undefined &&
      canReturn &&
      !acceptsVersion(after, good.version)
    )
      throw new Violation(12, "a fix made the good version unreachable", what);
    // Windows are those that Git has now, not those of the rollout's commit.
    this.#checkTime(host, rollout.fleet.spec, "a rollout", what, this.#skipsWindow.has(nameOf(rollout.shown)));
    for (const gate of this.#gates) gate.check(rollout, receipt);
  }

  #checkTime(host: Host, { policy }: Fleet, sender: string, what: string, skipsWindow = false): void {
    const { members, world } = this.#context;
    if (members.isFrozen(host)) throw new Violation("freeze", `${sender} sent during a freeze`, what);
    if (policy.hasWindow === true && !skipsWindow && !isInWindow(world.clock.ms()))
      throw new Violation("window", `${sender} sent outside its window`, what);
  }
}
