/** What the pages of artifacts and depots say in sentences, the worst first. Pure. */
import type { Artifact, Depot, DepotList, Release, RetentionItem } from "../../api/api-types.ts";
import { number, plural } from "../../format/counts.ts";

/** Worst first; `none`, which is not wanted, counts for nothing. */
const WORDS = ["lost", "unreachable", "degraded", "partial", "healing"] as const;

/** `2 archives are degraded. 10 are replicated.` Of those that are wanted. */
export function artifactsSentence(artifacts: readonly Artifact[]): string {
  const count = (word: Artifact["replication"]): number =>
    artifacts.filter(({ replication }) => replication === word).length;
  const failed = artifacts.filter(({ state }) => state === "failed").length;
  const bad = WORDS.filter((word) => count(word) > 0).map((word) => `${areOf(count(word))} ${word}`);
  const parts = [
    ...bad,
    ...(failed > 0 ? [`${plural(failed, "archive")} could not be verified`] : []),
    `${areOf(count("replicated"))} replicated`,
  ];
  return `${parts.join(". ")}.`;
}
const areOf = (count: number): string => `${plural(count, "archive")} ${count === 1 ? "is" : "are"}`;

/** Whether a release may be offered, whether it is where it should be, and who needs it. */
export function releaseSentence(
  release: Release | undefined,
  archives: readonly Artifact[],
  kept: RetentionItem | undefined,
): string {
  const kind = release?.revoked == null ? "" : "Revoked: it is offered to nobody, and is no way back. ";
  const where =
    archives.length === 0
      ? "No archive of it was asked for."
      : WORDS.some((word) => archives.some(({ replication }) => replication === word))
        ? artifactsSentence(archives)
        : archives.every(({ replication }) => replication === "none")
          ? "Depots do not keep it."
          : archives.length === 1
            ? "Its archive is replicated."
            : `All ${number(archives.length)} archives are replicated.`;
  const use =
    kept === undefined ? "" : kept.needs.length === 0 ? " Nobody needs it." : ` ${plural(kept.needs.length, "user")}.`;
  return `${kind}${where}${use}`;
}

export const stateOfDepot = ({ state, answering }: Depot): string =>
  state === "removed" ? "removed" : !answering ? "silent" : state === "draining" ? "draining" : "answering";

/** Who does not answer or has bad disks comes first; then how much of what is wanted is where it should be. */
export function depotsSentence({ items, wanted, minCopies }: DepotList): string {
  const there = items.filter(({ state }) => state !== "removed");
  if (there.length === 0) return "No depot. Hosts get no archives until one is added.";
  const silent = there.filter(({ answering }) => !answering).map(({ nodeId }) => nodeId);
  const bad = there.filter(({ disks }) => disks.some(({ state }) => state !== "ok")).map(({ nodeId }) => nodeId);
  const short = there.filter((it) => it.answering && it.whole < it.want).length;
  return [
    silent.length > 0 ? `${silent.join(", ")} ${silent.length === 1 ? "does" : "do"} not answer.` : "",
    bad.length > 0 ? `Disks are not well on ${bad.join(", ")}.` : "",
    short > 0 ? `${plural(short, "depot")} that ${short === 1 ? "answers lacks" : "answer lack"} copies.` : "",
    `${plural(wanted, "archive")} wanted on ${plural(there.length, "depot")}, each on at least ${number(minCopies)}.`,
  ]
    .filter((text) => text !== "")
    .join(" ");
}

/** A page of what needs a release, where there is one. */
export function placeOfNeed({ kind, what }: RetentionItem["needs"][number]): string | null {
  const rollout = /^([a-z0-9-]+)\/(\d+)$/.exec(what);
  if (rollout !== null) return `/rollouts/${rollout[1] ?? ""}/${rollout[2] ?? ""}`;
  return ["fleet", "choice"].includes(kind) && /^[a-z0-9-]+$/.test(what) ? `/fleets/${what}` : null;
}

/** What a character of the matrix says. */
export const CELLS: Readonly<Record<string, { word: string; says: string }>> = {
  "#": { word: "replicated", says: "on every disk that is well" },
  "+": { word: "partial", says: "on some disks" },
  "-": { word: "missing", says: "not there" },
  "?": { word: "silent", says: "the depot does not answer" },
};
