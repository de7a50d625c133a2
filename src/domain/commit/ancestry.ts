/** Walks the commit graph, of which the server knows only the newest part. */
export type HistoryEntry = { commit: string; parents: string[]; author: string; subject: string };
/** Parents by commit. */
export type Graph = ReadonlyMap<string, readonly string[]>;

/**
 * `head` and its ancestors, including parents that the graph lacks. Commits in `except` are neither included nor
 * followed.
 */
export function reachable(graph: Graph, head: string, except?: { has(commit: string): boolean }): Set<string> {
  const isNew = (commit: string): boolean => except?.has(commit) !== true;
  const found = new Set([head].filter(isNew));
  for (const commit of found) for (const parent of graph.get(commit) ?? []) if (isNew(parent)) found.add(parent);
  return found;
}

/** The fetched commits that are not known yet. `hasGap` is true if a parent is neither known nor fetched. */
export function newEntries(
  known: Graph,
  head: string,
  fetched: readonly HistoryEntry[],
): { entries: HistoryEntry[]; hasGap: boolean } {
  const needed = reachable(new Map(fetched.map(({ commit, parents }) => [commit, parents])), head, known);
  const entries = fetched.filter(({ commit }) => needed.has(commit));
  return { entries, hasGap: entries.length < needed.size };
}

/** For each commit, the first of `applied` that contains it. */
export function arrivals(graph: Graph, applied: readonly string[]): Map<string, string> {
  const found = new Map<string, string>();
  for (const head of applied) for (const commit of reachable(graph, head, found)) found.set(commit, head);
  return found;
}
