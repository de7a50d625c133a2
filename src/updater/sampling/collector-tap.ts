/**
 * Adds the tap to the running collector, and removes it. Only the supervisor's effective configuration is edited, and
 * the collector reloads it on SIGHUP. The supervisor writes that file anew whenever it starts or gets a configuration,
 * so the tap outlives neither.
 */
import { dirname, join } from "node:path";
import { z } from "zod";
import { withoutTap } from "../../domain/sampling/tap.ts";
import { readForeignFile, TEMPORARY } from "../disk/files.ts";
import { readState, writeState, type StateFolder } from "../disk/state-file.ts";
import { ownerOf } from "../host/account.ts";
import { runningId } from "../../domain/updater/collector-runs.ts";
import type { CollectorLaunch } from "../install/collector-launch.ts";
import type { HostDeps } from "../install/install-deps.ts";
import { rejectionOf } from "../install/preflight.ts";
import type { QueueWatch } from "./queue-watch.ts";

export type TapDeps = {
  host: HostDeps;
  folder: StateFolder;
  launch: () => Promise<CollectorLaunch>;
  collectorPath: () => Promise<string | undefined>;
};
/** Why the collector was left untouched. After `delayMs`, the same request can succeed. */
export type NotAdded = { reason: string } | { delayMs: number };

/** Exists while a collector may have the tap, and names its process. */
const MARKER_FILE = "sample.json";
const Marker = z.object({ run: z.string() });
/** SIGHUP ends a collector that is still starting. */
const STARTING_MS = 10_000;

export class CollectorTap {
  private readonly deps: TapDeps;
  private readonly file: string;
  private readonly candidate: string;
  private readonly queues: QueueWatch;

  constructor(deps: TapDeps, queues: QueueWatch) {
    this.deps = deps;
    this.queues = queues;
    this.file = deps.host.preflight.effectiveConfig ?? "";
    this.candidate = join(dirname(this.file), `myriarch-sample${TEMPORARY}candidate.yaml`);
  }

  async config(): Promise<string> {
    return (await readForeignFile(this.file))?.toString("utf8") ?? "";
  }

  /** Identifies the collector's process. Undefined if none runs. */
  async run(): Promise<string | undefined> {
    const runs = (await this.deps.host.health.deps.collector?.())?.runs;
    return runs && runningId(runs);
  }

  /** `choices` are `config` with different taps. */
  async add(config: string, choices: readonly string[]): Promise<NotAdded | undefined> {
    const { folder, collectorPath } = this.deps;
    const [run, binaryPath] = [await this.run(), await collectorPath()];
    if (run === undefined || binaryPath === undefined) return { reason: "no collector is running" };
    await writeState(folder, MARKER_FILE, { run: "" });
    const tapped = await this.firstValid(choices, binaryPath);
    if (typeof tapped !== "string") return tapped;
    await this.untilStarted();
    const { reason, delayMs } = await this.queues.check();
    if (reason !== undefined) return { reason };
    if (delayMs > 0) return { delayMs };
    if ((await this.run()) !== run || (await this.config()) !== config)
      return { reason: "the collector or its configuration has just changed" };
    await writeState(folder, MARKER_FILE, { run });
    await this.write(this.file, tapped);
    this.reload(run);
    return undefined;
  }

  /** Also removes the tap of an updater that was killed. False if the reload must wait for an exporter. */
  async remove(): Promise<boolean> {
    const { host, folder } = this.deps;
    const marker = await readState(folder, MARKER_FILE, Marker);
    if (marker.state === "absent") return true;
    const text = await this.config();
    const hadTap = withoutTap(text) !== text;
    if (hadTap) await this.write(this.file, withoutTap(text));
    const run = await this.run();
    const isSame = marker.state === "ok" && marker.value.run === run;
    // A collector that crashed during the sample has started again with the tap.
    if (hadTap && !isSame && run !== undefined) await this.untilStarted();
    if (run !== undefined && (hadTap || isSame)) {
      await writeState(folder, MARKER_FILE, { run });
      if ((await this.queues.check()).delayMs > 0) return false;
      if ((await this.run()) === run) this.reload(run);
    }
    await host.files.remove(this.candidate);
    await host.files.remove(join(folder.folder, MARKER_FILE));
    return true;
  }

  private async firstValid(choices: readonly string[], binaryPath: string): Promise<string | NotAdded> {
    const { host, launch } = this.deps;
    const validation = { ...host.preflight, binaryPath, validate: launch, effectiveConfig: this.candidate };
    let first: string | undefined;
    for (const text of choices) {
      await this.write(this.candidate, text);
      const rejection = await rejectionOf(validation, host.clock, host.log);
      await host.files.remove(this.candidate);
      if (rejection === undefined) return text;
      first ??= rejection;
    }
    return {
      reason: `the collector needs otlp_http, and batch or queue_batch, for a sample, and forward for an enriched one: ${first}`,
    };
  }

  private async untilStarted(): Promise<void> {
    const { clock, health } = this.deps.host;
    const sinceMs = (await health.deps.collector?.())?.runs.run?.sinceMs ?? 0;
    await clock.sleep(Math.max(0, sinceMs + STARTING_MS - clock.monotonicMs()));
  }

  private async write(path: string, text: string): Promise<void> {
    await this.deps.host.files.writeDurably(path, text, 0o600, ownerOf(await this.deps.launch()));
  }

  private reload(run: string): void {
    this.deps.host.log.info({}, "reloading the collector for a sample");
    process.kill(Number.parseInt(run), "SIGHUP");
  }
}
