/** A depot's status as it reports it, and as text. */
import { z } from "zod";
import { formatTime } from "../format-time.ts";
import { SCRUB_KINDS } from "./scrub-plan.ts";

const time = z.iso.datetime().nullable();
export const scrubStatus = z.object({
  running: z.object({ kind: z.enum(SCRUB_KINDS), startedAt: time, checked: z.int(), of: z.int() }).nullable(),
  lightEndedAt: time,
  deepEndedAt: time,
  found: z
    .object({ right: z.int(), wrong: z.int(), missing: z.int(), unreadable: z.int() })
    .describe("Copies checked since the depot started, by result"),
});
/** `corrupt`: a copy failed its checksum and was quarantined. `repaired`: it was restored from another disk. */
export const FINDING_KINDS = ["corrupt", "repaired"] as const;
export type FindingKind = (typeof FINDING_KINDS)[number];
export const finding = z.object({
  n: z.int().describe("Sequence number since the process started"),
  at: z.iso.datetime(),
  kind: z.enum(FINDING_KINDS),
  sha256: z.string(),
  disk: z.string(),
});
export type Finding = z.infer<typeof finding>;
export const findingsMark = z.object({
  life: z.string().describe("Identifies the depot process; changes at each restart"),
  count: z.int(),
});
export type FindingsMark = z.infer<typeof findingsMark>;
export const nodeStatus = z.object({
  config: z
    .object({ generation: z.int(), wanted: z.int(), complete: z.int(), partial: z.int(), missing: z.int() })
    .nullable()
    .describe(
      "The applied configuration, with counts of artifacts on every disk, on " +
        "some and on none. Null if there is no trusted configuration",
    ),
  problem: z
    .string()
    .nullable()
    .describe("Why the stored configuration cannot be used. While this is set, the depot deletes nothing"),
  disks: z.array(z.object({ path: z.string(), state: z.string(), freeBytes: z.number().nullable() })),
  transfers: z.array(z.object({ sha256: z.string(), bytes: z.int() })).describe("Incoming transfers in progress"),
  scrub: scrubStatus,
  findings: findingsMark
    .extend({ recent: z.array(finding) })
    .optional()
    .describe("Corrupt and repaired copies. Older depots omit this"),
});
export type ScrubStatus = z.infer<typeof scrubStatus>;
export type NodeStatus = z.infer<typeof nodeStatus>;

export function describeNode(name: string, { config, problem, disks, transfers, scrub, findings }: NodeStatus): string {
  const { running, lightEndedAt, deepEndedAt, found } = scrub;
  return [
    `${name}: ${problem ?? (config === null ? "no configuration yet" : describeConfig(config))}`,
    ...disks.map(
      ({ path, state, freeBytes }) => `disk ${path}: ${state}${freeBytes === null ? "" : `, ${gib(freeBytes)} free`}`,
    ),
    ...transfers.map(({ sha256, bytes }) => `receiving: ${sha256.slice(0, 12)}, ${gib(bytes)} so far`),
    running === null
      ? "scrub: not running"
      : `scrub: ${running.kind}, ${running.checked} of ${running.of} artifacts checked since ${when(running.startedAt)}`,
    `  last size check: ${when(lightEndedAt)}; last checksum check: ${when(deepEndedAt)}`,
    `  copies checked since startup: ${found.right} intact, ${found.wrong} corrupt, ${found.missing} missing, ${found.unreadable} unreadable`,
    ...(findings?.recent ?? [])
      .slice(-FINDINGS_SHOWN)
      .map(({ at, kind, sha256, disk }) => `  ${when(at)} ${kind}: ${sha256.slice(0, 12)} on ${disk}`),
  ].join("\n");
}

const FINDINGS_SHOWN = 5;

const when = (iso: string | null): string => (iso === null ? "never" : formatTime(iso));

const describeConfig = ({
  generation,
  wanted,
  complete,
  partial,
  missing,
}: NonNullable<NodeStatus["config"]>): string =>
  `generation ${generation}, ${wanted} artifacts: ${complete} on every disk, ${partial} on some, ${missing} missing`;

const gib = (bytes: number): string => `${(bytes / 1024 ** 3).toFixed(2)} GiB`;
