/** Follows each host from fleet to fleet, with the freezes that cover it. */
import type { Host } from "../support/hosts.ts";
import { fleetOf, type Fleet } from "../support/repository.ts";
import type { Event, World } from "../support/world.ts";
import { FleetRecord, HostRecord } from "./records.ts";
import { isSameState } from "./state.ts";

/** `left`: hosts that have left the fleet during the freeze. */
type Freeze = { fleet: string | null; untilMs: number; left: Set<Host> };

export class Membership {
  readonly #world: World;
  readonly #hosts = new Map<Host, HostRecord>();
  /** The fleet records, keyed by current and former names. */
  readonly #fleets = new Map<string, FleetRecord>();
  #freezes: Freeze[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  get hosts(): HostRecord[] {
    return this.#world.hosts.map((host) => this.of(host));
  }

  /** The fleets in Git. */
  get fleets(): FleetRecord[] {
    return this.#world.git.fleets.flatMap(({ fleet }) => this.#fleets.get(fleet) ?? []);
  }

  fleet(name: string | undefined): FleetRecord | undefined {
    return this.#fleets.get(name ?? "");
  }

  hostsOf(fleet: FleetRecord): HostRecord[] {
    return this.hosts.filter((one) => one.fleet === fleet);
  }

  of(host: Host): HostRecord {
    const known = this.#hosts.get(host);
    if (known !== undefined) return known;
    const record = new HostRecord(host);
    this.#hosts.set(host, record);
    this.#move(record, "attribute");
    return record;
  }

  /** The fleet from which an unfinished commit is moving the other hosts of this host's site. */
  #sourceOfSite(record: HostRecord, to: FleetRecord): FleetRecord | undefined {
    const [git] = to.commits;
    const homeOf = ({ host }: HostRecord): FleetRecord | undefined => git && this.fleet(fleetOf(git, host)?.fleet);
    const home = homeOf(record);
    const known = [...this.#hosts.values()].filter(({ host }) => this.#world.hosts.includes(host));
    const isMoved = (one: HostRecord): boolean =>
      one.fleet === to && one.hasMovedIn && one.next.config !== null && homeOf(one) === home;
    return home !== to && known.some(isMoved) ? this.#provenHome(home, record.host) : undefined;
  }

  /** A fleet that was split off has no good state of its own until its first rollout succeeds. */
  #provenHome(home: FleetRecord | undefined, host: Host): FleetRecord | undefined {
    const [git] = home?.commits ?? [];
    if (git === undefined || git.fleets.some(({ fleet }) => this.fleet(fleet) === home)) return home;
    return this.#provenHome(this.fleet(fleetOf(git, host)?.fleet), host) ?? home;
  }

  isFrozen(host: Host): boolean {
    const own = this.#world.fleetOf(host)?.fleet;
    const active = this.#freezes.filter(({ untilMs }) => this.#world.clock.ms() < untilMs);
    return active.some(({ fleet, left }) => fleet === null || fleet === own || left.has(host));
  }

  note(event: Event): void {
    if (event.is === "freeze") this.#freezes.push({ ...event, left: new Set() });
    if (event.is === "unfreeze") this.#freezes = this.#freezes.filter(({ fleet }) => fleet !== event.fleet);
    if (event.is === "attribute") this.#move(this.of(event.host), "attribute");
    if (event.is !== "commit") return;
    const { hosts } = this;
    for (const spec of event.git.fleets) {
      const fleet = this.fleet(spec.fleet) ?? this.#create(spec);
      fleet.commits.push(event.git);
      this.#fleets.set(spec.fleet, Object.assign(fleet, { spec }));
    }
    for (const record of hosts) this.#move(record, "commit");
  }

  /** A new fleet that takes over another fleet's hosts is treated as a rename or a split of that fleet. */
  #create(spec: Fleet): FleetRecord {
    const source = this.#world.hostsOf(spec.fleet).flatMap((host) => this.of(host).fleet ?? [])[0];
    const fleet = new FleetRecord(spec);
    if (source === undefined) return fleet;
    this.#copyFreezes(source, spec.fleet);
    if (!this.fleets.includes(source)) return source;
    fleet.inherit(source);
    // A split is a move, which is unfinished until a rollout of the new fleet succeeds.
    fleet.commits = source.commits.slice(0, 1);
    return fleet;
  }

  #move(record: HostRecord, cause: "commit" | "attribute"): void {
    const { host, fleet: from } = record;
    const to = this.fleet(this.#world.fleetOf(host)?.fleet);
    if (to === from) return;
    record.fleet = to;
    if (from !== undefined && to !== undefined && !this.fleets.includes(from)) this.#copyFreezes(from, to.spec.fleet);
    else for (const { fleet, left } of this.#freezes) if (fleet === from?.spec.fleet) left.add(host);
    if (to === undefined) return;
    const source = this.#sourceOfSite(record, to);
    record.hasMovedIn = from !== undefined || record.next.config !== null || source !== undefined;
    if (record.next.config === null && record.stopOf(to.good) === undefined) {
      record.inherit(source ?? to);
      record.isMoving = source !== undefined;
      return;
    }
    record.stops.push(...to.stops);
    record.isMoving = !isSameState(record.good, to.good);
    if (cause === "commit" || source !== undefined || record.stopOf(to.good) !== undefined) return;
    record.prove({ state: to.baseline }, ...to.goods);
  }

  #copyFreezes(from: FleetRecord, to: string): void {
    const own = this.#freezes.filter(({ fleet }) => fleet === from.spec.fleet);
    this.#freezes.push(...own.map((freeze) => ({ ...freeze, fleet: to })));
  }
}
