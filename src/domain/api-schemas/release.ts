/** API schemas for releases and distributions. */
import { z } from "zod";
import { withoutV } from "../updater/version.ts";

const reason = z.string().trim().min(1).max(1_000);
export const release = z.object({
  distribution: z.string(),
  version: z.string(),
  revoked: z
    .object({ at: z.string(), by: z.string(), reason: z.string() })
    .nullable()
    .describe("Set if the release is revoked. It is then offered to no host, not even for a rollback."),
  platforms: z.array(z.string()).describe("Platforms for which an archive was requested."),
  hosts: z.int().describe("Number of collectors that report this release."),
});
export const releaseList = z.object({ items: z.array(release) });
export const distributionList = z.object({
  items: z.array(
    z.object({
      name: z.string(),
      sourceBaseUrl: z.string(),
      archivePath: z.string().describe("Template of an archive's path below `sourceBaseUrl`."),
      binary: z.string(),
    }),
  ),
});
export const releaseParams = z.object({
  distribution: z.string().regex(/^[a-z0-9][a-z0-9._-]{0,63}$/, "must be a distribution name, such as otelcol-contrib"),
  version: z
    .string()
    .regex(/^v?\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$/, "must be a version, such as 0.162.0")
    .transform(withoutV),
});
export const revokeBody = z.strictObject({ reason: reason.optional() }).nullish();
export const releaseChange = z.object({
  distribution: z.string(),
  version: z.string(),
  changed: z.boolean(),
  rollouts: z.array(z.string()).describe("Rollouts that were paused or resumed, as `FLEET/N`."),
});
/** The body is optional, because many clients send a DELETE without one. */
export const deleteBody = z.strictObject({ reason: reason.optional() }).nullish();
export const releaseDeleted = z.object({
  distribution: z.string(),
  version: z.string(),
  changed: z.boolean(),
  archives: z.int().describe("Number of archives that depots remove after their grace period."),
});
export const acceptBody = z.strictObject({
  sha256: z
    .array(z.string().regex(/^[0-9a-f]{64}$/, "must be a SHA-256 in lower-case hexadecimal"))
    .min(1)
    .max(32)
    .describe("The new digests, as the error `artifact_changed` names them."),
  reason: reason.optional(),
});
export const releaseAccepted = z.object({
  distribution: z.string(),
  version: z.string(),
  changed: z.boolean(),
  fileNames: z.array(z.string()),
  fetch: z
    .enum(["started", "not_started", "none"])
    .describe(
      "`not_started`: Temporal did not answer, so repeat the request. `none`: the archives are stored, or must be uploaded again.",
    ),
});
