/** Text output for artifacts: a summary, then a table with the least healthy first. */
import type { Schemas } from "../../client/client.ts";
import type { ReplicationHealth } from "../../domain/artifact/replication-state.ts";
import { plural } from "../../domain/plural.ts";
import { fields, sections, shortTime, sizeText, table, type Column, type Fit } from "./print.ts";

type Artifact = Schemas["Artifact"];
type History = Schemas["ReplicationHistory"]["items"];
type Matrix = Schemas["CopyMatrix"];
type Retention = Schemas["RetentionList"];

/** Sort order, most urgent first. */
const WORST_FIRST: readonly ReplicationHealth[] = [
  "lost",
  "unreachable",
  "degraded",
  "partial",
  "healing",
  "none",
  "replicated",
];

export const NO_ARTIFACTS =
  "No artifacts yet. The server fetches them when a rollout needs them, or you can upload them.";

export function artifactsText(items: readonly Artifact[], fit?: Fit): string {
  const none = NO_ARTIFACTS;
  if (items.length === 0) return none;
  const byWord = WORST_FIRST.flatMap((word) => {
    const count = items.filter((it) => it.replication === word).length;
    return count === 0 ? [] : [`${count} ${word === "none" ? "not on any depot" : word}`];
  });
  const rows = items.toSorted((a, b) => WORST_FIRST.indexOf(a.replication) - WORST_FIRST.indexOf(b.replication));
  return `${plural(items.length, "artifact")}: ${byWord.join(", ")}\n\n${table(rows, ARTIFACT_COLUMNS, none, fit)}`;
}

export const ARTIFACT_COLUMNS: Column<Artifact>[] = [
  ["RELEASE", (it) => `${it.distribution} ${it.version}`],
  ["PLATFORM", (it) => it.platform],
  ["STATE", (it) => (it.error === null ? it.state : `${it.state}: ${it.error.code}`)],
  ["REPLICATION", (it) => it.replication],
  ["DEPOTS", (it) => nodesText(it)],
  ["SIZE", (it) => (it.sizeBytes === null ? null : sizeText(it.sizeBytes))],
  ["SHA-256", (it) => it.sha256?.slice(0, 12)],
  [
    "SIGNED BY",
    (it) =>
      it.verification?.identity
        .split("@")
        .at(-1)
        ?.replace(/^(key sha256:\w{12})\w+$/, "$1"),
  ],
];

function nodesText({ counts, staged }: Artifact): string {
  const parts = [`${counts.have} of ${counts.have + counts.lacking}`];
  if (counts.silent > 0) parts.push(`${counts.silent} unreachable`);
  if (counts.pending > 0) parts.push(`${counts.pending} pending`);
  if (staged.length > 0) parts.push("staged");
  return parts.join(", ");
}

const WORD_TEXT: Readonly<Record<ReplicationHealth, (it: Artifact) => string>> = {
  none: (it) => (it.staged.length > 0 ? "staged, not on any depot yet" : "not stored on any depot"),
  lost: () => "LOST: no depot has a copy. Upload it again if the server cannot fetch it.",
  unreachable: (it) => `unreachable: stored only on ${plural(it.counts.silent, "unreachable depot")}`,
  degraded: (it) => `degraded: stored on only ${plural(it.counts.have, "reachable depot")}`,
  partial: (it) => `partial: missing from a disk of ${plural(it.counts.lacking, "reachable depot")}`,
  healing: (it) => `healing: ${plural(it.counts.pending, "transfer")} pending`,
  replicated: () => "replicated to every disk of every reachable depot",
};

export function artifactText(it: Artifact, history: History): string {
  const { verification } = it;
  const head = fields([
    ["Artifact", `${it.distribution} ${it.version} ${it.platform}`],
    ["Replication", WORD_TEXT[it.replication](it)],
    ["Since", it.since && shortTime(it.since)],
    ["State", it.error === null ? it.state : `${it.state}: ${it.error.message} (${it.error.code})`],
    ["Revoked", it.revoked],
    ["File", `${it.fileName}${it.sizeBytes === null ? "" : `, ${sizeText(it.sizeBytes)}`}`],
    ["SHA-256", it.sha256 ?? "not known yet"],
    ["Source", it.sourceUrl],
    ["Signed by", verification?.identity ?? "not verified"],
    ["Signed at", [...new Set(verification?.signedAt.map(shortTime))]],
    ["Issuer", verification?.issuer || undefined],
    ["Log index", verification?.logIndex || undefined],
    ["Staged on", it.staged],
  ]);
  return sections(head, table(it.copies, COPY_COLUMNS, "No copies on depots."), historyText(history));
}

const COPY_COLUMNS: Column<Artifact["copies"][number]>[] = [
  ["DEPOT", ({ node }) => node],
  ["DISKS", ({ disks, of }) => `${Math.min(disks, of)} of ${of}`],
  ["REACHABLE", ({ answering }) => (answering ? "yes" : "no")],
];

export const historyText = (history: History): string =>
  table(
    history,
    [
      ["TIME", ({ at }) => shortTime(at)],
      ["EVENT", ({ kind }) => kind],
      ["DEPOT", ({ node }) => node],
      ["ARTIFACT", ({ artifacts, sha256 }) => artifacts.join(", ") || sha256?.slice(0, 12)],
      ["DETAIL", ({ detail }) => detailText(detail)],
    ],
    "No replication events.",
  );

/** The parts of an event's detail that no other column shows. */
function detailText({ copies, minCopies, error, disk, reason, by }: Record<string, unknown>): string {
  const parts = [
    typeof copies === "number" && typeof minCopies === "number"
      ? `on ${plural(copies, "depot")}, minimum ${minCopies}`
      : "",
    typeof disk === "string" ? disk : "",
    typeof error === "string" ? error : "",
    typeof by === "string" ? `by ${by}` : "",
    typeof reason === "string" ? reason : "",
  ];
  return parts.filter((part) => part !== "").join("; ") || "-";
}

/** Shows the artifacts that are not fully replicated, or every artifact with `all`. */
export function matrixText({ nodes, total, rows }: Matrix, all: boolean): string {
  if (total === 0) return "No artifacts to replicate.";
  if (nodes.length === 0) return `${plural(total, "artifact")} to replicate, but no depots are registered.`;
  const incomplete = rows.filter(({ cells }) => /[^#]/.test(cells));
  const says =
    incomplete.length === 0
      ? `All artifacts are fully replicated (${plural(rows.length, "artifact")}, ${plural(nodes.length, "depot")})`
      : `${incomplete.length} of ${plural(rows.length, "artifact")} not fully replicated`;
  const cut = rows.length < total ? `; showing the newest ${rows.length} of ${total}` : "";
  const shown = all ? rows : incomplete;
  if (shown.length === 0) return `${says}${cut}`;
  const legend = `# on every healthy disk   + on some disks   - missing   ? depot unreachable\nDepots: ${nodes.map((node, i) => `${i + 1} ${node}`).join(", ")}`;
  const columns: Column<Matrix["rows"][number]>[] = [
    ["ARTIFACT", ({ artifacts }) => artifacts.join(", ")],
    ["SHA-256", ({ sha256 }) => sha256.slice(0, 12)],
    [nodes.map((_, i) => String((i + 1) % 10)).join(""), ({ cells }) => cells],
  ];
  return `${says}${cut}\n\n${table(shown, columns, "")}\n\n${legend}`;
}

const ORDER = { delete: 0, wait: 1, keep: 2 } as const;

export function retentionText({ items, keepForMs, at }: Retention): string {
  if (items.length === 0) return "No releases are stored on the depots.";
  const count = (decision: keyof typeof ORDER): number => items.filter((it) => it.decision === decision).length;
  const days = Math.round((keepForMs / 86_400_000) * 10) / 10;
  const rows = items.toSorted((a, b) => ORDER[a.decision] - ORDER[b.decision]);
  return [
    `Releases: ${count("keep")} needed, ${count("wait")} unused, ${count("delete")} due for removal. Unused releases are kept for ${plural(days, "day")}.`,
    table(
      rows,
      [
        ["RELEASE", (it) => `${it.distribution} ${it.version}`],
        ["ARCHIVES", (it) => it.archives],
        ["SIZE", (it) => sizeText(it.bytes)],
        ["DECISION", (it) => it.decision],
        ["REASON", (it) => it.says.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, shortTime)],
      ],
      "",
    ),
    `As of ${shortTime(at)}.`,
  ].join("\n\n");
}
