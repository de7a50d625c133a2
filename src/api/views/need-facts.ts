/** The facts about Git, fleets, depots and artifacts that the overview and the status share. */
import { isWithin, type FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { lossesByFleet } from "../../domain/fleet/host-losses.ts";
import type { NeedFacts } from "../../domain/overview.ts";
import { visibleWithheld } from "../../domain/teams/issue-visibility.ts";
import type { Pool } from "../../store/database.ts";
import { listDepots, type DepotRow } from "../../store/depot/depots.ts";
import { readLosses } from "../../store/fleet/host-losses.ts";
import { readAppliedWithheld } from "../../store/gitops/withheld.ts";
import { readBrokenFleets } from "../../store/plan/broken-fleets.ts";
import { readFleets } from "../../store/rollout/rollouts.ts";
import { badArtifacts, gitErrorSince, waitingRollouts } from "../../store/views/overview.ts";
import type { GitSummary } from "../../store/views/system.ts";
import { evaluateNotice, noticeState } from "../../domain/notices.ts";
import { readNoticeFacts, readNotices } from "../../store/notify/notices.ts";

/** `inGit`: the visible fleets of the applied commit. */
export async function readNeedFacts(
  pool: Pool,
  git: GitSummary,
  visible: FleetLimit,
  inGit: readonly { name: string }[],
  now: Date,
): Promise<NeedFacts> {
  const [rollouts, rows, depots, artifacts, since, broken] = await Promise.all([
    waitingRollouts(pool, visible),
    readFleets(pool),
    visible === null ? listDepots(pool) : [],
    visible === null ? badArtifacts(pool) : [],
    gitErrorSince(pool),
    readBrokenFleets(pool),
  ]);
  const { state, errorMessage: message, appliedCommit: applied } = git;
  return {
    rollouts,
    git: { state, message, applied, since },
    held: rows.flatMap(({ name, held }) =>
      held === null || !isWithin(visible, name) ? [] : [{ ...held, fleet: name, at: new Date(held.at) }],
    ),
    withheld: visibleWithheld(visible, await readAppliedWithheld(pool)),
    broken: broken.filter(({ fleet }) => isWithin(visible, fleet)),
    depots: depots.map(depotFacts),
    artifacts,
    losses: lossesByFleet(await readLosses(pool, "shown", now))
      .filter(({ fleet }) => inGit.some(({ name }) => name === fleet))
      .map((it) => ({ ...it, since: new Date(it.firstAt) })),
  };
}

const depotFacts = (it: DepotRow): NeedFacts["depots"][number] => ({
  nodeId: it.nodeId,
  since: it.unansweredSince,
  error: it.error,
  badDisks: it.disks.filter(({ state }) => state !== "ok").length,
});

/** States are computed on request, so all unacknowledged notices are read. */
export async function countNotices(pool: Pool, now: Date): Promise<number> {
  const facts = await readNoticeFacts(pool, now);
  let count = 0;
  let before: bigint | undefined;
  for (;;) {
    const rows = await readNotices(pool, { before, limit: PAGE });
    count += rows.filter((row) => {
      const marks = { superseded: row.supersededBy !== null, acknowledged: row.acknowledgedAt !== null };
      return noticeState(marks, evaluateNotice(row.kind, row.data, facts)) === "open";
    }).length;
    if (rows.length < PAGE) return count;
    before = rows.at(-1)?.id;
  }
}
const PAGE = 500;
