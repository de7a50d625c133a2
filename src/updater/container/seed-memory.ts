/**
 * Records on the volume the version of each image's collector, and whether it ran here. Keyed by the SHA-256 of the
 * binary, because neither an image tag nor a file time identifies its contents.
 */
import { z } from "zod";
import type { Collector, SeedHistory } from "../../domain/updater/image-seed.ts";
import { readState, writeState, type StateFolder } from "../disk/state-file.ts";

export const SEED_MEMORY_FILE = "image-seed.json";
const Memory = z.strictObject({
  /** Oldest first. */
  collectors: z.array(
    z.strictObject({
      binarySha256: z.string(),
      version: z.string(),
      history: z.enum(["new", "ran", "taken_back"]),
      /** Why it was rolled back; otherwise empty. */
      cause: z.string(),
    }),
  ),
});
type Remembered = z.output<typeof Memory>["collectors"][number];
/** Keeps the file small. */
const MAX_REMEMBERED = 32;

export type SeedMemory = {
  /** Undefined if this binary was never seen on this volume. */
  of: (binarySha256: string) => Promise<Readonly<Remembered> | undefined>;
  note: (collector: Collector, history: SeedHistory, cause?: string) => Promise<void>;
};

/** If the file is lost or truncated, each collector is inspected and tried again. */
export function createSeedMemory(folder: StateFolder): SeedMemory {
  const read = async (): Promise<Remembered[]> => {
    const found = await readState(folder, SEED_MEMORY_FILE, Memory);
    return found.state === "ok" ? found.value.collectors : [];
  };
  return {
    of: async (binarySha256) => (await read()).find((it) => it.binarySha256 === binarySha256),
    note: async ({ version, binarySha256 }, history, cause = "") => {
      const others = (await read()).filter((it) => it.binarySha256 !== binarySha256);
      const collectors = [...others, { binarySha256, version, history, cause }].slice(-MAX_REMEMBERED);
      await writeState(folder, SEED_MEMORY_FILE, { collectors });
    },
  };
}
