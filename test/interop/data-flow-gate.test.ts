/**
 * Configurations that upstream's supervisor applies and calls healthy, although the collector loses or doubles data.
 * `FLOW_WINDOW=30s` runs it with the default window and prints the times.
 */
import { describe, expect, it } from "vitest";
import type { Schemas } from "../../src/client/client.ts";
import { openPool } from "../../src/store/database.ts";
import { readLatestFlow } from "../../src/store/data-flow/flow-reports.ts";
import { skipPeers } from "../support/processes/peers.ts";
import { feedMinutes, minutesAgo } from "../support/rows/delivery-rows.ts";
import { pollApi } from "../support/worlds/interop-stage.ts";
import {
  api,
  areDelivering,
  areSpansArriving,
  CANARY,
  closedPort,
  COMPARISON,
  explain,
  GATEWAY,
  HOSTS,
  phases,
  POOL,
  resume,
  SAMPLER,
  stage,
  start,
  until,
  useFlowFleet,
  WAIT_MS,
  WINDOW,
  type Change,
} from "../support/worlds/flow-fleet.ts";

const RETIRED = { expected: [{ exporter: "otlp_http/vendor", drop: "100%" }] };

describe.skipIf(skipPeers() !== undefined)("the data flow gate with real collectors", () => {
  useFlowFleet({ isSticky: false });

  it(
    "picks the busy gateway as canary, holds when its sender leaves and before the last host that delivers, and reverts an idle host that fails once it gets traffic",
    async () => {
      const n = await start({ tracesPort: closedPort, dataFlow: POOL, waves: [{ name: "canary", upTo: 1 }] });
      expect(await until(n, "data_flow")).toMatchObject({ hosts: { unconfirmed: 1, pending: 2 } });
      await resume(n);
      const { waves } = await until(n, "data_flow");
      expect((await api.targets("demo", n)).filter(({ wave }) => wave === 0)).toMatchObject([{ hostName: GATEWAY }]);
      expect(await phases(n)).toEqual({ [GATEWAY]: "succeeded", [CANARY]: "pending", [COMPARISON]: "succeeded" });
      expect(waves[1]?.dataFlow?.untested).toEqual([expect.stringContaining("otlp_http/traces")]);
      await areSpansArriving();
      await resume(n);
      await until(n, "threshold");
      const attempts = (await api.targets("demo", n)).find(({ hostName }) => hostName === COMPARISON)?.attempts;
      expect(attempts).toMatchObject([{ phase: "succeeded" }, { phase: "rolled_back", failureClass: "data_flow" }]);
      expect(attempts?.[1]?.error).toMatch(/otlp_http\/traces cannot send .*; queue at/);
      await api.control("demo", n, "rollback", { reason: "a typo" });
      await until(n, "rolled_back");
      await Promise.all([areDelivering(), areSpansArriving()]);
    },
    3 * WAIT_MS,
  );

  it.each<[string, () => Change, RegExp]>([
    [
      "a 401 beside the declared removal of a vendor",
      () => ({ token: "unknown", hasVendor: false, dataFlow: RETIRED }),
      /otlp_http failed .* to 0\/s/,
    ],
    [
      "a sampler that drops everything",
      () => ({ processors: [SAMPLER, "batch"] }),
      /otlp_http .* to 0\/s; .*drops all/,
    ],
  ])(
    "stops %s at the canary and reverts it, and data flows again",
    async (name, change, finding) => {
      const n = await start(change());
      await until(n, "threshold");
      const targets = await api.targets("demo", n);
      expect(await phases(n)).toEqual({ [CANARY]: "rolled_back", [COMPARISON]: "pending", [GATEWAY]: "pending" });
      const attempt = targets.find(({ hostName }) => hostName === CANARY)?.attempts.at(-1);
      expect(attempt).toMatchObject({ failureClass: "data_flow", error: expect.stringMatching(finding) });
      const { updated, others } = (await api.rollout("demo", n)).waves[0]?.dataFlow ?? {};
      expect(updated?.before.logs.sent).toBeGreaterThan(0);
      expect(others?.after.logs.sent).toBeGreaterThan(0);
      await areDelivering();
      const seconds = (Date.parse(attempt?.finishedAt ?? "") - Date.parse(attempt?.offeredAt ?? "")) / 1000;
      if (WINDOW !== undefined) console.log(`${name}: reverted ${seconds} s after the offer; ${attempt?.error ?? ""}`);
    },
    3 * WAIT_MS,
  );

  it(
    "waits for a confirmation before a vendor is retired, and holds doubled data but passes its repair [C4]",
    async () => {
      const doubled = await start({ hasVendor: false, isDoubled: true, dataFlow: POOL });
      const { controls } = await until(doubled, "data_flow");
      expect(Object.values(await phases(doubled))).toEqual(["pending", "pending", "pending"]);
      expect(controls.find(({ name }) => name === "resume")?.effect).toContain("otlp_http/vendor");
      await resume(doubled);
      const { waves } = await until(doubled, "data_flow");
      expect(waves[0]?.dataFlow).toMatchObject({
        counts: { unconfirmed: 1 },
        finding: expect.stringMatching(/\d+% more logs/),
      });
      await resume(doubled);
      expect((await until(doubled, "succeeded")).failures).toBe(0);
      expect((await until(await start({ hasVendor: false, dataFlow: POOL }), "succeeded")).failures).toBe(0);
    },
    3 * WAIT_MS,
  );

  it(
    "without a gate, shows the approver a canary that does not deliver, and reports the fleet's loss once",
    async (test) => {
      const pool = openPool(stage.services.databaseUrl, () => undefined, 2);
      test.onTestFinished(() => pool.end());
      const waves = [
        { name: "canary", selector: { matchLabels: { "host.name": CANARY } } },
        { name: "others", upTo: "100%", approval: "required" },
      ];
      const n = await start({ token: "expired", hasVendor: false, dataFlow: null, waves });
      const failing = (count: number, state: string) => async () => {
        const it = await api.rollout("demo", n);
        return it.state === state && it.delivery?.verdict === "losing" && it.delivery.hosts.failing === count;
      };
      await pollApi("the approver sees the loss", failing(1, "waiting_approval"), WAIT_MS, { explain });
      expect((await api.rollout("demo", n)).advice.primary).not.toBe("approve");
      await api.control("demo", n, "approve", {});
      await pollApi("every host fails, and none is reverted", failing(HOSTS.length, "succeeded"), WAIT_MS, {
        explain,
      });
      const readFleet = () => api.get<Schemas["Fleet"]>("/api/v1/fleets/demo");
      expect((await readFleet()).proven.warning).toBeDefined();

      // An incident takes minutes, so the hosts' latest reports are repeated for the minutes to come.
      const latest = await readLatestFlow(
        pool,
        (await api.collectors()).map(({ uid }) => uid),
      );
      const reports = [...latest].flatMap(([host, it]) =>
        "run" in it ? [[host, { ...it, windowMs: 60_000 }] as const] : [],
      );
      await feedMinutes(pool, minutesAgo(-1), 8, Object.fromEntries(reports));
      const incident = await pollApi("the fleet has an incident", async () => (await readFleet()).incident, WAIT_MS);
      expect(incident).toMatchObject({ rollout: n, losses: [{ kind: "failing", exporter: "otlp_http" }] });
      expect(await api.get(`/api/v1/rollouts/demo/${n}/rollback`)).toMatchObject({ allowed: true });
      const { rows } = await pool.query("select kind, data from notifications where data->'n' = $1 order by id", [n]);
      expect(rows).toMatchObject([
        { kind: "approval_needed", data: { delivery: { hosts: { delivering: 0 } } } },
        { kind: "rollout_succeeded", data: { delivery: { verdict: "losing" } } },
        { kind: "delivery_stopped" },
      ]);
    },
    3 * WAIT_MS,
  );
});
