/** The steps of a sequence. A step is plain data and does nothing where it does not apply, so any step can be left out. */
import type { ControlName } from "../../../src/domain/rollout/check-control.ts";
import { checkIgnored } from "../oracle/ignored-controls.ts";
import { withLateControls } from "../oracle/late-controls.ts";
import type { Oracle } from "../oracle/oracle.ts";
import { isSameState, stateOf, stateText } from "../oracle/state.ts";
import { Violation } from "../oracle/violation.ts";
import { Author, type Change, type Move } from "./commits.ts";
import type { Behavior, Host } from "./hosts.ts";
import { EDGE, fleetOf, INSTALLED, isInWindow, isLossy, withChange, type Fleet, type Policy } from "./repository.ts";
import { isHeld, isOpen, nameOf } from "./screen.ts";
import type { World } from "./world.ts";

export type HostEvent = "offline" | "online" | "regress" | "recover" | "delete" | "resync" | Behavior;
/** `older`: the rollout of the fleet before its newest, also under an earlier name. */
type Control = { do: ControlName; on?: "catch-up" | "older"; by?: string };
/** `isShared`: every fleet gets the change, as from a shared blueprint. */
type Commit = { do: "commit"; change: Change; policy?: Policy; isShared?: boolean };
/** `fleet` is a position in Git. Default: the first fleet. */
export type Step = { fleet?: number } & (
  | Commit
  | Control
  | { do: "two fleets"; isFollowing: boolean }
  | { do: "move"; move: Move; site: string }
  | { do: "label" | "attribute"; name: string; site: string }
  | { do: "roll back fleet"; to?: number }
  | { do: "revoke"; version: "desired" | "good" }
  | { do: "freeze" | "unfreeze"; scope: "fleet" | "all"; minutes?: number }
  | { do: "join"; behavior: Behavior; isCurrent: boolean; site: string; isAdopted?: boolean }
  | { do: "host"; name: string; event: HostEvent }
  | { do: "wait"; minutes: number }
  | { do: "enroll"; site: string }
  | { do: "scale to zero"; isDeleted: boolean }
  | { do: "unrevoke" | "restart" | "restart server" | "reconnect" | "explain" | "converge" }
);

const MAX_ROUNDS = 30;

export class Player {
  readonly #world: World;
  readonly #oracle: Oracle;
  readonly #author = new Author();

  constructor(world: World, oracle: Oracle) {
    this.#world = world;
    this.#oracle = oracle;
  }

  play(step: Step): Promise<void> {
    return withLateControls(this.#oracle, () => this.#play(step));
  }

  async #play(step: Step): Promise<void> {
    const world = this.#world;
    const fleet = world.git.fleets[step.fleet ?? 0] ?? world.head;
    const host = world.hosts.find(({ name }) => "name" in step && name === step.name);
    switch (step.do) {
      case "two fleets": {
        const edge = { ...EDGE, sites: ["a", "b"], ...(step.isFollowing && { follows: "lab" }) };
        return world.push({ fleets: [edge, { ...EDGE, fleet: "lab", sites: ["c"] }] });
      }
      case "commit":
        return this.#commit(fleet, step);
      case "move":
        return this.#move(step.move, () => world.push(this.#author.move(world.git, fleet, step.move, step.site)));
      case "label":
        return this.#move("label", () => world.push(this.#author.label(world.git, step.name, step.site)));
      case "attribute":
        return host?.isConnected === true ? this.#move("attribute", () => world.setSite(host, step.site)) : undefined;
      case "roll back fleet":
        if (await world.rollBackFleet(fleet.fleet, step.to)) this.#oracle.reached.add("a fleet was rolled back");
        return;
      case "revoke":
        return world.setRevoked(step.version === "good" ? this.#goodVersion(fleet) : fleet.version, true);
      case "unrevoke":
        for (const version of world.revoked) await world.setRevoked(version, false);
        return;
      case "freeze":
        return world.freeze(step.scope === "all" ? null : fleet.fleet, step.minutes);
      case "unfreeze":
        return world.unfreeze(step.scope === "all" ? undefined : fleet.fleet);
      case "join": {
        const { site, behavior, isAdopted = false } = step;
        const version = step.isCurrent ? this.#goodVersion(fleetOf(world.git, { name: "", site })) : INSTALLED;
        return void (await world.join({ version, behavior, site, isAdopted }));
      }
      case "host":
        return host && this.#playHost(host, step.event);
      case "wait":
        return world.wait(step.minutes);
      case "restart":
        return world.restart();
      case "restart server":
        return world.restartServer();
      case "enroll":
        return void (await world.enroll(step.site));
      case "scale to zero":
        return this.#scaleToZero(world.hostsOf(fleet.fleet), step.isDeleted);
      case "reconnect":
        return world.setConnected(
          world.hostsOf(fleet.fleet).filter(({ isConnected }) => !isConnected),
          true,
        );
      case "explain":
        return this.#checkAdvice();
      case "converge":
        return this.#converge();
      case "pause":
      case "resume":
      case "abort":
      case "approve":
      case "retry":
      case "promote":
      case "skip-window":
      case "rollback":
        return this.#control(fleet, step);
    }
  }

  #goodVersion(fleet: Fleet | undefined): string {
    return this.#oracle.members.fleet(fleet?.fleet)?.good.version ?? INSTALLED;
  }

  #commit(fleet: Fleet, { change, policy, isShared = false }: Commit): Promise<void> {
    const { git } = this.#world;
    const values = this.#author.change(git, fleet, change, this.#oracle.members.fleet(fleet.fleet)?.good);
    const fleets = isShared ? git.fleets.map((one) => ({ ...one, ...values })) : git.fleets;
    return this.#world.push({ fleets: withChange(fleets, fleet.fleet, { ...values, ...(policy && { policy }) }) });
  }

  async #move(how: string, move: () => Promise<void>): Promise<void> {
    const fleets = (): string => this.#world.hosts.map((host) => this.#world.fleetOf(host)?.fleet).join();
    const before = fleets();
    await move();
    if (fleets() !== before) this.#oracle.reached.add(`move ${how}`);
  }

  async #control({ fleet }: Fleet, step: Control): Promise<void> {
    const { history, members, reached } = this.#oracle;
    const own = history.rollouts.filter((one) => one.fleet === members.fleet(fleet));
    const rollout = step.on === "catch-up" ? undefined : own.at(step.on === "older" ? -2 : -1);
    const on = step.on === "catch-up" ? this.#world.catchUpOf(fleet) : rollout?.shown;
    if (on === undefined) return;
    const applied = await this.#world.insist(step.do, { on, by: step.by ?? "ada" });
    if (applied.outcome === "applied" && applied.changed) reached.add(`control ${step.do}`);
    else if (rollout !== undefined) checkIgnored(this.#oracle, step.do, rollout, applied);
  }

  async #playHost(host: Host, event: HostEvent): Promise<void> {
    const world = this.#world;
    if (event === "offline" || event === "online") {
      if (host.isConnected !== (event === "online")) await world.setConnected(host, event === "online");
    } else if (event === "regress" || event === "recover") {
      if (host.isConnected && host.isHealthy !== (event === "recover")) await world.setHealthy(host, !host.isHealthy);
    } else if (event === "resync") await world.resync(host);
    else if (event !== "delete") await world.setBehavior(host, event);
    else if (!host.isConnected && world.hosts.length > 2 && !(await world.delete(host)))
      throw new Violation(9, "a vanished host cannot be deleted", host.name);
  }

  async #scaleToZero(hosts: readonly Host[], isDeleted: boolean): Promise<void> {
    await this.#world.terminate(hosts.filter(({ isConnected }) => isConnected));
    for (const host of isDeleted ? hosts : [])
      if (!(await this.#world.delete(host))) throw new Violation(9, "a vanished host cannot be deleted", host.name);
  }

  async #checkAdvice(): Promise<void> {
    for (const host of this.#world.hosts)
      for (const { todo, control, rollout, outcome } of await this.#world.tryAdvice(host)) {
        this.#oracle.reached.add(`advice ${control}`);
        if (outcome === "refused")
          throw new Violation(9, `explain advises a ${control} that is refused`, `${host.name}, ${rollout}: ${todo}`);
      }
  }

  /**
   * Makes all hosts healthy, lifts every stop and gives every approval. Each host must then reach its desired state.
   */
  async #converge(): Promise<void> {
    const world = this.#world;
    const events = ["ok", "online", "recover"] as const;
    for (const event of events) for (const host of world.hosts) await this.#playHost(host, event);
    if (world.isFrozen) await world.unfreeze();
    await this.play({ do: "unrevoke" });
    for (const [fleet, spec] of world.git.fleets.entries())
      if (isLossy(spec)) await this.play({ do: "commit", change: "configuration", fleet });
    // A host that is ahead needs `allowDowngrade`, unless a revert or a rollback returns it.
    const behind = (): Host[] =>
      world.hosts.filter((host) => {
        const fleet = world.fleetOf(host);
        return fleet !== undefined && !isSameState(host, stateOf(fleet)) && host.version <= fleet.version;
      });
    const open = () => world.rollouts.filter((one) => one.n > 0 && isOpen(one));
    for (let round = 0; round < MAX_ROUNDS; round += 1) {
      if (behind().length === 0 && open().length === 0) return void this.#oracle.reached.add("the fleet converged");
      if (!(await this.#help(behind()))) await world.wait(isInWindow(world.clock.ms()) ? 61 : 6 * 60);
    }
    const hosts = behind().map((host) => `${host.name} runs ${stateText(host)}`);
    throw new Violation("liveness", "the fleet does not converge", [...hosts, ...open().map(nameOf)].join("; "));
  }

  /** Returns whether a control changed anything. */
  async #help(behind: readonly Host[]): Promise<boolean> {
    const world = this.#world;
    const newest = world.git.fleets.flatMap(({ fleet }) => [world.catchUpOf(fleet), world.newestOf(fleet)]);
    for (const on of new Set([...world.rollouts.filter((one) => one.n > 0 && isOpen(one)), ...newest])) {
      if (on === undefined) continue;
      const asks: [ControlName, string][] = isHeld(on) && isOpen(on) ? [["resume", "ada"]] : [];
      if (on.state === "waiting_approval") asks.push(["approve", "ada"], ["approve", "bob"]);
      if (["person", "host"].includes(on.holds.promotion?.waitsFor ?? "")) asks.push(["promote", "ada"]);
      if (on.n === 0 || (!isOpen(on) && behind.some((host) => world.fleetOf(host)?.fleet === on.fleet)))
        asks.push(["retry", "ada"]);
      for (const [control, by] of asks) {
        const applied = await world.insist(control, { on, by });
        if (applied.outcome === "applied" && applied.changed) return true;
      }
    }
    return false;
  }
}
