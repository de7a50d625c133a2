/**
 * The updater's stored state: its identity, its last attempt and its answer to the last offer. A lost file never
 * prevents a start. State that a full disk rejects is kept in memory.
 */
import { z } from "zod";
import { STEPS } from "../../domain/brand.ts";
import { OUTCOMES } from "../../domain/updater/attempt.ts";
import type { UpdateAttempt } from "../../domain/updater/health-report.ts";
import { readUid, uuidV7 } from "../../protocol/uid.ts";
import type { Clock } from "../clock.ts";
import { readState, writeState, type StateFolder, type StateRead } from "./state-file.ts";

// unknown keys are ignored, so that the state survives a downgrade of the updater; only the journal is strict
const nanos = z.string().regex(/^\d{1,20}$/);
const Attempt = z.object({
  version: z.string(),
  from: z.string(),
  status: z.enum([...STEPS, ...OUTCOMES]),
  healthy: z.boolean(),
  error: z.string(),
  startNanos: nanos,
  statusNanos: nanos,
  steps: z.array(
    z.object({
      step: z.enum(STEPS),
      status: z.enum(["running", "done", "failed", "skipped"]),
      startNanos: nanos,
      statusNanos: nanos,
      error: z.string(),
    }),
  ),
});

const hex = z.string().regex(/^[0-9a-f]*$/);
const Packages = z.object({
  /** The package that was installed last. Null if none is known. */
  installed: z.object({ version: z.string(), archiveSha256: hex, packageHash: hex, allPackagesHash: hex }).nullable(),
  /** The answer to the last offer. */
  answer: z
    .object({
      allPackagesHash: hex,
      packages: z.array(
        z.object({
          name: z.string(),
          offeredVersion: z.string(),
          offeredHash: hex,
          status: z.enum(["installed", "installPending", "installing", "installFailed", "downloading"]),
          error: z.string(),
        }),
      ),
    })
    .nullable(),
  /** Why the last update failed; empty after a success. */
  lastFailure: z.string(),
});
export type PackageMemory = z.output<typeof Packages>;
export type PackageAnswer = NonNullable<PackageMemory["answer"]>["packages"][number];

const Identity = z.object({ instanceUid: z.string() });
const FILE = { identity: "identity.json", attempt: "attempt.json", packages: "packages.json" } as const;

export type State = ReturnType<typeof createState>;

export function createState(folder: StateFolder, clock: Clock, random: (bytes: number) => Uint8Array) {
  const unsaved = new Map<string, unknown>();
  /** Also retries earlier writes that failed. */
  async function store(name: string, value: unknown): Promise<void> {
    unsaved.set(name, value);
    for (const [file, kept] of unsaved) await save(file, kept);
  }
  async function save(name: string, value: unknown): Promise<void> {
    try {
      await writeState(folder, name, value);
      if (unsaved.get(name) === value) unsaved.delete(name);
    } catch (error) {
      folder.log.error({ file: name, error: String(error) }, "cannot write a state file; keeping it in memory");
    }
  }
  async function read<S extends z.ZodType>(name: string, schema: S): Promise<StateRead<z.output<S>>> {
    const kept = unsaved.get(name);
    return kept === undefined ? await readState(folder, name, schema) : { state: "ok", value: kept as z.output<S> };
  }

  return {
    /** The stored instance UID. Without one, stores `initial` or a new UUIDv7. */
    instanceUid: async (initial?: string): Promise<string> => {
      const found = await read(FILE.identity, Identity);
      const known = found.state === "ok" ? readUid(found.value.instanceUid) : undefined;
      if (known !== undefined) return known;
      const instanceUid = initial ?? uuidV7(Number(clock.nowNanos() / 1_000_000n), random(10));
      await store(FILE.identity, { instanceUid });
      return instanceUid;
    },
    storeInstanceUid: async (instanceUid: string): Promise<void> => await store(FILE.identity, { instanceUid }),
    attempt: async (): Promise<{ state: "ok"; value: UpdateAttempt } | { state: "absent" } | { state: "broken" }> =>
      await read(FILE.attempt, Attempt),
    storeAttempt: async (attempt: UpdateAttempt): Promise<void> => await store(FILE.attempt, attempt),
    packages: async (): Promise<PackageMemory> => {
      const found = await read(FILE.packages, Packages);
      return found.state === "ok" ? found.value : { installed: null, answer: null, lastFailure: "" };
    },
    storePackages: async (packages: PackageMemory): Promise<void> => await store(FILE.packages, packages),
  };
}
