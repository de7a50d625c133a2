/**
 * `node box.ts COMMAND…` runs a command in a box: its own namespaces and podman state, and no route to any network.
 * When the command ends, so do all its containers, mounts and firewall rules.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { guardProcess } from "../../../src/embedded/child.ts";
import { CGROUPS, removeCgroup } from "../../host/support/cgroups.ts";
import { CLONE } from "../../support/page-steps.ts";
import { prepareInputs, type Inputs } from "./inputs.ts";
import { writeFiles } from "./shell.ts";

export const ADDRESSES = { resolver: "10.99.0.53", server: "10.99.0.10", backend: "10.99.0.20" };
const VARIABLE = "TEST_BOX";

export const isInBox = process.env[VARIABLE] !== undefined;

export function box(): Inputs & { folder: string; keepsLayers: boolean } {
  const text = process.env[VARIABLE];
  if (text === undefined) throw new Error("this must run in a box: use `npm run test:containers`");
  return JSON.parse(text) as ReturnType<typeof box>;
}

/** Creates a folder that other users can traverse. It is removed with the box. */
export async function boxFolder(name: string): Promise<string> {
  const folder = await mkdtemp(join(box().folder, `${name}-`));
  await chmod(folder, 0o755);
  return folder;
}

const ENTER = `echo $$ >"$0/cgroup.procs"
exec unshare --mount --net --pid --cgroup --ipc --uts --fork --kill-child --mount-proc sh -euc "$@"`;
const SET_UP = `for name in hosts resolv.conf; do mount --bind "$0/$name" /etc/$name; done
mkdir -p /var/lib/containers
for path in /run /dev/shm /var/lib/containers; do mount -t tmpfs tmpfs $path; done
# Where resolv.conf is a link into /run, its target has just been hidden.
[ -e /etc/resolv.conf ] || install -D -m 644 "$0/resolv.conf" "$(readlink -m /etc/resolv.conf)"
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
hostname box
ip link set lo up
for address in ${Object.values(ADDRESSES).join(" ")}; do ip address add $address/32 dev lo; done
node "${join(import.meta.dirname, "resolver.ts")}" ${ADDRESSES.resolver} &
# A kept image store may have the containers of an interrupted run.
podman ps --all --external --quiet | xargs -r podman rm --force --time 0 >/dev/null
podman volume rm --all >/dev/null
podman system service --time 0 "$DOCKER_HOST" 2>"$0/podman.log" &
exec catatonit -- "$@"`;

const settings = (folder: string, images: string): Record<string, string> => ({
  hosts: `127.0.0.1 localhost box\n${ADDRESSES.server} fleet.example.com\n${ADDRESSES.backend} otlp.example.com\n`,
  "resolv.conf": `nameserver ${ADDRESSES.resolver}\n`,
  "docker/config.json": "{}",
  "storage.conf": `[storage]\ndriver = "overlay"\ngraphroot = "${images}"\nrunroot = "/run/containers/storage"\n`,
  // With runc and these ulimits, podman need not raise a hard limit, which the box cannot do.
  "containers.conf": `[containers]
log_driver = "k8s-file"
pids_limit = 0
default_ulimits = ["nofile=20000:20000", "nproc=4096:4096"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
pull_policy = "never"
[network]
network_backend = "netavark"
network_config_dir = "${folder}/networks"
`,
});

/** The commands that the docs use. Podman stands in for Docker's engine. */
const COMMANDS = {
  docker: `#!/bin/sh\nif [ "$1" = compose ]; then shift; exec docker-compose "$@"; fi\nexec podman "$@"\n`,
  myrctl: `#!/bin/sh\nexec node "${CLONE}/src/bin/myrctl.ts" "$@"\n`,
};

type BoxOptions = {
  env?: NodeJS.ProcessEnv;
  /** Caches image layers, which saves time if one Dockerfile is built more than once. */
  keepsLayers?: boolean;
  /** Kills everything in the box. */
  signal?: AbortSignal;
};

/** Resolves with the command's exit code. */
export async function runInBox(command: readonly string[], options: BoxOptions = {}): Promise<number> {
  const inputs = await prepareInputs();
  const folder = await mkdtemp(join(tmpdir(), "myriarch-box-"));
  const cgroup = join(CGROUPS, basename(folder));
  const { MYRIARCH_IMAGE_STORE: store, ...outer } = { ...process.env, ...options.env };
  try {
    await chmod(folder, 0o711);
    await mkdir(cgroup);
    await writeFiles(folder, settings(folder, store ?? join(folder, "images")));
    await writeFiles(join(folder, "bin"), COMMANDS, 0o755);
    const env = {
      ...Object.fromEntries(
        Object.entries(outer).filter(([name]) => !/_proxy$|^(?:DOCKER|CONTAINER|HELM)_/i.test(name)),
      ),
      [VARIABLE]: JSON.stringify({ ...inputs, folder, keepsLayers: options.keepsLayers ?? store !== undefined }),
      PATH: [join(folder, "bin"), dirname(process.execPath), ...Object.values(inputs.programs), outer["PATH"]].join(
        ":",
      ),
      CONTAINERS_CONF: join(folder, "containers.conf"),
      CONTAINERS_STORAGE_CONF: join(folder, "storage.conf"),
      DOCKER_HOST: "unix:///run/podman.sock",
      DOCKER_CONFIG: join(folder, "docker"),
      KUBECONFIG: join(folder, "kubeconfig"),
      KUBECACHEDIR: join(folder, "kubecache"),
    };
    const child = spawn("sh", ["-euc", ENTER, cgroup, SET_UP, folder, ...command], { env, stdio: "inherit" });
    await once(child, "spawn");
    child.once("exit", guardProcess(child.pid as number, "SIGKILL"));
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => child.kill("SIGKILL"));
    options.signal?.addEventListener("abort", () => child.kill("SIGKILL"));
    if (options.signal?.aborted === true) child.kill("SIGKILL");
    await once(child, "exit");
    return child.exitCode ?? 1;
  } finally {
    await removeCgroup(cgroup);
    await rm(folder, { recursive: true, force: true });
  }
}

if (import.meta.main) process.exitCode = await runInBox(process.argv.slice(2));
