/**
 * Checks stored copies before they are needed: sizes daily, checksums weekly. A corrupt copy is quarantined at once.
 * The reconciler then restores it from another disk, or the server sees it missing and sends it again. A scrub is
 * rate-limited and resumes after a restart.
 */
import { join } from "node:path";
import { z } from "zod";
import {
  advanced,
  begun,
  dueScrub,
  ended,
  NO_SCRUBS,
  SCRUB_KINDS,
  type ScrubEveryMs,
  type ScrubHistory,
  type ScrubKind,
} from "../domain/depot/scrub-plan.ts";
import type { ScrubStatus } from "../domain/depot/node-status.ts";
import type { Disk } from "./disk/disk.ts";
import type { Checked, DiskStore } from "./disk/disk-store.ts";
import type { RateLimit, Sleep } from "./transfer/rate-limit.ts";
import type { Wanted } from "./reconciler.ts";
import { replaceFile } from "./disk/replace-file.ts";

export type Scrub = {
  /** Starts a scrub, or continues a running one of this kind. `deep` replaces `light`. */
  begin(kind: ScrubKind): void;
  /** Resolves when no scrub is running or requested. */
  idle(): Promise<void>;
  status(): ScrubStatus;
  /** Bytes read since the node started. */
  bytes(): number;
  /** Stops the running scrub. The next process resumes it. */
  close(): Promise<void>;
};
export type ScrubOptions = {
  every: ScrubEveryMs;
  /** How often to check whether a scrub is due. */
  lookEveryMs: number;
  nowMs: () => number;
  sleep: Sleep;
  pace: RateLimit;
};
type Deps = ScrubOptions & {
  store: DiskStore;
  wanted: () => Wanted | undefined;
  /** Called when a copy is missing that another disk may have. */
  onMissing: () => void;
  log: (message: string, fields: object) => void;
};

export const SCRUB_FILE = "scrub.json";
/** Progress is saved after this many artifacts, which limits the work that a restart repeats. */
const SAVE_EVERY = 100;
const time = z.number().optional();
const saved = z.strictObject({
  v: z.literal(1),
  endedAtMs: z.strictObject({ light: time, deep: time }),
  running: z.strictObject({ kind: z.enum(SCRUB_KINDS), startedAtMs: z.number(), after: z.string() }).optional(),
});

export const createScrub = (deps: Deps): Scrub => new Scrubber(deps);

class Scrubber implements Scrub {
  private readonly deps: Deps;
  private readonly stop = new AbortController();
  private readonly found: Record<Checked, number> = { right: 0, wrong: 0, missing: 0, unreadable: 0 };
  private readonly waiting: (() => void)[] = [];
  private readonly loop: Promise<void>;
  /** Undefined until the disks were read. */
  private history: ScrubHistory | undefined;
  private asked: ScrubKind | undefined;
  private wake = new AbortController();
  private isAtWork = false;
  private progress = { checked: 0, of: 0 };
  private bytesRead = 0;

  constructor(deps: Deps) {
    this.deps = deps;
    this.loop = this.work();
  }

  begin(kind: ScrubKind): void {
    this.asked = this.asked === "deep" ? "deep" : kind;
    this.wake.abort();
  }

  async idle(): Promise<void> {
    if (!this.isAtWork && this.asked === undefined) return;
    await new Promise<void>((resolve) => void this.waiting.push(resolve));
  }

  status(): ScrubStatus {
    const { running, endedAtMs } = this.history ?? NO_SCRUBS;
    const shown = running && { kind: running.kind, startedAt: timeOf(running.startedAtMs), ...this.progress };
    return {
      running: this.isAtWork && shown !== undefined ? shown : null,
      lightEndedAt: timeOf(endedAtMs.light),
      deepEndedAt: timeOf(endedAtMs.deep),
      found: { ...this.found },
    };
  }

  bytes(): number {
    return this.bytesRead;
  }

  async close(): Promise<void> {
    this.stop.abort();
    await this.loop;
  }

  private async work(): Promise<void> {
    const { sleep, lookEveryMs, log } = this.deps;
    while (!this.stop.signal.aborted) {
      await this.turn().catch((error: unknown) => {
        if (!this.stop.signal.aborted) log("scrub failed; will retry", { error: String(error) });
      });
      this.isAtWork = false;
      if (this.asked !== undefined) continue;
      this.tellIdle();
      this.wake = new AbortController();
      await sleep(lookEveryMs, AbortSignal.any([this.wake.signal, this.stop.signal])).catch(() => undefined); // woken
    }
    this.tellIdle();
  }

  private tellIdle(): void {
    this.waiting.splice(0).forEach((resolve) => resolve());
  }

  private async turn(): Promise<void> {
    const wish = this.asked;
    this.asked = undefined;
    // before the node has a configuration there is nothing to compare with
    if (this.deps.wanted() === undefined) return;
    this.history ??= await load(this.deps);
    const kind = wish ?? dueScrub(this.history, this.deps.nowMs(), this.deps.every);
    if (kind === undefined) return;
    this.isAtWork = true;
    await this.run(kind, begun(this.history, kind, this.deps.nowMs()));
  }

  private readonly pace: RateLimit = async (bytes, signal) => {
    this.bytesRead += bytes;
    await this.deps.pace(bytes, signal);
  };

  private async run(kind: ScrubKind, from: ScrubHistory): Promise<void> {
    const wanted = Array.from(this.deps.wanted()?.all() ?? []).sort();
    const done = wanted.filter((it) => it <= (from.running?.after ?? "")).length;
    this.history = from;
    this.progress = { checked: done, of: wanted.length };
    for (const sha256 of wanted.slice(done)) {
      if (this.stop.signal.aborted || (this.asked === "deep" && kind === "light")) break;
      await checkCopies({ ...this.deps, pace: this.pace }, sha256, kind, this.found, this.stop.signal);
      this.history = advanced(this.history, sha256);
      if (++this.progress.checked % SAVE_EVERY === 0) await save(this.deps, this.history);
    }
    const isWhole = this.progress.checked === this.progress.of;
    if (isWhole) this.history = ended(this.history, this.deps.nowMs());
    await save(this.deps, this.history);
    this.deps.log(isWhole ? "scrub finished" : "scrub interrupted", { kind, ...this.progress, found: this.found });
  }
}

const timeOf = (ms: number | undefined): string | null => (ms === undefined ? null : new Date(ms).toISOString());

/** Checks the artifact on each healthy disk. The reconciler repairs missing or corrupt copies. */
async function checkCopies(
  { store, wanted, pace, onMissing, log }: Deps,
  sha256: string,
  kind: ScrubKind,
  found: Record<Checked, number>,
  signal: AbortSignal,
): Promise<void> {
  let lacking = false;
  for (const disk of store.healthy()) {
    if (wanted()?.wants(sha256) !== true) return; // the configuration changed meanwhile
    const size = wanted()?.sizeOf(sha256);
    const result = await store.check(sha256, disk, {
      size,
      ...(kind === "deep" && { pace: (bytes: number) => pace(bytes, signal) }),
    });
    found[result]++;
    if (result !== "right")
      log("scrub found a corrupt, missing or unreadable copy", { sha256, disk: disk.path, result });
    lacking ||= result !== "right";
  }
  if (lacking) onMissing();
}

/** The latest scrub progress on any disk. Unreadable files are ignored, which only causes extra scrubbing. */
async function load({ store }: Deps): Promise<ScrubHistory> {
  const found = await Promise.all(store.healthy().map(loadFrom));
  return found.flatMap((it) => it ?? []).toSorted((a, b) => latest(b) - latest(a))[0] ?? NO_SCRUBS;
}

const latest = ({ endedAtMs, running }: ScrubHistory): number =>
  Math.max(endedAtMs.light ?? 0, endedAtMs.deep ?? 0, running?.startedAtMs ?? 0);

async function loadFrom(disk: Disk): Promise<ScrubHistory | undefined> {
  try {
    const bytes = await disk.run(`read ${SCRUB_FILE}`, (fs) => fs.readWhole(join(disk.path, SCRUB_FILE)));
    if (bytes === undefined) return undefined;
    const { endedAtMs, running } = saved.parse(JSON.parse(bytes.toString("utf8")));
    return { endedAtMs: { light: endedAtMs.light, deep: endedAtMs.deep }, running };
  } catch {
    return undefined; // the file is damaged, or the disk failed and has reported that itself
  }
}

async function save({ store, log }: Deps, history: ScrubHistory): Promise<void> {
  const results = await Promise.allSettled(
    store.healthy().map((disk) => replaceFile(disk, SCRUB_FILE, { v: 1, ...history })),
  );
  for (const result of results)
    if (result.status === "rejected") log("cannot save the scrub's progress", { error: String(result.reason) });
}
