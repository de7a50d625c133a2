/** Guarantees 1 and 3 for a host without a collector, by docs/operate/enrollment.md#the-first-collector. */
import type { Host } from "../support/hosts.ts";
import { isInWindow } from "../support/repository.ts";
import { isHeld, isOpen } from "../support/screen.ts";
import type { Event } from "../support/world.ts";
import type { Context } from "./context.ts";
import type { FleetRecord } from "./records.ts";
import { Violation } from "./violation.ts";

export class FirstInstalls {
  readonly #context: Context;

  constructor(context: Context) {
    this.#context = context;
  }

  note(event: Event): void {
    if (event.is === "install") this.#check(event.host, event.version);
    if (event.is === "rest") for (const host of event.bareHosts) this.#checkWaiting(host);
  }

  #check(host: Host, version: string): void {
    const { history, reached } = this.#context;
    const fleet = this.#fleetOf(host);
    const what = `${host.name} received ${version}`;
    if (fleet === undefined) throw new Violation(6, "a host without a fleet got a first install", what);
    const obstacle = this.#obstacleOf(host, fleet, version);
    if (obstacle !== undefined) throw new Violation(1, `a first install passed ${obstacle}`, what);
    if (fleet.goods.length > 0 && version !== fleet.good.version)
      throw new Violation(3, "a first install was not of the last known good version", what);
    reached.add("a first install");
    const newest = history.newestOf(fleet);
    if (newest !== undefined && newest.commit.version !== version) reached.add("a first install during a change");
  }

  #checkWaiting(host: Host): void {
    const { history, reached } = this.#context;
    const fleet = this.#fleetOf(host);
    if (fleet === undefined || fleet.goods.length === 0) return;
    const { version } = fleet.good;
    // A held or unsuccessful rollout of that version also stops first installs of it.
    const { shown, commit } = history.newestOf(fleet) ?? {};
    const isStopped = shown !== undefined && (isOpen(shown) ? isHeld(shown) : shown.state !== "succeeded");
    if (this.#obstacleOf(host, fleet, version) !== undefined) reached.add("a first install had to wait");
    else if (!isStopped || commit?.version !== version)
      throw new Violation(3, "a new host waits for its first install", host.name);
  }

  #obstacleOf(host: Host, fleet: FleetRecord, version: string): string | undefined {
    const { world, members } = this.#context;
    if (world.revoked.has(version)) return "a revocation";
    if (members.isFrozen(host)) return "a freeze";
    if (fleet.spec.policy.hasWindow === true && !isInWindow(world.clock.ms())) return "a closed window";
    if (fleet.catchUp === "paused") return "a paused catch-up";
    return fleet.stopOf({ version }) && "a stop";
  }

  #fleetOf(host: Host): FleetRecord | undefined {
    const { world, members } = this.#context;
    return members.fleet(world.fleetOf(host)?.fleet);
  }
}
