/** The chart and the server's manifests on a real API server. No pod runs here. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { parseUpdaterConfig } from "../../src/updater/config.ts";
import { CLONE } from "../support/page-steps.ts";
import { boxFolder } from "./support/box.ts";
import { kubectl, NODES, startCluster, type Cluster } from "./support/cluster.ts";
import { installCommand, VALUES_FILES } from "./support/guide.ts";
import type { Pod } from "./support/pod-spec.ts";
import { sh, succeeds, until, writeFiles } from "./support/shell.ts";

let cluster: Cluster;
let cwd: string;
beforeAll(async () => {
  cwd = await boxFolder("admission");
  await sh(`cp -r "${CLONE}/deploy" .`, { cwd });
  await writeFiles(cwd, VALUES_FILES);
  cluster = await startCluster();
  for (const [name, level] of Object.entries({ otel: "restricted", myriarch: "restricted", nodes: "privileged" }))
    await cluster.api("/api/v1/namespaces", "POST", {
      metadata: { name, labels: { "pod-security.kubernetes.io/enforce": level } },
    });
});
afterAll(() => cluster?.stop());

const install = (release: string, flags = ""): Promise<string> => sh(`${installCommand(release)} ${flags}`, { cwd });
type Rendered = {
  kind: string;
  data: Record<string, string>;
  spec: { selector: object; template: Pod; replicas?: number; minReplicas?: number };
};
/** Runs `helm template` with these flags, and returns the objects by kind. */
async function rendered(release: string, flags = ""): Promise<Record<string, Rendered>> {
  const text = await sh(`${installCommand(release).replace("upgrade --install", "template")} ${flags}`, { cwd });
  const objects = parseAllDocuments(text).map((document) => document.toJS() as Rendered);
  return Object.fromEntries(objects.map((object) => [object.kind, object]));
}
async function podOf(release: string, flags = ""): Promise<Pod["spec"]> {
  const { DaemonSet, Deployment, StatefulSet } = await rendered(release, flags);
  const workload = DaemonSet ?? Deployment ?? StatefulSet;
  if (workload === undefined) throw new Error("the chart rendered no workload");
  return workload.spec.template.spec;
}
const get = async <T>(object: string): Promise<T> => JSON.parse(await kubectl(`-n otel get ${object} -o json`)) as T;
const filesOf = async (release: string) => (await get<{ data: Record<string, string> }>(`configmap/${release}`)).data;
const admitted = (namespace: string, release: string | undefined, count: number): Promise<Pod[]> =>
  until(
    `${count} pods are admitted and scheduled`,
    async () => {
      const pods = await cluster.pods(namespace, release);
      return pods.length === count && pods;
    },
    () => kubectl(`-n ${namespace} get events`),
  );

/** A runtime cannot create a mount point inside a read-only mount. Kubernetes and its add-ons mount below /run/secrets. */
const blockedMounts = ({ spec }: Pod): string[] =>
  spec.containers.flatMap(({ volumeMounts }) =>
    ["/run/secrets/kubernetes.io/serviceaccount", ...volumeMounts.map(({ mountPath }) => mountPath)].filter((path) =>
      volumeMounts.some(
        ({ mountPath, readOnly }) => readOnly === true && path.startsWith(`${mountPath.replace("/var/run", "/run")}/`),
      ),
    ),
  );

describe("the chart", () => {
  test("passes Helm's lint", async () => {
    expect(await sh("helm lint --strict deploy/helm/myriarch-collector -f gateway-values.yaml", { cwd })).toContain(
      " 0 chart(s) failed",
    );
  });

  test.each(["deployment", "statefulset"])(
    "a %s meets the restricted Pod Security level, and its disruption budget covers its pods",
    async (mode) => {
      await install(mode, `--set mode=${mode}`);
      const pods = await admitted("otel", mode, 3);
      expect(pods.flatMap(blockedMounts)).toEqual([]);
      expect(pods[0]?.spec).toMatchObject({ automountServiceAccountToken: false });
      expect(await get(`service/${mode}`)).toMatchObject({ spec: { ports: [{ port: 4317 }, { port: 4318 }] } });
      await expect.poll(() => get(`pdb/${mode}`)).toMatchObject({ status: { expectedPods: 3, desiredHealthy: 2 } });
      expect(parseUpdaterConfig((await filesOf(mode))["updater.yaml"] ?? "", "updater.yaml")).toMatchObject({
        ok: true,
        warnings: [],
      });
    },
  );

  test("a DaemonSet needs a privileged namespace, and two namespaces can use one release name", async () => {
    await install("agent");
    await expect.poll(() => kubectl("-n otel get events")).toMatch(/daemonset\/agent.*violates PodSecurity/);
    await install("agent", "-n nodes");
    expect((await admitted("nodes", "agent", NODES.length)).flatMap(blockedMounts)).toEqual([]);
  });

  test.each([
    ["kubernetesAttributes", ["watch pods -A", "list replicasets.apps -A"]],
    ["kubeletMetrics", ["get nodes --subresource=stats"]],
    ["kubernetesEvents", ["watch events.events.k8s.io -A", "update leases -n otel"]],
    ["clusterMetrics", ["watch nodes", "list cronjobs -A", "update leases -n otel"]],
  ])("the preset %s grants what its component reads, and no secrets", async (preset, requests) => {
    const release = preset.toLowerCase();
    await install(release, `--set presets.${preset}.enabled=true,replicaCount=1`);
    const may = (request: string) =>
      succeeds(kubectl(`auth can-i ${request} --as=system:serviceaccount:otel:${release}`));
    for (const request of requests) await expect.poll(() => may(request)).toBe(true);
    for (const request of ["get secrets -n otel", "get nodes --subresource=proxy", "update leases -n kube-system"])
      expect(await may(request)).toBe(false);
    expect((await admitted("otel", release, 1))[0]?.spec).toMatchObject({
      serviceAccountName: release,
      automountServiceAccountToken: true,
    });
  });

  test.each([
    ["replicaCount=null", 2, "10s"],
    ["replicaCount=null,mode=statefulset", 2, "10s"],
    ["replicaCount=1", 1, "0s"],
    ["replicaCount=1,drainSeconds=15", 1, "15s"],
    ["replicaCount=null,presets.clusterMetrics.enabled=true", 1, "0s"],
    ["replicaCount=null,presets.kubernetesEvents.enabled=true", 1, "0s"],
    ["replicaCount=null,service.enabled=false", 1, "0s"],
    ["autoscaling.enabled=true", 2, "10s"],
    ["autoscaling.enabled=true,autoscaling.maxReplicas=1", 1, "0s"],
    ["mode=daemonset,podDisruptionBudget.enabled=false,service.enabled=true", undefined, "0s"],
  ])("the values %s give %s pods, which drain for %s", async (values, pods, drainDelay) => {
    const { ConfigMap, Deployment, StatefulSet, HorizontalPodAutoscaler } = await rendered("sized", `--set ${values}`);
    expect(HorizontalPodAutoscaler?.spec.minReplicas ?? (Deployment ?? StatefulSet)?.spec.replicas).toBe(pods);
    const updater = ConfigMap?.data["updater.yaml"] ?? "";
    expect(parse(updater)).toMatchObject({ container: { readiness: { drainDelay } } });
    expect(parseUpdaterConfig(updater, "updater.yaml")).toMatchObject({ ok: true });
  });

  test("an upgrade keeps the number of pods that the autoscaler chose", async () => {
    const flags = "--set autoscaling.enabled=true,autoscaling.minReplicas=2";
    await install("scaled", flags);
    await admitted("otel", "scaled", 2);
    await install("scaled", flags);
    expect(await get("deployment/scaled")).toMatchObject({ spec: { replicas: 2 } });
  });

  test("a changed fallback configuration replaces no pod, but a changed server URL does", async () => {
    const generationWith = async (signal: string, flags = ""): Promise<number> => {
      const text = `# {{ not a template }}\nservice:\n  pipelines:\n    ${signal}: {}\n`;
      await writeFiles(cwd, { "fallback.yaml": text });
      await install("steady", `--set-file fallbackConfig=fallback.yaml ${flags}`);
      expect((await filesOf("steady"))["fallback.yaml"]?.trimEnd()).toBe(text.trimEnd());
      return (await get<{ metadata: { generation: number } }>("deployment/steady")).metadata.generation;
    };
    const first = await generationWith("logs");
    expect(await generationWith("traces")).toBe(first);
    expect(await generationWith("traces", "--set server.url=https://fleet.example.com:8443")).toBeGreaterThan(first);
  });

  test("optional values reach the pod, also under the longest release name", async () => {
    const release = "r".repeat(53);
    const values = {
      mode: "statefulset",
      replicaCount: 1,
      resources: { limits: { memory: "1.5Gi" } },
      command: { extraArgs: ["--feature-gates=a,b"] },
      extraEnvs: [{ name: "K8S_NODE_NAME", value: "own" }],
      extraEnvsFrom: [{ secretRef: { name: "keys" } }],
      extraVolumeMounts: [{ name: "queue", mountPath: "/queue" }],
      extraVolumes: [{ name: "queue", emptyDir: {} }],
      ports: {
        otlp: { enabled: false },
        zipkin: { enabled: false },
        jaeger: null,
        syslog: { enabled: true, containerPort: 5514, protocol: "UDP" },
      },
      service: { type: "LoadBalancer", annotations: { a: "b" } },
      clusterRole: { create: true, rules: [{ nonResourceURLs: ["/metrics"], verbs: ["get"] }] },
      startupProbe: { failureThreshold: 30 },
      podLabels: { team: "a" },
      podAnnotations: { note: "b" },
      serviceMonitor: { enabled: false },
    };
    await writeFiles(cwd, { "more.json": JSON.stringify(values) });
    await install(release, "-f more.json");
    const [pod] = await admitted("otel", release, 1);
    expect(pod?.metadata).toMatchObject({ labels: values.podLabels, annotations: values.podAnnotations });
    expect(pod?.spec.containers[0]).toMatchObject({
      env: expect.arrayContaining(values.extraEnvs),
      envFrom: values.extraEnvsFrom,
      volumeMounts: expect.arrayContaining(values.extraVolumeMounts),
      ports: [{ name: "probes" }, { name: "otlp-http" }, { name: "syslog", protocol: "UDP" }],
      startupProbe: values.startupProbe,
    });
    const files = await filesOf(pod?.spec.volumes.find((it) => it.configMap)?.configMap?.name ?? "");
    expect(parse(files["supervisor.yaml"] ?? "")).toMatchObject({
      agent: { args: values.command.extraArgs, env: { GOMEMLIMIT: "1126MiB" } },
    });
  });

  test("a DaemonSet keeps the host paths of earlier releases, and gets a volume to run versions from", async () => {
    const { volumes, containers } = await podOf("agent");
    expect(volumes.flatMap(({ hostPath }) => hostPath?.path ?? [])).toEqual(
      expect.arrayContaining(
        ["data", "checkpoints"].map((it) => `/var/lib/myriarch-collector/otel/agent/myriarch-${it}`),
      ),
    );
    const runDir = containers[0].env?.find(({ name }) => name === "MYRIARCH_RUN_DIR")?.value;
    const mount = containers[0].volumeMounts.find(({ mountPath }) => mountPath === runDir);
    expect(volumes).toContainEqual({ name: mount?.name, emptyDir: {} });

    const moved = "--set presets.logsCollection.checkpointsHostPath=/var/lib/otelcol,runVolume.medium=Memory";
    expect((await podOf("agent", moved)).volumes).toEqual(
      expect.arrayContaining([
        { name: "myriarch-checkpoints", hostPath: { path: "/var/lib/otelcol", type: "DirectoryOrCreate" } },
        { name: mount?.name, emptyDir: { medium: "Memory" } },
        volumes.find(({ name }) => name === "myriarch-data"),
      ]),
    );
  });

  test.each([
    ["gateway", "", "55"],
    ["agent", "--set persistence.enabled=false,terminationGracePeriodSeconds=90", "85"],
    ["agent", "", undefined],
  ] as const)(
    "only a pod that keeps no files sends its queues before it ends: %s %s",
    async (release, flags, seconds) => {
      const { containers } = await podOf(release, flags);
      expect(containers[0].env?.find(({ name }) => name === "MYRIARCH_FLUSH_SECONDS")?.value).toBe(seconds);
    },
  );

  test.each([
    ["mode=deployment", []],
    ["mode=deployment,podSecurityContext.fsGroup=5", [5]],
    ["mode=deployment,useAssignedIds=false", [10001, 10001, 10001]],
    ["mode=statefulset", [10001, 10001, 10001]],
    ["mode=statefulset,useAssignedIds=true", []],
    ["mode=daemonset,podDisruptionBudget.enabled=false", [10001, 10001, 10001]],
  ])("on OpenShift, %s sets the IDs %j", async (values, ids) => {
    const { securityContext: it } = await podOf("ids", `--api-versions security.openshift.io/v1 --set ${values}`);
    expect([it.runAsUser, it.runAsGroup, it.fsGroup].filter((id) => id !== undefined)).toEqual(ids);
    expect(it.runAsNonRoot).toBe(true);
  });

  test.each([
    ["v1.32.4-gke.1", true, true],
    ["v1.32.4-gke.1", false, false],
    ["v1.33.0-eks-1", true, false],
  ])("on Kubernetes %s, allowNodeProxy=%s grants nodes/proxy: %s", async (version, allowed, granted) => {
    const flags = `--kube-version ${version} --set presets.kubeletMetrics.allowNodeProxy=${allowed}`;
    expect(JSON.stringify((await rendered("agent", flags))["ClusterRole"]).includes("nodes/proxy")).toBe(granted);
  });

  test("a PodMonitor names a port on which the collector listens, and the Service does not get that port", async () => {
    const flags = "--set podMonitor.enabled=true,podMonitor.extraLabels.release=prometheus";
    const objects = await rendered("scraped", flags);
    expect(objects["PodMonitor"]).toMatchObject({
      metadata: { labels: { release: "prometheus" } },
      spec: { selector: objects["Deployment"]?.spec.selector, podMetricsEndpoints: [{ port: "metrics" }] },
    });
    expect(objects["Deployment"]?.spec.template.spec.containers[0].ports).toContainEqual(
      expect.objectContaining({ name: "metrics", containerPort: 8888 }),
    );
    const prometheus = { host: "${env:MY_POD_IP}", port: 8888 };
    expect(parse(objects["ConfigMap"]?.data["base.yaml"] ?? "")).toMatchObject({
      service: { telemetry: { metrics: { readers: [{ pull: { exporter: { prometheus } } }] } } },
    });
    expect(objects["Service"]).toMatchObject({ spec: { ports: [{ port: 4317 }, { port: 4318 }] } });
    expect(await rendered("scraped")).not.toHaveProperty("PodMonitor");
  });

  test.each([
    ["presets.logsCollection.checkpointsHostPath=/var/lib", "/checkpointsHostPath"],
    ["presets.logsCollection.checkpointsHostPath=/var/lib/otelcol", "storeCheckpoints"],
    ["mode=daemonset,useAssignedIds=true", "useAssignedIds:"],
    ["podMonitor.enabled=true,podMonitor.interval=5s", "podMonitor.interval:"],
    ["config.receivers.otlp=x", "myrctl import"],
    ["image.repository=otel/opentelemetry-collector-k8s", "image.repository:"],
    ["command.name=otelcol-k8s", "command.name:"],
    ["serviceMonitor.enabled=true", "serviceMonitor:"],
    ["livenessProbe.httpGet.port=13133", "livenessProbe.httpGet:"],
    ["presets.profiling.enabled=true", "presets.profiling:"],
    ["presets.logsCollection.includeCollectorLogs=true", "includeCollectorLogs:"],
    ["clusterName=", "clusterName:"],
    ["mode=sidecar", "/mode"],
    ["replicas=2", "'replicas'"],
    ["server.url=wss://fleet.example.com", "/server/url"],
    ["server.ca=ca.crt", "server.ca:"],
    ["trustedRoot=root.json", "trustedRoot:"],
    ["fallbackConfig=fallback.yaml", "fallbackConfig:"],
    [String.raw`attributes.host\.name=a`, "attributes.host.name:"],
    ["ports.zipkin.enabled=true", "ports.zipkin.containerPort:"],
    ["terminationGracePeriodSeconds=30", "at least 45"],
    ["readinessProbe.periodSeconds=10", "drainSeconds:"],
    ["mode=daemonset,autoscaling.enabled=true", "autoscaling:"],
    ["mode=daemonset,rollout.rollingUpdate.maxSurge=1", "maxSurge:"],
  ])("refuses the values %s", async (values, cause) => {
    await expect(install("bad", `--set '${values}'`)).rejects.toThrow(cause);
  });
});

test("the server's manifests meet the restricted Pod Security level, and do not block the service account mount", async () => {
  await writeFiles(cwd, {
    "kustomization.yaml":
      "namespace: myriarch\nresources: [deploy/kubernetes/base]\ncomponents: [deploy/kubernetes/uploads]\n",
  });
  await sh("kubectl apply --warnings-as-errors -k .", { cwd });
  const names = async () => new Set((await cluster.pods("myriarch")).map((pod) => pod.spec.containers[0].name));
  await expect.poll(names).toEqual(new Set(["api", "worker", "depot"]));
  expect((await cluster.pods("myriarch")).flatMap(blockedMounts)).toEqual([]);
});
