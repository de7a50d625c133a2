/** The chart in each mode while the server is stopped. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { fleetFile, guideStep, withMark } from "../containers/support/guide.ts";
import { until, writeFiles } from "../containers/support/shell.ts";
import { deliver, sendLogs } from "../containers/support/traffic.ts";
import { FIRST, SECOND } from "../host/support/releases.ts";
import { NODE } from "./support/node.ts";
import { Release, versioned, type Progress } from "./support/release.ts";
import { lossless, type Kind } from "./support/senders.ts";
import { openWorld, type World } from "./support/world.ts";

let world: World;
beforeAll(async () => void (world = await openWorld()));
afterAll(() => world?.stop());

const SENDERS: Kind[] = ["grpc", "keep-alive", "one-shot", "one-shot"];

/** One outage serves all modes, because the server takes minutes to resume its rollouts. */
type Scenario = { during(): Promise<void>; after(): Promise<void> };

/** The outage interrupts the Deployment's rollout, and its pods are replaced by pods that run the fallback. */
async function deployment(release: Release): Promise<Scenario & { begin(): Promise<void> }> {
  const { site } = world;
  await release.commit();
  await release.install("--set replicaCount=2");
  await release.ready(2);
  const senders = await release.send(...SENDERS);
  await release.settled(2);
  let progress: Progress;
  return {
    async begin() {
      progress = await release.startRollout(withMark("from-server"));
      await progress(({ inFlight }) => inFlight > 0);
    },
    async during() {
      // Not committed, so only the fallback has this mark.
      await writeFiles(`${site.cwd}/../collectors`, fleetFile("gateway", withMark("from-fallback")));
      await site.sh(`${guideStep("Start without the server")}\ngit -C ../collectors checkout .`);
      await release.kubectl("rollout status deployment/gateway");
      for (const pod of await release.ready(2)) expect(await release.exportOf(pod)).toContain("from-fallback");
    },
    async after() {
      expect(await progress()).toMatchObject({ state: "succeeded", failures: 0 });
      await until("every pod runs the commit", async () => {
        await release.settled(2);
        const exports = await Promise.all((await release.ready(2)).map((pod) => release.exportOf(pod)));
        return exports.every((body) => body.includes("from-server"));
      });
      const outcome = await senders.stop();
      expect(outcome).toMatchObject(lossless(outcome));
      expect(outcome.lowestEndpoints).toBeGreaterThan(0);
    },
  };
}

/** After a rollout, one pod is replaced. It keeps its identity, version and configuration. */
async function replacedPod(release: Release, count: number): Promise<Scenario> {
  await release.settled(count);
  const before = await release.uids();
  const rollout = await release.rollOut({ ...versioned(SECOND), ...withMark("kept") });
  expect(rollout).toMatchObject({ state: "succeeded", counts: { succeeded: count } });
  return {
    async during() {
      await release.remove((await release.ready(count))[0]);
      for (const pod of await release.ready(count)) {
        expect(await release.exportOf(pod)).toContain("kept");
        expect(await release.runningVersion(pod)).toContain(SECOND);
      }
    },
    async after() {
      await release.settled(count, SECOND);
      expect(await release.uids()).toEqual(before);
    },
  };
}

async function statefulSet(release: Release): Promise<Scenario> {
  await release.commit(versioned(FIRST));
  await release.install("--set mode=statefulset,replicaCount=2");
  await release.ready(2);
  const senders = await release.send(...SENDERS);
  const scenario = await replacedPod(release, 2);
  return {
    ...scenario,
    async after() {
      await scenario.after();
      const outcome = await senders.stop();
      expect(outcome).toMatchObject({ ...lossless(outcome), lowestEndpoints: 1 });
    },
  };
}

async function daemonSet(release: Release): Promise<Scenario> {
  await release.commit(versioned(FIRST));
  await release.install("", "agent");
  await release.ready(1);
  const scenario = await replacedPod(release, 1);
  return {
    async during() {
      await scenario.during();
      await until("the host port is open", () => sendLogs(NODE.address));
      expect(await deliver(world.site, NODE.address)).toContain("kept");
    },
    async after() {
      await scenario.after();
      // The identity does not depend on the folder on the node.
      await release.install("--set persistence.enabled=false", "agent");
      await release.kubectl("rollout status daemonset/agent --timeout=7m");
      await scenario.after();
    },
  };
}

test("pods of each mode are replaced during an outage, and their Services lose no record", async (context) => {
  const scenarios = await Promise.all([
    deployment(new Release(world, context, "gateway")),
    statefulSet(new Release(world, context, "sampler")),
    daemonSet(new Release(world, context, "agent")),
  ]);
  await scenarios[0].begin();
  await world.site.duringOutage(() => Promise.all(scenarios.map((scenario) => scenario.during())));
  await Promise.all(scenarios.map((scenario) => scenario.after()));
});
