/** The updater in container mode with the files of deploy/container, a real supervisor and a real collector. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { onTestFailed, onTestFinished } from "vitest";
import { stringify } from "yaml";
import { editYaml } from "../../../src/domain/updater/supervisor-config.ts";
import { eventually } from "../eventually.ts";
import { lowPort } from "../low-port.ts";
import { replaceEach } from "../page-steps.ts";
import { buildCollector, buildSupervisor, type Release } from "../processes/go-peers.ts";
import { metricsArgs } from "../processes/peers.ts";
import { UPDATER } from "../processes/updater-scripts.ts";

export type PodOptions = {
  name: string;
  image: Release;
  /** Replaces the binary of that release. */
  collector?: string;
  /** `ws://host:port`. */
  origin: string;
  token: string;
  fallback?: string;
  /** Keys of `updater.yaml`, with dots. */
  settings?: Record<string, unknown>;
};

/** A configuration that accepts OTLP/HTTP on `port`. */
export const receiving = (port: number, name: string): string =>
  stringify({
    receivers: { [`otlp/${name}`]: { protocols: { http: { endpoint: `127.0.0.1:${port}` } } } },
    exporters: { nop: {} },
    service: { pipelines: { [`logs/${name}`]: { receivers: [`otlp/${name}`], exporters: ["nop"] } } },
  });

async function statusOf(url: string, init: RequestInit = {}): Promise<number> {
  try {
    const response = await fetch(url, {
      ...init,
      headers: { "content-type": "application/json", connection: "close" },
    });
    await response.text();
    return response.status;
  } catch {
    return 0;
  }
}

const RECORD = JSON.stringify({ resourceLogs: [{ scopeLogs: [{ logRecords: [{ body: { stringValue: "x" } }] }] }] });
export const accepts = async (port: number): Promise<boolean> =>
  (await statusOf(`http://127.0.0.1:${port}/v1/logs`, { method: "POST", body: RECORD })) === 200;

/** Like a Service, the sender keeps sending for a while after the probe has begun to fail. */
const SENDER_LAG_MS = 500;

export class Pod {
  log = "";
  readonly folder: string;
  readonly volume: string;
  private readonly name: string;
  private readonly probePort: number;
  private child: ChildProcess | undefined;

  private constructor(name: string, folder: string, probePort: number) {
    this.name = name;
    this.folder = folder;
    this.volume = join(folder, "volume");
    this.probePort = probePort;
  }

  /** The pod is stopped and removed when the test ends. */
  static async start(options: PodOptions): Promise<Pod> {
    const pod = new Pod(options.name, await mkdtemp(join(tmpdir(), "myriarch-pod-")), await lowPort());
    onTestFailed(() => console.error(pod.log));
    onTestFinished(async () => {
      await pod.stop();
      await rm(pod.folder, { recursive: true });
    });
    await pod.writeFiles(options);
    pod.launch();
    return pod;
  }

  launch(): void {
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    this.child = spawn(process.execPath, [UPDATER, "run", "--config", join(this.folder, "updater.yaml")], {
      env: { PATH, NODE_COMPILE_CACHE, MYRIARCH_HOST_NAME: this.name, MYRIARCH_IDENTITY: `cluster/${this.name}` },
    });
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.on("data", (chunk: Buffer) => (this.log += chunk.toString()));
  }

  /** Returns the exit code. */
  async stop(): Promise<number | null | undefined> {
    if (this.child?.kill("SIGTERM") === true) await once(this.child, "close");
    return this.child?.exitCode;
  }

  async probe(path = "/readyz"): Promise<number> {
    return await statusOf(`http://127.0.0.1:${this.probePort}${path}`);
  }

  async ready(): Promise<void> {
    await eventually("a ready pod", async () => (await this.probe()) === 200);
  }

  get drains(): number {
    return this.log.split("draining before the collector stops").length - 1;
  }

  async effectiveConfig(): Promise<string> {
    return await readFile(join(this.volume, "supervisor/effective.yaml"), "utf8");
  }

  /** Sends to `port` while the pod is ready, until the test ends. */
  sendTo(port: number): { refused: () => number; flows: () => Promise<unknown> } {
    const seen = { accepted: 0, refused: 0, isOver: false };
    const send = async (): Promise<void> => {
      for (let readyAt = -Infinity; !seen.isOver; await delay(25)) {
        const askedAt = performance.now();
        if ((await this.probe()) === 200) readyAt = askedAt;
        if (performance.now() - readyAt < SENDER_LAG_MS) seen[(await accepts(port)) ? "accepted" : "refused"]++;
      }
    };
    const sending = send();
    onTestFinished(async () => {
      seen.isOver = true;
      await sending;
    });
    return {
      refused: () => seen.refused,
      flows: async () => {
        const before = seen.accepted;
        return await eventually("accepted requests", () => seen.accepted > before);
      },
    };
  }

  private async writeFiles({ image, collector, origin, token, fallback, settings }: PodOptions): Promise<void> {
    const { folder } = this;
    const places = {
      "wss://fleet.example.com": origin,
      "/var/lib/myriarch": this.volume,
      "/etc/myriarch": folder,
      "/usr/share/myriarch": folder,
      "/usr/local/bin/opampsupervisor": await buildSupervisor(image.generation),
      ":13133": `:${await lowPort()}`,
    };
    const place = async (name: string, keys: Record<string, unknown>): Promise<void> => {
      const shipped = await readFile(new URL(`../../../deploy/container/${name}`, import.meta.url), "utf8");
      const text = editYaml(replaceEach(shipped, places), (config) => {
        for (const [key, value] of Object.entries(keys)) config.setIn(key.split("."), value);
      });
      await writeFile(join(folder, name), text);
    };
    await mkdir(join(folder, "image"));
    await copyFile(collector ?? (await buildCollector(image)), join(folder, "image/otelcol-contrib"));
    await writeFile(join(folder, "token"), `${token}\n`, { mode: 0o600 });
    if (fallback !== undefined) await writeFile(join(folder, "fallback.yaml"), fallback);
    await place("base.yaml", {});
    await place("supervisor.yaml", {
      "agent.args": metricsArgs(await lowPort()),
      "agent.env.MYRIARCH_COUNTS_PORT": String(await lowPort()),
    });
    await place("updater.yaml", {
      "server.tokenFile": join(folder, "token"),
      "container.readiness": { listen: `127.0.0.1:${this.probePort}`, drainDelay: "2s" },
      ...(fallback !== undefined && { "container.fallbackConfigFile": join(folder, "fallback.yaml") }),
      ...settings,
    });
  }
}
