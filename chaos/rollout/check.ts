/**
 * Checks a rollout against its policy, using only the hosts' journal and no server data. All times come from
 * `performance.now()` of the process that runs the simulated hosts and the operator.
 */
import type { JournalEntry } from "../../src/sim/journal.ts";

/** The expected changes on a host, derived from its state before the commit. */
export type Expected = {
  host: string;
  attempts: 0 | 1;
  /** True if the host cannot start the new version, and so rolls back. */
  fails: boolean;
  /** How many configurations the host receives: the new one, and possibly the previous one after a failure. */
  configs: number;
};
export type Pause = {
  /** When the server confirmed the pause. */
  answeredAt: number;
  /** Just before the resume request was sent. */
  resumedAt: number;
};
export type Round = {
  /** The version of the commit. */
  version: string;
  cap: number;
  healthWaitMs: number;
  expected: readonly Expected[];
  pauses: readonly Pause[];
  /** The cumulative host count at the end of each wave. */
  waveEnds: readonly number[];
  /** The spans of demo hosts, from their own logs. They count toward waves and the concurrency limit. */
  realSpans: readonly Span[];
};

/** The longest transit time of an offer that was sent before the server confirmed a control. */
export const UNDER_WAY_MS = 1_000;

/** From a host's first action to the earliest possible end of its health wait. */
export type Span = { host: string; from: number; to: number };

/** Returns one message per violation. */
export function complaintsOf(journal: readonly JournalEntry[], round: Round): string[] {
  const byHost = Map.groupBy(journal, ({ host }) => host);
  const spans = spansOf(byHost, round);
  return [
    ...round.expected.flatMap((host) => aboutHost(host, byHost.get(host.host) ?? [], round)),
    ...aboutUnaffectedHosts(byHost, round),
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

/** Hosts that the commit does not affect must be left alone. */
function aboutUnaffectedHosts(byHost: ReadonlyMap<string, readonly JournalEntry[]>, { expected }: Round): string[] {
  const known = new Set(expected.map(({ host }) => host));
  return Array.from(byHost).flatMap(([host, events]) =>
    known.has(host) ? [] : events.filter(isBeginning).map(({ what }) => `${host}: ${what}, and nothing changes for it`),
  );
}

export const isBeginning = ({ what }: JournalEntry): boolean => what === "begun" || what === "config";

/** The spans of hosts that started. A host that never finishes has an endless span. */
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
    // A failed attempt has no health wait.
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

/** Infers each host's wave from the order in which hosts started. */
function wavesByBeginning(spans: readonly Span[], waveEnds: readonly number[]): Map<string, number> {
  const inOrder = spans.toSorted((a, b) => a.from - b.from);
  return new Map(inOrder.map(({ host }, i) => [host, waveEnds.filter((end) => end <= i).length]));
}

/** No host may start before the previous wave has finished. */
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
