/** Parses stored configurations for the flow graph. Parsing is slow, so the results are kept by hash. */
import { NO_STRUCTURE, structureOf, type Structure } from "../../domain/flow-graph/structure.ts";
import { maskedText } from "../../domain/gitops/excerpt.ts";
import { createRecent } from "../commit/recent.ts";
import type { Db } from "../database.ts";
import { readGitopsState } from "../gitops/gitops.ts";
import { readSecretFlows } from "../gitops/secret-flows.ts";
import { MAX_CONFIG_BYTES } from "../views/rollout-changes.ts";

const recent = createRecent<Structure>();
const KEPT = 2_000;

export type ReadStructure = (hash: string | null) => Promise<Structure>;

export async function structureReader(pool: Db): Promise<ReadStructure> {
  // Which values are secret depends on the applied commit.
  const version = String((await readGitopsState(pool)).generation);
  return async (hash) =>
    hash === null
      ? NO_STRUCTURE
      : recent(pool, { key: hash, version, keep: KEPT }, async () => {
          const yaml = await readText(pool, hash);
          return yaml === undefined ? NO_STRUCTURE : structureOf(yaml, maskedText(yaml, await readSecretFlows(pool)));
        });
}

async function readText(db: Db, hash: string): Promise<string | undefined> {
  const { rows } = await db.query<{ body: Buffer }>(
    "select body from configs where hash = decode($1, 'hex') and length(body) <= $2",
    [hash, MAX_CONFIG_BYTES],
  );
  return rows[0]?.body.toString("utf8");
}

/** For one preview, which shows nothing of them. `rendered` supplies configurations that are not stored. */
export function wiringReader(db: Db, rendered: ReadonlyMap<string, Uint8Array>): ReadStructure {
  const known = new Map<string | null, Structure>();
  return async (hash) => {
    if (hash !== null && !known.has(hash)) {
      const bytes = rendered.get(hash);
      const yaml = bytes === undefined ? await readText(db, hash) : Buffer.from(bytes).toString("utf8");
      if (yaml !== undefined) known.set(hash, structureOf(yaml, ""));
    }
    return known.get(hash) ?? NO_STRUCTURE;
  };
}
