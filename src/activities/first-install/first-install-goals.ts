/**
 * Determines the release to install on each host without a collector. Fleets and archives are read once, however many
 * hosts wait.
 */
import { assetName, type ArtifactRef } from "../../domain/artifact/asset.ts";
import { chosenIn } from "../../domain/version-choice/choice.ts";
import { carrierOf, executorOf } from "../../domain/executor/executors.ts";
import { chooseRelease, type Chosen } from "../../domain/first-install/choose-release.ts";
import { archiveOf, goalOf, whyWait, type Archive, type Goal } from "../../domain/first-install/goal.ts";
import { distributionOf, matchUpdaters, type Match } from "../../domain/first-install/match.ts";
import { desiredVersion } from "../../domain/fleet/desired-version.ts";
import { fleets, type Snapshot } from "../../domain/gitops/snapshot.ts";
import { NOTHING_MEASURED } from "../../domain/rollout/plan/estimate-host.ts";
import { frozenAt } from "../../domain/rollout/freeze.ts";
import { appliedPolicy } from "../../domain/risks/kept-policies.ts";
import { frozenGate, evaluateWindow, type WindowGate } from "../../domain/rollout/window/window-gate.ts";
import { artifactById, artifactReadiness } from "../../store/artifact/artifacts.ts";
import { readChoices } from "../../store/fleet/choices.ts";
import type { Db } from "../../store/database.ts";
import { readFleetFacts, type FleetRows, type NewHost } from "../../store/agent/first-installs.ts";
import { readKeptPolicies } from "../../store/gitops/kept-policies.ts";
import { readFreezes } from "../../store/freeze/freezes.ts";
import { packagesHashOf } from "../../store/offer/offers.ts";

/** `offerable` is null until the archive is ready. */
export type HostArchive = Archive & { ref: ArtifactRef; offerable: { artifact: string; packagesHash: string } | null };
/** `archive` is absent if the install is impossible for another reason, so that nothing is fetched for it. */
export type HostGoal = { host: NewHost; match: Match; goal: Goal; archive?: HostArchive };
type Context = { snapshot: Snapshot | undefined; minCopies: number | undefined; now: Date };

const NO_REVISION: Match = { fleet: null, reason: "no Git revision has been applied yet" };

export async function readGoals(db: Db, hosts: readonly NewHost[], context: Context): Promise<HostGoal[]> {
  const { snapshot, minCopies, now } = context;
  const matches = snapshot === undefined ? [] : matchUpdaters(snapshot, hosts);
  const names = new Set(matches.flatMap(({ fleet }) => fleet ?? []));
  const fleetGoals = snapshot && (await readFleetGoals(db, snapshot, names, now));
  const archives = new Map<string, HostArchive>();
  const goals: HostGoal[] = [];
  for (const [at, host] of hosts.entries()) {
    const match = matches[at] ?? NO_REVISION;
    const fleet = fleetGoals?.get(match.fleet ?? "");
    const platform = { ...host, distribution: distributionOf(host) };
    const goal = goalOf(platform, match, fleet?.chosen);
    if (fleet === undefined || goal.release === null || goal.stop !== undefined) {
      goals.push({ host, match, goal });
      continue;
    }
    const ref = archiveOf(platform, goal.release);
    const archive = archives.get(assetName(ref)) ?? (await readArchive(db, ref, minCopies));
    archives.set(assetName(ref), archive);
    const stop = whyWait(ref, archive, fleet.window);
    goals.push({ host, match, archive, goal: { release: goal.release, ...(stop && { stop }) } });
  }
  return goals;
}

type FleetGoal = { chosen: Chosen; window: WindowGate };
const NEVER_PLANNED: Omit<FleetRows, "name"> = {
  seenCommit: null,
  seenChoice: null,
  changeKey: null,
  plannedKey: null,
  held: null,
  lastGood: null,
  newest: null,
  catchUp: null,
  isRestoring: false,
};

async function readFleetGoals(
  db: Db,
  snapshot: Snapshot,
  names: ReadonlySet<string>,
  now: Date,
): Promise<Map<string, FleetGoal>> {
  const choices = await readChoices(db);
  const facts = await readFleetFacts(db, [...names]);
  const freezes = await readFreezes(db, now, [...names]);
  const kept = await readKeptPolicies(db, snapshot.commit);
  const goals = new Map<string, FleetGoal>();
  for (const fleet of fleets(snapshot).filter(({ name }) => names.has(name))) {
    const rows = facts.get(fleet.name) ?? NEVER_PLANNED;
    const choice = chosenIn(fleet, choices.get(fleet.name));
    const executor = executorOf(snapshot.objects, fleet);
    const chosen = chooseRelease({
      ...rows,
      name: fleet.name,
      desired: desiredVersion(fleet, choice ?? undefined),
      executor: { name: executor.name, carrier: carrierOf(executor).kind },
      isFollower: fleet.spec.follows !== undefined,
      isCompared: rows.seenCommit === snapshot.commit && rows.seenChoice === (choice?.id ?? null),
    });
    const frozen = frozenAt(freezes, fleet.name, now.getTime());
    const window = frozen
      ? frozenGate(frozen)
      : evaluateWindow(appliedPolicy(snapshot, fleet, kept), NOTHING_MEASURED, now.getTime());
    goals.set(fleet.name, { chosen, window });
  }
  return goals;
}

async function readArchive(db: Db, ref: ArtifactRef, minCopies: number | undefined): Promise<HostArchive> {
  const question = { ...ref, platforms: [ref], ...(minCopies !== undefined && { minCopies }) };
  const { ready, failed, artifacts } = await artifactReadiness(db, question);
  const id = artifacts[0]?.id ?? null;
  const row = ready && id !== null ? await artifactById(db, id) : undefined;
  const offerable =
    row?.sha256 == null || row.bundle === null
      ? null
      : {
          artifact: row.id,
          packagesHash: packagesHashOf(ref.version, Buffer.from(row.sha256, "hex"), row.bundle).toString("hex"),
        };
  return { ref, isReady: offerable !== null, isVerified: artifacts[0]?.state === "verified", failed, offerable };
}
