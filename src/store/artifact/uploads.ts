/**
 * Unfinished uploads. Their files become artifacts only when the upload completes, in one transaction. Staged files
 * are kept while the upload's row exists.
 */
import { createHash } from "node:crypto";
import type { DescribedFile } from "../../domain/artifact/upload.ts";
import {
  admitArtifact,
  artifactFetched,
  openArtifact,
  type ArtifactRow,
  type VerificationRecord,
} from "./artifacts.ts";
import { appendAudit } from "../auth/audit.ts";
import type { Db } from "../database.ts";
import { appendEvent } from "../events.ts";
import { jsonb } from "../jsonb.ts";
import type { ReleaseName } from "./release-name.ts";

export type ProvedFile = DescribedFile & { verification: VerificationRecord };
export type Upload = ReleaseName & { id: string; files: ProvedFile[] };

/** An upload expires after this long without activity, and its files are deleted. */
export const UPLOAD_KEPT_MS = 24 * 3_600_000;

/** The same archives of the same release are the same upload, whoever sends them. */
export const uploadId = ({ distribution, version }: ReleaseName, files: readonly DescribedFile[]): string =>
  createHash("sha256")
    .update(JSON.stringify([distribution, version, files.map(({ fileName, sha256 }) => [fileName, sha256])]))
    .digest("hex")
    .slice(0, 32);

const bytesOf = (files: readonly { sha256: string }[]): Buffer[] =>
  files.map(({ sha256 }) => Buffer.from(sha256, "hex"));

/** Opens or resumes an upload. Uploads expire after a day of inactivity. */
export async function openUpload(db: Db, upload: Upload, by: string, now: Date): Promise<void> {
  await db.query("delete from uploads where touched_at < $1", [new Date(now.getTime() - UPLOAD_KEPT_MS)]);
  await db.query(
    `insert into uploads (id, distribution, version, files, digests, opened_by, opened_at, touched_at)
     values ($1, $2, $3, $4, $5, $6, $7, $7)
     on conflict (id) do update set files = excluded.files, touched_at = excluded.touched_at`,
    [upload.id, upload.distribution, upload.version, jsonb(upload.files), bytesOf(upload.files), by, now],
  );
}

/** Records activity on the upload and returns it. Undefined if it has finished, has expired or was never opened. */
export async function touchUpload(db: Db, id: string, now: Date): Promise<Upload | undefined> {
  const { rows } = await db.query<Upload>(
    "update uploads set touched_at = $2 where id = $1 returning id, distribution, version, files",
    [id, now],
  );
  return rows[0];
}

/**
 * The names of the release's previously verified archives whose digest differs from that in `files`.
 */
export async function changedFiles(
  db: Db,
  { distribution, version }: ReleaseName,
  files: readonly DescribedFile[],
): Promise<string[]> {
  const { rows } = await db.query<{ fileName: string }>(
    `select a.file_name as "fileName" from artifacts a
       join jsonb_to_recordset($3::jsonb) as f (os text, arch text, sha256 text) using (os, arch)
     where a.distribution = $1 and a.version = $2 and a.verification is not null and a.sha256 <> decode(f.sha256, 'hex')
     order by a.file_name`,
    [distribution, version, jsonb(files)],
  );
  return rows.map((row) => row.fileName);
}

/** The given digests that are not in the desired set yet, and so need new space on depots. */
export async function unwantedOf(db: Db, digests: readonly string[]): Promise<Set<string>> {
  const { rows } = await db.query<{ sha256: string }>(
    `select d.sha256 from unnest($1::text[]) as d(sha256)
     where not exists (select from artifacts a where a.wanted and a.sha256 = decode(d.sha256, 'hex'))`,
    [digests],
  );
  return new Set(rows.map((row) => row.sha256));
}

/** For each digest, the workers that have it staged, according to the database. */
export async function stagingOf(db: Db, digests: readonly string[]): Promise<Map<string, string[]>> {
  const { rows } = await db.query<{ sha256: string; holders: string[] }>(
    `select encode(sha256, 'hex') as sha256, array_agg(holder order by holder) as holders from staging
     where sha256 = any($1) group by sha256`,
    [bytesOf(digests.map((sha256) => ({ sha256 })))],
  );
  return new Map(rows.map((row) => [row.sha256, row.holders]));
}

export type Finished = { artifacts: string[]; changed: boolean };

/**
 * Turns every file of the upload into a verified, desired artifact, even if the release was deleted before. The
 * desired set, generation, outbox and audit are written in the caller's transaction. Undefined if another request
 * finished it.
 */
export async function finishUpload(tx: Db, id: string, by: string, now: Date): Promise<Finished | undefined> {
  const { rows } = await tx.query<Upload>(
    "delete from uploads where id = $1 returning id, distribution, version, files",
    [id],
  );
  const upload = rows[0];
  if (upload === undefined) return undefined;
  const { distribution, version, files } = upload;
  const artifacts: string[] = [];
  let changed = false;
  for (const { fileName, os, arch, sha256, sizeBytes, checksum, bundle, verification } of files) {
    const ref = { distribution, version, os, arch };
    const { id: artifact }: ArtifactRow = await openArtifact(tx, ref, { fileName, sourceUrl: `upload:${fileName}` });
    await artifactFetched(tx, artifact, { sha256, sizeBytes, checksum, bundle });
    changed = (await admitArtifact(tx, artifact, verification, now)) || changed;
    await appendEvent(tx, "depots", { kind: "artifact", id: artifact, state: "verified" });
    artifacts.push(artifact);
  }
  const shown = files.map(({ fileName, sha256, verification }) => ({ fileName, sha256, ...verification }));
  const entry = { principal: by, action: "release.upload", object: `release/${distribution}/${version}` } as const;
  await appendAudit(tx, { ...entry, outcome: "accepted", detail: { changed, files: shown } }, now);
  return { artifacts, changed };
}
