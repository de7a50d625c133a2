/**
 * Derives each host's last known good state and stops from commits, controls and the rollouts that users see (`screen`
 * events). Written from docs/guarantees.md and docs/guides/rollback.md; it shares no code with the engine.
 */
import type { Receipt } from "../support/hosts.ts";
import { isSameConfig, type Git } from "../support/repository.ts";
import { isOpen, nameOf, type ShownRollout } from "../support/screen.ts";
import type { Event } from "../support/world.ts";
import { FailedReturns } from "./failed-returns.ts";
import type { Membership } from "./membership.ts";
import type { FleetRecord, HostRecord, Rollout, StopKind } from "./records.ts";
import { carries, isPartOf, isSameState, partsOf, singleValues, stateOf } from "./state.ts";

export class History {
  readonly rollouts: Rollout[] = [];
  readonly #members: Membership;
  readonly #commits = new Map<string, Git>();
  /** Whether a user or the server caused the aborts and rollbacks in the next `screen` event. */
  #endedBy: StopKind = "automatic";

  readonly #returns = new FailedReturns();

  constructor(members: Membership) {
    this.#members = members;
  }

  find({ fleet, n }: { fleet: string; n: number }): Rollout | undefined {
    return this.rollouts.find(({ shown }) => shown.fleet === fleet && shown.n === n);
  }

  newestOf(fleet: FleetRecord | undefined): Rollout | undefined {
    return this.rollouts.findLast((one) => one.fleet === fleet);
  }

  /**
   * Whether `desired` equals the last known good state of every host in the fleet, or of the fleet if it has no hosts.
   */
  isAtGood(fleet: FleetRecord, desired = stateOf(fleet.spec)): boolean {
    const hosts = this.#members.hostsOf(fleet);
    return (hosts.length > 0 ? hosts : [fleet]).every(({ good }) => isSameState(good, desired));
  }

  note(event: Event): void {
    if (event.is === "commit") this.#noteCommit(event.id, event.git);
    if (event.is === "control") this.#noteControl(event);
    if (event.is === "screen") this.#noteScreen(event.rollouts);
    if (event.is === "receipt") this.#noteReceipt(event.receipt);
    if (event.is === "answer" && !event.isRefused) this.#noteApplied(event.receipt);
  }

  #noteReceipt(receipt: Receipt): void {
    const { host, offer } = receipt;
    const record = this.#members.of(host);
    const rollout = this.find(offer);
    if (rollout === undefined || offer.direction !== "forward") return;
    rollout.receivers.add(host);
    record.awaitsFix = false;
    if (record.indexOf(rollout) < 0) record.reachedAt.set(rollout, record.goods.length);
    const last = record.undone.at(-1);
    const isNewer = last?.by !== rollout && !isPartOf(receipt, record.good);
    if (record.mustReturn && isNewer && last?.parts.some((part) => carries(record.change, part)) === true)
      record.overtaken.add(last.by);
    record.mustReturn = false;
  }

  #noteCommit(id: string, git: Git): void {
    this.#commits.set(id, git);
    for (const fleet of this.#members.fleets) {
      if (this.isAtGood(fleet)) fleet.isPaused = false;
      if (this.#members.hostsOf(fleet).length === 0) fleet.unproven = stateOf(fleet.spec);
    }
    for (const one of this.#members.hosts)
      if (one.fleet && isSameState(one.good, stateOf(one.fleet.spec)))
        Object.assign(one, { isKept: false, isReturning: true });
  }

  /** The first configuration that a host runs completes the baseline, unless Git has replaced it in the meantime. */
  #noteApplied({ host, offer, config = null }: Receipt): void {
    const record = this.#members.of(host);
    const { fleet } = record;
    record.complete(config);
    if (offer.n > 0 || offer.direction !== "forward" || fleet === undefined || !isSameConfig(config, fleet.spec))
      return;
    for (const one of this.#pastsOf(fleet)) one.complete(config);
  }

  #noteControl({ control: sent, rollout: shown, by, reason }: Extract<Event, { is: "control" }>): void {
    const control = sent === "retry" && this.#returns.hasFailedIn(shown, this.#members.hosts) ? "rollback" : sent;
    const fleet = this.#members.fleet(shown.fleet);
    const rollout = this.find(shown);
    if (fleet === undefined) throw new Error(`a control was accepted by the unknown rollout ${nameOf(shown)}`);
    if (rollout === undefined) {
      if (control === "abort") fleet.catchUp = "aborted";
      else if (control === "retry" || fleet.catchUp !== "aborted")
        fleet.catchUp = control === "pause" ? "paused" : "free";
      return;
    }
    if (control === "abort" || control === "rollback") this.#endedBy = "user";
    if (control === "rollback") this.#undo(rollout);
    if (control === "pause" && shown.ending !== "rollback") {
      fleet.isPaused = true;
      this.#stop(rollout, "user", `paused by ${by}: ${reason}`);
    }
    // A retry makes a succeeded rollout unfinished again.
    if (control === "retry" && shown.state === "succeeded") for (const one of this.#pastsOf(fleet)) one.undo([rollout]);
    if (control === "retry" || (control === "resume" && shown.ending !== "rollback")) this.#lift(rollout);
  }

  #lift(rollout: Rollout): void {
    const { fleet, shown } = rollout;
    const desired = stateOf(rollout.commit);
    for (const one of this.#pastsOf(fleet)) one.stops = one.stops.filter(({ part }) => !carries(desired, part));
    for (const one of this.#members.hosts) one.undone = one.undone.filter(({ by }) => by !== rollout);
    for (const one of this.#members.hosts) one.overtaken.delete(rollout);
    for (const one of this.#members.hostsOf(fleet)) one.mustReturn = false;
    fleet.isPaused = false;
    rollout.shown = { ...shown, holds: {}, ending: shown.ending === "supersede" ? "supersede" : null };
  }

  #noteScreen(rollouts: readonly ShownRollout[]): void {
    for (const one of this.#members.hosts) one.justReplaced = undefined;
    for (const shown of rollouts.filter(({ n }) => n > 0)) this.#noteRollout(shown);
    this.#endedBy = "automatic";
    this.#returns.note(rollouts);
    for (const fleet of this.#members.fleets) this.#noteChangeWithoutRollout(fleet);
  }

  #noteChangeWithoutRollout(fleet: FleetRecord): void {
    const desired = stateOf(fleet.spec);
    const hosts = this.#members.hostsOf(fleet);
    const pasts = this.#pastsOf(fleet);
    if (this.rollouts.some((one) => one.fleet === fleet && isOpen(one.shown))) return;
    const isAtGood = pasts.every(({ good }) => isSameState(good, desired));
    if (isAtGood && hosts.length > 0) fleet.commits = fleet.commits.slice(-1);
    if (isAtGood || pasts.some((one) => one.stopOf(desired))) return;
    // The change was stopped, or its successor under a new name is planned one turn later.
    const last = this.newestOf(fleet);
    if (last && last.shown.state !== "succeeded" && isSameState(stateOf(last.commit), desired)) return;
    const hasIt = ({ host }: HostRecord): boolean => partsOf(desired, host).length === 0;
    if (hosts.every(hasIt) && (hosts.length === 0 || hosts.some(({ host }) => host.config !== null)))
      this.#prove(fleet);
  }

  #noteRollout(shown: ShownRollout): void {
    const rollout = this.find(shown) ?? this.#firstSight(shown);
    const before = rollout.shown;
    const name = nameOf(shown);
    rollout.shown = shown;
    for (const one of this.#members.hosts)
      if (!one.targetedAt.has(rollout) && shown.targets.some(({ host }) => host === one.host.name))
        one.targetedAt.set(rollout, one.goods.length);
    if (shown.state === "succeeded" && rollout.fleet.indexOf(rollout) < 0 && before.state !== "succeeded")
      this.#prove(rollout.fleet, rollout);
    if (shown.ending === "rollback" && before.ending !== "rollback") this.#undo(rollout);
    if (shown.ending === "abort" && before.ending !== "abort") this.#noteAbort(rollout, before);
    // A hold for lack of evidence lifts when a host of the wave returns or recovers.
    for (const hold of ["no_evidence", "data_flow"] as const)
      if (before.holds[hold] && !shown.holds[hold] && shown.ending === null)
        for (const one of this.#pastsOf(rollout.fleet))
          one.stops = one.stops.filter(({ why }) => why !== `${hold} in ${name}`);
    for (const hold of ["threshold", "no_evidence", "data_flow"] as const)
      if (shown.holds[hold] && !before.holds[hold]) this.#stop(rollout, "automatic", `${hold} in ${name}`);
    // The server's own pause for offline hosts is not a stop, because it is no evidence against the change.
    const isPaused = ({ holds }: ShownRollout): boolean => (holds.operator?.by ?? "system") !== "system";
    if (isPaused(shown) && !isPaused(before) && shown.ending !== "rollback") this.#stop(rollout, "user", shown.reason);
    const hasFailedHost = shown.targets.some(({ phase }) => phase === "failed" || phase === "rolled_back");
    if (shown.state === "failed" && before.state !== "failed" && hasFailedHost)
      this.#stop(rollout, "automatic", `failure of ${name}`);
  }

  #noteAbort(rollout: Rollout, before: ShownRollout): void {
    this.#stop(rollout, this.#endedBy, `abort of ${nameOf(before)}`);
    rollout.fleet.isPaused = false;
    for (const one of this.#members.hosts) {
      const isReturning = one.undone.some(({ by }) => by !== rollout);
      const isDueFix = one.awaitsFix && one.isChanged && one.undone.length === 0;
      if (!isReturning && !isDueFix && (one.fleet === rollout.fleet || one.undone.length > 0)) one.isKept = true;
    }
  }

  #firstSight(shown: ShownRollout): Rollout {
    const git = this.#commits.get(shown.commit);
    const commit = git?.fleets.find((one) => one.fleet === shown.fleet);
    const fleet = this.#members.fleet(shown.fleet);
    if (!git || !commit || !fleet) throw new Error(`${nameOf(shown)} is for an unknown commit`);
    const hosts = this.#members.hostsOf(fleet);
    // A version can be reverted before any host has a configuration.
    const isVersionRevert =
      hosts.some(({ isChanged }) => isChanged) &&
      hosts.every(({ host, good }) => host.config === null && good.version === commit.version);
    const isRevert = isVersionRevert || this.isAtGood(fleet, stateOf(commit));
    // The reverted rollout can be paused after the commit, while its last hosts finish.
    if (isRevert) fleet.isPaused = false;
    const fresh = { ...shown, state: "preparing", ending: null, holds: {} } as const;
    const rollout: Rollout = {
      shown: fresh,
      git,
      commit,
      fleet,
      isRevert,
      commits: [...fleet.commits],
      receivers: new Set(),
      returning: new Map(),
    };
    this.rollouts.push(rollout);
    return rollout;
  }

  /** A rollback undoes the rollout and the newer ones of its fleet, on every host that has their change. */
  #undo(rollout: Rollout): void {
    const { fleet } = rollout;
    const all = this.rollouts.slice(this.rollouts.indexOf(rollout)).filter((one) => one.fleet === fleet);
    for (const later of all.slice(1)) later.isUndone = true;
    const why = `rollback of ${nameOf(rollout.shown)}`;
    const isUndone = ({ by }: { by?: Rollout | undefined }): boolean => by !== undefined && all.includes(by);
    const cut = (past: FleetRecord | HostRecord): void => {
      past.undo(all);
      for (const one of all) past.stop(one, this.#endedBy, why);
    };
    const ofFleet = all.flatMap((one) => partsOf(stateOf(one.commit), fleet.goodBefore(rollout)));
    for (const record of this.#members.hosts) {
      for (const one of all) record.overtaken.delete(one);
      // A former target is rolled back too, no matter which fleet gave it the change.
      for (const [one, at] of record.fleet === fleet ? [] : record.targetedAt)
        if (all.includes(one) && record.indexOf(one) < 0 && at <= record.goods.length) record.reachedAt.set(one, at);
      const own = all.filter((one) => record.indexOf(one) >= 0 || one.receivers.has(record.host));
      const parts = own.flatMap((one) => partsOf(stateOf(one.commit), record.goodBefore(one))).flatMap(singleValues);
      // A host that moved in by its own attribute and already runs the change counts as reached by it.
      if (record.fleet === fleet && !record.isMoving)
        parts.push(...ofFleet.filter((part) => carries(record.host, part)));
      if (record.fleet === fleet || parts.some((part) => carries(record.host, part) || carries(record.next, part))) {
        cut(record);
        rollout.returning.set(record, record.good);
        record.undone.push({ parts, by: rollout });
        Object.assign(record, { isKept: false, isReturning: true, mustReturn: true });
      } else {
        record.goods = record.goods.map((one) => (isUndone(one) ? { state: record.goodBefore(rollout) } : one));
        if (own.length > 0) for (const one of all) record.stop(one, this.#endedBy, why);
      }
    }
    for (const one of this.#members.fleets) if (one === fleet || one.goods.some(isUndone)) cut(one);
    fleet.isPaused = false;
    rollout.shown = { ...rollout.shown, ending: "rollback" };
  }

  #stop(rollout: Rollout, kind: StopKind, why: string): void {
    for (const one of this.#pastsOf(rollout.fleet)) one.stop(rollout, kind, why);
  }

  #prove(fleet: FleetRecord, by?: Rollout): void {
    const hosts = this.#members.hostsOf(fleet);
    // A state becomes last known good only if a host has run it. A fleet's first state is exempt, as it replaces none.
    const hasWitness =
      hosts.some(({ host }) => host.config !== null) ||
      by?.shown.targets.some(({ phase }) => phase === "succeeded") === true;
    if (fleet.good.config !== null && !hasWitness) return;
    const { version, config } = stateOf(by?.commit ?? fleet.spec);
    // A rollout of a version can succeed before any host has answered its first configuration.
    const isTried = fleet.good.config !== null || hosts.some(({ host }) => host.config !== null);
    const good = { state: { version, config: isTried ? config : null }, by };
    fleet.goods.push(good);
    fleet.commits = fleet.commits.slice(by === undefined ? -1 : fleet.commits.indexOf(by.git));
    fleet.isPaused = false;
    const isCovered = (one: HostRecord): boolean => by === undefined || one.isCoveredBy(by);
    for (const one of hosts.filter((host) => isCovered(host) && host.stopOf(good.state) === undefined)) {
      one.justReplaced = by && one.good;
      one.prove(good);
    }
  }

  #pastsOf(fleet: FleetRecord): (FleetRecord | HostRecord)[] {
    return [fleet, ...this.#members.hostsOf(fleet)];
  }
}
