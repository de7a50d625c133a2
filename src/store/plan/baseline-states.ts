/** Renders a fleet's last known good state for its hosts. */
import { hash } from "node:crypto";
import { mayCount } from "../../domain/collector/counting.ts";
import { assignAgents, identifier } from "../../domain/fleet/assign.ts";
import { returningTo } from "../../domain/fleet/count-services.ts";
import { renderConfig } from "../../domain/fleet/render.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import { findObject, type Objects } from "../../domain/gitops/snapshot.ts";
import type { WantedState } from "../../domain/rollout/plan/plan-target.ts";
import type { Db } from "../database.ts";
import type { PlanAgent } from "../fleet/desired-state.ts";
import { type Baseline, snapshotIdOf } from "../rollout/rollouts.ts";

export const sha256 = (bytes: Uint8Array): Uint8Array => hash("sha256", bytes, "buffer");
/** Rendered configurations, keyed by hexadecimal hash. */
export type Configs = Map<string, Uint8Array>;

export const isCounted = (configs: Configs, config: string | null): boolean =>
  mayCount(new TextDecoder().decode(configs.get(config ?? "")));

/**
 * Renders one agent's configuration and adds it to `configs`. `version` is the fleet's version; if null, the agent's
 * own is used.
 */
export function renderInto(
  configs: Configs,
  snapshot: Objects,
  fleet: Fleet,
  agent: PlanAgent,
  version: string | null,
  identity: ReturnType<ReturnType<typeof identifier>>,
): { config: string | null; error: string | null } {
  const rendered = renderConfig(snapshot, fleet, agent, version ?? agent.version, sha256, identity);
  if (!rendered.ok) return { config: null, error: rendered.message };
  const config = Buffer.from(rendered.hash.buffer, rendered.hash.byteOffset, rendered.hash.length).toString("hex");
  configs.set(config, rendered.bytes);
  return { config, error: null };
}

export type BaselineStates = {
  /** Returns a host's last known good state, rendering it on demand. `returnsTo`: see `CountingFacts`. */
  of: (uid: string, returnsTo?: string | null) => WantedState | null;
  /** Hosts that the baseline's commit gives to another fleet, or to none, and that a later commit moved in. */
  newcomers: ReadonlySet<string>;
  /** The configurations rendered so far. Store them before a target refers to them. */
  configs: Configs;
};
type ReadSnapshot = (db: Db, commit: string) => Promise<Objects | undefined>;

/**
 * `hasMoved` returns whether a host got its configuration in another fleet. Moved hosts use the last known good state
 * of the fleet that they came from, and so does a new host that the same move covers.
 */
export async function readBaselineStates(
  db: Db,
  baseline: Baseline | null,
  agents: readonly PlanAgent[],
  hasMoved: (agent: PlanAgent) => boolean,
  readSnapshot: ReadSnapshot,
): Promise<BaselineStates> {
  const configs: Configs = new Map();
  const states = await readStates({ db, agents, readSnapshot, configs }, baseline, agents.filter(hasMoved), []);
  return states ?? { of: () => null, newcomers: new Set(), configs };
}

type Reading = { db: Db; agents: readonly PlanAgent[]; readSnapshot: ReadSnapshot; configs: Configs };

/**
 * Undefined if there is no baseline, or its commit was pruned. `asking` lists the fleets already on the recursion path,
 * which breaks cycles of moves.
 */
async function readStates(
  reading: Reading,
  baseline: Baseline | null,
  moved: readonly PlanAgent[],
  asking: readonly string[],
): Promise<BaselineStates | undefined> {
  const { db, agents, readSnapshot, configs } = reading;
  const snapshot = baseline === null ? undefined : await readSnapshot(db, snapshotIdOf(baseline));
  if (baseline === null || snapshot === undefined) return undefined;
  // A fleet that was split off has no good state of its own until its first rollout succeeds.
  const isSplit = findObject(snapshot, "Fleet", baseline.fleet) === undefined;
  const assigned = assignAgents(snapshot, moved.length > 0 || isSplit ? agents : []);
  const homeOf = (uid: string): string | null => assigned.get(uid)?.fleet ?? null;
  const outsiders = moved.map(({ uid }) => uid).filter((uid) => homeOf(uid) !== baseline.fleet);
  const homes = new Map<string | null, BaselineStates["of"]>();
  for (const name of new Set((isSplit ? [...assigned.keys()] : outsiders).flatMap((uid) => homeOf(uid) ?? []))) {
    const home = asking.includes(name) ? null : await readHomeBaseline(db, name, baseline);
    const states = await readStates(reading, home, [], [...asking, name]);
    if (states !== undefined) homes.set(name, states.of);
  }
  const own = rendererOf(snapshot, baseline, agents, configs);
  const newcomers = new Set([...outsiders, ...[...assigned.keys()].filter((uid) => homes.has(homeOf(uid)))]);
  return { of: (uid, returnsTo) => (homes.get(homeOf(uid)) ?? own)(uid, returnsTo), newcomers, configs };
}

/** The last known good state of the fleet that had this name in the commit of `at`, even if a new fleet has it now. */
async function readHomeBaseline(db: Db, name: string, at: Baseline): Promise<Baseline | null> {
  const { rows } = await db.query<{ baseline: Baseline | null; isReused: boolean | null }>(
    `select baseline, first_generation > coalesce((select generation from snapshots where commit = $2),
         (select generation from replaced_snapshots where id = $2)) as "isReused" from fleets where name = $1`,
    [name, snapshotIdOf(at)],
  );
  if (rows[0]?.isReused !== true) return rows[0]?.baseline ?? null;
  return at.source === name ? { ...at, fleet: name } : null;
}

function rendererOf(
  snapshot: Objects,
  { fleet: name, version, renderVersion }: Baseline,
  agents: readonly PlanAgent[],
  configs: Configs,
): BaselineStates["of"] {
  const fleet = findObject(snapshot, "Fleet", name);
  // Most fleets run their last known good state, so this is rarely needed.
  let byUid: Map<string, PlanAgent> | undefined;
  let identify: ReturnType<typeof identifier> | undefined;
  return (uid, returnsTo = null) => {
    byUid ??= new Map(agents.map((agent) => [agent.uid, agent]));
    identify ??= identifier(snapshot, agents);
    const agent = byUid.get(uid);
    if (fleet === undefined || agent === undefined) return null;
    const isOwn = agent.hasImageVersion === true;
    const host = returningTo(agent, returnsTo);
    const { config } = renderInto(configs, snapshot, fleet, host, isOwn ? null : renderVersion, identify(agent));
    return { version: isOwn ? null : version, config };
  };
}
