/** Adds up the effects of a change on the hosts of a fleet. */
import { stateOf, unresolvedOf } from "../diagnostics/references.ts";
import type { ReferenceReport } from "../diagnostics/wire.ts";
import { parseRendered } from "../fleet/parse-rendered.ts";
import { isPlainMap, type PlainMap } from "../gitops/parse/plain-json.ts";
import { plural } from "../plural.ts";
import type { FleetEffect } from "../api-schemas/plan.ts";
import { configEffects, needText, NEW_REFERENCE, newReferences, type ConfigEffect } from "./config-effects.ts";
import { withoutCounting } from "../data-flow/services/render.ts";

/**
 * A group of hosts with the same old and new configuration. `effects` is null if they have no configuration from
 * Myriarch yet.
 */
export type Compared = { hosts: number; effects: ConfigEffect[] | null; references: string[] };

/** `before` is empty for a host that has no configuration from Myriarch. */
export function compareTexts({ before, after }: { before: string; after: string }, hosts: number): Compared {
  const [old, now] = [configIn(before), configIn(after)];
  const effects = before === "" ? null : configEffects(old, now).filter(({ code }) => code !== NEW_REFERENCE);
  return { hosts, effects, references: newReferences(old, now) };
}

function configIn(text: string): PlainMap {
  const data = withoutCounting(parseRendered(text));
  return isPlainMap(data) ? data : {};
}

/**
 * The order in which to compare. Hosts differ in values far more often than in pipelines, so each size of configuration
 * gets a turn before any gets a second one. `pairs` must be sorted by frequency, highest first.
 */
export function mostDifferentFirst<T>(pairs: readonly T[], sizeOf: (pair: T) => number): T[] {
  return [...Map.groupBy(pairs, (it) => Math.floor(sizeOf(it) / 16)).values()]
    .flatMap((same) => same.map((pair, turn) => ({ pair, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ pair }) => pair);
}

/** For `restarts`, see `AddedReferences`. `report` is null if the host has not sent one. */
export type NeedingHost = { restarts: boolean; report: ReferenceReport | null };

export function referenceEffect(reference: string, needing: readonly NeedingHost[]): FleetEffect {
  const hosts = needing.length;
  const lacking = needing.filter(
    ({ restarts, report }) => unresolvedOf({ added: [reference], restarts }, report).length > 0,
  ).length;
  const unknown = needing.filter(({ report }) => stateOf(reference, report) === "unknown").length;
  const parts = [
    ...(lacking > 0 ? [`${lacking} of ${hosts} ${lacking === 1 ? "lacks" : "lack"} it`] : []),
    ...(unknown > 0 ? [`${unknown} of ${hosts} could not be checked`] : []),
  ];
  const state = parts.length > 0 ? parts.join(", ") : `${hosts} of ${hosts} ${hosts === 1 ? "has" : "have"} it`;
  return {
    code: NEW_REFERENCE,
    message: hosts === 0 ? needText(reference) : `${needText(reference)}; ${state}`,
    hosts,
  };
}

/** A message can differ on every host, and must not displace those with other codes. */
const MAX_PER_CODE = 10;
const MAX_MESSAGE_CHARS = 300;

/** `hosts` is the number of hosts whose configuration changes. `needs` are results of `referenceEffect`. */
export function fleetEffects(
  hosts: number,
  compared: readonly Compared[],
  needs: readonly FleetEffect[],
): FleetEffect[] {
  const found = compared.flatMap((it) => (it.effects ?? []).map((effect) => ({ ...effect, hosts: it.hosts })));
  const grouped = [...Map.groupBy(found, ({ message }) => message).values()].flatMap((same) =>
    same.slice(0, 1).map((it) => ({ ...it, hosts: hostsIn(same) })),
  );
  const byCode = [
    ...Map.groupBy(
      [...grouped, ...needs].toSorted((a, b) => b.hosts - a.hosts),
      ({ code }) => code,
    ).values(),
  ];
  const hidden = byCode.flatMap((same) => same.slice(MAX_PER_CODE));
  const first = hostsIn(compared.filter(({ effects }) => effects === null));
  const skipped = hosts - hostsIn(compared);
  const notes = [
    ["more_effects", Math.min(hosts, hostsIn(hidden)), `and ${plural(hidden.length, "more effect")} of the same kinds`],
    ["not_compared", first, `not compared: ${plural(first, "host")} without a configuration from Myriarch`],
    ["not_compared", skipped, `only ${hosts - skipped} of ${plural(hosts, "host")} were compared`],
  ] as const;
  return [
    ...byCode
      .flatMap((same) => same.slice(0, MAX_PER_CODE))
      .map((it) => ({ ...it, message: it.message.slice(0, MAX_MESSAGE_CHARS) })),
    ...notes.flatMap(([code, count, message]) => (count === 0 ? [] : { code, message, hosts: count })),
  ];
}

const hostsIn = (all: readonly { hosts: number }[]): number => all.reduce((sum, { hosts }) => sum + hosts, 0);
