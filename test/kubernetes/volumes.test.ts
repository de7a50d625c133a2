/** How the chart's pods use their node: reading its pod logs, and running on `noexec` volumes. */
import { afterAll, beforeAll, describe, test, type TestContext } from "vitest";
import { withProcessor, fleetFile } from "../containers/support/guide.ts";
import { COLLECTOR_IMAGE } from "../containers/support/images.ts";
import { until } from "../containers/support/shell.ts";
import { FIRST, SECOND, THIRD } from "../host/support/releases.ts";
import { nodeInputs } from "./support/machine.ts";
import { NODE } from "./support/node.ts";
import { Release, versioned } from "./support/release.ts";
import { openWorld, type World } from "./support/world.ts";
import type { Schemas } from "../../src/client/client.ts";
import { TAP_NAME } from "../../src/domain/sampling/limits.ts";

let world: World;
beforeAll(async () => {
  world = await openWorld();
  await world.addImage(SECOND);
  await world.addImage(THIRD, nodeInputs().presetCollector);
  // Mount the collector's folder `noexec`, as on GKE's default node image.
  await world.cluster.node.sh(
    "folder=/var/lib/myriarch-collector; mkdir $folder; mount --bind -o noexec $folder $folder",
  );
});
afterAll(() => world?.stop());

const NO_HOST_PORTS = "--set ports.otlp.hostPort=0,ports.otlp-http.hostPort=0";
const PRESET_CONFIG = {
  extensions: { file_storage: { directory: "/var/lib/otelcol" } },
  receivers: {
    file_log: {
      include: ["/var/log/pods/*/*/*.log"],
      exclude: ["/var/log/pods/${env:OTEL_K8S_NAMESPACE}_${env:K8S_OWN_PODS}_*/*/*.log"],
      include_file_path: true,
      start_at: "beginning",
      storage: "file_storage",
      operators: [{ type: "container" }],
    },
    host_metrics: { root_path: "/hostfs", collection_interval: "5s", scrapers: { memory: {} } },
  },
  processors: {
    k8s_attributes: {
      filter: { node_from_env_var: "K8S_NODE_NAME" },
      wait_for_metadata: true,
      wait_for_metadata_timeout: "2m",
      pod_association: [{ sources: [{ from: "resource_attribute", name: "k8s.pod.uid" }] }],
      extract: { metadata: ["k8s.deployment.name", "k8s.node.name"], labels: [{ key: "team", tag_name: "team" }] },
    },
  },
  exporters: { otlp_http: { endpoint: "https://otlp.example.com" } },
  service: {
    extensions: ["file_storage"],
    pipelines: {
      logs: { receivers: ["file_log"], processors: ["k8s_attributes"], exporters: ["otlp_http"] },
      metrics: { receivers: ["host_metrics"], exporters: ["otlp_http"] },
    },
  },
};

/** The options of the mount at this path in the release's first pod. */
async function mountOptions(release: Release, path: string): Promise<string[]> {
  const mounts = await release.exec((await release.ready(1))[0], "cat /proc/mounts");
  return new RegExp(` ${path} \\S+ (\\S+)`).exec(mounts)?.[1]?.split(",") ?? [];
}

/** Starts a Deployment that logs a numbered line five times a second. */
async function startApplication(release: Release, { onTestFinished }: TestContext): Promise<void> {
  const labels = { team: "team-payments" };
  const script = 'trap exit TERM; n=0; while true; do echo "order-$n;"; n=$((n + 1)); sleep 0.2; done';
  const containers = [{ name: "app", image: `${COLLECTOR_IMAGE}:${FIRST}`, command: ["sh", "-c", script] }];
  await world.cluster.api("/apis/apps/v1/namespaces/otel/deployments", "POST", {
    metadata: { name: "shop" },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  });
  onTestFinished(async () => void (await release.kubectl("delete deployment shop")));
  await release.kubectl("rollout status deployment/shop");
}

/** Whether an export has this attribute with a short string. Protobuf allows key and value in either order. */
function hasAttribute(body: string, key: string, value: string): boolean {
  const field = (tag: number, text: string): string => String.fromCodePoint(tag, text.length) + text;
  const fields = [field(0x0a, key), field(0x12, field(0x0a, value))];
  return body.includes(fields.join("")) || body.includes(fields.toReversed().join(""));
}

describe("a DaemonSet", () => {
  test.concurrent("ships pod logs with their Kubernetes attributes, and each line once although its pod is replaced", async (context) => {
    const release = new Release(world, context, "presets");
    await startApplication(release, context);
    await release.commit({ "Blueprint.config": PRESET_CONFIG });
    await release.install(`--set image.tag=${THIRD} ${NO_HOST_PORTS}`, "agent");
    const [first] = await release.ready(1);
    const bodies = (): string[] => world.site.exports.map(({ body }) => body.toString("latin1"));
    const lines = (): number[] =>
      bodies().flatMap((body) => Array.from(body.matchAll(/order-(\d+);/g), ([, n]) => Number(n)));
    const shipped = await until("a line arrives", () => bodies().find((body) => body.includes("order-")));
    const expected = { "k8s.container.name": "app", "k8s.deployment.name": "shop", "k8s.node.name": NODE.name };
    for (const [key, value] of Object.entries({ ...expected, team: "team-payments" }))
      context.expect(hasAttribute(shipped, key, value), key).toBe(true);
    await until("host metrics arrive", () => bodies().some((body) => body.includes("system.memory.usage")));

    const [collector] = await release.settled(1, THIRD);
    await until("the updater counts as many lines as the collector reads", async () => {
      const { current } = await world.site.api<Schemas["AgentFlow"]>(`/agents/${collector?.uid}/flow`);
      const { fileLines = 0, windowSeconds = 0, rates } = current ?? {};
      const records = (rates?.receivers.find(({ id }) => id === "file_log")?.accepted ?? 0) * windowSeconds;
      return fileLines >= 20 && Math.abs(fileLines - records) <= 2;
    });

    await release.remove(first);
    const before = lines().length;
    await release.ready(1);
    await until("the new pod ships lines", () => lines().length > before + 50);
    const count = lines().length;
    const firstLines = (): number[] => lines().filter((n) => n < count);
    await context.expect.poll(() => firstLines().toSorted((a, b) => a - b)).toEqual([...Array(count).keys()]);
    context.expect(bodies().filter((body) => hasAttribute(body, "k8s.pod.name", first.metadata.name))).toEqual([]);
    console.log(`Pod logs: ${count} lines, each once`);
  });

  test.concurrent("on a noexec folder, gets a version by rollout, and keeps it when its pod is replaced", async (context) => {
    const release = new Release(world, context, "noexec");
    await release.commit(versioned(FIRST));
    await release.install("", "agent");
    context.expect(await mountOptions(release, "/var/lib/myriarch")).toContain("noexec");
    await release.settled(1);
    const rollout = await release.rollOut(versioned(SECOND));
    context.expect(rollout).toMatchObject({ state: "succeeded", counts: { succeeded: 1 } });
    await release.remove(...(await release.ready(1)));
    const [pod] = await release.ready(1);
    context.expect(await release.runningVersion(pod)).toContain(SECOND);
    await release.exportOf(pod);
  });
});

describe("where the kubelet's folder is noexec too", () => {
  beforeAll(async () => void (await world.cluster.node.sh("mount -o remount,bind,noexec /var/lib/kubelet")));

  test.concurrent("a pod with a run volume in memory gets a version by rollout, within its memory limit", async (context) => {
    const release = new Release(world, context, "in-memory");
    await release.commit(versioned(FIRST));
    await release.install("--set replicaCount=1,runVolume.medium=Memory,resources.limits.memory=512Mi");
    context.expect(await mountOptions(release, "/var/lib/myriarch")).toContain("noexec");
    await release.settled(1);
    const rollout = await release.rollOut(versioned(SECOND));
    context.expect(rollout).toMatchObject({ state: "succeeded", counts: { succeeded: 1 } });
    context.expect(await release.runningVersion((await release.ready(1))[0])).toContain(SECOND);
  });

  test.concurrent("with versionSource image, a pod gives a sample, is checked by the data flow gate, and takes its version only from the image", async (context) => {
    const release = new Release(world, context, "pinned");
    const flags = "--set versionSource=image,replicaCount=1";
    // These settings are typical of a configuration imported from upstream's chart.
    const base = {
      ...versioned(SECOND),
      "Blueprint.config.extensions": { health_check: { endpoint: "${env:MY_POD_IP}:13133" } },
      "Blueprint.config.service.extensions": ["health_check"],
      "Blueprint.config.service.telemetry.metrics.readers": [
        { pull: { exporter: { prometheus: { host: "${env:MY_POD_IP}", port: 8888 } } } },
      ],
    };
    await release.commit(base);
    await release.install(`${flags},remoteSamples=true`);
    context.expect(await mountOptions(release, "/var/lib/myriarch")).toContain("noexec");
    await release.send("one-shot", "one-shot");
    await release.haveBaseline(1);
    const [file = ""] = Object.values(fleetFile("pinned", base));
    const sampled = await world.site.sh(`mkdir sampled; cat >sampled/fleet.yaml <<'END'\n${file}\nEND
      myrctl sample pinned sampled --seconds 10 --json; rm -r sampled`);
    context.expect(Number(/"records": (\d+)/.exec(sampled)?.[1])).toBeGreaterThan(0);
    const effective = "cat /var/lib/myriarch/supervisor/effective.yaml";
    context.expect(await release.exec((await release.ready(1))[0], effective)).not.toContain(TAP_NAME);
    const lossy = await release.rollOut({
      ...base,
      ...withProcessor("probabilistic_sampler", { sampling_percentage: 0 }),
    });
    context.expect(lossy.reason).toMatch(/; (?:canary|host) \S+ was reverted/);
    context.expect(await release.lostSignals(lossy)).toEqual(["logs"]);
    await release.settled(1, FIRST);

    await release.install(`${flags},image.tag=${SECOND}`);
    await release.settled(1, SECOND);
    await release.exportOf((await release.ready(1))[0]);
  });
});
