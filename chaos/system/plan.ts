/** Plans the faults that `chaos system` adds to server kills, from the round's seed. */
import { seededRandom } from "../rollout/plan.ts";

export const REAL_HOSTS = ["real-1", "real-2", "real-3"] as const;
export const DEPOTS = ["depot-1", "depot-2", "depot-3"] as const;
/** Each link is named after its listener. Hosts connect to `api`, servers to the rest, and depots also to `depots`. */
export const LINKS = ["api", "postgres", "temporal", "depots"] as const;
export type LinkName = (typeof LINKS)[number];
export type HostVictim = "updater" | "supervisor";

/** `atMs` is relative to the rollout's creation, or to the end of the outage if there is one. */
export type Fault =
  | { do: "kill depot"; atMs: number; depot: string; outageMs: number }
  | { do: "cut" | "slow"; atMs: number; link: LinkName; forMs: number }
  /** With `inUpdate`, `atMs` is relative to the start of this host's update. */
  | { do: "kill on host"; atMs: number; host: string; victim: HostVictim; inUpdate: boolean };
/** The outage starts once the fraction `afterShare` of the hosts has begun updating. */
export type Outage = { of: "temporal" | "postgres"; afterShare: number; forMs: number };
export type PlannedFreeze = { atMs: number; forMs: number; scope: "one fleet" | "all fleets" };
export type SystemPlan = {
  faults: Fault[];
  outage: Outage | undefined;
  freezes: PlannedFreeze[];
  /** The times of unrelated commits, in ascending order. */
  commitsAtMs: number[];
};

/** Keyed by the seed's last digit, so any ten consecutive rounds include both outages. */
const OUTAGES: Readonly<Record<number, Outage["of"]>> = { 3: "temporal", 8: "postgres" };
/** The approximate duration of a demo host's update. */
const UPDATE_MS = 6_000;

/** `usualMs` is the rollout's duration without faults. */
export function planSystem(seed: number, usualMs: number): SystemPlan {
  const { between, pick } = seededRandom(seed, "system");
  const some = (most: number, one: () => Fault): Fault[] => Array.from({ length: between(1, most) }, one);
  const onHost = (host: string): Fault => {
    const inUpdate = between(0, 2) > 0;
    const victim = pick(["updater", "supervisor"] as const);
    return { do: "kill on host", atMs: between(0, inUpdate ? UPDATE_MS : usualMs), host, victim, inUpdate };
  };
  const faults = [
    ...some(3, () => ({
      do: "kill depot",
      atMs: between(0, usualMs),
      depot: pick(DEPOTS),
      outageMs: between(0, 4_000),
    })),
    ...some(3, () => ({
      do: pick(["cut", "slow"] as const),
      atMs: between(0, usualMs),
      link: pick(LINKS),
      forMs: between(0, 5_000),
    })),
    ...REAL_HOSTS.filter(() => between(0, 2) > 0).map(onHost),
  ];
  const of = OUTAGES[seed % 10];
  const outage = of && { of, afterShare: between(12, 30) / 100, forMs: between(120_000, 135_000) };
  const freezes = Array.from({ length: between(1, 2) }, (_, i) => ({
    atMs: between(0, usualMs / 2) + i * usualMs,
    // Long enough for the hosts in flight to finish, so that the next ones are due.
    forMs: between(5_000, 10_000),
    scope: pick(["one fleet", "all fleets"] as const),
  }));
  const commitsAtMs = Array.from({ length: between(1, 3) }, () => between(0, usualMs)).toSorted((a, b) => a - b);
  return { faults, outage, freezes, commitsAtMs };
}
