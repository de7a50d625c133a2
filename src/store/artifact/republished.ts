/** Archives that were published again with other bytes. They are refused until an admin accepts their digest. */
import type { ArtifactRef } from "../../domain/artifact/asset.ts";
import { CHANNELS } from "../../domain/channels.ts";
import { failure } from "../../domain/errors.ts";
import type { Attribution } from "../../domain/rollout/holds.ts";
import { appendAudit } from "../auth/audit.ts";
import { notify, type Db } from "../database.ts";
import { appendEvent } from "../events.ts";
import { jsonb } from "../jsonb.ts";
import type { ArtifactRow, FetchedFiles, VerificationRecord } from "./artifacts.ts";
import type { ReleaseName } from "./release-name.ts";
import { lockRelease } from "./release-pins.ts";

type Republished = Omit<FetchedFiles, "sizeBytes"> & { verification: VerificationRecord; isUpload: boolean };

/** Call it only after the signature is verified, so that nothing else can be accepted. */
export async function noteRepublished(
  db: Db,
  ref: ArtifactRef,
  { sha256, checksum, bundle, verification, isUpload }: Republished,
): Promise<void> {
  await db.query("update artifacts set republished = $5 where (distribution, version, os, arch) = ($1, $2, $3, $4)", [
    ref.distribution,
    ref.version,
    ref.os,
    ref.arch,
    jsonb({ sha256, checksum, bundle, verification, isUpload }),
  ]);
}

type Row = Pick<ArtifactRow, "id" | "os" | "arch" | "fileName" | "sha256" | "state"> & { republished: Republished };
/** `toFetch`: accepted archives that the server lacks, and that their source has. */
export type Acceptance = { changed: boolean; fileNames: string[]; toFetch: ArtifactRef[] };

/**
 * Makes `digests` the only bytes that a fetch or an upload may bring for their archives. The earlier bytes leave the
 * desired set. Idempotent. Call it inside a transaction.
 */
export async function acceptRepublished(
  tx: Db,
  release: ReleaseName,
  digests: readonly string[],
  { by, reason }: Attribution,
  now: Date,
): Promise<Acceptance> {
  const { distribution, version } = release;
  await lockRelease(tx, release);
  // As in `deleteRelease`, this lock excludes a transaction that opens an offer.
  const { rows } = await tx.query<Row>(
    `select id, os, arch, file_name as "fileName", encode(sha256, 'hex') as sha256, state, republished from artifacts
      where distribution = $1 and version = $2 and republished->>'sha256' = any($3) order by id for update`,
    [distribution, version, digests],
  );
  const unknown = digests.find((digest) => !rows.some(({ republished }) => republished.sha256 === digest));
  if (unknown !== undefined)
    throw failure("not_found", { what: `a republished archive of ${distribution} ${version} with SHA-256 ${unknown}` });
  const changing = rows.filter(({ sha256, republished }) => sha256 !== republished.sha256);
  for (const row of changing) await replaceRecord(tx, row, now);
  const changed = changing.length > 0;
  const files = changing.map(({ fileName, sha256: previousSha256, republished: { sha256, verification } }) => ({
    fileName,
    previousSha256,
    sha256,
    ...verification,
  }));
  const entry = { principal: by, action: "release.accept", object: `release/${distribution}/${version}` };
  await appendAudit(tx, { ...entry, outcome: "accepted", detail: { reason, changed, files } }, now);
  if (changed) await appendEvent(tx, "depots", { kind: "release", ...release, state: "release.accept" });
  const toFetch = rows
    .filter((row) => !row.republished.isUpload && (row.state !== "verified" || changing.includes(row)))
    .map(({ os, arch }) => ({ ...release, os, arch }));
  return { changed, fileNames: rows.map(({ fileName }) => fileName).toSorted(), toFetch };
}

async function replaceRecord(tx: Db, { id, fileName }: Row, now: Date): Promise<void> {
  // An offer names the digest, so its host would refuse the new bytes, and count as failed.
  const offered = await tx.query("select from offers where artifact = $1 and closed_at is null and n is not null", [
    id,
  ]);
  if (offered.rows.length > 0) throw failure("artifact_offered", { asset: fileName, offers: offered.rows.length });
  // The offer of a first install has no deadline to wait for. It is made again.
  await tx.query(
    "update offers set closed_at = $2, close_reason = 'withdrawn' where artifact = $1 and closed_at is null",
    [id, now],
  );
  await tx.query("select set_config('myriarch.cause', $1, true)", [`republished ${fileName}`]);
  await tx.query(
    `update artifacts set state = 'removed', wanted = false, error_code = null, error_message = null,
        sha256 = decode(republished->>'sha256', 'hex'), checksum = republished->>'checksum', bundle = republished->>'bundle',
        verification = republished->'verification', replaced_sha256 = array_append(replaced_sha256, sha256)
      where id = $1`,
    [id],
  );
  await notify(tx, CHANNELS.artifacts, id);
}
