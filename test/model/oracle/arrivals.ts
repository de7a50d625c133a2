/**
 * At each `rest` event, checks that hosts have received the first configurations, rollbacks, reverts and catch-ups due
 * to them, and that `notRolledBack` is correct.
 */
import { MINUTE_MS } from "../support/clock.ts";
import { acceptsVersion } from "../support/hosts.ts";
import { configText, isInWindow } from "../support/repository.ts";
import { isHeld, isInFlight, nameOf } from "../support/screen.ts";
import type { Event } from "../support/world.ts";
import type { Context } from "./context.ts";
import type { FleetRecord, HostRecord, Rollout } from "./records.ts";
import { carries, isSameState, stateOf, stateText } from "./state.ts";
import { Violation } from "./violation.ts";

const BASELINE_MS = 2 * MINUTE_MS;
const textOf = ({ host, good }: HostRecord): string => `${host.name} runs ${stateText(host)}, not ${stateText(good)}`;

export class Arrivals {
  readonly #context: Context;
  /** Hosts whose desired state differed from their last known good state at the last `rest` event. */
  #changing: HostRecord[] = [];
  #reverting: HostRecord[] = [];

  constructor(context: Context) {
    this.#context = context;
  }

  note(event: Event): void {
    const { members, history, world } = this.#context;
    if (event.is === "commit") this.#reverting = this.#changing.filter(({ fleet }) => fleet && history.isAtGood(fleet));
    if (event.is === "answer" && event.isRefused) this.#reverting = [];
    if (event.is !== "rest") return;
    const inFlight = new Set(
      world.rollouts.flatMap(({ targets }) => targets.filter(isInFlight).map(({ host }) => host)),
    );
    const able = members.hosts.filter(
      ({ host, awaitsRetry }) => host.isConnected && !awaitsRetry && !inFlight.has(host.name),
    );
    for (const record of able) this.#checkNewHost(record);
    if (inFlight.size === 0) {
      for (const record of able) this.#checkReturned(record);
      for (const record of able) this.#checkCaughtUp(record);
      for (const rollout of history.rollouts) this.#checkCount(rollout, event.notRolledBack.get(nameOf(rollout.shown)));
    }
    this.#changing = members.hosts.filter(({ fleet, good }) => fleet && !isSameState(good, stateOf(fleet.spec)));
    this.#reverting = [];
  }

  #checkNewHost(record: HostRecord): void {
    const { world, members } = this.#context;
    const { host, fleet, good } = record;
    if (host.config !== null || fleet?.catchUp !== "free" || world.catchUpOf(fleet.spec.fleet)?.holds.operator) return;
    if (host.isAdopted === true) return;
    // After a failed first configuration a host is no longer new, and waits for its wave.
    if (world.receipts.some((one) => one.host === host && one.config === null)) return;
    const others = members.hostsOf(fleet);
    if (good.config === null) {
      const hasFirstGone = world.receipts.some(
        (one) => members.fleet(one.offer.fleet) === fleet || others.includes(members.of(one.host)),
      );
      if (hasFirstGone || fleet.spec.follows !== undefined || fleet.isPaused || record.stops.length > 0) return;
    } else if (!world.everyHost.some(({ hasRun }) => hasRun.has(configText(good.config)))) return;
    throw new Violation(3, "a new host waits for its configuration", host.name);
  }

  #checkReturned(record: HostRecord): void {
    const { world, history, reached } = this.#context;
    const { host, good, change, fleet } = record;
    const mayReturn = acceptsVersion(host, good.version) && !world.revoked.has(good.version);
    const isDue = change.config !== undefined || (change.version !== undefined && mayReturn);
    const isRollbackPaused = history.rollouts.some(
      ({ shown }) => shown.ending === "rollback" && shown.state === "paused",
    );
    if (this.#reverting.includes(record) && !isRollbackPaused && mayReturn) {
      if (isDue) throw new Violation(7, "a revert waits", textOf(record));
      if (history.newestOf(fleet)?.isRevert === true) reached.add("a revert brought hosts back");
    }
    const rollback = record.undone.at(-1)?.by.shown;
    if (!isDue || !record.mustReturn || rollback === undefined) return;
    const isWaiting = world.hosts.some(({ isConnected }) => !isConnected);
    if (
      rollback.state === "rolling_back" ? !isWaiting : rollback.state === "rolled_back" && fleet?.catchUp !== "paused"
    )
      throw new Violation(2, "a rollback left a host behind", textOf(record));
  }

  #checkCaughtUp(record: HostRecord): void {
    const { world, history } = this.#context;
    const { host, good, fleet } = record;
    if (fleet === undefined || !this.#mayCatchUp(fleet) || world.revoked.has(good.version) || !host.isHealthy) return;
    if (history.newestOf(fleet)?.shown.state !== "succeeded" || !history.isAtGood(fleet) || record.undone.length > 0)
      return;
    // A host that has just connected waits until it has a data flow baseline.
    if (fleet.spec.policy.dataFlow !== undefined && world.clock.ms() < host.connectedMs + BASELINE_MS) return;
    if (!isSameState(host, good) && host.version <= good.version)
      throw new Violation(4, "a host that is back was not updated", textOf(record));
  }

  #mayCatchUp({ spec, catchUp }: FleetRecord): boolean {
    const { world } = this.#context;
    const shown = world.catchUpOf(spec.fleet);
    const isWindowOpen = spec.policy.hasWindow !== true || isInWindow(world.clock.ms());
    return catchUp === "free" && !(shown && isHeld(shown)) && !world.isFrozen && isWindowOpen;
  }

  /**
   * `notRolledBack` must count every host that still runs a rolled-back value or got a newer change first, and no host
   * that was rolled back.
   */
  #checkCount(rollout: Rollout, count: number | undefined): void {
    const { members, reached } = this.#context;
    if (count === undefined) return;
    const left = members.hosts.filter(({ undone, change, mustReturn }) => {
      const last = undone.at(-1);
      return mustReturn && last?.by === rollout && last.parts.some((part) => carries(change, part));
    });
    const { returning } = rollout;
    for (const [record, good] of returning) {
      const isFollowed = record.mustReturn && record.undone.at(-1)?.by === rollout;
      const hasEarlier = rollout.fleet.baseline.config !== null;
      if (isFollowed && hasEarlier && isSameState(record.host, good)) returning.delete(record);
    }
    const details = `${nameOf(rollout.shown)} counts ${count}; ${left.map(textOf).join("; ")}`;
    const overtaken = members.hosts.filter((one) => one.overtaken.has(rollout));
    if (count < new Set([...left, ...overtaken]).size) throw new Violation(2, "notRolledBack misses a host", details);
    if (count > returning.size) throw new Violation(2, "notRolledBack counts a host that has returned", details);
    if (overtaken.length > 0) reached.add("a newer change overtook a rollback");
    if (count > 0) reached.add("a rollback was incomplete");
  }
}
