/**
 * Simulates a container without a container runtime. The updater runs as PID 1 of its own PID namespace, with one
 * folder as the volume and another as the image. `ProcessHost` provides the rest.
 */
import { execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { demoBinary, runningPlatform } from "../../../src/demo/host/binary.ts";
import type { SigningAuthority } from "../../../src/demo/signing/authority.ts";
import { BINARY, type ArchiveServer } from "./updater-host.ts";
import { ProcessHost } from "../processes/updater-process.ts";

const DEADLINE_MS = 120_000;
const UNSHARE = ["--pid", "--fork", "--kill-child", "--mount-proc"];
const AS_USER = ["--user", "--map-root-user"];

/** The `unshare` flags that work on this machine. Undefined if PID namespaces are not permitted. */
export const namespaceFlags: readonly string[] | undefined = [UNSHARE, [...AS_USER, ...UNSHARE]].find(
  (flags) => process.platform === "linux" && spawnSync("unshare", [...flags, "true"]).status === 0,
);

export type ContainerSettings = { imagePrecedence?: "newer" | "never" | "always" };
export type StartOptions = {
  env?: Record<string, string>;
  /** A command prefix that runs the updater. */
  before?: readonly string[];
};
type Ended = { code: number | null; signal: NodeJS.Signals | null };
type OsProcess = { pid: number; parent: number; state: string; uid: number };

export class ContainerHost {
  readonly host: ProcessHost;
  readonly imageDir: string;
  private child: ChildProcess | undefined;
  private readonly heard = new EventEmitter().setMaxListeners(0);
  stdout = "";
  stderr = "";

  private constructor(host: ProcessHost) {
    this.host = host;
    this.imageDir = join(host.root, "image");
  }

  /** An empty volume, and an image whose collector is `version`. */
  static async create(archives: ArchiveServer, authority: SigningAuthority, version: string): Promise<ContainerHost> {
    const container = new ContainerHost(await ProcessHost.create(archives, authority));
    rmSync(container.host.installDir, { recursive: true });
    mkdirSync(container.imageDir);
    await container.image(version);
    container.configure({});
    return container;
  }

  /** Replaces the collector in the image. See `DemoVersion` for `healthyAnswers`. */
  async image(version: string, healthyAnswers?: number): Promise<void> {
    const demo = { version, ...(healthyAnswers === undefined ? {} : { healthyAnswers }) };
    const path = join(this.imageDir, BINARY);
    rmSync(path, { force: true }); // a running copy must not be written over
    writeFileSync(path, await demoBinary(demo, runningPlatform()), { mode: 0o755 });
  }

  configure(container: ContainerSettings): void {
    const config = parse(readFileSync(this.host.config, "utf8")) as object;
    const whole = { ...config, container: { imageDir: this.imageDir, ...container } };
    writeFileSync(this.host.config, stringify(whole), { mode: 0o600 });
  }

  /** Makes an account the owner of the volume and of what is mounted into the container. */
  giveTo(uid: number): void {
    execFileSync("chown", ["-R", `${uid}:${uid}`, this.host.root]);
  }

  /** Starts the container and resolves once the updater is ready. */
  async start(options: StartOptions = {}): Promise<void> {
    this.launch(options);
    await this.says('{"ready":true}');
  }

  launch({ env = {}, before = [] }: StartOptions = {}): void {
    const command = [...before, ...this.host.commandLine("run", env)];
    const child = spawn("unshare", [...(namespaceFlags ?? []), ...command], {
      env: { ...process.env, ...env },
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.stdout = "";
    this.stderr = "";
    this.child = child;
    child.stdout.on("data", (part: Buffer) => {
      this.stdout += part.toString();
      this.heard.emit("more");
    });
    child.stderr.on("data", (part: Buffer) => {
      this.stderr += part.toString();
      this.heard.emit("more");
    });
    child.once("close", () => this.heard.emit("more"));
  }

  /** Waits until the container's log contains `text`. Throws if the container exits first. */
  async says(text: string): Promise<void> {
    const signal = AbortSignal.timeout(DEADLINE_MS);
    while (!this.stdout.includes(text) && !this.stderr.includes(text)) {
      if (!this.lives) throw new Error(`the container ended without "${text}": ${this.stderr.slice(-4_000)}`);
      await once(this.heard, "more", { signal });
    }
  }

  private get lives(): boolean {
    return this.child !== undefined && this.child.exitCode === null && this.child.signalCode === null;
  }

  /** The namespace's process 1, as seen from outside. */
  get firstProcess(): number {
    const pid = this.child?.pid;
    const children = pid === undefined ? "" : readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8");
    if (children.trim() === "") throw new Error("the container does not run");
    return Number(children.trim());
  }

  /** The PID of the updater, which is the first child of PID 1. */
  get updater(): number {
    const first = this.firstProcess;
    const children = this.processes().filter(({ parent }) => parent === first);
    return Math.min(...children.map(({ pid }) => pid));
  }

  signal(signal: NodeJS.Signals): void {
    process.kill(this.firstProcess, signal);
  }

  /** Waits until the container has exited. */
  async ended(): Promise<Ended> {
    const { child } = this;
    if (child === undefined) throw new Error("not started");
    if (this.lives) await once(child, "exit", { signal: AbortSignal.timeout(DEADLINE_MS) });
    return { code: child.exitCode, signal: child.signalCode };
  }

  /** Signals PID 1 and waits for the exit, as a container runtime does. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<Ended> {
    this.signal(signal);
    return await this.ended();
  }

  /** Runs a shell script in the namespace, like `docker exec`. */
  exec(script: string): void {
    const user = namespaceFlags?.includes("--user") === true ? ["--user", "--preserve-credentials"] : [];
    execFileSync("nsenter", ["--target", String(this.firstProcess), "--pid", ...user, "sh", "-c", script]);
  }

  /** Every process of the namespace. */
  processes(): OsProcess[] {
    const all = readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) ? (inspect(Number(name)) ?? []) : []));
    const found = all.filter(({ pid }) => pid === this.firstProcess);
    for (const one of found) found.push(...all.filter(({ parent }) => parent === one.pid));
    return found;
  }

  get zombies(): number {
    return this.processes().filter(({ state }) => state === "Z").length;
  }

  get memory(): { collectors: { version: string; history: string }[] } {
    const path = join(this.host.stateDir, "image-seed.json");
    return existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as ContainerHost["memory"]) : { collectors: [] };
  }

  async destroy(): Promise<void> {
    if (this.lives) {
      this.child?.kill("SIGKILL"); // also kills PID 1, which ends the namespace
      await this.ended();
    }
    await this.host.destroy();
  }
}

function inspect(pid: number): OsProcess | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const [state = "", parent = ""] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return { pid, parent: Number(parent), state, uid: statSync(`/proc/${pid}`).uid };
  } catch (error) {
    if (["ENOENT", "ESRCH"].includes(String((error as NodeJS.ErrnoException).code))) return undefined;
    throw error;
  }
}
