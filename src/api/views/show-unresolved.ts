/** The pending hosts of a rollout that are known to lack a variable or file. */
import type { UnresolvedReference } from "../../domain/api-schemas/diagnostics.ts";
import type { Pool } from "../../store/database.ts";
import { readPendingChanges, readUnresolved } from "../../store/diagnostics/references.ts";
import type { RolloutSummary } from "../../store/rollout/rollouts.ts";

type Shown = { unresolvedReferences?: UnresolvedReference[] };

/**
 * Above this many targets, the result is cached for one millisecond per target. The query reads every target, and the
 * web UI polls.
 */
const LARGE = 1_000;
const reused = new Map<string, Promise<Shown>>();

export async function showUnresolved(pool: Pool, rollout: RolloutSummary): Promise<Shown> {
  const { fleet, n, counts, ending, total, createdAt } = rollout;
  if (counts.pending === 0 || ending !== null) return {};
  const read = async (): Promise<Shown> => {
    const unresolvedReferences = await readUnresolved(pool, await readPendingChanges(pool, fleet, n));
    return unresolvedReferences.length === 0 ? {} : { unresolvedReferences };
  };
  if (total <= LARGE) return read();
  const key = `${fleet}/${n} ${createdAt.getTime()}`;
  const known = reused.get(key);
  if (known !== undefined) return known;
  const shown = read();
  reused.set(key, shown);
  const forget = (): boolean => reused.delete(key);
  void shown.then(() => setTimeout(forget, total).unref(), forget);
  return shown;
}
