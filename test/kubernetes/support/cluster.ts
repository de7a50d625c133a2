/** A Kubernetes cluster of one node: control plane, kubelet, kube-proxy and containerd. It can pull no image. */
import { join } from "node:path";
import { ADDRESSES } from "../../containers/support/box.ts";
import { createClient, kubectl, type Client } from "../../containers/support/cluster.ts";
import { importProgram } from "../../containers/support/images.ts";
import { run, sh, succeeds, until, writeFiles } from "../../containers/support/shell.ts";
import type { OnEnd } from "../../containers/support/site.ts";
import { NODE, openNode, PODS, SERVICES, type Node } from "./node.ts";

const PAUSE_IMAGE = "localhost/pause:1";
const URL = `https://${NODE.address}:6443`;
const CLAIMS = 4;

export type Cluster = Client & {
  node: Node;
  /** Copies an image from podman into containerd. */
  load(image: string): Promise<unknown>;
};

/** The settings for OOM scores and open files avoid the need for CAP_SYS_RESOURCE, which a machine may not grant. */
const nodeFiles = (maxOpenFiles: number): Record<string, string> => ({
  "containerd.toml": `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${PAUSE_IMAGE}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/tools/runtime/usr/lib/cni", conf_dir = "/etc/cni" }
`,
  "cni/pods.conflist": JSON.stringify({
    cniVersion: "1.0.0",
    name: "pods",
    plugins: [
      { type: "bridge", isDefaultGateway: true, hairpinMode: true, ipam: { type: "host-local", subnet: PODS } },
      { type: "portmap", capabilities: { portMappings: true } },
    ],
  }),
  "kubelet.json": JSON.stringify({
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    featureGates: { KubeletInUserNamespace: true },
    containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock",
    cgroupDriver: "cgroupfs",
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: "AlwaysAllow" },
    clusterDNS: [ADDRESSES.resolver],
    clusterDomain: "cluster.local",
    failSwapOn: false,
    volumePluginDir: "/var/lib/volume-plugins",
    oomScoreAdj: 0,
    maxOpenFiles,
    // Turn off eviction, because the node shares its disk and memory with the rest of the machine.
    evictionHard: { "memory.available": "0%", "nodefs.available": "0%", "imagefs.available": "0%" },
    imageGCHighThresholdPercent: 100,
  }),
});

export async function startCluster(onEnd: OnEnd): Promise<Cluster> {
  const node = await openNode(onEnd);
  const etc = join(node.root, "etc");
  await writeFiles(etc, nodeFiles(Number(await sh("ulimit -Hn"))));
  const client = await createClient(etc, URL, [NODE.address, "10.96.0.1"]);
  onEnd(() => client.close());
  await sh("kubectl config view --raw --flatten >kubeconfig; chmod 600 kubeconfig", { cwd: etc });
  const wait = (what: string, probe: () => Promise<unknown>): Promise<unknown> =>
    until(
      what,
      () => (node.checkPrograms(), succeeds(probe())),
      () => node.logs(),
    );
  const load = (image: string): Promise<unknown> =>
    run([
      "bash",
      "-o",
      "pipefail",
      "-c",
      'podman save "$0" | "$@" ctr -n k8s.io images import -',
      image,
      ...node.enter,
    ]);

  await node.start("etcd", "--data-dir=/var/lib/etcd --unsafe-no-fsync");
  await node.start("containerd", "--config=containerd.toml");
  await node.start(
    "kube-apiserver",
    `--etcd-servers=http://127.0.0.1:2379 --tls-cert-file=cert --tls-private-key-file=key --token-auth-file=tokens
    --bind-address=${NODE.address} --advertise-address=${NODE.address} --authorization-mode=RBAC
    --service-cluster-ip-range=${SERVICES} --service-account-issuer=${URL} --service-account-key-file=key
    --service-account-signing-key-file=key --kubelet-preferred-address-types=InternalIP
    --feature-gates=PodTopologyLabelsAdmission=true,SizeBasedListCostEstimate=false`,
  );
  await importProgram(PAUSE_IMAGE, await sh("command -v catatonit"), "pause", 'ENTRYPOINT ["/pause", "-P"]');
  await wait("containerd is ready", () => node.sh("ctr version"));
  await load(PAUSE_IMAGE);
  await wait("the API server is ready", () => kubectl("get --raw /readyz"));
  await startComponents(node);
  await wait("the node is ready", () => kubectl(`wait --for=condition=Ready --timeout=5s node/${NODE.name}`));
  await addVolumes(client, node);
  return { ...client, node, load };
}

async function startComponents(node: Node): Promise<void> {
  const controller = "--kubeconfig=kubeconfig --leader-elect=false --secure-port=0";
  // On a busy machine, the node must not count as lost.
  await node.start(
    "kube-controller-manager",
    `${controller} --root-ca-file=cert --service-account-private-key-file=key --node-monitor-grace-period=10m
    --pvclaimbinder-sync-period=1s`,
  );
  await node.start("kube-scheduler", controller);
  await node.start(
    "kubelet",
    `--kubeconfig=kubeconfig --config=kubelet.json --hostname-override=${NODE.name} --node-ip=${NODE.address}
    --node-labels=topology.kubernetes.io/zone=${NODE.zone}`,
  );
  // With zeros, kube-proxy leaves the connection tracking settings alone.
  await node.start(
    "kube-proxy",
    `--kubeconfig=kubeconfig --hostname-override=${NODE.name} --proxy-mode=iptables --cluster-cidr=${PODS}
    --oom-score-adj=0 --conntrack-max-per-core=0 --conntrack-min=0 --conntrack-tcp-timeout-established=0
    --conntrack-tcp-timeout-close-wait=0`,
  );
}

/** Creates local PersistentVolumes in advance, because the cluster has no provisioner. */
async function addVolumes(client: Client, node: Node): Promise<void> {
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: [NODE.name] }];
  for (let n = 0; n < CLAIMS; n++) {
    const path = `/mnt/disk-${n}`;
    await node.sh(`mkdir -p ${path}`);
    await client.api("/api/v1/persistentvolumes", "POST", {
      metadata: { name: `disk-${n}` },
      spec: {
        capacity: { storage: "1Ti" },
        accessModes: ["ReadWriteOnce"],
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
    });
  }
}
