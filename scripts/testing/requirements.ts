/** What a tier needs from its machine. */
import { spawnSync } from "node:child_process";
import { readProc } from "./processes.ts";

/** The controllers that a test node needs, each in a cgroup v1 hierarchy of its own. */
export const NODE_CONTROLLERS = ["blkio", "cpu", "cpuacct", "cpuset", "devices", "freezer", "memory", "pids"];

/** Needs other than these are programs, by name or by path. */
const PROPERTIES: Readonly<Record<string, () => boolean>> = {
  Linux: () => process.platform === "linux",
  root: () => process.getuid?.() === 0,
  "x86-64": () => process.arch === "x64",
  "cgroup v1": () => NODE_CONTROLLERS.every((name) => readProc(process.pid, "cgroup").includes(`:${name}:`)),
};

const HOST = ["Linux", "root", "go", "debootstrap", "systemd-nspawn", "dpkg-deb", "unshare", "nsenter"];
const CONTAINERS = [
  ["Linux", "root", "go", "debootstrap", "dpkg-scanpackages", "micromamba"],
  ["podman", "runc", "catatonit", "iptables", "ip", "/usr/lib/podman/netavark", "/usr/lib/podman/aardvark-dns"],
].flat();

/** By Vitest project. The other projects skip the single tests whose tool is missing. */
export const NEEDS: Readonly<Record<string, readonly string[]>> = {
  host: HOST,
  platforms: [...HOST, "x86-64", "apt-get"],
  containers: CONTAINERS,
  kubernetes: [...CONTAINERS, "cgroup v1"],
  compose: ["Linux", "go", "micromamba", "nc", "nginx", "curl", "openssl", "bash"],
  compat: ["micromamba"],
  interop: ["go", "python3", "micromamba"],
};

export const missingOf = (needs: readonly string[] = []): string[] =>
  needs.filter((need) => !(PROPERTIES[need]?.() ?? spawnSync("sh", ["-c", 'command -v "$0"', need]).status === 0));
