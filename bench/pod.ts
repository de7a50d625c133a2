/** How soon the replacement of a Deployment's pod accepts telemetry: the chart's defaults, no fallback, the default policy. */
import { loadavg } from "node:os";
import { isInBox } from "../test/containers/support/box.ts";
import { kubectl } from "../test/containers/support/cluster.ts";
import { fleetFile } from "../test/containers/support/guide.ts";
import { isReady, type Pod } from "../test/containers/support/pod-spec.ts";
import { sendLogs } from "../test/containers/support/traffic.ts";
import { runWithNode } from "../test/kubernetes/support/machine.ts";
import { openWorld, type World } from "../test/kubernetes/support/world.ts";
import { eventually } from "../test/support/eventually.ts";
import { atMost, median, withoutTarget } from "./report.ts";

const TARGET_S = 10;
const [PODS, AT_ONCE, ROUNDS] = [4, 3, 3];
const LIMIT_MS = 600_000;

type Times = { accepts: number; ready: number };

/** The kubelet rounds this time down to a second, which adds up to a second to each figure. */
const startOf = ({ status }: Pick<Pod, "status">): number =>
  Date.parse(status.containerStatuses?.[0]?.state.running?.startedAt ?? "");

const until: typeof eventually = (what, probe) => eventually(what, probe, LIMIT_MS, { isTimed: true });

/** Deletes pods, and measures their replacements in seconds from the start of the container. */
async function replacePods(world: World): Promise<Times[]> {
  const old = (await world.ready("gateway", PODS)).map(({ metadata }) => metadata.name);
  const deleting = kubectl(`-n otel delete pod ${old.slice(0, AT_ONCE).join(" ")}`);
  const newPods = async (): Promise<Pod[]> =>
    (await world.cluster.pods("otel", "gateway")).filter(({ metadata }) => !old.includes(metadata.name));
  const pods = await eventually("the new pods exist", async () => {
    const created = await newPods();
    return created.length === AT_ONCE && created;
  });
  const measure = async ({ metadata: { uid } }: Pod): Promise<Times> => {
    const { status } = await until("the container runs", async () =>
      (await newPods()).find((it) => it.metadata.uid === uid && startOf(it) > 0),
    );
    const seconds = (): number => (Date.now() - startOf({ status })) / 1_000;
    await until("the pod accepts a record", () => sendLogs(status.podIP));
    const accepts = seconds();
    await until("the pod is ready", async () => (await newPods()).some((it) => it.metadata.uid === uid && isReady(it)));
    return { accepts, ready: seconds() };
  };
  return (await Promise.all([Promise.all(pods.map(measure)), deleting]))[0];
}

async function main(): Promise<void> {
  const world = await openWorld();
  try {
    await world.site.commit(fleetFile("gateway", { "Fleet.rolloutPolicy": undefined }));
    await world.install("gateway", `--set replicaCount=${PODS}`);
    const times: Times[] = [];
    for (let round = 0; round < ROUNDS; round++) times.push(...(await replacePods(world)));
    const accepts = times.map((it) => it.accepts);
    console.log(
      `${AT_ONCE} of ${PODS} pods replaced at once, ${ROUNDS} times.\nLoad average ${loadavg()[0]?.toFixed(1)}.`,
    );
    for (const figure of [
      atMost("a replaced pod accepts telemetry, median", median(accepts), TARGET_S, "s"),
      atMost("a replaced pod accepts telemetry, slowest", Math.max(...accepts), TARGET_S, "s"),
      withoutTarget(
        atMost("a replaced pod is in the Service, slowest", Math.max(...times.map((it) => it.ready)), TARGET_S, "s"),
      ),
    ])
      console.log(JSON.stringify(figure));
  } finally {
    await world.stop();
  }
}

if (isInBox) await main();
else process.exitCode = await runWithNode([process.execPath, import.meta.filename]);
