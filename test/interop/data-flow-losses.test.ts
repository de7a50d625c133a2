/** A change that has lost data on a real collector does not become the last known good state. */
import { describe, expect, it } from "vitest";
import type { Schemas } from "../../src/client/client.ts";
import { skipPeers } from "../support/processes/peers.ts";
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
  phases,
  POOL,
  resume,
  start,
  until,
  useFlowFleet,
  WAIT_MS,
  SAMPLER,
} from "../support/worlds/flow-fleet.ts";

describe.skipIf(skipPeers() !== undefined)("a loss on real collectors", () => {
  useFlowFleet({ isSticky: true });
  const rollBack = async (n: number) => {
    await api.control("demo", n, "rollback", { reason: "a typo" });
    await until(n, "rolled_back");
  };

  it(
    "is not outweighed by hosts that deliver other traffic",
    async () => {
      const proven = async () => (await api.get<Schemas["Fleet"]>("/api/v1/fleets/demo")).proven;
      const before = await proven();
      const n = await start({ tracesPort: closedPort, dataFlow: POOL, waves: [{ name: "canary", upTo: 1 }] });
      await until(n, "threshold");
      expect(await phases(n)).toEqual({ [GATEWAY]: "rolled_back", [CANARY]: "pending", [COMPARISON]: "pending" });
      await resume(n);
      const { holds } = await until(n, "data_flow");
      expect(await phases(n)).toEqual({ [GATEWAY]: "rolled_back", [CANARY]: "succeeded", [COMPARISON]: "succeeded" });
      expect(holds.data_flow?.reason).toContain(GATEWAY);
      expect(await proven()).toEqual(before);
      await rollBack(n);
      await Promise.all([areDelivering(), areSpansArriving()]);
    },
    3 * WAIT_MS,
  );

  it(
    "is held from a few percent, names its processor, and is reverted if nobody answers",
    async () => {
      const n = await start({
        processors: [SAMPLER, "batch"],
        samplingPercentage: 99,
        dataFlow: { returnAfter: "15s" },
      });
      const { holds } = await until(n, "data_flow");
      expect(holds.data_flow?.reason).toContain(SAMPLER);
      const isShown = async () => {
        const { hosts, delivery, waves } = await api.rollout("demo", n);
        return hosts.unconfirmed === 1 && delivery?.hosts.losing === 1 && waves[0]?.dataFlow?.returnsAt !== undefined;
      };
      await pollApi("the canary is shown as losing data, with the time of its return", isShown, WAIT_MS, { explain });
      const canary = (await api.collectors()).find(({ hostName }) => hostName === CANARY);
      expect(await api.get(`/api/v1/agents/${canary?.uid}/explain`)).toMatchObject({
        says: expect.stringContaining(SAMPLER),
      });
      await until(n, "threshold");
      expect(await phases(n)).toEqual({ [CANARY]: "rolled_back", [COMPARISON]: "pending", [GATEWAY]: "pending" });
      await areDelivering();
    },
    3 * WAIT_MS,
  );

  it(
    "does not excuse the same loss after a retry",
    async () => {
      const n = await start({ token: "unknown" });
      await until(n, "threshold");
      await api.control("demo", n, "retry", {});
      const attempts = await pollApi(
        "the canary's second attempt ends",
        async () => {
          const all = (await api.targets("demo", n)).find(({ hostName }) => hostName === CANARY)?.attempts ?? [];
          return all[1]?.finishedAt != null && all;
        },
        WAIT_MS,
        { explain },
      );
      const reverted = { phase: "rolled_back", failureClass: "data_flow" };
      const checks = (await api.targets("demo", n)).map((it) => it.dataFlow);
      expect(attempts, JSON.stringify(checks)).toMatchObject([reverted, reverted]);
      expect(await phases(n)).toEqual({ [CANARY]: "rolled_back", [COMPARISON]: "pending", [GATEWAY]: "pending" });
    },
    3 * WAIT_MS,
  );
});
