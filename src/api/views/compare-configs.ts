/**
 * Compares the configurations of a rollout in steps. Each request works for a bounded time and continues where the last
 * one stopped. Results are keyed by content hash, so they never go stale.
 */
import { hash } from "node:crypto";
import { setImmediate as yieldToEventLoop } from "node:timers/promises";
import {
  createChangeGrouper,
  type ChangeGrouper,
  type ConfigPair,
  type GroupedChanges,
} from "../../domain/changes/group-changes.ts";
import type { Db } from "../../store/database.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { readConfigPairs, readPairTexts } from "../../store/views/rollout-changes.ts";
import { readSecretFlows } from "../../store/gitops/secret-flows.ts";

export type ComparisonLimits = {
  /** Distinct pairs of configurations per rollout. */
  pairs: number;
  /** Pairs per query. A request always finishes one query. */
  batch: number;
  requestMs: number;
};
const LIMITS: ComparisonLimits = { pairs: 20_000, batch: 250, requestMs: 500 };
const SLICE_MS = 5;
const CACHED_ROLLOUTS = 8;

export type ConfigChanges = GroupedChanges & { hosts: number };
type Entry = { grouper?: ChangeGrouper; running?: Promise<ConfigChanges> | undefined };

const newGrouper = async (db: Db): Promise<ChangeGrouper> =>
  createChangeGrouper((text) => hash("sha256", text, "base64"), await readSecretFlows(db));

export function createConfigComparer(db: Db, limits = LIMITS): (rollout: RolloutName) => Promise<ConfigChanges> {
  /** Least recently used first. */
  const cache = new Map<string, Entry>();
  const step = async (rollout: RolloutName, entry: Entry): Promise<ConfigChanges> => {
    const { hosts, items: pairs } = await readConfigPairs(db, rollout, limits.pairs);
    if (entry.grouper === undefined || entry.grouper.isStale(pairs)) entry.grouper = await newGrouper(db);
    await compare(db, entry.grouper, pairs, limits);
    const grouped = entry.grouper.summarize(pairs);
    const beyondLimit = hosts - pairs.reduce((sum, pair) => sum + pair.hosts, 0);
    return { ...grouped, hosts, unavailable: grouped.unavailable + beyondLimit };
  };
  return (rollout) => {
    const key = `${rollout.fleet}/${rollout.n}`;
    const entry = cache.get(key) ?? {};
    // Concurrent requests share one step.
    entry.running ??= step(rollout, entry).finally(() => (entry.running = undefined));
    cache.delete(key);
    cache.set(key, entry);
    for (const old of [...cache.keys()].slice(0, -CACHED_ROLLOUTS)) cache.delete(old);
    return entry.running;
  };
}

async function compare(
  db: Db,
  grouper: ChangeGrouper,
  pairs: readonly ConfigPair[],
  { batch, requestMs }: ComparisonLimits,
): Promise<void> {
  const todo = pairs.filter((pair) => !grouper.has(pair));
  const deadline = performance.now() + requestMs;
  while (todo.length > 0) {
    const texts = await readPairTexts(db, todo.slice(0, batch));
    let sliceEnd = performance.now() + SLICE_MS;
    for (const [at, pair] of todo.splice(0, texts.length).entries()) {
      grouper.add(pair, texts[at] ?? null);
      if (performance.now() < sliceEnd) continue;
      await yieldToEventLoop();
      sliceEnd = performance.now() + SLICE_MS;
    }
    if (performance.now() >= deadline) return;
  }
}
