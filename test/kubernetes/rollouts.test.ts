/** Rollouts to the chart's pods, with the guide's values, fleet and policy. */
import { afterAll, beforeAll, describe, test } from "vitest";
import { kubectl } from "../containers/support/cluster.ts";
import { withMark, withProcessor } from "../containers/support/guide.ts";
import { isReady } from "../containers/support/pod-spec.ts";
import { until } from "../containers/support/shell.ts";
import type { Rollout } from "../host/support/fleet.ts";
import { NODE } from "./support/node.ts";
import { Release, type Progress } from "./support/release.ts";
import { lossless, type Kind } from "./support/senders.ts";
import { openWorld, type World } from "./support/world.ts";

let world: World;
beforeAll(async () => void (world = await openWorld()));
afterAll(() => world?.stop());

const LOSSY = withProcessor("probabilistic_sampler", { sampling_percentage: 0 });
/** Enough senders that each of three pods almost always has one. */
const LONG_LIVED: Kind[] = Array.from({ length: 12 }, (_, n) => (n % 2 === 0 ? "grpc" : "keep-alive"));

/**
 * The guide's fleet without its limits on the age of connections. A restarted pod then stays idle, so the gate waits for
 * `maxWait` at each one.
 */
const STICKY = {
  "Blueprint.config.receivers.otlp.protocols.grpc.keepalive": undefined,
  "Blueprint.config.receivers.otlp.protocols.http.response_headers": undefined,
  "RolloutPolicy.dataFlow.maxWait": "1m",
};

/** Suspends the next collector process for longer than the supervisor's default start timeout, as a busy node might. */
const DELAY_NEXT_START = `child() {
  found=
  for file in /proc/[0-9]*/stat; do
    read -r pid name _ parent _ <$file && [ "$name" = "(otelcol-contrib)" ] || continue
    read -r name </proc/$parent/comm && [ "$name" = opampsupervisor ] && found=$pid
  done 2>/dev/null
}
child; old=$found
until child; [ -n "$found" ] && [ "$found" != "$old" ]; do sleep 0.01; done
kill -STOP $found; sleep 8; kill -CONT $found`;

async function gateway(release: Release, edits?: Record<string, unknown>, pods = 3): Promise<Release> {
  await release.commit(edits);
  await release.install(`--set replicaCount=${pods},resources.requests.cpu=10m`);
  await release.ready(pods);
  return release;
}

/**
 * Waits for the rollout to end. A canary whose senders have moved away holds the rollout. This function then starts new
 * senders, as the docs advise, and the hold must lift without an operator.
 */
async function finish(release: Release, progress: Progress): Promise<Rollout> {
  const first = await progress();
  if (first.state !== "paused" || Object.keys(first.holds).join() !== "data_flow") return first;
  console.log(`${release.name}: ${first.reason}`);
  await release.send(...LONG_LIVED);
  await until("the hold lifts", async () => (await progress(() => true)).state !== "paused");
  return progress();
}

// This test runs first and alone, because a later test changes the node's zone.
test("a pod is ready only while it runs pipelines, and its attributes work in selectors and templates", async (context) => {
  const release = new Release(world, context, "labeled");
  await release.install("--set replicaCount=1,attributes.team=payments");
  const { hostName } = await until("the pod has connected", async () =>
    (await world.site.agents("labeled")).find(({ connected, link }) => connected && link.updaterConnected === true),
  );
  const waiting = await until("the pod has an address", async () =>
    (await world.cluster.pods("otel", "labeled")).find(({ status }) => status.podIP !== undefined),
  );
  context.expect(hostName).toBe(`${waiting.metadata.name}.otel.prod`);
  const probe = async (path: string): Promise<number> =>
    (await fetch(`http://${waiting.status.podIP}:13134${path}`)).status;
  context.expect([await probe("/livez"), await probe("/readyz"), isReady(waiting)]).toEqual([200, 503, false]);

  const labels = {
    "k8s.cluster.name": "prod",
    "k8s.namespace.name": "otel",
    "k8s.workload.name": "labeled",
    "k8s.node.name": NODE.name,
    "cloud.availability_zone": NODE.zone,
    team: "payments",
  };
  const template = Object.keys(labels).map((key) => `{{ agent.attributes["${key}"] }}`);
  await release.commit({ "Fleet.selector.matchLabels": labels, ...withMark(template.join("/")) });
  context.expect(await release.exportOf((await release.ready(1))[0])).toContain(Object.values(labels).join("/"));
});

describe("a pool of 12 gateways with HTTP senders", () => {
  const SENDERS: Kind[] = Array.from({ length: 24 }, () => "keep-alive");
  const WIDE = { "RolloutPolicy.maxConcurrent": 4 };

  test("keeps a lossy commit at one pod if the connections never end, even with the rate check off", async (context) => {
    const base = { ...STICKY, ...WIDE, "RolloutPolicy.dataFlow.maxRateDrop": "100%" };
    const release = await gateway(new Release(world, context, "stuck"), base, 12);
    const senders = await release.send(...SENDERS);
    await release.haveBaseline(12);
    const rollout = await release.rollOut({ ...base, ...LOSSY });
    context.expect(rollout).toMatchObject({ state: "paused", hosts: { unconfirmed: 1, pending: 11 } });
    const outcome = await senders.stop();
    context.expect(outcome).toMatchObject(lossless(outcome));
  });

  test("gets a good commit with the guide's settings, without a hold", async (context) => {
    const release = await gateway(new Release(world, context, "pool"), WIDE, 12);
    const senders = await release.send(...SENDERS);
    await release.haveBaseline(12);
    const rollout = await release.rollOut({ ...WIDE, ...withMark("good-commit") });
    context
      .expect(rollout)
      .toMatchObject({ state: "succeeded", failures: 0, hosts: { succeeded: 12, unconfirmed: 0 } });
    const outcome = await senders.stop();
    context.expect(outcome).toMatchObject(lossless(outcome));
  });
});

describe.concurrent("a Deployment", () => {
  test.for([
    { name: "sticky", connections: "connections that never end", base: STICKY },
    { name: "good", connections: "long-lived connections", base: {} },
  ])(
    "a good commit under $connections restarts one pod at a time, and loses no record",
    async ({ name, base }, context) => {
      const release = await gateway(new Release(world, context, name), base);
      const senders = await release.send(...LONG_LIVED);
      await release.haveBaseline(3);
      const rollout = await finish(release, await release.startRollout({ ...base, ...withMark("good-commit") }));
      context.expect(rollout).toMatchObject({ state: "succeeded", failures: 0, counts: { succeeded: 3 } });
      for (const pod of await release.ready(3)) context.expect(await release.exportOf(pod)).toContain("good-commit");
      const outcome = await senders.stop();
      context.expect(outcome).toMatchObject({ ...lossless(outcome), lowestEndpoints: 2 });
      context.expect(outcome.reconnects).toBeGreaterThanOrEqual(LONG_LIVED.length);
    },
  );

  test("a lossy commit under long-lived connections stops at one pod, which is reverted", async (context) => {
    const release = await gateway(new Release(world, context, "lossy"));
    const senders = await release.send(...LONG_LIVED);
    await release.haveBaseline(3);
    const rollout = await release.rollOut(LOSSY);
    context.expect(rollout).toMatchObject({ state: "paused", counts: { rolled_back: 1, pending: 2 } });
    await senders.untilComplete();
    context.expect((await senders.stop()).lowestEndpoints).toBe(2);
    for (const pod of await release.ready(3)) await release.exportOf(pod);
  });

  test("a lossy commit under new connections stops at one pod, which is reverted", async (context) => {
    const release = await gateway(new Release(world, context, "dropping"));
    const senders = await release.send("one-shot", "one-shot", "one-shot");
    await release.haveBaseline(3);
    const rollout = await release.rollOut(LOSSY);
    context.expect(rollout).toMatchObject({ state: "paused", counts: { rolled_back: 1, pending: 2 } });
    context.expect(rollout.reason).toMatch(/; canary dropping-\S+\.otel\.prod was reverted/);
    context.expect(await release.lostSignals(rollout)).toEqual(["logs"]);
    for (const pod of await release.ready(3)) await release.exportOf(pod);
    context.expect(await senders.stop()).toMatchObject({ refused: [], lowestEndpoints: 2 });
  });

  test("a good commit reaches all pods while Kubernetes replaces them, and loses no record", async (context) => {
    const release = await gateway(new Release(world, context, "replaced"));
    const senders = await release.send("grpc", "keep-alive", "one-shot", "one-shot");
    await release.haveBaseline(3);
    const progress = await release.startRollout(withMark("good-commit"));
    await progress(({ counts }) => counts.succeeded > 0);
    await release.kubectl("rollout restart deployment/replaced");
    await release.kubectl("rollout status deployment/replaced");
    context.expect(await progress()).toMatchObject({ state: "succeeded", failures: 0 });
    await until("every pod runs the commit", async () => {
      await release.settled(3);
      const exports = await Promise.all((await release.ready(3)).map((pod) => release.exportOf(pod)));
      return exports.every((body) => body.includes("good-commit"));
    });
    const outcome = await senders.stop();
    context.expect(outcome).toMatchObject(lossless(outcome));
    context.expect(outcome.lowestEndpoints).toBeGreaterThan(0);
  });

  test("scaling loses no record, and the next rollout counts only the pods that are left", async (context) => {
    const release = await gateway(new Release(world, context, "scaled"));
    const senders = await release.send("grpc", "keep-alive", "one-shot", "one-shot");
    for (const count of [6, 2]) {
      await release.kubectl(`scale deployment/scaled --replicas=${count}`);
      await release.ready(count);
      await release.settled(count);
    }
    const progress = await release.startRollout(withMark("after-scaling"));
    context.expect(await progress(({ inFlight }) => inFlight > 0)).toMatchObject({ total: 2 });
    context.expect(await progress()).toMatchObject({
      state: "succeeded",
      total: 2,
      hosts: { succeeded: 2, failed: 0, pending: 0, cancelled: 0 },
    });
    const outcome = await senders.stop();
    context.expect(outcome).toMatchObject({ ...lossless(outcome), lowestEndpoints: 1 });
  });

  test("a collector that starts slowly is not reverted", async (context) => {
    const release = new Release(world, context, "slow");
    const policy = { "RolloutPolicy.dataFlow": false, "RolloutPolicy.healthWait": "5s" };
    await release.commit(policy);
    await release.install("--set replicaCount=1");
    const [pod] = await release.ready(1);
    await release.settled(1);
    const [, rollout] = await Promise.all([
      release.exec(pod, DELAY_NEXT_START),
      release.rollOut({ ...policy, ...withMark("slow-start") }),
    ]);
    context.expect(rollout).toMatchObject({ state: "succeeded", failures: 0 });
  });
});

test.concurrent("DaemonSets are updated zone by zone, and a pod without a zone has an empty one", async (context) => {
  const zones = { "zoned-a": NODE.zone, "zoned-b": "zone-b", "zoned-c": "" };
  const fleet = new Release(world, context, "zoned");
  const base = {
    "Fleet.selector.matchLabels": { role: "zoned" },
    RolloutPolicy: { maxConcurrent: 3, healthWait: "5s", failureDomain: "cloud.availability_zone" },
  };
  await fleet.commit(base);
  // The one node stands for three: a pod keeps the zone that its node had when it was scheduled.
  for (const [name, zone] of Object.entries(zones)) {
    await kubectl(`label --overwrite node ${NODE.name} topology.kubernetes.io/zone${zone === "" ? "-" : `=${zone}`}`);
    const release = new Release(world, context, name);
    await release.install("--set attributes.role=zoned,ports.otlp.hostPort=0,ports.otlp-http.hostPort=0", "agent");
    await release.ready(1);
    const [collector] = await release.settled(1);
    context.expect(await world.site.api(`/agents/${collector?.uid}`)).toMatchObject({
      hostName: `${NODE.name}.${name}.otel.prod`,
      attributes: { "k8s.node.name": NODE.name, "cloud.availability_zone": zone },
    });
  }
  const progress = await fleet.startRollout({ ...base, ...withMark("by-zone") });
  const rollout = await progress(({ inFlight }) => inFlight > 1);
  context.expect(rollout).toMatchObject({ state: "succeeded", counts: { succeeded: 3 } });
});
