/**
 * The protocol between a depot and its callers. Every write carries the generation and, in `X-Epoch`, the
 * installation.
 */
import { createHash } from "node:crypto";
import { z } from "zod";
import { canonicalSet } from "../domain/depot/config.ts";
import { findingsMark } from "../domain/depot/node-status.ts";
import { SCRUB_KINDS } from "../domain/depot/scrub-plan.ts";

export const PATHS = {
  config: "/artifacts-config",
  list: "/artifacts",
  put: (sha256: string): string => `/artifacts/${sha256}`,
  partial: (sha256: string): string => `/artifacts/${sha256}/partial`,
  copy: (sha256: string): string => `/artifacts/${sha256}/copy-from-depot`,
  suspect: (sha256: string): string => `/artifacts/${sha256}/suspect`,
  job: (id: string): string => `/jobs/${id}`,
  adopt: "/adopt",
  scrub: "/scrub",
  status: "/status",
  health: "/healthz",
  read: (sha256: string): string => `/artifact/sha256/${sha256}`,
} as const;
export const EPOCH_HEADER = "x-epoch";
/** On a read: `install` (a host is waiting) or `replicate` (the default). */
export const CLASS_HEADER = "x-transfer-class";

const digest = z.string().regex(/^[0-9a-f]{64}$/);
const generation = z.int().nonnegative();
const epoch = z.uuid();
const peers = z.array(z.url()).max(2_000);

/** The full form of a configuration. `confirmBody` is the short form. */
export const configBody = z
  .strictObject({
    epoch,
    generation,
    artifacts: z.array(digest).max(100_000),
    sizes: z.array(z.int().nonnegative()).optional(),
    peers,
    /**
     * The pinned or used subset of `artifacts`, in any order. A later configuration that drops one is refused with
     * `depot_held`, unless it lists the artifact in `released` or a generation in between unpinned it. Within a
     * generation, pins are only added. If absent, the pins stay unchanged.
     */
    held: z.array(digest).max(100_000).optional(),
    /** Pinned artifacts to drop deliberately. Unpinned ones are ignored. */
    released: z.array(digest).max(100_000).optional(),
  })
  .refine(
    ({ artifacts, held = [] }) => isSubset(held, artifacts),
    "`held` lists an artifact that is not in `artifacts`",
  )
  .refine(
    (c) => c.sizes === undefined || c.sizes.length === c.artifacts.length,
    "`sizes` must have one entry per artifact",
  );
/** The short form of a configuration, which names it by digest. A depot that does not have it responds with 428. */
export const confirmBody = z.strictObject({
  epoch,
  generation,
  digest,
  peers,
  /** `setDigest` of the pinned artifacts. Absent if the sender does not specify pins. */
  heldDigest: digest.optional(),
});

export const listQuery = z.union([
  z.object({ format: z.literal("bitmap"), digest }),
  z.object({ format: z.undefined().optional(), digest: z.undefined().optional() }),
]);
export const listAnswer = z.object({
  epoch,
  generation,
  /** Copies per digest over the healthy disks; a digest without a copy is not listed. */
  list: z.record(digest, z.int().positive()),
  disks: z.array(z.object({ path: z.string(), state: z.string(), freeBytes: z.number().nullable() })),
  /** The position of the latest finding. A caller that is behind fetches the status. */
  findings: findingsMark.optional(),
});
/**
 * Like `listAnswer`, but with two bits per artifact (`packCopies`, base64), in the order of the set that `?digest=`
 * names.
 */
export const bitsAnswer = listAnswer.omit({ list: true }).extend({ bits: z.base64() });
/** After an interrupted put, the next one resumes at the offset that `partial` reports. */
export const putQuery = z.object({ offset: z.coerce.number().int().nonnegative().default(0) });
export const configAnswer = z.object({ epoch, generation, artifacts: z.array(digest) });
export const partialAnswer = z.object({ bytes: z.int().nonnegative() });
export const putAnswer = z.object({ datasets: z.int(), successful_writes: z.int() });
export const copyBody = z.strictObject({ depot_base_url: z.url() });
export const copyAnswer = z.object({ job: z.string() });
export const jobAnswer = z.object({
  id: z.string(),
  sha256: digest,
  state: z.enum(["running", "done", "failed"]),
  bytes: z.int(),
  datasets: z.int(),
  successful_writes: z.int(),
  code: z.string().optional(),
  message: z.string().optional(),
});
/** `released`: pins that an operator releases, on a depot whose pins the server no longer knows. */
export const adoptBody = z.strictObject({ epoch, released: z.array(digest).max(100_000).default([]) });
export const scrubBody = z.strictObject({ kind: z.enum(SCRUB_KINDS) });
export const problemAnswer = z.object({ code: z.string(), message: z.string(), detail: z.unknown().optional() });

/** The result of verifying one artifact's copies on a depot. Corrupt ones were quarantined. */
export const suspectAnswer = z.object({ right: z.int(), wrong: z.int(), missing: z.int(), unreadable: z.int() });

export type Suspected = z.infer<typeof suspectAnswer>;
export type DepotList = z.infer<typeof listAnswer>;
export type DepotBits = z.infer<typeof bitsAnswer>;
export type PutAnswer = z.infer<typeof putAnswer>;
export type Job = z.infer<typeof jobAnswer>;

function isSubset(some: readonly string[], all: readonly string[]): boolean {
  const known = new Set(all);
  return some.every((sha256) => known.has(sha256));
}

/** An order-independent hash of a set of digests. */
export const setDigest = (artifacts: readonly string[]): string =>
  createHash("sha256").update(canonicalSet(artifacts)).digest("hex");
