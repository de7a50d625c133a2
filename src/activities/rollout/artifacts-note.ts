/** Keeps a running rollout's note about its artifacts current, without reading all of its targets for each check. */
import { isAmong } from "../../domain/artifact/unpublished.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { transaction, type Pool } from "../../store/database.ts";
import {
  evaluateArtifacts,
  isNoted,
  noteArtifacts,
  readNeeded,
  type Needed,
} from "../../store/rollout/needed-artifacts.ts";
import { readUnpublished } from "../../store/rollout/rollout-artifacts.ts";
import { readRollout, type RolloutRow } from "../../store/rollout/rollouts.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import type { RolloutDeps } from "./rollout-deps.ts";

type Deps = Pick<RolloutDeps, "pool" | "minCopies">;
/** `key`: the parts of the rollout's row that change what it needs. */
type Known = { needed: readonly Needed[]; key: string; readMs: number; keptMs: number; notedMs?: number };

const NOTE_MS = 5_000;
/** Finding the needed artifacts reads every open target, so a large rollout does it less often. */
const KEPT_MS_PER_TARGET = 10;
const LONGEST_KEPT_MS = 60_000;

/** A cache by rollout name. It outlives each activity, because a wave's watcher returns many times a minute. */
const memories = new WeakMap<Pool, Map<string, Known>>();

const knownOf = (pool: Pool, { fleet, n }: RolloutName): Known | undefined => memories.get(pool)?.get(`${fleet}/${n}`);
const keyOf = ({ run, ending, version }: RolloutRow): string => `${run} ${ending} ${version}`;

/** The artifacts that the open targets need now. */
export async function findNeeded(pool: Pool, row: RolloutRow, now: Date): Promise<readonly Needed[]> {
  const unpublished = await readUnpublished(pool, row);
  const needed = (await readNeeded(pool, row)).filter((build) => !isAmong(unpublished, build));
  const readMs = now.getTime();
  const memory = memories.get(pool) ?? new Map<string, Known>();
  for (const [name, known] of memory) if (readMs - known.readMs > 2 * LONGEST_KEPT_MS) memory.delete(name);
  const keptMs = Math.min(LONGEST_KEPT_MS, needed.reduce((sum, { targets }) => sum + targets, 0) * KEPT_MS_PER_TARGET);
  memories.set(pool, memory.set(`${row.fleet}/${row.n}`, { needed, key: keyOf(row), readMs, keptMs }));
  return needed;
}

/** The cached result of `findNeeded`, or undefined if this process has no recent one. */
export function recallNeeded(pool: Pool, row: RolloutRow, now: Date): readonly Needed[] | undefined {
  const known = knownOf(pool, row);
  return known?.key === keyOf(row) && Math.abs(now.getTime() - known.readMs) < known.keptMs ? known.needed : undefined;
}

/** Does nothing if this process has updated the note in the last five seconds. */
export async function refreshArtifactsNote(deps: Deps, name: RolloutName, now: Date, slowdown = 1): Promise<void> {
  const notedMs = knownOf(deps.pool, name)?.notedMs ?? 0;
  if (Math.abs(now.getTime() - notedMs) >= NOTE_MS * slowdown) await updateArtifactsNote(deps, name, now);
}

/** The note is informational only. Waves and offers run their own artifact checks. */
export async function updateArtifactsNote(
  { pool, minCopies }: Deps,
  { fleet, n }: RolloutName,
  now: Date,
): Promise<void> {
  const row = await readRollout(pool, fleet, n);
  if (row === undefined || isFinalState(row.state)) return;
  const recalled = recallNeeded(pool, row, now);
  let note = recalled && (await evaluateArtifacts(pool, recalled, minCopies));
  // Before changing the note, confirm it with a fresh list of needed artifacts.
  if (note === undefined || !isNoted(row, note))
    note = await evaluateArtifacts(pool, await findNeeded(pool, row, now), minCopies);
  const known = knownOf(pool, row);
  if (known !== undefined) known.notedMs = now.getTime();
  if (!isNoted(row, note)) await transaction(pool, (tx) => noteArtifacts(tx, row, note, now));
}
