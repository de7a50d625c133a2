/**
 * Whether a rollout was what its policy promises, by the hosts' own journal alone: nothing of the server's is read here.
 * Times are those of one clock, `performance.now()` of the process that the simulated hosts and the operator are in.
 */
import type { JournalEntry } from "../../src/sim/journal.ts";

/** What a host has to go through, known from its own state before the commit. */
export type Expected = {
  host: string;
  attempts: 0 | 1;
  /** It cannot come up with the new version, and rolls back. */
  fails: boolean;
  /** Configurations that it gets: the new one, and after a failure perhaps the one before. */
  configs: number;
};
export type Pause = {
  /** The server had said that it is paused. */
  answeredAt: number;
  /** Before the server was asked to go on. */
  resumedAt: number;
};
export type Round = {
  /** The version of the commit. */
  version: string;
  cap: number;
  healthWaitMs: number;
  expected: readonly Expected[];
  pauses: readonly Pause[];
  /** How many hosts are through at the end of each wave. */
  waveEnds: readonly number[];
  /** Of demo hosts, which are judged by their own logs and share waves and cap with the others. */
  realSpans: readonly Span[];
};

/** What had left the server before it answered is under way this long at most. */
export const UNDER_WAY_MS = 1_000;

/** From the first thing that a host begins until its health wait can be over at the earliest. */
export type Span = { host: string; from: number; to: number };

/** One sentence for each thing that must not be. */
export function complaintsOf(journal: readonly JournalEntry[], round: Round): string[] {
  const byHost = Map.groupBy(journal, ({ host }) => host);
  const spans = spansOf(byHost, round);
  return [
    ...round.expected.flatMap((host) => aboutHost(host, byHost.get(host.host) ?? [], round)),
    ...aboutStrangers(byHost, round),
    ...aboutCap(spans, round.cap),
    ...aboutWaves(spans, wavesByBeginning(spans, round.waveEnds)),
    ...aboutPauses(spans, round.pauses),
  ];
}

function aboutHost(it: Expected, events: readonly JournalEntry[], { version }: Round): string[] {
  const outcome = it.fails ? "rolled_back" : "succeeded";
  const seen = (fits: (event: JournalEntry) => boolean): number => events.filter(fits).length;
  const counts: [what: string, seen: number, wanted: number][] = [
    ["began an attempt", seen(({ what }) => what === "begun"), it.attempts],
    [
      `began an attempt of another version than ${version}`,
      seen((event) => event.what === "begun" && event.version !== version),
      0,
    ],
    ["stopped its supervisor", seen(({ what }) => what === "stopping"), it.attempts],
    [`ended ${outcome}`, seen((event) => event.what === "ended" && event.outcome === outcome), it.attempts],
    ["began a configuration", seen(({ what }) => what === "config"), it.configs],
    ["applied one", seen((event) => event.what === "config_ended" && event.applied), it.configs],
  ];
  return counts.flatMap(([what, times, wanted]) =>
    times === wanted ? [] : [`${it.host} ${what} ${times} times, not ${wanted}`],
  );
}

/** Whoever the commit changes nothing for is left alone. */
function aboutStrangers(byHost: ReadonlyMap<string, readonly JournalEntry[]>, { expected }: Round): string[] {
  const known = new Set(expected.map(({ host }) => host));
  return Array.from(byHost).flatMap(([host, events]) =>
    known.has(host) ? [] : events.filter(isBeginning).map(({ what }) => `${host}: ${what}, and nothing changes for it`),
  );
}

export const isBeginning = ({ what }: JournalEntry): boolean => what === "begun" || what === "config";

/** Only of hosts that began something. One that is never done is in flight for ever. */
export function spansOf(byHost: ReadonlyMap<string, readonly JournalEntry[]>, round: Round): Span[] {
  const simulated = round.expected.flatMap(({ host, fails }) => {
    const events = byHost.get(host) ?? [];
    const first = events.find(isBeginning);
    if (first === undefined) return [];
    const ends = events.filter(
      (event) =>
        event.what === "ended" ||
        (event.what === "config_ended" && event.applied) ||
        (event.what === "health" && event.healthy),
    );
    const last = ends.at(-1);
    if (last === undefined) return [{ host, from: first.at, to: Number.POSITIVE_INFINITY }];
    // What failed is over when it says so.
    const waitMs = fails ? 0 : round.healthWaitMs;
    return [{ host, from: first.at, to: last.at + waitMs }];
  });
  return [...simulated, ...round.realSpans];
}

/** At no moment are more hosts in flight than the policy allows. */
function aboutCap(spans: readonly Span[], cap: number): string[] {
  const { most, at } = mostAtOnce(spans);
  return most > cap ? [`${most} hosts in flight at ${at.toFixed(0)} ms, allowed are ${cap}`] : [];
}

export function mostAtOnce(spans: readonly Span[]): { most: number; at: number } {
  const steps = spans.flatMap(({ from, to }) => [
    { at: from, by: 1 },
    { at: to, by: -1 },
  ]);
  let [now, most, when] = [0, 0, 0];
  for (const { at, by } of steps.toSorted((a, b) => a.at - b.at || a.by - b.by)) {
    now += by;
    if (now > most) [most, when] = [now, at];
  }
  return { most, at: when };
}

function aboutPauses(spans: readonly Span[], pauses: readonly Pause[]): string[] {
  return pauses.flatMap(({ answeredAt, resumedAt }) =>
    spans
      .filter(({ from }) => from > answeredAt + UNDER_WAY_MS && from < resumedAt)
      .map(({ host, from }) => `${host} was begun with ${(from - answeredAt).toFixed(0)} ms after an answered pause`),
  );
}

/** Nobody need be asked who is in which wave: those who begin first must be the first. */
function wavesByBeginning(spans: readonly Span[], waveEnds: readonly number[]): Map<string, number> {
  const inOrder = spans.toSorted((a, b) => a.from - b.from);
  return new Map(inOrder.map(({ host }, i) => [host, waveEnds.filter((end) => end <= i).length]));
}

/** Waves in their order: nobody of a wave begins before the one before it is through. */
export function aboutWaves(spans: readonly Span[], waveOf: ReadonlyMap<string, number | null>): string[] {
  const waves = Map.groupBy(spans, ({ host }) => waveOf.get(host) ?? -1);
  const ordered = Array.from(waves).toSorted(([a], [b]) => a - b);
  return ordered.flatMap(([k, members], i) => {
    const before = ordered[i - 1];
    if (before === undefined) return [];
    const through = Math.max(...before[1].map(({ to }) => to));
    const early = members.filter(({ from }) => from < through);
    return early.map(({ host }) => `${host} of wave ${k} began before wave ${before[0]} was through`);
  });
}
