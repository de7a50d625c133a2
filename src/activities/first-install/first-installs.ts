/**
 * Installs the first collector on hosts that have only an updater. Each pass reads the rows, decides one step for every such
 * host and writes what changed, so a lost pass or worker loses nothing. A sweep runs the passes.
 */
import { isDeepStrictEqual } from "node:util";
import { assetName } from "../../domain/artifact/asset.ts";
import { decideStep, SILENCE_MS } from "../../domain/first-install/decide.ts";
import { keepsShownStatus } from "../../domain/first-install/explain.ts";
import type { Snapshot } from "../../domain/gitops/snapshot.ts";
import { appendAudits, type AuditEntry } from "../../store/auth/audit.ts";
import { transaction, type Db } from "../../store/database.ts";
import {
  readNewHosts,
  tryLockFirstInstalls,
  writeFirstInstalls,
  type FirstInstallChanges,
} from "../../store/agent/first-installs.ts";
import { readGitopsState, readSnapshot } from "../../store/gitops/gitops.ts";
import type { FirstOffer } from "../../store/offer/offers.ts";
import { readGoals, type HostArchive, type HostGoal } from "./first-install-goals.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { startFetch } from "../start-workflows.ts";

/**
 * The maximum concurrent first installs per fleet, to limit downloads. `maxConcurrent` does not apply, because it
 * protects running collectors and these hosts have none.
 */
export const MAX_INSTALLING = 50;
/** A fetch that is lost or has failed is started again after this time. */
const REFETCH_MS = 5 * 60_000;

export type FirstInstalls = {
  /** Runs one pass. */
  advance(): Promise<void>;
};
type Deps = Pick<RolloutDeps, "pool" | "client" | "now" | "minCopies">;

export function createFirstInstalls({ pool, client, now, minCopies }: Deps): FirstInstalls {
  const readApplied = createAppliedSnapshot();
  const fetchedMs = new Map<string, number>();

  async function pass(tx: Db): Promise<HostArchive[]> {
    const hosts = (await tryLockFirstInstalls(tx)) ? await readNewHosts(tx) : [];
    if (hosts.length === 0) return [];
    const at = now();
    const goals = await readGoals(tx, hosts, { snapshot: await readApplied(tx), minCopies, now: at });
    const changes = decideAll(goals, at.getTime());
    await writeFirstInstalls(tx, changes, at);
    await appendAudits(tx, changes.opened.map(auditEntryOf), at);
    return [...new Set(goals.filter(needsArchive).flatMap(({ archive }) => archive ?? []))];
  }

  async function advance(): Promise<void> {
    for (const { ref, isVerified, failed } of await transaction(pool, pass)) {
      const isRecent = now().getTime() - (fetchedMs.get(assetName(ref)) ?? Number.NEGATIVE_INFINITY) < REFETCH_MS;
      if (isVerified || isRecent || failed?.code === "artifact_revoked") continue;
      await startFetch(client, ref);
      fetchedMs.set(assetName(ref), now().getTime());
    }
  }

  return { advance };
}

const needsArchive = ({ host }: HostGoal): boolean => !host.isInstalled || host.failure !== null;

/** The snapshot is large, and is read again only when another one is applied. */
function createAppliedSnapshot(): (db: Db) => Promise<Snapshot | undefined> {
  let kept: Snapshot | undefined;
  return async (db) => {
    const { appliedCommit, generation } = await readGitopsState(db);
    if (appliedCommit !== kept?.commit || generation !== kept.generation) kept = await readSnapshot(db);
    return kept;
  };
}

function decideAll(goals: readonly HostGoal[], nowMs: number): FirstInstallChanges {
  const changes: FirstInstallChanges = { rows: [], ended: [], opened: [], closed: [] };
  const busy = new Map<string | null, number>();
  const occupy = (fleet: string): unknown => busy.set(fleet, (busy.get(fleet) ?? 0) + 1);
  // Slow or stuck hosts give up their slot, so that they cannot starve the fleet.
  for (const { host } of goals) if (host.offer && nowMs - host.offer.openedMs < SILENCE_MS) occupy(host.offer.fleet);
  for (const { host, match, goal, archive } of goals) {
    const { uid: updater } = host;
    const { fleet, reason: fleetReason } = match;
    const { status, failure, open, close } = decideStep(host, goal, (busy.get(fleet) ?? 0) < MAX_INSTALLING, nowMs);
    if (close !== undefined) changes.closed.push({ updater, reason: close, tokenMs: host.offer?.tokenMs ?? null });
    if (open === true && fleet !== null && archive?.offerable) {
      changes.opened.push({ updater, fleet, version: archive.ref.version, ...archive.offerable });
      occupy(fleet);
    }
    if (status === null) {
      changes.ended.push(updater);
      continue;
    }
    if (keepsShownStatus(host.row, status)) continue;
    const { distribution = null, version = null } = host.offer ?? goal.release ?? {};
    const row = { updater, fleet, fleetReason, distribution, version, ...status, failure };
    if (!isDeepStrictEqual(row, host.row)) changes.rows.push(row);
  }
  return changes;
}

const auditEntryOf = ({ updater, fleet, version }: FirstOffer): AuditEntry => ({
  principal: "system",
  action: "agents.first_install",
  object: updater,
  outcome: "accepted",
  detail: { fleet, version },
});
