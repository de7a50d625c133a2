/** Incidents of real collectors. An incident takes minutes, so the hosts' latest reports are repeated for those minutes. */
import { chmod } from "node:fs/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Schemas } from "../../src/client/client.ts";
import { readLatestFlow } from "../../src/store/data-flow/flow-reports.ts";
import { openPool, type Pool } from "../../src/store/database.ts";
import { settleSilences, SILENT_AFTER_MS } from "../../src/store/delivery/settle-silences.ts";
import { listProcesses } from "../../src/updater/host/processes.ts";
import { skipPeers } from "../support/processes/peers.ts";
import { pollApi } from "../support/worlds/interop-stage.ts";
import { feedMinutes, minutesAgo } from "../support/rows/delivery-rows.ts";
import {
  api,
  CANARY,
  explain,
  HOSTS,
  refused,
  stage,
  start,
  until,
  useFlowFleet,
  WAIT_MS,
} from "../support/worlds/flow-fleet.ts";

/** Short reports differ by a few batches, which would move the share of failed items. So each exporter gets 1,200. */
function withEvenVolume<T extends { sent: number; failed: number }>(exporter: T): T {
  const factor = 1_200 / Math.max(1, exporter.sent + exporter.failed);
  return { ...exporter, sent: Math.round(factor * exporter.sent), failed: Math.round(factor * exporter.failed) };
}

describe.skipIf(skipPeers() !== undefined)("an incident of real collectors", () => {
  useFlowFleet({ isSticky: true });
  let pool: Pool;
  let atMs = 0;
  beforeAll(() => void (pool = openPool(stage.services.databaseUrl, () => undefined, 2)));
  afterAll(() => pool?.end());

  const readIncident = async () => (await api.get<Schemas["Fleet"]>("/api/v1/fleets/demo")).incident;
  async function reportsOf(names: readonly string[]) {
    const hosts = (await api.collectors()).filter(({ hostName }) => names.includes(hostName ?? ""));
    const latest = await readLatestFlow(
      pool,
      hosts.map(({ uid }) => uid),
    );
    return Object.fromEntries(
      [...latest].flatMap(([host, it]) =>
        "run" in it
          ? [[host, { ...it, exporters: it.exporters.map(withEvenVolume), windowMs: 60_000, uptimeMs: 600_000 }]]
          : [],
      ),
    );
  }
  /** The server settles the real minutes too, which can end an incident of the repeated ones. */
  const incidentOf = (names: readonly string[], kind: string) =>
    pollApi(
      `the fleet has an incident of the kind ${kind}`,
      async () => {
        atMs = await feedMinutes(pool, Math.max(atMs, minutesAgo(0)), 6, await reportsOf(names));
        const incident = await readIncident();
        return incident?.losses.some((loss) => loss.kind === kind) === true && incident;
      },
      WAIT_MS,
      { explain },
    );
  async function breakCollectors(names: readonly string[]) {
    const folders = stage.hosts.filter(({ name }) => names.includes(name)).map(({ installDir }) => `${installDir}/`);
    for (const { pid, executable } of await listProcesses())
      if (folders.some((folder) => executable.startsWith(folder))) {
        await chmod(executable, 0o644);
        process.kill(pid, "SIGKILL");
      }
    const { rows: all } = await pool.query<{ uid: string }>(
      "select uid from agents where kind = 'collector' and host_name = any($1)",
      [names],
    );
    const areDown = async () =>
      (
        await pool.query("select from agents where uid = any($1) and connected and healthy", [
          all.map(({ uid }) => uid),
        ])
      ).rowCount === 0;
    await pollApi("the collectors are down", areDown, WAIT_MS);
  }

  it(
    "covers a part of the fleet, quotes the backend's 401, and does not blame the rollout that added another exporter",
    async () => {
      await until(await start({ hasVendor: false, dataFlow: null }), "succeeded");
      const n = await start({ dataFlow: null });
      await until(n, "succeeded");
      await pool.query(
        "update attempts set offered_at = now() - interval '1 hour', health_from = now() - interval '1 hour' where n < $1",
        [n],
      );
      refused.add(CANARY);
      const hasError = async () =>
        Object.values(await reportsOf([CANARY])).some(({ exporters }) =>
          exporters.some(({ sent, error }) => sent === 0 && error !== undefined),
        );
      await pollApi("the host reports its error", hasError, WAIT_MS);
      const incident = await incidentOf(HOSTS, "failing");
      expect(incident).toMatchObject({
        rollout: null,
        losses: [{ exporter: "otlp_http", share: 0.3, error: expect.stringContaining("401") }],
        todo: expect.not.stringContaining("rollback"),
      });
      refused.clear();
    },
    3 * WAIT_MS,
  );

  it(
    "reports one dead collector of three, and then all of them",
    async () => {
      atMs = await feedMinutes(pool, atMs, 16, await reportsOf(HOSTS));
      await breakCollectors([CANARY]);
      const others = HOSTS.filter((name) => name !== CANARY);
      expect((await incidentOf(others, "collectors_down")).losses).toContainEqual(
        expect.objectContaining({ kind: "collectors_down", signal: "logs", share: 0.3 }),
      );
      await breakCollectors(others);
      const isWhole = async () => {
        const { rows } = await pool.query<{ minute: Date }>("select minute from fleet_delivery");
        await settleSilences(pool, new Date((rows[0]?.minute.getTime() ?? 0) + SILENT_AFTER_MS));
        return (await readIncident())?.losses.some(
          ({ kind, share }) => kind === "collectors_down" && share === undefined,
        );
      };
      await pollApi("the incident covers the whole fleet", isWhole, WAIT_MS, { explain });
      const { rows } = await pool.query(
        "select data->'losses' as losses from notifications where kind = 'delivery_stopped'",
      );
      expect(rows.flatMap(({ losses }) => losses)).toContainEqual(expect.objectContaining({ kind: "collectors_down" }));
    },
    3 * WAIT_MS,
  );
});
