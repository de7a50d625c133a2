/**
 * Checks without a cluster that the manifests, configurations and README in deploy/kubernetes are valid and consistent.
 */
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { parseDepotConfig } from "../src/depot/config.ts";
import { parseServerConfig } from "../src/domain/config/server-config.ts";
import { renderManifests, workload, type Workload } from "../test/support/manifests.ts";

const root = fileURLToPath(new URL("../", import.meta.url));
const folder = `${root}deploy/kubernetes/`;
const page = readFileSync(`${folder}README.md`, "utf8");
const UPLOADS = `${folder}uploads`;

const named = z.object({ name: z.string() });
const labels = z.record(z.string(), z.string());
const configMap = z.object({ metadata: named, data: z.record(z.string(), z.string()) });
const service = z.object({
  metadata: named,
  spec: z.object({
    selector: labels,
    ports: z
      .array(z.object({ name: z.string(), port: z.int(), targetPort: z.string(), appProtocol: z.string().optional() }))
      .default([]),
  }),
});
const route = z
  .object({
    spec: z.strictObject({
      parentRefs: z.tuple([z.strictObject({ name: z.string(), sectionName: z.string() })]),
      hostnames: z.array(z.string()),
      rules: z.array(
        z.strictObject({
          matches: z.tuple([z.strictObject({ path: z.strictObject({ type: z.string(), value: z.string() }) })]),
          backendRefs: z.tuple([z.strictObject({ name: z.string(), port: z.int() })]),
          timeouts: z.strictObject({ request: z.string() }),
        }),
      ),
    }),
  })
  .transform(({ spec }) => spec);
const policy = z.object({
  spec: z.object({
    podSelector: z.object({ matchLabels: labels }),
    ingress: z
      .array(z.object({ ports: z.array(z.object({ port: z.string() })), from: z.unknown().optional() }))
      .default([]),
  }),
});

const resources = renderManifests(`${folder}example`);
const pick = <T extends z.ZodType>(schema: T, ...kinds: string[]): z.output<T>[] =>
  resources.filter(({ kind }) => kinds.includes(kind)).map((it) => schema.parse(it));
const workloads = pick(workload, "Deployment", "StatefulSet");
const services = pick(service, "Service");
const maps = new Map(pick(configMap, "ConfigMap").map(({ metadata, data }) => [metadata.name, data]));
const one = (name: string): Workload => {
  const found = workloads.find(({ metadata }) => metadata.name === name);
  if (found === undefined) throw new Error(`there is no ${name}`);
  return found;
};
const [api, worker, depot] = [one("myriarch-api"), one("myriarch-worker"), one("myriarch-depot")];
const containerOf = (it: Workload) => it.spec.template.spec.containers[0];
const podsOf = ({ metadata, spec }: Workload): string[] =>
  Array.from({ length: spec.replicas }, (_, n) => `${metadata.name}-${n}`);

/** The Secrets and ConfigMaps that the README tells users to create, mapped to their file names. */
const madeByHand = new Map(
  Array.from(
    page.matchAll(/create (?:secret generic|configmap) (\S+)((?: --from-file=\S+)+)/g),
    ([, name = "", keys = ""]) => [name, Array.from(keys.matchAll(/--from-file=(\S+)/g), ([, key = ""]) => key)],
  ),
);
/** Every file that is mounted into the container. */
function filesOf(it: Workload): string[] {
  const { volumes } = it.spec.template.spec;
  return containerOf(it).volumeMounts.flatMap(({ name, mountPath }) => {
    const { configMap, secret } = volumes.find((volume) => volume.name === name) ?? {};
    const source = configMap?.name ?? secret?.secretName;
    if (source === undefined) return [];
    const files =
      secret === undefined && maps.has(source) ? Object.keys(maps.get(source) ?? {}) : madeByHand.get(source);
    if (files === undefined) throw new Error(`nobody makes ${source}`);
    return files.map((file) => `${mountPath}/${file}`);
  });
}
/** Folders that outlive the pod. */
const claimsOf = (it: Workload): string[] =>
  it.spec.volumeClaimTemplates.map(
    ({ metadata }) => containerOf(it).volumeMounts.find(({ name }) => name === metadata.name)?.mountPath ?? "",
  );
const portsOf = (it: Workload) =>
  Object.fromEntries(containerOf(it).ports.map(({ name, containerPort }) => [name, containerPort]));

function serverSettings(it: Workload) {
  const { args, envFrom } = containerOf(it);
  expect(args.slice(0, 3)).toEqual(["myriarchd", "--config", "/etc/myriarch/server.yaml"]);
  const environment = Object.assign({}, ...envFrom.map(({ configMapRef }) => maps.get(configMapRef.name))) as object;
  const text = maps.get("myriarch-server")?.["server.yaml"] ?? "";
  const parsed = parseServerConfig(text, "server.yaml", environment as Record<string, string>);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues));
  expect(parsed.warnings).toEqual([]);
  return { settings: parsed.settings, text };
}
/** Each depot pod reads the configuration file named after it. */
const depotSettings = podsOf(depot).map((pod) => {
  const path = containerOf(depot).args[2]?.replace("$(POD_NAME)", pod) ?? "";
  const text = maps.get("myriarch-depots")?.[path.replace("/etc/myriarch/", "")] ?? "";
  return { pod, path, text, settings: parseDepotConfig(text, path) };
});
const pathsIn = (text: string): string[] => text.match(/\/(?:run\/secrets|etc)\/[\w./-]+/g) ?? [];

describe("configurations", () => {
  test.each([api, worker])(
    "the server configuration is valid without warnings, and each file that it names is mounted",
    (it) => {
      const { settings, text } = serverSettings(it);
      expect(settings).toMatchObject({ mode: "production", temporal: { namespace: "myriarch" } });
      expect(pathsIn(text).length).toBeGreaterThan(5);
      for (const path of [...pathsIn(text), containerOf(it).args[2]]) expect(filesOf(it)).toContain(path);
    },
  );

  test("the server configuration is also valid with the Kustomize base alone", () => {
    const base = renderManifests(`${folder}base`).find(({ metadata }) => metadata.name === "myriarch-installation");
    const text = maps.get("myriarch-server")?.["server.yaml"] ?? "";
    expect(parseServerConfig(text, "server.yaml", configMap.parse(base).data)).toMatchObject({
      ok: true,
      warnings: [],
    });
  });

  test("every depot has its own configuration, with its name, its disks and mounted tokens", () => {
    expect(depotSettings.length).toBe(serverSettings(worker).settings.artifacts.minCopies);
    expect(Object.keys(maps.get("myriarch-depots") ?? {})).toEqual(podsOf(depot).map((pod) => `${pod}.yaml`));
    for (const { pod, path, text, settings } of depotSettings) {
      expect(settings.nodeId).toBe(pod);
      // A disk is a subfolder, because the file system has its own files at the mount point.
      expect(settings.disks).toEqual(claimsOf(depot).map((mount) => `${mount}/data`));
      for (const file of [path, ...pathsIn(text)]) expect(filesOf(depot)).toContain(file);
    }
  });

  test("a worker's staging folder and Git clone are on its own volume", () => {
    const { artifacts, gitops } = serverSettings(worker).settings;
    expect(claimsOf(worker)).toHaveLength(1);
    for (const path of [artifacts.stagingDir, gitops.cloneDir ?? artifacts.stagingDir])
      expect(path.startsWith(`${claimsOf(worker)[0]}/`)).toBe(true);
  });
});

describe("ports", () => {
  test("match the ports on which the programs listen", () => {
    const { server, telemetry } = serverSettings(api).settings;
    expect(portsOf(api)).toEqual({ http: server.listen.port, metrics: telemetry.metricsListen.port });
    expect(portsOf(worker)).toEqual({ metrics: telemetry.workerMetricsListen?.port });
    for (const { control, read, metrics } of depotSettings.map(({ settings }) => settings))
      expect(portsOf(depot)).toEqual({
        control: control.listen.port,
        read: read.listen.port,
        metrics: metrics?.listen.port,
      });
  });

  test("exist for every reference in a probe, service or network policy", () => {
    const behind = (selector: z.output<typeof labels>): string[] => {
      const found = workloads.find(
        ({ spec }) => JSON.stringify(spec.template.metadata.labels) === JSON.stringify(selector),
      );
      if (found === undefined) throw new Error(`nothing has ${JSON.stringify(selector)}`);
      return Object.keys(portsOf(found));
    };
    for (const it of workloads) {
      const { startupProbe, livenessProbe, readinessProbe } = containerOf(it);
      for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe].filter((probe) => probe !== undefined))
        expect(Object.keys(portsOf(it))).toContain(httpGet.port);
      expect(it.spec.template.metadata.labels).toEqual(it.spec.selector.matchLabels);
    }
    for (const { spec } of services)
      for (const { targetPort } of spec.ports) expect(behind(spec.selector)).toContain(targetPort);
    for (const { spec } of pick(policy, "NetworkPolicy"))
      for (const { ports, from } of spec.ingress)
        for (const { port } of ports) {
          expect(behind(spec.podSelector.matchLabels)).toContain(port);
          // only the server's own port is open to everybody
          expect(from === undefined).toBe(port === "http");
        }
  });

  test("the route leads from the gateway's listener to the API, with WebSockets and without a request timeout", () => {
    const host = new URL(serverSettings(api).settings.server.publicUrl).hostname;
    const [gateway] = resources.filter(({ kind }) => kind === "Gateway");
    const [{ parentRefs, hostnames, rules }] = z
      .tuple([route])
      .parse(resources.filter(({ kind }) => kind === "HTTPRoute"));
    expect(hostnames).toEqual([host]);
    expect(gateway).toMatchObject({
      metadata: { name: parentRefs[0].name },
      spec: { listeners: [{ name: parentRefs[0].sectionName, hostname: host, protocol: "HTTPS" }] },
    });
    const reached = rules.map(({ matches: [{ path }], backendRefs: [backend], timeouts }) => {
      const { selector, ports = [] } = services.find(({ metadata }) => metadata.name === backend.name)?.spec ?? {};
      const { targetPort, appProtocol } = ports.find(({ port }) => port === backend.port) ?? {};
      expect([selector, targetPort, timeouts.request]).toEqual([api.spec.selector.matchLabels, "http", "0s"]);
      return [path.type, path.value, appProtocol];
    });
    expect(reached).toEqual([
      ["Exact", "/v1/opamp", "kubernetes.io/ws"],
      ["PathPrefix", "/", undefined],
    ]);
  });

  test("probes use the endpoints that serve health", () => {
    expect(containerOf(api)).toMatchObject({
      livenessProbe: { httpGet: { path: "/healthz", port: "http" } },
      readinessProbe: { httpGet: { path: "/readyz", port: "http" } },
    });
    expect(containerOf(depot).livenessProbe).toEqual({ httpGet: { path: "/healthz", port: "control" } });
  });
});

describe("pods", () => {
  test.each(workloads)("of $metadata.name run without root, and write only where a volume is", (it) => {
    const { securityContext, volumes } = it.spec.template.spec;
    // `runAsNonRoot` needs a numeric user. 1000 is the UID of `node` in the official image.
    expect(readFileSync(`${root}Dockerfile`, "utf8")).toMatch(/^USER node$/m);
    expect(securityContext).toMatchObject({
      runAsNonRoot: true,
      runAsUser: 1000,
      seccompProfile: { type: "RuntimeDefault" },
    });
    expect(containerOf(it).securityContext).toEqual({
      readOnlyRootFilesystem: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ["ALL"] },
    });
    const mounts = containerOf(it).volumeMounts;
    const names = [...volumes, ...it.spec.volumeClaimTemplates.map(({ metadata }) => metadata)].map(({ name }) => name);
    expect(mounts.map(({ name }) => name).toSorted()).toEqual(names.toSorted());
    for (const { name, readOnly } of mounts) {
      const source = volumes.find((volume) => volume.name === name);
      expect(readOnly).toBe(source !== undefined && source.emptyDir === undefined);
    }
  });

  test("start programs that exist, and StatefulSets have a service", () => {
    for (const it of workloads) {
      expect(existsSync(`${root}src/bin/${containerOf(it).args[0]}.ts`)).toBe(true);
      if (it.spec.serviceName !== undefined)
        expect(services.map(({ metadata }) => metadata.name)).toContain(it.spec.serviceName);
    }
    expect([api, worker].map((it) => containerOf(it).args.slice(3))).toEqual([
      ["--roles", "api"],
      ["--roles", "worker"],
    ]);
  });

  test("a worker's grace period covers its drain timeout, even if the pod also runs the API", () => {
    const { drainTimeoutMs } = serverSettings(worker).settings.artifacts;
    const [, stopMs = ""] = /STOP_MS = ([\d_]+)/.exec(readFileSync(`${root}src/server/supervise.ts`, "utf8")) ?? [];
    const graceMs = worker.spec.template.spec.terminationGracePeriodSeconds * 1_000;
    expect(graceMs).toBeGreaterThan(drainTimeoutMs + 2 * Number(stopMs.replaceAll("_", "")));
  });

  test("with the uploads component, a worker's pod runs both roles", () => {
    const found = renderManifests(`${folder}example`, [UPLOADS]).find(
      ({ kind, metadata }) => kind === "StatefulSet" && metadata.name === "myriarch-worker",
    );
    expect(containerOf(workload.parse(found)).args).toEqual(containerOf(worker).args.slice(0, 3));
  });
});

test("the README registers each depot at its real address", () => {
  const { control, read } = portsOf(depot);
  expect(page).toContain(
    `for n in ${podsOf(depot)
      .map((_, n) => n)
      .join(" ")}; do`,
  );
  for (const port of [control, read])
    expect(page).toContain(`http://${depot.metadata.name}-$n.${depot.spec.serviceName}:${port}`);
  for (const [path] of page.matchAll(/\bdeploy\/[\w./-]+\w/g)) expect(existsSync(root + path)).toBe(true);
});
