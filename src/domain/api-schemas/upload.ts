/** API schemas for release uploads: open, send each archive in chunks, finish. */
import { z } from "zod";
import { MAX_UPLOAD_FILES } from "../artifact/upload.ts";
import { releaseParams } from "./release.ts";

/** A bundle is about 16 kB. The server accepts up to 256 KiB. */
const MAX_BUNDLE_CHARS = 256 * 1024;
const fileName = z.string().min(1).max(200);

export const uploadBody = z.strictObject({
  ...releaseParams.shape,
  files: z
    .array(
      z.strictObject({
        fileName,
        sizeBytes: z.int().min(1),
        checksum: z.string().max(4_096).describe("Content of the `.sha256` file."),
        bundle: z.string().max(MAX_BUNDLE_CHARS).describe("Content of the `.sigstore.json` file."),
      }),
    )
    .min(1)
    .max(MAX_UPLOAD_FILES),
});
export const uploadFile = z.object({
  fileName: z.string(),
  sizeBytes: z.number(),
  received: z.number().describe("Bytes received so far. Resume from this offset."),
  staged: z.boolean().describe("True once the file is complete, matches its checksum and is stored durably."),
});
export const upload = z.object({
  id: z.string(),
  distribution: z.string(),
  version: z.string(),
  files: z.array(uploadFile),
});
export const uploadParams = z.object({ id: z.string().regex(/^[0-9a-f]{32}$/, "must be an upload ID") });
export const pieceParams = uploadParams.extend({ file: fileName });
export const pieceQuery = z.object({ offset: z.coerce.number().int().min(0) });
export const uploaded = z.object({
  distribution: z.string(),
  version: z.string(),
  changed: z
    .boolean()
    .describe("False if the release was already known and desired. The uploaded files are still used for replication."),
  artifacts: z.array(z.uuid()),
});
