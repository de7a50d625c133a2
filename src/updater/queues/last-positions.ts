/** Leaves the safe positions to the next updater, so that it can repeat what was skipped while none ran. */
import { join } from "node:path";
import { z } from "zod";
import { readState, writeState, type StateFolder } from "../disk/state-file.ts";
import { StoredLogs } from "./open-logs.ts";
import { GAP_MS, JUST_STARTED_MS, type Receiver, type Skip } from "./skipped-lines.ts";

/** `isRewinding`: the lines since its kept save have yet to be repeated. */
export type LastReceiver = Receiver & { isRewinding: boolean };
/** `readMs`: the wall-clock time of the last reading. `isShutdown`: the system was shutting down. */
export type LastPositions = { readMs: number; isShutdown: boolean; receivers: LastReceiver[] };

const STATE_FILE = "positions.json";
/** The collector may have kept running without an updater, and all lines since would be repeated. */
const USABLE_MS = 900_000;
const RENEW_MS = 300_000;

const Stored = z.object({
  readMs: z.number(),
  isShutdown: z.boolean(),
  receivers: z.array(
    z.object({
      reader: z.object({ id: z.string(), selection: z.string() }),
      file: z.object({ link: z.string(), path: z.string(), inode: z.number() }),
      kept: z.object({ bytes: z.base64(), savedMs: z.number(), taken: z.number(), previousMs: z.number().optional() }),
      taken: z.number(),
      archives: z.array(z.tuple([z.string(), z.object({ sinceMs: z.number(), seenMs: z.number() })])),
      needsPin: z.boolean(),
      isRewinding: z.boolean(),
      logs: StoredLogs.optional(),
    }),
  ),
});

/** Whether to leave the positions now, in case of a crash: every few minutes, and whenever their meaning changes. */
export function createRenewal(): (left: LastPositions, run: string) => boolean {
  let last = { key: "", readMs: 0 };
  return (left, run) => {
    const key = JSON.stringify([run, left.receivers.map((it) => [it.positions.kept.isSafe, it.isRewinding])]);
    const isDue = key !== last.key || Math.abs(left.readMs - last.readMs) >= RENEW_MS;
    if (isDue) last = { key, readMs: left.readMs };
    return isDue;
  };
}

export async function leavePositions(folder: StateFolder, { receivers, ...left }: LastPositions): Promise<void> {
  const safe = receivers.flatMap(
    ({ reader, file, isRewinding, logs, positions: { kept, taken, archives, needsPin } }) => {
      const { isSafe, bytes, ...counts } = kept;
      const save = { ...counts, bytes: Buffer.from(bytes).toString("base64") };
      const { id, selection } = reader;
      return isSafe
        ? {
            reader: { id, selection },
            file,
            kept: save,
            taken,
            archives: [...archives],
            needsPin,
            isRewinding,
            logs: logs && [...logs],
          }
        : [];
    },
  );
  if (safe.length === 0) return await folder.files.remove(join(folder.folder, STATE_FILE));
  await writeState(folder, STATE_FILE, { ...left, receivers: safe } satisfies z.input<typeof Stored>);
}

export async function readPositions(folder: StateFolder): Promise<LastPositions | undefined> {
  const read = await readState(folder, STATE_FILE, Stored);
  if (read.state !== "ok") return undefined;
  const { receivers, ...left } = read.value;
  return {
    ...left,
    receivers: receivers.map(({ kept: stored, taken, archives, needsPin, logs, ...it }) => {
      const kept = { ...stored, bytes: Buffer.from(stored.bytes, "base64"), isSafe: true } as const;
      return {
        ...it,
        logs: logs && new Map(logs),
        positions: { latest: kept, kept, taken, archives: new Map(archives), needsPin },
      };
    }),
  };
}

/**
 * `earlier`: the receivers of a collector that has ended since. `skips`: those that the same collector must repeat.
 * `uptimeMs` is the collector's, and `watchedMs` the updater's. `isService`: the supervisor also runs without the updater.
 */
export function resumeFrom(
  left: LastPositions | undefined,
  { nowMs, bootMs, uptimeMs, watchedMs }: Record<"nowMs" | "bootMs" | "uptimeMs" | "watchedMs", number>,
  isService = false,
): { earlier?: Receiver[]; skips?: Skip[] } {
  if (left === undefined) return {};
  if (nowMs - uptimeMs < left.readMs) {
    const rewinding = left.receivers.filter((it) => it.isRewinding);
    return { skips: rewinding.map(({ reader, positions }) => ({ id: reader.id, save: positions.kept })) };
  }
  // No collector runs while the machine is off.
  const wasOff = bootMs > left.readMs && left.isShutdown;
  const unwatchedMs = wasOff ? bootMs + JUST_STARTED_MS : left.readMs;
  // In a pod, and usually after a boot, the two start together, and no collector has run alone.
  const wasAway = isService && bootMs < left.readMs && nowMs - watchedMs - left.readMs > JUST_STARTED_MS;
  const earlier =
    wasAway || uptimeMs > watchedMs + GAP_MS ? left.receivers.map((it) => ({ ...it, unwatchedMs })) : left.receivers;
  return { earlier: nowMs - (wasOff ? bootMs : left.readMs) <= USABLE_MS ? earlier : earlier.map(outdated) };
}

/** Such positions still show a skip, but are not pinned. */
function outdated({ positions, ...it }: Receiver): Receiver {
  const { isSafe: _, ...kept } = positions.kept;
  return { ...it, positions: { ...positions, kept } };
}
