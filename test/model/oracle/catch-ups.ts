/** A catch-up has the limits of a rollout: hosts that carry traffic take a slot, and a failure stops the hosts behind it. */
import type { Host, Receipt } from "../support/hosts.ts";
import { isInFlight, nameOf, type ShownRollout, type ShownTarget } from "../support/screen.ts";
import type { Event } from "../support/world.ts";
import type { Context } from "./context.ts";
import { Violation } from "./violation.ts";

const keyOf = (fleet: string, host: string, attempt: number | null): string => `${fleet}/${host}/${attempt}`;
const carriesTraffic = ({ config, isAdopted }: Host): boolean => config !== null || isAdopted === true;

export class CatchUps {
  readonly #context: Context;
  /** Keys of the attempts that were sent to healthy hosts that carried traffic. */
  readonly #risky = new Set<string>();
  /** Maps each attempt that was pending when another one failed to the name of the failed host. */
  readonly #stopped = new Map<string, string>();

  constructor(context: Context) {
    this.#context = context;
  }

  note(event: Event): void {
    if (event.is === "control" && event.rollout.n === 0 && event.control !== "pause")
      for (const key of this.#stopped.keys()) if (key.startsWith(`${event.rollout.fleet}/`)) this.#stopped.delete(key);
    if (event.is === "screen") for (const shown of event.rollouts) if (shown.n === 0) this.#noteFailures(shown);
    if (event.is === "receipt" && event.receipt.offer.n === 0) this.#check(event.receipt);
  }

  #noteFailures({ fleet, targets }: ShownRollout): void {
    const tolerated = this.#context.members.fleet(fleet)?.spec.policy.tolerates ?? 0;
    for (const failed of targets.filter(({ phase }) => phase === "failed" || phase === "rolled_back")) {
      if (!this.#risky.delete(keyOf(fleet, failed.host, failed.attempt)) || tolerated !== 0) continue;
      for (const { host, attempt } of targets.filter(({ phase }) => phase === "pending")) {
        this.#stopped.set(keyOf(fleet, host, attempt), failed.host);
        this.#context.reached.add("a failure stopped a catch-up");
      }
    }
  }

  #check({ host, offer }: Receipt): void {
    const { world, members, reached } = this.#context;
    const targets = world.catchUpOf(offer.fleet)?.targets ?? [];
    const isReturn = targets.some((one) => one.host === host.name && one.intent === "rollback");
    if (offer.direction !== "forward" || isReturn || !carriesTraffic(host)) return;
    const key = keyOf(offer.fleet, host.name, offer.attempt);
    const where = `${host.name} in ${nameOf(offer)}`;
    const failed = this.#stopped.get(key);
    if (failed !== undefined) throw new Violation(1, "a catch-up went on after a failure", `${where}, after ${failed}`);
    if (host.isHealthy) this.#risky.add(key);
    const slots = members.fleet(offer.fleet)?.spec.policy.maxConcurrent;
    if (host.config !== null || typeof slots !== "number") return;
    const isAdopted = (one: ShownTarget): boolean =>
      world.hosts.some(({ name, config, isAdopted: is }) => name === one.host && config === null && is === true);
    const adopted = targets.filter(isAdopted);
    if (adopted.filter(isInFlight).length > slots)
      throw new Violation(3, "a host that carries traffic took no slot for its first configuration", where);
    if (adopted.some(({ phase }) => phase === "pending")) reached.add("an adopted host waited for a slot");
  }
}
