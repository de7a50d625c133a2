/** Groups the hosts of a rollout by the change to their configuration, whatever else differs between them. */
import { diffConfigs, fingerprintOf, hasOverlongChange, maskDiff, showDiff, type ShownDiff } from "./config-diff.ts";
import { hideCounting } from "./hide-counting.ts";
import type { Flows } from "../secrets/place.ts";

export type NamedHost = { host: string; hostName: string };
/** The hosts that go from one configuration to another. `from` is null for a first configuration. */
export type ConfigPair = { from: string | null; to: string; hosts: number; examples: NamedHost[] };
/** `before` is empty for a first configuration. */
export type PairTexts = { before: string; after: string };

export type ChangeGroup = ShownDiff & {
  firstConfiguration: boolean;
  hosts: number;
  /** `diff` belongs to the first of these hosts. */
  examples: NamedHost[];
  /** The changed lines differ between the hosts, in their names, UIDs or masked values. */
  varies: boolean;
};
/** `other`, `pending` and `unavailable` are numbers of hosts. */
export type GroupedChanges = { groups: ChangeGroup[]; other: number; pending: number; unavailable: number };

/** Remembers each pair's result, so that a large rollout can be compared in several steps. */
export type ChangeGrouper = {
  has: (pair: ConfigPair) => boolean;
  /** `texts` is null if the configurations cannot be read. */
  add: (pair: ConfigPair, texts: PairTexts | null) => void;
  /** Whether the grouper has a result for a pair that is not in `pairs`. Its diffs may then be outdated. */
  isStale: (pairs: readonly ConfigPair[]) => boolean;
  summarize: (pairs: readonly ConfigPair[]) => GroupedChanges;
};

export const MAX_GROUPS = 20;
export const MAX_EXAMPLES = 5;
/** More groups are kept than shown, because the largest groups are known only at the end. */
const MAX_KEPT_GROUPS = 100;

type Change = ShownDiff & { firstConfiguration: boolean; pair: string; exactKey: string };
type Result = { change: Change; varies: boolean } | "other" | "unavailable";

const idOf = ({ from, to }: ConfigPair): string => `${from ?? ""}>${to}`;

export function createChangeGrouper(digest: (text: string) => string, flows?: Flows): ChangeGrouper {
  const results = new Map<string, Result>();
  const byKey = new Map<string, Change>();
  let kept = 0;
  const find = (keys: readonly string[]): Change | undefined => keys.map((key) => byKey.get(key)).find(Boolean);

  const compare = (pair: ConfigPair, { before, after }: PairTexts): Result => {
    const firstConfiguration = pair.from === null;
    // The literal key keeps a host with its group when its name is also an ordinary word of the change.
    const keysOf = (fingerprint: string): string[] =>
      [fingerprint, withoutIdentity(fingerprint, pair.examples[0])].map((it) => digest(`${firstConfiguration}${it}`));
    const diff = diffConfigs(before, after);
    const keys = keysOf(fingerprintOf(diff));
    const [exactKey = ""] = keys;
    let change = find(keys);
    // Masking costs far more than comparing, so only a new change pays for it.
    if (change === undefined) {
      const masked = maskDiff(diff, flows);
      const isCut = hasOverlongChange(diff);
      if (!isCut) keys.push(...keysOf(fingerprintOf(masked)));
      change = find(keys);
      if (change === undefined) {
        if (kept === MAX_KEPT_GROUPS) return "other";
        kept += 1;
        const own = hideCounting(diff, before, after);
        const shown = showDiff(own === undefined ? masked : maskDiff(own, flows));
        change = { ...shown, truncated: shown.truncated || isCut, firstConfiguration, pair: idOf(pair), exactKey };
      }
    }
    for (const key of keys) if (!byKey.has(key)) byKey.set(key, change);
    return { change, varies: exactKey !== change.exactKey };
  };

  return {
    has: (pair) => results.has(idOf(pair)),
    add: (pair, texts) => void results.set(idOf(pair), texts === null ? "unavailable" : compare(pair, texts)),
    isStale: (pairs) => pairs.filter((pair) => results.has(idOf(pair))).length < results.size,
    summarize: (pairs) => summarize(pairs, results),
  };
}

function summarize(pairs: readonly ConfigPair[], results: ReadonlyMap<string, Result>): GroupedChanges {
  const counts = { other: 0, pending: 0, unavailable: 0 };
  const groups = new Map<Change, ChangeGroup>();
  for (const pair of pairs) {
    const result = results.get(idOf(pair)) ?? "pending";
    if (typeof result === "string") {
      counts[result] += pair.hosts;
      continue;
    }
    const { pair: shownPair, exactKey: _, ...shown } = result.change;
    const group = groups.get(result.change) ?? { ...shown, hosts: 0, examples: [], varies: false };
    const examples =
      shownPair === idOf(pair) ? [...pair.examples, ...group.examples] : [...group.examples, ...pair.examples];
    group.examples = examples.slice(0, MAX_EXAMPLES);
    group.hosts += pair.hosts;
    group.varies ||= result.varies;
    groups.set(result.change, group);
  }
  const sorted = [...groups.values()].toSorted((a, b) => b.hosts - a.hosts);
  const hidden = sorted.slice(MAX_GROUPS).reduce((sum, { hosts }) => sum + hosts, 0);
  return { ...counts, groups: sorted.slice(0, MAX_GROUPS), other: counts.other + hidden };
}

const WORD_CHARACTER = /[A-Za-z0-9]/;

/** Replaces the host's own name and UID with placeholders. Rendered YAML has no raw control characters. */
function withoutIdentity(text: string, example: NamedHost | undefined): string {
  if (example === undefined) return text;
  const replace = (within: string, word: string, placeholder: string): string =>
    word === ""
      ? within
      : within
          .replaceAll(word, (found: string, at: number) =>
            WORD_CHARACTER.test(within.charAt(at - 1) + within.charAt(at + word.length)) ? found : placeholder,
          )
          // Only some names need quotes.
          .replaceAll(`"${placeholder}"`, placeholder);
  return replace(replace(text, example.host, "\u0001"), example.hostName, "\u0002");
}
