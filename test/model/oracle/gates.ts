/** Guarantees 4 and 6: what must have happened in a rollout before a host of a later wave receives its change. */
import { MINUTE_MS } from "../support/clock.ts";
import type { Host, Receipt } from "../support/hosts.ts";
import type { Wave } from "../support/repository.ts";
import { isOpen, nameOf } from "../support/screen.ts";
import type { Event, World } from "../support/world.ts";
import type { Context } from "./context.ts";
import type { History } from "./history.ts";
import type { Rollout } from "./records.ts";
import { carries, isSameState, partsOf, stateOf, type Part } from "./state.ts";
import { Violation } from "./violation.ts";

type Progress = {
  receivers: Set<Host>;
  approvers: Set<string>;
  /**
   * `approved` has the waves that an operator approved. `proven` has those that ended with a healthy updated host, or
   * whose missing evidence an operator overrode.
   */
  approved: Set<number>;
  proven: Set<number>;
  /** By wave index, the time at which the wave's first host applied the change. */
  appliedMs: Map<number, number>;
  members: Map<number, Set<string>>;
  /** Hosts that were unhealthy when they got their latest offer. */
  unhealthy: Set<string>;
};

const APPROVERS = { none: 0, required: 1, two_person: 2 };
const bakeMs = (wave: Wave | undefined): number => Number.parseInt(wave?.bake ?? "0") * MINUTE_MS;

export class Gates {
  readonly #progress = new Map<Rollout, Progress>();
  /** Bakes that a newer commit interrupted. */
  #unfinished: { parts: Part[]; untilMs: number; of: Rollout }[] = [];
  readonly #world: World;

  readonly #history: History;
  readonly #reached: Set<string>;

  constructor({ world, history, reached }: Context) {
    this.#world = world;
    this.#history = history;
    this.#reached = reached;
  }

  note(event: Event): void {
    if (event.is === "commit") this.#noteBakes();
    if (event.is === "screen") for (const rollout of this.#history.rollouts) this.#noteWaves(rollout);
    if (event.is === "control") this.#noteControl(event);
    if (event.is !== "answer" || event.isRefused || event.receipt.offer.direction !== "forward") return;
    const rollout = this.#history.find(event.receipt.offer);
    if (rollout === undefined) return;
    const { appliedMs } = this.#of(rollout);
    const k = waveOf(rollout, event.receipt.host);
    if (!appliedMs.has(k)) appliedMs.set(k, this.#world.clock.ms());
  }

  /** Called when a host starts to receive this rollout's change. Throws if a gate was skipped. */
  check(rollout: Rollout, receipt: Receipt): void {
    const { receivers, approvers, approved } = this.#of(rollout);
    const { waves } = rollout.commit.policy;
    const { host } = receipt;
    const k = waveOf(rollout, host);
    const where = `${host.name} in wave ${k + 1} of ${nameOf(rollout.shown)}`;
    receivers.add(host);
    this.#of(rollout).unhealthy[host.isHealthy ? "delete" : "add"](host.name);
    const { upTo = "100%" } = waves[k] ?? {};
    const count = this.#hostsOf(rollout).filter((one) => receivers.has(one) && waveOf(rollout, one) <= k).length;
    if (typeof upTo === "number" && count > upTo) throw new Violation(6, "a wave took too many hosts", where);
    const needed = Math.max(0, ...waves.slice(0, k + 1).map(({ approval }) => APPROVERS[approval ?? "none"]));
    if (approvers.size < needed || (waves[k]?.approval !== undefined && !approved.has(k)))
      throw new Violation(6, "an approval was skipped", `${where}, after ${approvers.size} of ${needed} approvals`);
    if (waves.slice(0, k).some((wave, j) => wave.approval !== undefined && this.#membersOf(rollout, j).size === 0))
      this.#reached.add("an empty wave passed its approval on");
    this.#checkEarlierWaves(rollout, k, where);
    for (const { parts, untilMs, of } of this.#unfinished) {
      const spreads = parts.some((part) => carries(receipt, part) && !carries(host, part));
      // A bake no longer applies once its hosts have left the fleet. The successor then starts with its own canary.
      if (of.fleet !== rollout.fleet || !this.#hostsOf(of).some((one) => this.#of(of).receivers.has(one))) continue;
      // The hosts of that bake may receive the change again, after a rollback.
      if (spreads && !this.#of(of).receivers.has(host) && of !== rollout && this.#world.clock.ms() < untilMs)
        throw new Violation(6, "a successor cut a bake short", `${where}, while ${nameOf(of.shown)} would still bake`);
    }
  }

  #checkEarlierWaves(rollout: Rollout, k: number, where: string): void {
    const { proven, appliedMs } = this.#of(rollout);
    let inheritedMs = 0;
    for (let j = 0; j < k; j += 1) {
      inheritedMs = Math.max(inheritedMs, bakeMs(rollout.commit.policy.waves[j]));
      if (this.#membersOf(rollout, j).size === 0) continue;
      if (!proven.has(j)) throw new Violation(4, "progress without evidence", `${where}, after wave ${j + 1}`);
      if (this.#world.clock.ms() < (appliedMs.get(j) ?? 0) + inheritedMs)
        throw new Violation(6, "a bake was skipped", `${where}, during the bake after wave ${j + 1}`);
      inheritedMs = 0;
    }
  }

  #noteWaves(rollout: Rollout): void {
    const { shown } = rollout;
    const { members, proven } = this.#of(rollout);
    for (const { host, wave } of shown.targets)
      if (wave !== null) members.set(wave, this.#membersOf(rollout, wave).add(host));
    for (const [k, { state }] of shown.waves.entries()) {
      // A retry shows a wave as skipped when its hosts are updated already.
      if ((state === "ended" || state === "skipped") && this.#hasEvidence(rollout, k)) proven.add(k);
    }
    if (shown.state === "succeeded" && !rollout.isRevert)
      this.#checkEarlierWaves(rollout, shown.waves.length, `${nameOf(shown)} succeeded`);
  }

  #noteControl({ control, rollout: shown, by }: Extract<Event, { is: "control" }>): void {
    const rollout = this.#history.find(shown);
    if (rollout === undefined) return;
    const { approvers, approved, proven, members } = this.#of(rollout);
    if (control === "approve") {
      approvers.add(by);
      approved.add(shown.waves.findIndex(({ state }) => state === "waiting_approval"));
    }
    if (control === "retry" && shown.ending !== null) {
      if (approvers.size > 0) this.#reached.add("a retry followed an approval");
      approved.clear();
      if (shown.ending === "rollback") return void this.#progress.delete(rollout);
    }
    if (control !== "resume" && control !== "retry") return;
    // A resume overrides only a wave that has nothing left to do.
    for (const k of members.keys()) {
      const isOver = shown.waves[k]?.state === "ended" || Object.keys(shown.holds).some((hold) => hold !== "operator");
      if (isOver && !proven.has(k)) this.#reached.add("a user overrode missing evidence");
      if (isOver) proven.add(k);
    }
  }

  #noteBakes(): void {
    for (const of of this.#history.rollouts.filter(({ shown }) => isOpen(shown) && shown.ending === null)) {
      const until = of.shown.waves.find(({ state }) => state === "baking")?.bakeUntil ?? null;
      // After an override a wave may bake although no host has the change. Nothing is being observed then.
      if (until === null || !this.#world.hosts.some((host) => this.#of(of).receivers.has(host))) continue;
      this.#reached.add("a commit came during a bake");
      // The bake of the last wave holds back no host: one that joins then is updated at once.
      if (of.shown.waves.at(-1)?.state === "baking") continue;
      this.#unfinished.push({ parts: partsOf(stateOf(of.commit), of.fleet.good), untilMs: Date.parse(until), of });
    }
    // A part that Git no longer has needs no bake. If a later commit adds it again, it starts over with a canary.
    for (const bake of this.#unfinished)
      bake.parts = bake.parts.filter((part) => carries(stateOf(bake.of.fleet.spec), part));
  }

  #hasEvidence(rollout: Rollout, k: number): boolean {
    const desired = stateOf(rollout.commit);
    // A rollout of a version leaves first configurations to catch-up, which may bring that of a queued commit.
    const isVersionOnly = (host: Host): boolean => {
      const sent = this.#world.receipts.filter((one) => one.host === host && this.#history.find(one.offer) === rollout);
      return sent.length > 0 && sent.every(({ config }) => config === undefined);
    };
    const runsIt = (host: Host): boolean =>
      isSameState(host.config === null || isVersionOnly(host) ? { ...host, config: desired.config } : host, desired);
    const members = this.#world.hosts.filter(({ name }) => this.#membersOf(rollout, k).has(name));
    if (members.some((host) => host.isConnected && host.isHealthy && runsIt(host))) return true;
    // If a wave reached only hosts that were already unhealthy, the evidence of an earlier wave counts for it.
    const { receivers, unhealthy, proven } = this.#of(rollout);
    const tried = members.filter((host) => receivers.has(host));
    return tried.length > 0 && tried.every(({ name }) => unhealthy.has(name)) && [...proven].some((j) => j < k);
  }

  #hostsOf({ fleet }: Rollout): Host[] {
    return this.#world.hostsOf(fleet.spec.fleet);
  }

  #membersOf(rollout: Rollout, k: number): Set<string> {
    return this.#of(rollout).members.get(k) ?? new Set();
  }

  #of(rollout: Rollout): Progress {
    const progress = this.#progress.get(rollout) ?? {
      receivers: new Set(),
      approvers: new Set(),
      approved: new Set(),
      proven: new Set(),
      appliedMs: new Map(),
      members: new Map(),
      unhealthy: new Set(),
    };
    this.#progress.set(rollout, progress);
    return progress;
  }
}

const waveOf = ({ shown }: Rollout, host: Host): number =>
  shown.targets.find((target) => target.host === host.name)?.wave ?? 0;
