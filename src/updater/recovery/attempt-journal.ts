/**
 * The journal that lets the updater recover after a hard kill. It is written before the supervisor is stopped and
 * removed once the host is consistent again. While it exists, the host may be anywhere between its two versions.
 */
import { join } from "node:path";
import { z } from "zod";
import { readState, type StateFolder } from "../disk/state-file.ts";

/**
 * Strict, because an unknown key could change the entry's meaning. Such a journal counts as unreadable, and recovery
 * goes by the files on disk.
 */
const Entry = z.strictObject({
  /** `swapping`: towards `version`; `rolling_back`: towards `previous`. */
  phase: z.enum(["swapping", "rolling_back"]),
  version: z.string(),
  /** Identifies the archive, so that a version that was rolled back is not retried at once. */
  archiveSha256: z.string(),
  binarySha256: z.string(),
  /** Null when nothing was active before: there is nothing to roll back to. */
  previous: z.strictObject({ version: z.string(), binarySha256: z.string() }).nullable(),
  /** Why it is being rolled back; empty while swapping. */
  cause: z.string(),
  /** Set when seeding from a container's image. Absent for an attempt. */
  source: z.literal("image").optional(),
});
export type JournalEntry = z.output<typeof Entry>;
export const JOURNAL_FILE = "journal.json";

export type AttemptJournal = {
  read(): Promise<{ state: "none" } | { state: "unreadable" } | { state: "open"; entry: JournalEntry }>;
  write(entry: JournalEntry): Promise<void>;
  clear(): Promise<void>;
};

export function createJournal({ folder, files, log }: StateFolder): AttemptJournal {
  const path = join(folder, JOURNAL_FILE);
  return {
    read: async () => {
      const found = await readState({ folder, files, log }, JOURNAL_FILE, Entry);
      if (found.state === "ok") return { state: "open", entry: found.value };
      return { state: found.state === "broken" ? "unreadable" : "none" };
    },
    write: async (entry) => await files.writeDurably(path, `${JSON.stringify(entry)}\n`),
    clear: async () => await files.remove(path),
  };
}
