/** Guarantee 11: what must have happened in the leading fleet before a follower's host receives a change. */
import { MINUTE_MS } from "../support/clock.ts";
import type { Receipt } from "../support/hosts.ts";
import { SOAK_MINUTES } from "../support/repository.ts";
import { isOpen, nameOf } from "../support/screen.ts";
import type { Event } from "../support/world.ts";
import type { Context } from "./context.ts";
import type { FleetRecord, Rollout } from "./records.ts";
import { Violation } from "./violation.ts";

export class Promotions {
  readonly #context: Context;
  readonly #overridden = new Set<string>();
  /** When a host first ran a version, by host and version. */
  readonly #sinceMs = new Map<string, number>();
  /** For each fleet and version, the earliest time at which one of the fleet's hosts ran that version. */
  readonly #ran = new Map<FleetRecord, Map<string, number>>();

  constructor(context: Context) {
    this.#context = context;
  }

  note(event: Event): void {
    const { members, world } = this.#context;
    if (event.is === "control" && event.control === "promote") this.#overridden.add(nameOf(event.rollout));
    if (event.is !== "screen") return;
    for (const { host, fleet } of members.hosts) {
      const key = `${host.name} ${host.version}`;
      const sinceMs = this.#sinceMs.get(key) ?? world.clock.ms();
      this.#sinceMs.set(key, sinceMs);
      if (fleet === undefined) continue;
      const ran = this.#ran.get(fleet) ?? new Map<string, number>();
      this.#ran.set(fleet, ran.set(host.version, Math.min(sinceMs, ran.get(host.version) ?? sinceMs)));
    }
  }

  check({ shown, fleet, commit }: Rollout, { host, version }: Receipt): void {
    const { members, history, world, reached } = this.#context;
    const leader = members.fleet(fleet.spec.follows);
    if (leader === undefined || this.#overridden.has(nameOf(shown))) return;
    const where = `${host.name} in ${nameOf(shown)}`;
    const leading = history.newestOf(leader)?.shown;
    if (
      leading !== undefined &&
      isOpen(leading) &&
      leading.holds.operator !== undefined &&
      leading.holds.operator.by !== "system"
    )
      throw new Violation(11, "a follower sent while its leader was paused", where);
    const own = history.rollouts.find((one) => one.fleet === leader && one.shown.commit === shown.commit);
    if (own !== undefined && own.shown === leading && leading.state !== "succeeded" && !history.isAtGood(leader))
      throw new Violation(11, "a follower sent before its leader had finished", where);
    const soakEndsMs =
      (this.#ran.get(leader)?.get(commit.version) ?? Number.POSITIVE_INFINITY) + SOAK_MINUTES * MINUTE_MS;
    if (version === commit.version && version !== fleet.good.version && world.clock.ms() < soakEndsMs)
      throw new Violation(11, "a version skipped its soak", where);
    reached.add("a change was promoted");
  }
}
