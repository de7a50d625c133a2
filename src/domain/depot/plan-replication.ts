/**
 * Plans which depot gets which artifact in one replication run. `choose` is the only source of randomness.
 *
 * - Only depots that were reachable in this run get work. A draining depot is a source, but receives nothing.
 * - A staged artifact is uploaded ("put") to as many depots as are needed to reach `minCopies`, starting with zones
 *   that have no copy. All other depots copy it from each other.
 * - A copy waits only for its own source. Receivers become sources in the next wave, so no depot sends one artifact
 *   more than ceil(log2(depots / sources)) + 1 times.
 * - Sources in the same zone come first, then sources with the fewest uploads. A zone without a copy gets one early.
 * - A depot that has the artifact on only some of its disks repairs itself, so nothing is sent to it.
 * - An artifact that is neither staged nor on a depot is reported as lost.
 */

export type Node = { id: string; zone: string };
/** A reachable depot. A draining one still serves downloads, but gets no new copies. */
export type Answering = Node & { draining?: boolean };
export type Wanted = {
  sha256: string;
  bytes: number;
  /** The reachable depots that listed the artifact. */
  heldBy: readonly string[];
  /** The hosts of the workers whose staging folder has the artifact. */
  stagedAt: readonly string[];
};
export type Work =
  | { kind: "put"; node: string; sha256: string; bytes: number; source: string }
  /**
   * In wave 0, the source already has the artifact or gets it by a put. In later waves, it may get it in an earlier
   * wave.
   */
  | { kind: "copy"; node: string; sha256: string; bytes: number; source: string; wave: number };
export type ReplicationPlan = {
  work: Work[];
  /** Desired artifacts without a reachable copy. */
  lost: string[];
  /** The number of missing copies, over all artifacts and depots. */
  missing: number;
};
/** Returns a random index below `count`. */
export type Choose = (count: number) => number;

export function planReplication(
  nodes: readonly Answering[],
  wanted: readonly Wanted[],
  minCopies: number,
  choose: Choose,
): ReplicationPlan {
  const plan: ReplicationPlan = { work: [], lost: [], missing: 0 };
  const uploads: Uploads = new Map();
  for (const artifact of wanted) {
    const holders = nodes.filter((node) => artifact.heldBy.includes(node.id));
    const lacking = shuffled(
      nodes.filter((node) => node.draining !== true && !artifact.heldBy.includes(node.id)),
      choose,
    );
    plan.missing += lacking.length;
    if (holders.length === 0 && artifact.stagedAt.length === 0) {
      // If no depot is reachable, the artifact is not known to be lost.
      if (nodes.length > 0) plan.lost.push(artifact.sha256);
    } else plan.work.push(...planArtifact(artifact, holders, lacking, minCopies, choose, uploads));
  }
  return plan;
}

/** The transfers assigned to each source so far, by depot ID. */
type Uploads = Map<string, { count: number; bytes: number }>;

function planArtifact(
  { sha256, bytes, stagedAt }: Wanted,
  holders: readonly Node[],
  lacking: readonly Node[],
  minCopies: number,
  choose: Choose,
  uploads: Uploads,
): Work[] {
  const staged = stagedAt[stagedAt.length > 1 ? choose(stagedAt.length) : 0];
  const puts = staged === undefined ? 0 : Math.max(0, Math.min(lacking.length, minCopies - holders.length));
  const first = spread(lacking, holders).slice(0, puts);
  const work: Work[] = first.map((node) => ({ kind: "put", node: node.id, sha256, bytes, source: staged ?? "" }));
  const sources = [...holders, ...first];
  let left = lacking.filter((node) => !first.includes(node));
  for (let wave = 0; left.length > 0; wave++) {
    // Each source sends once per wave. Receivers become sources in the next wave.
    const pairs = pairOff(sources, left, uploads);
    for (const { source, node } of pairs) {
      const sent = uploads.get(source.id) ?? { count: 0, bytes: 0 };
      uploads.set(source.id, { count: sent.count + 1, bytes: sent.bytes + bytes });
      work.push({ kind: "copy", node: node.id, sha256, bytes, source: source.id, wave });
      sources.push(node);
    }
    left = left.filter((node) => !sources.includes(node));
  }
  return work;
}

/** Reorders `nodes`, so that one node from each zone without a copy comes first. */
function spread(nodes: readonly Node[], holders: readonly Node[]): Node[] {
  const covered = new Set(holders.map((node) => node.zone));
  const fresh = nodes.filter((node) => !covered.has(node.zone) && covered.add(node.zone));
  return [...fresh, ...nodes.filter((node) => !fresh.includes(node))];
}

/**
 * Pairs sources with receivers for one wave. Pairs within a zone come first, then receivers in zones without a copy.
 */
function pairOff(
  sources: readonly Node[],
  receivers: readonly Node[],
  uploads: Uploads,
): { source: Node; node: Node }[] {
  const free = [...sources];
  const pairs: { source: Node; node: Node }[] = [];
  const pair = (node: Node, from: readonly Node[]): void => {
    const [first, ...others] = from;
    if (first === undefined) return;
    const source = others.reduce((a, b) => (comparedBy(uploads, a, b) <= 0 ? a : b), first);
    free.splice(free.indexOf(source), 1);
    pairs.push({ source, node });
  };
  for (const node of receivers)
    pair(
      node,
      free.filter((source) => source.zone === node.zone),
    );
  const rest = receivers.filter((node) => !pairs.some((it) => it.node === node));
  for (const node of spread(rest, sources)) pair(node, free);
  return pairs;
}

const NOTHING = { count: 0, bytes: 0 };
/** Fewest uploads first, then fewest bytes. */
function comparedBy(uploads: Uploads, a: Node, b: Node): number {
  const [mine, theirs] = [uploads.get(a.id) ?? NOTHING, uploads.get(b.id) ?? NOTHING];
  return mine.count - theirs.count || mine.bytes - theirs.bytes;
}

/** The next source for a copy whose source failed: any depot that has the artifact by now, by zone and load. */
export function nextSource(
  node: Node,
  candidates: readonly (Node & { sends: number })[],
  failed: ReadonlySet<string>,
): string | undefined {
  const usable = candidates.filter((candidate) => candidate.id !== node.id && !failed.has(candidate.id));
  const rank = (c: Node & { sends: number }): number => (c.zone === node.zone ? 0 : 1_000_000) + c.sends;
  return usable.toSorted((a, b) => rank(a) - rank(b) || (a.id < b.id ? -1 : 1))[0]?.id;
}

function shuffled<T>(items: readonly T[], choose: Choose): T[] {
  const result = [...items];
  for (let i = result.length - 1; i > 0; i--) {
    const j = choose(i + 1);
    const [a, b] = [result[i] as T, result[j] as T];
    result[i] = b;
    result[j] = a;
  }
  return result;
}

/** Seeded randomness, so that a repeated activity makes the same plan (mulberry32). */
export function seededChoose(seed: number): Choose {
  let state = seed >>> 0;
  return (count) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return Math.floor((((t ^ (t >>> 14)) >>> 0) / 4_294_967_296) * count);
  };
}
