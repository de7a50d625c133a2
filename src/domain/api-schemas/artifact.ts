/** API schemas for artifacts, and for a depot's status, scrubs and adoption. */
import { z } from "zod";
import { REPLICATION_STATES } from "../artifact/replication-state.ts";
import { nodeStatus } from "../depot/node-status.ts";
import { SCRUB_KINDS } from "../depot/scrub-plan.ts";
import { codedError } from "./codes.ts";
import { reason, timeOrNull } from "./common.ts";

export const verification = z.object({
  identity: z
    .string()
    .describe(
      "The signing workflow with its tag, or `key sha256:HEX` for a cosign key. For a key, the other fields are empty.",
    ),
  issuer: z.string(),
  repository: z.string(),
  logIndex: z.string(),
  signedAt: z.array(z.string()),
});

export const artifact = z.object({
  id: z.uuid(),
  distribution: z.string(),
  version: z.string(),
  platform: z.string().describe("`os_arch` with Go's names, for example `linux_amd64`."),
  fileName: z.string(),
  sha256: z.string().nullable(),
  sizeBytes: z.number().nullable(),
  sourceUrl: z.string(),
  state: z
    .enum(["fetching", "verified", "failed", "removed"])
    .describe("`removed`: verified earlier, but no longer stored on depots. A fetch or an upload restores it."),
  error: codedError.nullable(),
  verification: verification.nullable(),
  revoked: z.string().nullable().describe("The reason for the revocation. Null if the release is not revoked."),
  copies: z.array(
    z.object({
      node: z.string(),
      disks: z.int(),
      of: z.int().describe("Number of healthy disks on that depot."),
      answering: z.boolean(),
    }),
  ),
  staged: z.array(z.string()).describe("Hosts that have the artifact in their staging directory."),
  replication: z
    .enum(REPLICATION_STATES)
    .describe(
      "`replicated`: on every healthy disk of every reachable depot that accepts copies, and on at least " +
        "`minCopies` depots. `degraded`: on fewer than `minCopies` depots. `partial`: enough copies, but a " +
        "depot lacks one. `healing`: like `partial`, with transfers running. `unreachable`: only on " +
        "unreachable depots.",
    ),
  since: timeOrNull.describe("When the artifact entered this replication state, as of the last replication run."),
  counts: z
    .object({ have: z.int(), lacking: z.int(), silent: z.int(), staged: z.int(), pending: z.int() })
    .describe(
      "`have`, `lacking`: reachable depots with and without the artifact. `silent`: unreachable depots that " +
        "had it. `staged`: hosts that have it staged. `pending`: outstanding transfers.",
    ),
});
export const artifactList = z.object({ items: z.array(artifact) });

export const adoptBody = z.strictObject({ reason }).nullish();
export const adopted = z.object({ nodeId: z.string(), adopted: z.literal(true) });

export const scrubBody = z.strictObject({ kind: z.enum(SCRUB_KINDS).default("deep") }).nullish();
export const depotStatus = nodeStatus.extend({ nodeId: z.string() });
