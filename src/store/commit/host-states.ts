/** Renders each current host's desired state at a given commit, and compares such states setting by setting. */
import {
  combineOutcomes,
  outcomeOfSettings,
  outcomeOfValue,
  linePairSum,
  type ChangeOutcome,
} from "../../domain/commit/change-outcome.ts";
import { mayCount } from "../../domain/collector/counting.ts";
import type { Choices } from "../../domain/version-choice/choice.ts";
import { assignAgents, identifier } from "../../domain/fleet/assign.ts";
import { desiredVersion } from "../../domain/fleet/desired-version.ts";
import { fleets, type Objects } from "../../domain/gitops/snapshot.ts";
import { changesBetween, lineSum, type SettingChange } from "../../domain/rollout/plan/config-changes.ts";
import type { PlanAgent } from "../fleet/desired-state.ts";
import { renderInto, type Configs } from "../plan/baseline-states.ts";
import { readSettings } from "../rollout/rollout-change.ts";

/** `config` is the hash of `bytes`. It is null without a fleet, and if rendering fails. */
export type HostState = {
  fleet: string | null;
  version: string | null;
  config: string | null;
  bytes?: Uint8Array | undefined;
};
export type Render = (agent: PlanAgent) => HostState;

export function rendererOf(snapshot: Objects, agents: readonly PlanAgent[], choices: Choices): Render {
  const assigned = assignAgents(snapshot, agents);
  const identify = identifier(snapshot, agents);
  const byName = new Map(fleets(snapshot).map((fleet) => [fleet.name, fleet]));
  return (agent) => {
    const fleet = byName.get(assigned.get(agent.uid)?.fleet ?? "");
    if (fleet === undefined) return { fleet: null, version: null, config: null };
    const desired = agent.hasImageVersion === true ? undefined : desiredVersion(fleet, choices.get(fleet.name));
    const version = desired?.version ?? null;
    const configs: Configs = new Map();
    const { config } = renderInto(configs, snapshot, fleet, agent, version, identify(agent));
    return { fleet: fleet.name, version, config, bytes: configs.get(config ?? "") };
  };
}

export const changesVersion = (before: HostState, after: HostState): boolean =>
  after.version !== null && after.version !== before.version;

/** A host that loses its fleet keeps what it runs. */
export const isHostChanged = (before: HostState, after: HostState): boolean =>
  after.fleet !== null && (changesVersion(before, after) || before.config !== after.config);

export const settingChanges = (before: HostState, after: HostState): SettingChange[] =>
  changesBetween(readSettings(before.bytes), readSettings(after.bytes));

const sumOf = ({ bytes }: HostState): number => (bytes === undefined ? 0 : lineSum(bytes));

/** Equal for the hosts of a fleet whose configurations change in the same lines. */
export const differenceKey = (before: HostState, after: HostState): string =>
  `${after.fleet ?? ""} ${sumOf(after) - sumOf(before)}`;

/** Determines how much of the change from `before` to `after` is present in `now`. */
export type Compare = (before: HostState, after: HostState, now: HostState) => ChangeOutcome;

const countingOf = ({ bytes }: HostState): string => String(mayCount(new TextDecoder().decode(bytes)));

/** Counting by service is the change only if no setting changed. */
const compareSettings: Compare = (before, after, now) => {
  const changes = settingChanges(before, after);
  return changes.length === 0
    ? outcomeOfValue(countingOf(before), countingOf(after), countingOf(now))
    : outcomeOfSettings(changes, readSettings(now.bytes));
};

export function createCompare(): Compare {
  // Parsing is slow, so hosts with the same differences share a result.
  const known = new Map<string, ChangeOutcome>();
  const ofConfig: Compare = (before, after, now) => {
    const byHash = outcomeOfValue(before.config, after.config, now.config);
    if (byHash !== "replaced" || now.bytes === undefined || after.bytes === undefined) return byHash;
    const sum = linePairSum(after.bytes);
    const key = [after.fleet, now.fleet, sum - linePairSum(before.bytes), sum - linePairSum(now.bytes)].join();
    const outcome = known.get(key) ?? compareSettings(before, after, now);
    known.set(key, outcome);
    return outcome;
  };
  const hasSettings = new Map<string, boolean>();
  /** Counting by service that joined a new version is no part of the commit's change. */
  const changesSettings = (before: HostState, after: HostState): boolean => {
    const key = `${after.fleet} ${linePairSum(after.bytes) - linePairSum(before.bytes)}`;
    const found = hasSettings.get(key) ?? settingChanges(before, after).length > 0;
    hasSettings.set(key, found);
    return found;
  };
  return (before, after, now) => {
    const hasVersion = changesVersion(before, after);
    const hasConfig = before.config !== after.config && (!hasVersion || changesSettings(before, after));
    return combineOutcomes([
      ...(hasVersion ? [outcomeOfValue(before.version, after.version, now.version)] : []),
      ...(hasConfig ? [ofConfig(before, after, now)] : []),
    ]);
  };
}

/** Rendering keeps the thread busy, so this lets the process serve requests in between. */
export async function eachInTurn<T>(items: readonly T[], work: (item: T) => void): Promise<void> {
  for (const [at, item] of items.entries()) {
    work(item);
    if (at % 100 === 99) await new Promise(setImmediate);
  }
}
