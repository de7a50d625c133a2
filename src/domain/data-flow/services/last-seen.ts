/** When each service of a rollout's hosts last sent on any of them. Stored as JSON. */
import { isHostBound } from "../components.ts";
import { baselineOf } from "../gate/baseline.ts";
import { FLOW_TIMING, type FlowSample, type Signal } from "../summary.ts";
import type { GroupBaseline, ServiceHabit } from "./baseline.ts";
import { serviceKey } from "./result.ts";

export type Sighting = {
  signal: Signal;
  name: string;
  host: string;
  atMs: number;
  /** For how long since then its host has reported without it, or has failed to report. */
  quietMs: number;
  /** Null if no sender delivers it, so that it cannot move. Absent until its host's past is read, at `readMs`. */
  habit?: ServiceHabit | null;
  readMs?: number;
};
/** By the key of a service. */
export type LastSeen = Readonly<Record<string, Sighting>>;
type Samples = ReadonlyMap<string, readonly FlowSample[]>;

export const LAST_SEEN = { services: 5_000, pastsPerUpdate: 100 } as const;
/** A host's next report is due within this time. */
export const REPORT_DUE_MS = 1.5 * FLOW_TIMING.restEveryMs;
/** A new service may have become regular by then. */
const REREAD_MS = 600_000;

/** An update reads every host's new reports. */
export const updateEveryMs = (hosts: number): number => Math.max(10_000, 6 * hosts);

/** `samples`: each host's new ones, oldest first. */
export function noteSightings(known: LastSeen, samples: Samples, signals: readonly Signal[], nowMs: number): LastSeen {
  const all = new Map(Object.entries(known));
  for (const [host, own] of samples)
    for (const { atMs, services } of own)
      for (const { signal, counts } of services?.groups.filter((it) => signals.includes(it.signal)) ?? [])
        for (const { name } of counts) {
          const key = serviceKey({ signal, name });
          const was = all.get(key);
          const mayAdd = all.size < LAST_SEEN.services && nowMs - atMs <= FLOW_TIMING.staleAfterMs;
          if (was === undefined ? mayAdd : atMs > was.atMs)
            all.set(key, { ...was, signal, name, host, atMs, quietMs: 0 });
        }
  return Object.fromEntries([...all].map(([key, it]) => [key, withQuiet(it, samples.get(it.host), nowMs)]));
}

function withQuiet(it: Sighting, own: readonly FlowSample[] | undefined, nowMs: number): Sighting {
  const lastMs = own?.at(-1)?.atMs ?? it.atMs + it.quietMs;
  return { ...it, quietMs: (nowMs - lastMs > REPORT_DUE_MS ? nowMs : lastMs) - it.atMs };
}

const isRegular = ({ habit }: Sighting): boolean => habit?.pauseMs != null;
const needsHabit = (it: Sighting, nowMs: number): boolean =>
  !isRegular(it) && nowMs - (it.readMs ?? -Infinity) >= REREAD_MS;

/** The hosts whose stored samples must show how their services send. */
export function pastsToRead(known: LastSeen, nowMs: number): string[] {
  const due = Object.values(known).filter((it) => needsHabit(it, nowMs));
  const hosts = due.toSorted((a, b) => b.quietMs - a.quietMs).map(({ host }) => host);
  return [...new Set(hosts)].slice(0, LAST_SEEN.pastsPerUpdate);
}

/** Forgets the irregular services that have ended. `pasts`: all stored samples of some hosts. */
export function noteHabits(known: LastSeen, pasts: Samples, nowMs: number): LastSeen {
  const due = Object.entries(known).filter(([, it]) => needsHabit(it, nowMs) && pasts.has(it.host));
  const read = [...Map.groupBy(due, ([, it]) => `${it.host} ${it.atMs}`).values()].flatMap((same) => {
    const { host = "", atMs = 0 } = same[0]?.[1] ?? {};
    const groups = habitsOfSenders(pasts.get(host)?.filter((it) => it.atMs <= atMs) ?? [], atMs);
    return same.map(([key, it]): [string, Sighting] => {
      const habits = groups.flatMap(({ signal, services }) => (signal === it.signal ? services : []));
      return [key, { ...it, readMs: nowMs, habit: habits.find(({ name }) => name === it.name) ?? null }];
    });
  });
  const all = Object.entries({ ...known, ...Object.fromEntries(read) });
  return Object.fromEntries(all.filter(([, it]) => isRegular(it) || it.quietMs < 6 * REREAD_MS));
}

function habitsOfSenders(past: readonly FlowSample[], atMs: number): GroupBaseline[] {
  const { signals = [], services } = baselineOf(past, atMs) ?? {};
  const sent = signals.filter(({ receivers = [] }) => receivers.some(({ id }) => !isHostBound(id)));
  return services?.groups.filter(({ signal }) => sent.some((it) => it.signal === signal)) ?? [];
}
