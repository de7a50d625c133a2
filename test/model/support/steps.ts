/** The steps of a sequence. A step is plain data and does nothing where it does not apply, so any step can be left out. */
import type { ControlName } from "../../../src/domain/rollout/check-control.ts";
import { isHeld, isOpen, isSameState, stateOf } from "./history.ts";
import type { Behavior, Host } from "./hosts.ts";
import { stateText, type Oracle } from "./oracle.ts";
import { INSTALLED, isInWindow, VERSIONS, type Fleet, type Policy } from "./repository.ts";
import { Violation } from "./violation.ts";
import type { World } from "./world.ts";

/** `unrelated` changes the second setting; `again` repeats the change before the last revert. */
export type Change = "version" | "configuration" | "both" | "unrelated" | "revert" | "again" | "rename" | "policy";
export type HostEvent = "offline" | "online" | "regress" | "recover" | "delete" | Behavior;
export type Step =
  | { do: "commit"; change: Change; policy?: Policy }
  | { do: Exclude<ControlName, "promote">; on?: "catch-up"; by?: string }
  | { do: "freeze"; scope: "fleet" | "all"; minutes?: number }
  | { do: "join"; behavior: Behavior; isCurrent: boolean }
  | { do: "host"; name: string; event: HostEvent }
  | { do: "wait"; minutes: number }
  | { do: "unfreeze" | "restart" | "explain" | "converge" };

const MAX_ROUNDS = 30;

export class Player {
  readonly #world: World;
  readonly #oracle: Oracle;
  #changes = 0;
  #reverted: Partial<Fleet> = {};

  constructor(world: World, oracle: Oracle) {
    this.#world = world;
    this.#oracle = oracle;
  }

  async play(step: Step): Promise<void> {
    const world = this.#world;
    switch (step.do) {
      case "commit":
        return world.commit({ ...this.#change(step.change), ...(step.policy && { policy: step.policy }) });
      case "freeze":
        return world.freeze(step.scope === "all" ? null : world.head.fleet, step.minutes);
      case "unfreeze":
        return world.unfreeze();
      case "join":
        return void (await world.join({
          version: step.isCurrent ? this.#oracle.history.good.version : INSTALLED,
          behavior: step.behavior,
        }));
      case "host": {
        const host = world.hosts.find(({ name }) => name === step.name);
        return host && this.#playHost(host, step.event);
      }
      case "wait":
        return world.wait(step.minutes);
      case "restart":
        return world.restart();
      case "explain":
        return this.#checkAdvice();
      case "converge":
        return this.#converge();
      case "pause":
      case "resume":
      case "abort":
      case "approve":
      case "retry":
      case "rollback": {
        const on = step.on === "catch-up" ? world.catchUp : world.newest;
        const applied = on && (await world.control(step.do, { on, by: step.by ?? "ada" }));
        if (applied?.outcome === "applied" && applied.changed) this.#oracle.reached.add(`control ${step.do}`);
      }
    }
  }

  /** New values have never been committed before. */
  #change(change: Change): Partial<Fleet> {
    const { head } = this.#world;
    const { good } = this.#oracle.history;
    const i = (this.#changes += 1);
    const version = VERSIONS[i];
    if (version === undefined) throw new Error("the sequence needs more releases than the test has");
    if (change === "revert" && !isSameState(stateOf(head), good))
      this.#reverted = { version: head.version, batch: head.batch, sampling: head.sampling };
    const changes: Record<Change, Partial<Fleet>> = {
      version: { version },
      configuration: { batch: 100 + i },
      both: { version, batch: 100 + i },
      unrelated: { sampling: 1 + i },
      revert: { version: good.version, ...good.config },
      // Without `allowDowngrade` an older version is not rolled out.
      again: (this.#reverted.version ?? "") >= head.version ? this.#reverted : {},
      rename: { fleet: `edge-${i}` },
      policy: {},
    };
    return changes[change];
  }

  async #playHost(host: Host, event: HostEvent): Promise<void> {
    const world = this.#world;
    if (event === "offline" || event === "online") {
      if (host.isConnected !== (event === "online")) await world.setConnected(host, event === "online");
    } else if (event === "regress" || event === "recover") {
      if (host.isConnected && host.isHealthy !== (event === "recover")) await world.setHealthy(host, !host.isHealthy);
    } else if (event !== "delete") await world.setBehavior(host, event);
    else if (!host.isConnected && world.hosts.length > 2 && !(await world.delete(host)))
      throw new Violation(9, "a vanished host cannot be deleted", host.name);
  }

  async #checkAdvice(): Promise<void> {
    for (const host of this.#world.hosts)
      for (const { todo, control, rollout, outcome } of await this.#world.tryAdvice(host)) {
        this.#oracle.reached.add(`advice ${control}`);
        if (outcome === "refused")
          throw new Violation(9, `explain advises a ${control} that is refused`, `${host.name}, ${rollout}: ${todo}`);
      }
  }

  /** All hosts are healthy, and a person lifts every stop and gives every approval: the fleet must reach what Git says. */
  async #converge(): Promise<void> {
    const world = this.#world;
    const events = ["ok", "online", "recover"] as const;
    for (const event of events) for (const host of world.hosts) await this.#playHost(host, event);
    if (world.isFrozen) await world.unfreeze();
    const desired = stateOf(world.head);
    // A host that is ahead needs `allowDowngrade`, unless a revert or a rollback returns it.
    const behind = (): Host[] =>
      world.hosts.filter((one) => !isSameState(one, desired) && one.version <= desired.version);
    for (let round = 0; round < MAX_ROUNDS; round += 1) {
      if (behind().length === 0 && !(world.newest && isOpen(world.newest)))
        return void this.#oracle.reached.add("the fleet converged");
      if (!(await this.#help())) await world.wait(isInWindow(world.clock.ms()) ? 61 : 6 * 60);
    }
    const hosts = behind().map((host) => `${host.name} runs ${stateText(host)}`);
    throw new Violation("liveness", "the fleet does not converge", hosts.join("; "));
  }

  /** Returns whether a control changed anything. */
  async #help(): Promise<boolean> {
    const world = this.#world;
    for (const on of [world.catchUp, world.newest]) {
      if (on === undefined) continue;
      const asks: [ControlName, string][] = isHeld(on) && isOpen(on) ? [["resume", "ada"]] : [];
      if (on.state === "waiting_approval") asks.push(["approve", "ada"], ["approve", "bob"]);
      if (on.n === 0 || !isOpen(on)) asks.push(["retry", "ada"]);
      for (const [control, by] of asks) {
        const applied = await world.control(control, { on, by });
        if (applied.outcome === "applied" && applied.changed) return true;
      }
    }
    return false;
  }
}
