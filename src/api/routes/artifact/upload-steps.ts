/**
 * The three idempotent steps of an upload: validate the file list before accepting any data, stage the data durably,
 * then publish everything atomically as one release.
 */
import type { z } from "zod";
import { resolveDistribution, type DistributionSettings } from "../../../domain/artifact/distribution.ts";
import { describeUpload, checkUploadSpace } from "../../../domain/artifact/upload.ts";
import { failure, isFailure } from "../../../domain/errors.ts";
import type * as schemas from "../../../domain/api-schemas/upload.ts";
import { appendAudit, audit } from "../../../store/auth/audit.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import { listDepots } from "../../../store/depot/depots.ts";
import * as rows from "../../../store/artifact/uploads.ts";
import { livingWorkers } from "../../../store/workers.ts";
import { isAnswering } from "../../views/show-depot.ts";
import { verifyRelease } from "../../../verify/verify-release.ts";
import { noteRepublished } from "../../../store/artifact/republished.ts";

/** The operations that uploads need on the staging folder, which this host's worker sets up. */
export type StagingPort = {
  received(sha256: string, holder: string): Promise<{ bytes: number; staged: boolean }>;
  sweep(before: Date): Promise<void>;
  freeBytes(): Promise<number>;
  stagingId(): Promise<string | undefined>;
  append(
    piece: {
      fileName: string;
      sha256: string;
      sizeBytes: number;
      offset: number;
      body: AsyncIterable<Uint8Array>;
    },
    holder: string,
  ): Promise<number>;
};
export type UploadDeps = {
  pool: Pool;
  now: () => Date;
  staging: StagingPort;
  signing: DistributionSettings;
  minCopies: number;
  /** Wakes replication. Rejects if Temporal is unreachable. */
  poke: (cause: string) => Promise<void>;
  log: { warn(fields: object, message: string): void };
};
type Opened = z.output<typeof schemas.upload>;

/**
 * Identifies the staging folder that this API shares with a worker. Throws `no_staging_here` without an active worker.
 */
async function holderHere({ pool, staging }: UploadDeps): Promise<string> {
  const id = await staging.stagingId();
  const workers = id === undefined ? [] : await livingWorkers(pool, id);
  const taking = workers.find(({ draining }) => draining === null);
  if (taking === undefined) throw failure("no_staging_here", undefined);
  return taking.holder;
}

/**
 * Validates the archives of one release and returns how much of each has been received. Nothing is visible before
 * `finish`. Throws what `describeUpload` and `verifyRelease` throw, or `artifact_changed`, `upload_no_room`,
 * `no_staging_here`.
 */
export async function open(deps: UploadDeps, body: z.output<typeof schemas.uploadBody>, by: string): Promise<Opened> {
  const { distribution, version } = body;
  const entry = { principal: by, action: "release.upload.open", object: `release/${distribution}/${version}` } as const;
  try {
    const holder = await holderHere(deps);
    const upload = await judge(deps, body);
    await deps.staging.sweep(new Date(deps.now().getTime() - rows.UPLOAD_KEPT_MS));
    const files = await standing(deps, upload, holder);
    await checkRoom(deps, upload, files);
    await transaction(deps.pool, async (tx) => {
      await rows.openUpload(tx, upload, by, deps.now());
      const detail = { upload: upload.id, files: upload.files.map(({ fileName, sha256 }) => ({ fileName, sha256 })) };
      await appendAudit(tx, { ...entry, outcome: "accepted", detail }, deps.now());
    });
    return { id: upload.id, distribution, version, files };
  } catch (error) {
    if (isFailure(error))
      await audit(
        deps.pool,
        { ...entry, outcome: "refused", code: error.code, detail: { message: error.message } },
        deps.now(),
      );
    throw error;
  }
}

/** Validates names, sizes, checksums and signatures: everything that does not need the archives. */
async function judge(
  { pool, signing }: UploadDeps,
  { distribution, version, files }: z.output<typeof schemas.uploadBody>,
): Promise<rows.Upload> {
  const described = describeUpload({ distribution, version }, files);
  const signer = resolveDistribution(signing, distribution);
  const proved: rows.ProvedFile[] = [];
  for (const file of described) {
    const { sha256, bundle, fileName } = file;
    const verification = await verifyRelease(signer, { sha256, bundle, version }).catch((error: unknown) => {
      throw isFailure(error) && error.status === 422
        ? failure("upload_refused", { asset: fileName, code: error.code, because: error.message }, error)
        : error;
    });
    proved.push({ ...file, verification });
  }
  const upload = { id: rows.uploadId({ distribution, version }, described), distribution, version, files: proved };
  await refuseChanged(pool, upload);
  return upload;
}

/** Refuses other bytes for a verified archive, and records them, so that an admin can accept them. */
async function refuseChanged(pool: Pool, { distribution, version, files }: rows.Upload): Promise<void> {
  const names = await rows.changedFiles(pool, { distribution, version }, files);
  if (names[0] === undefined) return;
  const changed = files.filter(({ fileName }) => names.includes(fileName));
  for (const file of changed)
    await noteRepublished(pool, { ...file, distribution, version }, { ...file, isUpload: true });
  const digests = changed.map(({ sha256 }) => sha256).join(" ");
  throw failure("artifact_changed", { asset: names[0], distribution, version, digests });
}

const standing = ({ staging }: UploadDeps, upload: rows.Upload, holder: string): Promise<Opened["files"]> =>
  Promise.all(
    upload.files.map(async ({ fileName, sizeBytes, sha256 }) => {
      const { bytes, staged } = await staging.received(sha256, holder);
      return { fileName, sizeBytes, received: bytes, staged };
    }),
  );

async function checkRoom({ pool, staging, minCopies }: UploadDeps, upload: rows.Upload, files: Opened["files"]) {
  const unwanted = await rows.unwantedOf(
    pool,
    upload.files.map(({ sha256 }) => sha256),
  );
  const depots = await listDepots(pool);
  const because = checkUploadSpace({
    stagingBytes: sum(files.filter(({ staged }) => !staged).map((it) => it.sizeBytes - it.received)),
    stagingFreeBytes: await staging.freeBytes(),
    depotBytes: sum(upload.files.filter(({ sha256 }) => unwanted.has(sha256)).map(({ sizeBytes }) => sizeBytes)),
    depots: depots
      .filter((depot) => isAnswering(depot) && depot.state === "active")
      .map(({ nodeId, disks }) => ({
        nodeId,
        freeBytes: disks.flatMap(({ freeBytes }) => (freeBytes === null ? [] : [freeBytes])),
      })),
    minCopies,
  });
  if (because !== undefined) throw failure("upload_no_room", { because });
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/**
 * Stores one chunk durably. Fails with `upload_offset` if `offset` is not the stored size or the chunk was interrupted.
 * Fails with `digest_mismatch` if the complete archive has the wrong digest; its upload then starts over.
 */
export async function receive(
  deps: UploadDeps,
  at: { id: string; file: string; offset: number },
  body: AsyncIterable<Uint8Array>,
): Promise<Opened["files"][number]> {
  const holder = await holderHere(deps);
  const upload = await rows.touchUpload(deps.pool, at.id, deps.now());
  if (upload === undefined) throw failure("not_found", { what: `upload ${at.id}` });
  const file = upload.files.find(({ fileName }) => fileName === at.file);
  if (file === undefined) throw failure("not_found", { what: `${at.file} of upload ${at.id}` });
  const { fileName, sha256, sizeBytes } = file;
  const received = await deps.staging.append({ fileName, sha256, sizeBytes, offset: at.offset, body }, holder);
  return { fileName, sizeBytes, received, staged: received === sizeBytes };
}

/**
 * All or nothing: either every archive ends up verified and desired, or `upload_unfinished` lists what is missing.
 * Replication is triggered even if the release was already known or had been deleted.
 */
export async function finish(deps: UploadDeps, id: string, by: string): Promise<z.output<typeof schemas.uploaded>> {
  const upload = await rows.touchUpload(deps.pool, id, deps.now());
  if (upload === undefined) throw failure("not_found", { what: `upload ${id}` });
  const { distribution, version, files } = upload;
  const living = new Set((await livingWorkers(deps.pool)).map(({ holder }) => holder));
  // a removed release keeps its checksums; check again, because another upload may have finished first
  await refuseChanged(deps.pool, upload);
  const finished = await transaction(deps.pool, async (tx) => {
    const staged = await rows.stagingOf(
      tx,
      files.map(({ sha256 }) => sha256),
    );
    const missing = files.filter(({ sha256 }) => staged.get(sha256)?.some((holder) => living.has(holder)) !== true);
    if (missing.length > 0)
      throw failure("upload_unfinished", { missing: missing.map(({ fileName }) => fileName).join(", ") });
    return rows.finishUpload(tx, id, by, deps.now());
  });
  if (finished === undefined) throw failure("not_found", { what: `upload ${id}` });
  await deps.poke(`upload of ${distribution} ${version}`).catch((error: unknown) => {
    deps.log.warn(
      { err: error, distribution, version },
      "upload staged; replication starts when Temporal is available again",
    );
  });
  return { distribution, version, ...finished };
}
