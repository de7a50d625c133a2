/** API schemas for the objects of the applied snapshot. */
import { z } from "zod";
import { KINDS } from "../gitops/kinds.ts";
import { opaqueCursor } from "./common.ts";

const reference = z.object({ kind: z.enum(KINDS), name: z.string(), file: z.string(), line: z.int() });

export const gitObject = reference.extend({
  commit: z.string().describe("Commit of the applied snapshot."),
  description: z.string().nullable(),
  labels: z.record(z.string(), z.string()),
});
export const gitObjects = z.object({
  commit: z.string().nullable().describe("Null if no revision has been applied yet."),
  items: z.array(gitObject).describe("Sorted by kind and name."),
  next: z.string().nullable(),
  kinds: z.record(z.enum(KINDS), z.int()).describe("Number of objects of each kind that match the other filters."),
});
export const gitObjectsQuery = z.object({
  kind: z.enum(KINDS).optional(),
  name: z.string().max(100).optional().describe("Substring of the name."),
  cursor: opaqueCursor.optional(),
  limit: z.coerce.number().int().min(1).max(500).default(100),
});
export const gitObjectParams = z.object({ kind: z.enum(KINDS), name: z.string().min(1).max(80) });
export const gitObjectDetail = gitObject.extend({
  spec: z
    .record(z.string(), z.unknown())
    .describe("The spec with defaults filled in. Values that look like secrets are masked."),
  uses: z.array(reference),
  usedBy: z.array(reference),
});
