/** An isolated node on which nothing runs yet. Its only network route is a veth pair to the test sandbox (the box). */
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { logTail, type Child } from "../../../src/embedded/child.ts";
import { box, boxFolder } from "../../containers/support/box.ts";
import { run, sh, until } from "../../containers/support/shell.ts";
import type { OnEnd } from "../../containers/support/site.ts";
import { killGroup, startAt } from "../../support/page-steps.ts";
import { nodeInputs } from "./machine.ts";

/** The name is a number, which a configuration must still read as a string. */
export const NODE = { name: "1234", address: "10.99.1.1", zone: "zone-a" };
export const [PODS, SERVICES] = ["10.244.0.0/24", "10.96.0.0/24"];
const BOX_END = "10.99.1.254";
const PATH = "/tools/kubernetes:/tools/etcd:/tools/runtime/usr/bin:/usr/sbin:/usr/bin";
const JOIN_CGROUPS = 'for file in /sys/fs/cgroup/*/cgroup.procs; do echo $$ >"$file"; done; cd /etc; exec "$@"';

export type Node = {
  /** The node's root folder, as the tests see it. */
  root: string;
  /** Put this before a command to run it on the node, in /etc. */
  enter: string[];
  sh(script: string): Promise<string>;
  /** Starts a program that runs until the node ends. */
  start(name: string, flags: string): Promise<void>;
  /** Throws if one of these programs has exited. */
  checkPrograms(): void;
  logs(): string;
};

export async function openNode(onEnd: OnEnd): Promise<Node> {
  const [root, logs] = [await boxFolder("node"), await boxFolder("logs")];
  const { cgroupPrefix, runtime } = nodeInputs();
  const { "kubernetes-server": kubernetes, etcd } = box().programs;
  const tools = Object.entries({ kubernetes, etcd, runtime }).map((entry) => entry.join("="));
  const place = { cwd: root, env: {}, logs };
  const script = join(import.meta.dirname, "isolate.sh");
  const init = await startAt(place, "init", ["bash", script, root, `${cgroupPrefix}-${basename(root)}`, ...tools]);
  const programs: Child[] = [init];
  // Killing the node's PID 1 kills all its processes, which also removes its mounts and firewall rules.
  onEnd(() => killGroup(init).then(() => Promise.all(programs.map(({ exited }) => exited))));
  const checkPrograms = (): void => {
    const ended = programs.find((program) => program.exit() !== undefined);
    if (ended !== undefined) throw new Error(`the node's ${ended.name} has exited:\n${logTail(ended)}`);
  };
  await until("the node is isolated", () => (checkPrograms(), existsSync(join(root, "init"))));

  const pid = readFileSync(join(root, "init"), "utf8").trim();
  const namespaces = ["--mount", "--net", "--pid", "--uts", "--ipc", "--cgroup"];
  const enter = ["nsenter", `--target=${pid}`, ...namespaces, "env", "-i", `PATH=${PATH}`, "HOME=/root"];
  enter.push("sh", "-euc", JOIN_CGROUPS, "sh");
  const node: Node = {
    root,
    enter,
    sh: (text) => run([...enter, "bash", "-euo", "pipefail", "-c", text]),
    start: async (name, flags) =>
      void programs.push(await startAt(place, name, [...enter, name, ...flags.trim().split(/\s+/)])),
    checkPrograms,
    logs: () => programs.map((program) => `== ${program.name}\n${logTail(program, 8)}`).join("\n"),
  };
  await checkIsolation(node);
  await connect(node, pid, onEnd);
  return node;
}

/**
 * Throws if the node shares a namespace or can write to this machine. Runs before any program, and enters the node as
 * the kubelet does.
 */
async function checkIsolation(node: Node): Promise<void> {
  const links = "readlink /proc/self/ns/{mnt,net,pid,uts,ipc,cgroup}";
  const own = (await sh(links)).split("\n");
  const shared = (await node.sh(links)).split("\n").filter((namespace) => own.includes(namespace));
  const writable = await node.sh(
    `find /proc/sys /sys/kernel /sys/module -path /proc/sys/net -prune -o -type f -writable -print
find /usr /tools/* -maxdepth 0 -writable`,
  );
  const problems = [...shared.map((it) => `shares ${it}`), ...(writable === "" ? [] : [`can write ${writable}`])];
  if (problems.length > 0) throw new Error(`no kubelet is started, because the node ${problems.join(" and ")}`);
}

async function connect(node: Node, pid: string, onEnd: OnEnd): Promise<void> {
  await sh(`ip link add node type veth peer name eth0 netns ${pid}`);
  // Delete the link explicitly, because the kernel would remove it too late for the next node.
  onEnd(() => sh("ip link delete node || [ ! -e /sys/class/net/node ]"));
  await sh(`ip address add ${BOX_END}/24 dev node; ip link set node up
for network in ${PODS} ${SERVICES}; do ip route add $network via ${NODE.address}; done`);
  await node.sh(`ip link set lo up; ip address add ${NODE.address}/24 dev eth0; ip link set eth0 up
ip route add 10.99.0.0/24 via ${BOX_END}; ip route add ${SERVICES} dev eth0
echo 1 >/proc/sys/net/ipv4/ip_forward
hostname node; echo "127.0.0.1 localhost node" >hosts; tr -d - </proc/sys/kernel/random/uuid >machine-id`);
}
