/** A stop outlives its rollout: a later rollout that carries the stopped change starts paused (docs/guarantees.md). */
import { kindOfHold, RULES, type BlockerKind } from "../blockers.ts";
import { changesBetween, keepsAll, keptOf, restoresNone, type SettingChange, type Settings } from "./config-changes.ts";
import { heldBy, holdsOf, pauseOf, isPremature, type Pause, type Attribution, type Holds } from "../holds.ts";
import type { Ending, RolloutState } from "../phases.ts";
import { ownGoodOf } from "./host-goal.ts";
import type { PlanHost, WantedState } from "./plan-target.ts";
import { uncorrected } from "./corrections.ts";
import type { Loss } from "../../data-flow/gate/losses.ts";

/** `pause` is the stored name of the blocker `operator`. */
type StopKind = "pause" | BlockerKind;
/** `warning`: the harm that the stopped change may still do. */
export type StopCause = Attribution & { kind: StopKind; warning?: string | undefined };
export type RolloutChange = {
  /** Null if the rollout changed no version. */
  version: string | null;
  /** Each distinct configuration change, with some hosts that were to get it. */
  configs: { hosts: string[]; changes: SettingChange[] }[];
};
export type Stop = StopCause &
  RolloutChange & {
    /** `fleet/n`. */
    rollout: string;
    /** The rollout that keeps this record carries the stopped change: resuming it lifts the stop. */
    isCarried?: boolean;
    /** No host shows whether the change is still there. */
    isUncertain?: true | undefined;
    /** The hosts that the stop protects, in whichever fleet they are. If absent, it protects the whole fleet. */
    hosts?: readonly string[];
    /** The fleet received this stop from outside after the fleet's newest rollout was planned. */
    isReceived?: boolean;
    /** Set if this is evidence rather than a stop. It pauses no rollout, but the data flow gate holds one that carries it. */
    losses?: readonly Loss[];
  };
type Stoppable = {
  state: RolloutState;
  holds: Holds;
  ending: Ending | null;
  endedBy: Attribution | null;
  /** The rollout ended as `failed`, and not only for lack of an archive or of a host that can be updated. */
  hasFailedOnHosts: boolean;
};

/** The stop that later rollouts of the same change inherit from this rollout, or null if there is none. */
export function stopCauseOf(rollout: Stoppable): StopCause | null {
  const { state, holds, ending, endedBy } = rollout;
  const isInherited = (kind: BlockerKind): boolean => state !== "succeeded" && RULES[kind].inheritedBy !== "none";
  if (ending !== null && isInherited(ending)) return { at: "", by: "system", reason: "", ...endedBy, kind: ending };
  // Each rollout checks the queues and endpoints again.
  const stops = heldBy(holds).filter((one) => one !== "data_flow" || !isPremature(holds.data_flow?.flow));
  const hold = stops.find((one) => isInherited(kindOfHold(rollout, one)));
  const entry = hold && holds[hold];
  if (hold === undefined || entry === undefined)
    return rollout.hasFailedOnHosts ? { at: "", by: "system", reason: "", kind: "blocked" } : null;
  return { ...entry, kind: RULES[hold].inheritedBy === "successor" ? "pause" : hold };
}

/** The pause that even a successor with another change inherits. */
export const inheritedPauseOf = (rollout: Stoppable): Pause | null =>
  stopCauseOf(rollout)?.kind === "pause" ? (pauseOf(rollout.holds) ?? null) : null;

/** A state to compare with stops. `goodOf`: the values that count as good on a host, and so cannot be stopped. */
export type Compared = {
  hosts: readonly PlanHost[];
  version: string | null;
  configOf: (host: PlanHost) => string | null;
  goodOf: (host: PlanHost) => WantedState;
  read: ReadSettings;
};

const UNKNOWN_SETTING = "?";

/** A fleet without hosts has rendered nothing. A stop there covers whatever the first host would gain. */
export const CHANGE_WITHOUT_HOSTS: RolloutChange = {
  version: null,
  configs: [{ hosts: [], changes: [{ path: UNKNOWN_SETTING, was: null, is: "" }] }],
};

function withKnownSettings(stop: Stop, state: Compared): Stop {
  const { hosts, version, configOf, goodOf, read } = state;
  if (hosts.length === 0 || stop.configs[0]?.changes[0]?.path !== UNKNOWN_SETTING) return stop;
  const configs = sampleOf(state).map((host) => ({
    hosts: [host.uid],
    changes: changesBetween(read(goodOf(host).config ?? ""), read(configOf(host) ?? "")),
  }));
  return { ...stop, version: hosts.some((host) => goodOf(host).version !== version) ? version : null, configs };
}

/** Splits a stop into the part that the state carries and the rest, so that a resume lifts only what the user saw. */
export function markStop(stored: Stop, state: Compared): Stop[] {
  const stop = withKnownSettings(stored, state);
  const own = stop.hosts && new Set(stop.hosts);
  const hosts = own === undefined ? state.hosts : state.hosts.filter(({ uid }) => own.has(uid));
  if (own !== undefined && hosts.length === 0) return [{ ...stop, isCarried: false }];
  const kept = carriedOf(
    stop,
    own === undefined ? state : { ...state, hosts, goodOf: ownGoodOf },
    stop.by !== "system" || stop.kind === "pause",
  );
  const rest = {
    version: kept.version === null ? stop.version : null,
    configs: stop.configs.map((one, at) => ({
      ...one,
      changes: one.changes.filter((change) => kept.configs[at]?.changes.includes(change) !== true),
    })),
  };
  return [kept, rest].filter(isChange).map((part) => ({
    ...stop,
    version: part.version,
    configs: part.configs.filter(({ changes }) => changes.length > 0),
    isCarried: part === kept,
    isUncertain: hosts.length === 0 || undefined,
  }));
}

export const isChange = ({ version, configs }: RolloutChange): boolean =>
  version !== null || configs.some(({ changes }) => changes.length > 0);

/**
 * The part of `change` that `state` still contains. With `isAnyEnough`, any remaining setting counts, because a user's
 * stop does not say which one was harmful. Otherwise, changing one setting counts as a fix.
 */
export function carriedOf(change: RolloutChange, state: Compared, isAnyEnough: boolean): RolloutChange {
  const { hosts, version, configOf, goodOf, read } = state;
  const hasVersion =
    version !== null &&
    change.version === version &&
    (hosts.length === 0 || hosts.some((host) => goodOf(host).version !== version));
  const wouldChange = (host: PlanHost): boolean => configOf(host) !== null && configOf(host) !== goodOf(host).config;
  const keptOn = (host: PlanHost, changes: SettingChange[], keeps = keepsAll): SettingChange[] => {
    const [config, good] = [configOf(host) ?? "", goodOf(host).config];
    if (config === good) return [];
    const areGood = new Set(good === null || read(good).size === 0 ? [] : keptOf(changes, read(good)));
    const stopped = changes.filter((one) => !areGood.has(one));
    if (keeps(stopped, read(config))) return stopped;
    const edit = { good: read(good ?? ""), now: read(config), digest: read.digest ?? String };
    return isAnyEnough ? uncorrected(stopped, edit) : [];
  };
  const keptIn = ({ hosts: known, changes }: RolloutChange["configs"][number]): SettingChange[] => {
    const own = hosts.filter((one) => known.includes(one.uid) && configOf(one) !== null);
    const same = own.find(wouldChange) ?? own[0];
    const host = same ?? hosts.find(wouldChange) ?? hosts.find((one) => configOf(one) !== null);
    if (host === undefined) return changes;
    // Values that only one of several hosts got depend on the host, so another host cannot match them.
    const isOwn = same === undefined && known.length === 1 && change.configs.length > 1;
    return [
      ...new Set([
        ...keptOn(host, changes, isOwn ? restoresNone : keepsAll),
        ...sampleOf(state).flatMap((other) => keptOn(other, changes)),
      ]),
    ];
  };
  return {
    version: hasVersion ? version : null,
    configs: change.configs.map((one) => ({ ...one, changes: keptIn(one) })),
  };
}

const SAMPLE = 20;
const samples = new WeakMap<Compared, PlanHost[]>();

/** One host for each distinct difference between its good and its new configuration. */
function sampleOf(state: Compared): PlanHost[] {
  const known = samples.get(state);
  if (known !== undefined) return known;
  const { hosts, configOf, goodOf, read } = state;
  const byDifference = new Map<number, PlanHost>();
  for (const host of hosts) {
    const [config, good] = [configOf(host) ?? "", goodOf(host).config ?? ""];
    const [after, before] = config === good ? [] : [read.sumOf?.(config), read.sumOf?.(good)];
    if (after !== undefined && before !== undefined) byDifference.set(after - before, host);
    if (byDifference.size === SAMPLE) break;
  }
  const sample = [...byDifference.values()];
  samples.set(state, sample);
  return sample;
}

/** The stops as they apply to these hosts, in another fleet. */
export function stopsOfHosts(stops: readonly Stop[], hosts: readonly string[]): Stop[] {
  const leaving = new Set(hosts);
  return stops
    .map((stop) => ({ ...stop, hosts: stop.hosts?.filter((uid) => leaving.has(uid)) ?? hosts }))
    .filter((stop) => stop.hosts.length > 0);
}

/** Joins copies of one stop that came with different hosts. */
export function mergeStops(stops: readonly Stop[]): Stop[] {
  const merged = new Map<string, Stop>();
  for (const stop of stops) {
    const settings = stop.configs.map(({ changes }) => changes.map(({ path, is }) => [path, is]));
    const key = JSON.stringify([stop.rollout, stop.at, stop.version, stop.hosts === undefined, stop.losses, settings]);
    const hosts = stop.hosts && [...new Set([...(merged.get(key)?.hosts ?? []), ...stop.hosts])];
    merged.set(key, { ...stop, ...(hosts && { hosts }) });
  }
  return [...merged.values()];
}

/** Parses the settings of the configuration with this hash. They are empty if its content is not available. */
export type ReadSettings = ((config: string) => Settings) & {
  /** The configuration's `lineSum`, which costs far less than parsing. */
  sumOf?: (config: string) => number | undefined;
  /** The digest that `settingsOf` was given. */
  digest?: (text: string) => string;
};

const VERBS: Partial<Record<StopKind, string>> = {
  pause: "was paused",
  abort: "was aborted",
  rollback: "had its change rolled back",
  threshold: "exceeded its failure threshold",
  blocked: "failed on every host that got it",
  no_evidence: "had no healthy host",
  data_flow: "was held by its data flow check",
  analysis: "was held by its analysis",
};

function describeStop({ rollout, kind, by, reason, warning, version, configs, isUncertain }: Stop): string {
  const what = [...(version === null ? [] : [version]), ...(configs.length > 0 ? ["a configuration change"] : [])];
  const who = by === "system" ? "" : ` by ${by}`;
  const stop = `rollout ${rollout} (${what.join(" and ")}) ${VERBS[kind] ?? "was stopped"}${who}${reason === "" ? "" : `: ${reason}`}`;
  const doubt =
    isUncertain === true && configs.length > 0
      ? ["without hosts, the server cannot tell whether Git still has it"]
      : [];
  return [stop, warning ?? [], doubt].flat().join("; ");
}

/** The holds that a successor starts with. `pause`: the pause of the rollout that it replaces. */
export function inheritedHolds(stops: readonly Stop[], pause: Pause | null): Holds {
  const carried = stops.filter(
    ({ isCarried, at, kind, losses }) =>
      isCarried === true && losses === undefined && !(kind === "pause" && at === pause?.at),
  );
  const last = carried.at(-1);
  return {
    ...(pause !== null && holdsOf({ kind: pause.kind, at: pause.at, by: pause.by, reason: pause.reason })),
    ...(last !== undefined && {
      earlier_stop: {
        at: last.at,
        by: last.by,
        reason: [...new Set(carried.map(describeStop))].join("; "),
        ...(carried.some(({ kind }) => kind === "rollback") && { isRolledBack: true }),
      },
    }),
  };
}
