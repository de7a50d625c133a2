/** Writes the API's heartbeat, and after an outage compares agents and depots with the database (docs/adr/0019). */
import type { Logger } from "pino";
import { within } from "../api/http/timeout.ts";
import type { OpampServer } from "../api/opamp/server.ts";
import { createDepotClient, type DepotTokens } from "../depot/client.ts";
import type { Pool } from "../store/database.ts";
import { listDepots } from "../store/depot/depots.ts";
import { compareAgents, uncomparedAgents } from "../store/restore-check/compare-agents.ts";
import { compareDepot } from "../store/restore-check/compare-depot.ts";
import { readRestoreNotice } from "../store/restore-check/notice.ts";
import { beat, endWait, expireCheck } from "../store/restore-check/outage.ts";
import { announceSending } from "../store/rollout/announce.ts";
import { repeat } from "./repeat.ts";

type Deps = {
  pool: Pool;
  opamp: Pick<OpampServer, "currentStates">;
  depotTokens: DepotTokens;
  log: Pick<Logger, "info" | "warn" | "error">;
};

const BEAT_MS = 2_000;
const DEPOT_MS = 5_000;

/** Await it before agents can connect, because their reports replace the rows. The returned function stops it. */
export async function watchRestore(deps: Deps, everyMs = BEAT_MS): Promise<() => Promise<void>> {
  const { pool, opamp, log } = deps;
  let known: { id: string; since: Date } | undefined;
  const step = async (): Promise<void> => {
    const check = await beat(pool);
    if (check === undefined) return;
    if (known?.id !== check.id) {
      const since = new Date();
      if (check.isWaiting) log.info({}, "offers wait until hosts and depots are compared with the database");
      await compareDepots(deps);
      await announceSending(pool);
      known = { id: check.id, since };
    }
    const returned = opamp.currentStates(await uncomparedAgents(pool), known.since);
    if (returned.length > 0 && (await compareAgents(pool, returned, new Date())).length > 0)
      await logRestorePause(deps);
    if (!check.isWaiting) return expireCheck(pool);
    if (!(await endWait(pool, check))) return;
    log.info({}, "finished comparing hosts and depots with the database");
    await announceSending(pool);
  };
  await beat(pool);
  return repeat(everyMs, step, (err) => log.warn({ err }, "failed to check for a restored database; retrying"));
}

async function compareDepots(deps: Deps): Promise<void> {
  const found = await Promise.all(
    (await listDepots(deps.pool)).map(async (depot) => {
      const client = createDepotClient(depot, { tokens: deps.depotTokens });
      // Replication compares an unreachable depot when it returns.
      const config = await within(DEPOT_MS, client.config()).catch(() => undefined);
      void client.close(); // Not awaited, because it would wait for a request that hangs.
      return config && compareDepot(deps.pool, depot.nodeId, config, new Date());
    }),
  );
  if (found.some((evidence) => evidence !== undefined)) await logRestorePause(deps);
}

async function logRestorePause({ pool, log }: Deps): Promise<void> {
  const notice = await readRestoreNotice(pool);
  if (notice !== undefined && notice.state !== "checking") log.error({ action: notice.action }, notice.message);
}
