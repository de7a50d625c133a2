/** A real Kubernetes control plane. Its nodes are only objects, so no pod runs; test/kubernetes has a kubelet. */
import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { Agent, fetch, type Response } from "undici";
import { logTail } from "../../../src/embedded/child.ts";
import { killGroup, startAt } from "../../support/page-steps.ts";
import { box, boxFolder } from "./box.ts";
import type { Pod } from "./pod-spec.ts";
import { run, sh, succeeds, until } from "./shell.ts";

const URL = "https://127.0.0.1:6443";
/** The last node has no zone label. Before Kubernetes 1.35, no pod can see its node's zone. */
export const NODES = [
  { name: "node-a.internal", address: "10.99.1.1", zone: "zone-a" },
  { name: "node-b.internal", address: "10.99.1.2", zone: "zone-b" },
  { name: "1234", address: "10.99.1.3", zone: undefined },
];

type OnEvent = (object: unknown, type: string) => void;
export type Client = {
  /** Throws unless the status is 2xx. */
  api<T>(path: string, method?: string, body?: object): Promise<T>;
  /**
   * Reports each object of a list, and then every change. The returned function stops the watch, and throws if the
   * watch had already ended.
   */
  watch(path: string, onEvent: OnEvent): Promise<() => Promise<void>>;
  /** The pods that are on a node and not being deleted. */
  pods(namespace: string, release?: string): Promise<Pod[]>;
  close(): Promise<void>;
};
export type Cluster = Client & { stop(): Promise<void> };

export const kubectl = (line: string): Promise<string> => run(["kubectl", ...line.split(" ")]);

/** Writes the files `key`, `cert` and `tokens` for an API server with these addresses, and signs kubectl in. */
export async function createClient(cwd: string, url: string, addresses: readonly string[]): Promise<Client> {
  const token = randomUUID();
  const names = addresses.map((address) => `IP:${address}`).join(",");
  await sh(
    `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kubernetes -addext subjectAltName=${names} -keyout key -out cert
echo ${token},admin,admin,system:masters >tokens
kubectl config set-cluster box --server=${url} --certificate-authority=cert
kubectl config set-credentials admin --token=${token}
kubectl config set-context box --cluster=box --user=admin
kubectl config use-context box`,
    { cwd },
  );
  const dispatcher = new Agent({ connect: { ca: await readFile(join(cwd, "cert")) }, bodyTimeout: 0 });
  const request = async (path: string, method = "GET", body?: object): Promise<Response> => {
    const type = method === "PATCH" ? "application/strategic-merge-patch+json" : "application/json";
    const headers = { authorization: `Bearer ${token}`, "content-type": type };
    const response = await fetch(url + path, {
      method,
      headers,
      dispatcher,
      ...(body && { body: JSON.stringify(body) }),
    });
    if (!response.ok) throw new Error(`${method} ${path} answered ${response.status}: ${await response.text()}`);
    return response;
  };
  const api = async <T>(path: string, method?: string, body?: object): Promise<T> =>
    (await (await request(path, method, body)).json()) as T;
  return {
    api,
    async watch(path, onEvent) {
      // etcd 3.4 cannot prove that the server's cache is current, so the watch starts from any cached version.
      const query = `${path.includes("?") ? "&" : "?"}watch=true&resourceVersion=0&timeoutSeconds=7200`;
      return readEvents(await request(path + query), onEvent);
    },
    async pods(namespace, release) {
      const query = release === undefined ? "" : `?labelSelector=app.kubernetes.io/instance=${release}`;
      const { items } = await api<{ items: Pod[] }>(`/api/v1/namespaces/${namespace}/pods${query}`);
      return items.filter(
        ({ spec, metadata }) => spec.nodeName !== undefined && metadata.deletionTimestamp === undefined,
      );
    },
    close: () => dispatcher.destroy(),
  };
}

function readEvents({ body, url }: Response, onEvent: OnEvent): () => Promise<void> {
  const input = Readable.from(body ?? []);
  const lines = createInterface({ input }).on("error", () => undefined); // the stop function reports it
  lines.on("line", (line) => {
    const { type, object } = JSON.parse(line) as { type: string; object: unknown };
    onEvent(object, type);
  });
  return async () => {
    if (input.destroyed) throw new Error(`the watch of ${url} ended early, so it may have missed changes`);
    lines.close();
    input.on("error", () => undefined).destroy();
  };
}

export async function startCluster(): Promise<Cluster> {
  const cwd = await boxFolder("cluster");
  const client = await createClient(cwd, URL, ["127.0.0.1"]);
  const start = (name: string, flags: string) =>
    startAt({ cwd, env: {}, logs: cwd }, name, [name, ...flags.split(/\s+/)]);
  const etcd = await start("etcd", "--data-dir=etcd --unsafe-no-fsync");
  const server = await start(
    "kube-apiserver",
    `--etcd-servers=http://127.0.0.1:2379 --tls-cert-file=cert --tls-private-key-file=key --token-auth-file=tokens
    --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none --authorization-mode=RBAC
    --service-cluster-ip-range=10.97.0.0/24 --service-account-issuer=${URL} --service-account-key-file=key
    --service-account-signing-key-file=key --disable-admission-plugins=TaintNodesByCondition
    --feature-gates=PodTopologyLabelsAdmission=true`,
  );
  await until(
    "the API server is ready",
    () => succeeds(kubectl("get --raw /readyz")),
    () => logTail(server),
  );
  const controller = `--kubeconfig=${box().folder}/kubeconfig --leader-elect=false --secure-port=0`;
  const children = [
    etcd,
    server,
    await start(
      "kube-controller-manager",
      `${controller} --controllers=*,-node-lifecycle-controller --pvclaimbinder-sync-period=1s
      --horizontal-pod-autoscaler-sync-period=1s`,
    ),
    await start("kube-scheduler", controller),
  ];
  for (const { name, zone } of NODES) {
    const labels = { "kubernetes.io/os": "linux", "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone };
    const status = {
      capacity: { cpu: "16", memory: "64Gi", pods: "110" },
      conditions: [{ type: "Ready", status: "True" }],
    };
    await client.api("/api/v1/nodes", "POST", { metadata: { name, labels }, status });
  }
  for (let n = 0; n < 16; n++) {
    const spec = {
      capacity: { storage: "1Ti" },
      accessModes: ["ReadWriteOnce"],
      csi: { driver: "box", volumeHandle: `v${n}` },
    };
    await client.api("/api/v1/persistentvolumes", "POST", { metadata: { name: `v${n}` }, spec });
  }
  return {
    ...client,
    async stop() {
      await client.close();
      await Promise.all(children.map(killGroup));
    },
  };
}
