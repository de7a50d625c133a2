/**
 * Archives that failed recently, by hash (`update.failedRetryBackoff`). The backoff runs on the monotonic clock, so a
 * change of the wall clock neither skips nor extends it. After a reboot, the last stored remainder applies.
 */
import { z } from "zod";
import type { Clock } from "../clock.ts";
import { readState, writeState, type StateFolder } from "../disk/state-file.ts";

const FILE = "backoff.json";
const Stored = z.object({
  bootId: z.string().nullable(),
  failures: z.array(
    z.object({
      contentHash: z.string(),
      configSha256: z.string().optional(),
      cause: z.string(),
      untilMonotonicMs: z.number(),
      remainingMs: z.number().min(0),
    }),
  ),
});
type Failure = { configSha256: string | undefined; cause: string; untilMs: number };
/** Far above normal use. Keeps a hostile server from filling the disk. */
const MAX_ENTRIES = 32;

export type FailedHashes = {
  /** Starts the backoff for an archive, together with the configuration that was offered with it, if any. */
  remember(contentHash: string, cause: string, configSha256?: string): Promise<void>;
  /**
   * Why the archive failed, and when its backoff ends (ISO 8601). Undefined if it may be tried now, which includes with
   * a different configuration.
   */
  of(contentHash: string, configSha256?: string): { cause: string; notBefore: string } | undefined;
  /** The archives that are in backoff, for display. */
  all(): { contentHash: string; cause: string; notBefore: string }[];
  /** Saves the remaining backoff. Called periodically on systems without a boot ID. */
  store(): Promise<void>;
};

export async function openFailedHashes(folder: StateFolder, clock: Clock, lengthMs: number): Promise<FailedHashes> {
  const failures = await readFailures(folder, clock, lengthMs);

  /** If the write fails, the entries still apply until the updater restarts. */
  async function store(): Promise<void> {
    try {
      await write();
    } catch (error) {
      folder.log.error({ error: String(error) }, "cannot store the retry backoff");
    }
  }
  async function write(): Promise<void> {
    const at = clock.monotonicMs();
    for (const [hash, { untilMs }] of failures) if (untilMs <= at) failures.delete(hash);
    await writeState(folder, FILE, {
      bootId: clock.bootId ?? null,
      failures: Array.from(failures, ([contentHash, { untilMs, ...failure }]) => ({
        contentHash,
        ...failure,
        untilMonotonicMs: untilMs,
        remainingMs: untilMs - at,
      })),
    });
  }

  function of(contentHash: string, configSha256?: string): { cause: string; notBefore: string } | undefined {
    const failed = failures.get(contentHash);
    const left = (failed?.untilMs ?? 0) - clock.monotonicMs();
    if (failed === undefined || failed.configSha256 !== configSha256 || left <= 0) return undefined;
    const notBefore = new Date(Number(clock.nowNanos() / 1_000_000n) + left).toISOString();
    return { cause: failed.cause, notBefore };
  }

  return {
    remember: async (contentHash, cause, configSha256) => {
      failures.delete(contentHash);
      failures.set(contentHash, { configSha256, cause, untilMs: clock.monotonicMs() + lengthMs });
      const [oldest] = failures.keys();
      if (failures.size > MAX_ENTRIES && oldest !== undefined) failures.delete(oldest);
      await store();
    },
    of,
    all: () =>
      Array.from(failures).flatMap(([contentHash, { configSha256 }]) => {
        const found = of(contentHash, configSha256);
        return found === undefined ? [] : [{ contentHash, ...found }];
      }),
    store: async () => {
      if (failures.size > 0) await store();
    },
  };
}

async function readFailures(folder: StateFolder, clock: Clock, lengthMs: number): Promise<Map<string, Failure>> {
  const failures = new Map<string, Failure>();
  const found = await readState(folder, FILE, Stored);
  const now = clock.monotonicMs();
  if (found.state === "ok") {
    const sameBoot = clock.bootId !== undefined && found.value.bootId === clock.bootId;
    for (const it of found.value.failures) {
      const left = sameBoot ? it.untilMonotonicMs - now : it.remainingMs;
      if (left > 0)
        failures.set(it.contentHash, {
          configSha256: it.configSha256,
          cause: it.cause,
          untilMs: now + Math.min(left, lengthMs),
        });
    }
  }
  return failures;
}
