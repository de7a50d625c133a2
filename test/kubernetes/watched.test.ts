/** Plain collectors that have only the `opamp` extension, with the snippet that myrctl prints for upstream's chart. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import type { WatchedReport } from "../../src/domain/api-schemas/watched.ts";
import { withMark } from "../containers/support/guide.ts";
import { importUpstreamImage } from "../containers/support/images.ts";
import { until, writeFiles } from "../containers/support/shell.ts";
import type { Agent } from "../containers/support/site.ts";
import { PUBLIC_URL } from "../host/support/network.ts";
import { FIRST } from "../host/support/releases.ts";
import { kubectl } from "../containers/support/cluster.ts";
import { deliver } from "../containers/support/traffic.ts";
import { Release } from "./support/release.ts";
import { BACKEND_CA, openWorld, type World } from "./support/world.ts";

const NAME = "plain";
const REPLICAS = 3;
/** A user's existing collector configuration, from the values of upstream's chart. */
const CONFIG = {
  extensions: { health_check: { endpoint: "${env:MY_POD_IP}:13133" } },
  receivers: { otlp: { protocols: { http: { endpoint: "${env:MY_POD_IP}:4318" } } } },
  exporters: { otlp_http: { endpoint: "https://otlp.example.com" } },
  service: { extensions: ["health_check"], pipelines: { logs: { receivers: ["otlp"], exporters: ["otlp_http"] } } },
};

let world: World;
beforeAll(async () => {
  world = await openWorld();
  await deploy(await readSnippet());
});
afterAll(() => world?.stop());

type Snippet = { config: object; extraEnvs: object[] };

/** Gets the watch snippet through the server's public address, as a user does, and creates its Secret. */
async function readSnippet(): Promise<Snippet> {
  const { site } = world;
  await writeFiles(site.cwd, { "values.yaml": JSON.stringify({ mode: "deployment", config: CONFIG }) });
  const printed = await site.sh(
    `MYRIARCH_SERVER=${PUBLIC_URL} myrctl --ca-file ca.crt watch snippet --for helm --config values.yaml --json`,
  );
  const { content, steps } = JSON.parse(printed) as { content: string; steps: [{ command: string }] };
  await site.sh(steps[0].command.replace("NAMESPACE", "otel"));
  return parse(content) as Snippet;
}

/**
 * Imitates upstream's chart, which cannot be downloaded in the sandbox. The collector merges the two configuration
 * files as Helm would merge the values.
 */
async function deploy({ config, extraEnvs }: Snippet): Promise<void> {
  const { cluster } = world;
  const image = await importUpstreamImage(FIRST);
  await cluster.load(image);
  const data = { "own.yaml": JSON.stringify(CONFIG), "watch.yaml": JSON.stringify(config) };
  await cluster.api("/api/v1/namespaces/otel/configmaps", "POST", { metadata: { name: NAME }, data });
  const container = {
    name: "opentelemetry-collector",
    image,
    args: Object.keys(data).map((file) => `--config=/conf/${file}`),
    env: [{ name: "MY_POD_IP", valueFrom: { fieldRef: { fieldPath: "status.podIP" } } }, ...extraEnvs],
    readinessProbe: { httpGet: { path: "/", port: 13133 }, periodSeconds: 2 },
    volumeMounts: [{ name: "conf", mountPath: "/conf" }, BACKEND_CA.mount],
  };
  const labels = { "app.kubernetes.io/instance": NAME };
  const spec = { containers: [container], volumes: [{ name: "conf", configMap: { name: NAME } }, BACKEND_CA.volume] };
  await cluster.api("/apis/apps/v1/namespaces/otel/deployments", "POST", {
    metadata: { name: NAME },
    spec: { replicas: REPLICAS, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
}

const watched = async (): Promise<Agent[]> => (await world.site.api<{ items: Agent[] }>("/agents?kind=watched")).items;

/** Waits until the list has exactly one connected row for each pod, and the report counts just those. */
async function expectOneRowPerPod(count = REPLICAS): Promise<void> {
  const pods = (await world.ready(NAME, count)).map(({ metadata }) => metadata.name).toSorted();
  const rows = async (): Promise<object[]> => (await watched()).toSorted((a, b) => (a.hostName < b.hostName ? -1 : 1));
  await expect
    .poll(rows, { interval: 500, timeout: 420_000 })
    .toMatchObject(pods.map((pod) => ({ kind: "watched", connected: true, hostName: expect.stringContaining(pod) })));
  await expect
    .poll(() => world.site.api<WatchedReport>("/watched/report"), { interval: 500 })
    .toMatchObject({
      hosts: { connected: count, unhealthy: 0, offline: 0 },
      groups: [{ version: FIRST, hosts: count, hasConfiguration: true }],
    });
}

test("each pod is listed once, all are one group, and they still deliver", async () => {
  await expectOneRowPerPod();
  for (const { status } of await world.ready(NAME, REPLICAS)) await deliver(world.site, status.podIP);
});

test.each(["TERM", "KILL"])("a container that restarts after SIG%s keeps its one row", async (signal) => {
  const [{ metadata, status }] = await world.ready(NAME, REPLICAS);
  const { containerID = "", restartCount } = status.containerStatuses?.[0] ?? { restartCount: 0 };
  const before = (await watched()).map(({ uid }) => uid).toSorted();
  await world.cluster.node.sh(
    `ctr -n k8s.io tasks kill --signal ${signal} ${containerID.replace("containerd://", "")}`,
  );
  await until("the kubelet has restarted the container", async () => {
    const pod = (await world.ready(NAME, REPLICAS)).find((it) => it.metadata.uid === metadata.uid);
    return pod?.status.containerStatuses?.[0]?.restartCount === restartCount + 1;
  });
  await expectOneRowPerPod();
  expect((await watched()).map(({ uid }) => uid).toSorted()).toEqual(before);
});

test("a deleted pod leaves no row, whether or not it is replaced", async () => {
  const [{ metadata }] = await world.ready(NAME, REPLICAS);
  await kubectl(`-n otel delete pod ${metadata.name}`);
  await expectOneRowPerPod();
  for (const count of [REPLICAS - 1, REPLICAS]) {
    await kubectl(`-n otel scale deployment/${NAME} --replicas=${count}`);
    await expectOneRowPerPod(count);
  }
});

test("a rollout to the namespace of watched pods neither counts nor changes them", async (context) => {
  const release = new Release(world, context, "managed");
  const namespace = { "Fleet.selector.matchLabels": { "k8s.namespace.name": "otel" } };
  await release.commit(namespace);
  await release.install("--set replicaCount=1");
  await release.ready(1);
  await release.settled(1);
  await expectOneRowPerPod();
  for (const { uid } of await watched())
    expect(await world.site.api(`/agents/${uid}`)).toMatchObject({ attributes: { "k8s.namespace.name": "otel" } });
  const rollout = await release.rollOut({ ...namespace, ...withMark("managed-only") });
  expect(rollout).toMatchObject({ state: "succeeded", total: 1 });
  for (const pod of await world.ready(NAME, REPLICAS))
    expect(await release.exportOf(pod)).not.toContain("managed-only");
});
