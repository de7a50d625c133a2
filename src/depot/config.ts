/** The configuration of a depot: one strict YAML file. */
import { resolve } from "node:path";
import { z } from "zod";
import { formatIssue, readStrictYaml } from "../domain/config/strict-yaml.ts";
import { durationMs, rate, sizeBytes } from "../domain/config/units.ts";
import { failure } from "../domain/errors.ts";

const text = z.string().min(1, "must not be empty");
const listen = z
  .string()
  .regex(/^(\[[0-9a-fA-F:.]+\]|[^:[\]\s]+):\d{1,5}$/, "must be host:port, for example 127.0.0.1:7801")
  .transform((value) => {
    const [, host = "", port = ""] = /^(.*):(\d+)$/.exec(value) ?? [];
    return { host: host.replace(/^\[|\]$/g, ""), port: Number(port) };
  });
const listener = z.strictObject({
  listen,
  tokenFile: text,
  tls: z.strictObject({ certFile: text, keyFile: text }).optional(),
});
/** The keys of the file, with their defaults. */
export const depotSchema = z.strictObject({
  nodeId: text,
  zone: z.string().default(""),
  disks: z.array(text).min(1, "must list at least one directory"),
  control: listener,
  read: listener,
  trashGrace: durationMs.prefault("10m"),
  reconcileInterval: durationMs.prefault("60s"),
  diskTimeout: durationMs.prefault("30s"),
  /** Concurrent incoming transfers and downloads. The same number may queue; the rest are refused. */
  slots: z.int().min(1).default(16),
  readSlots: z.int().min(4).default(64),
  /** A connection that is idle this long is closed. */
  idleTimeout: durationMs.refine((ms) => ms >= 1_000, "must be at least 1s").prefault("60s"),
  /** Total bytes per second. Default: unlimited. */
  bandwidth: z.strictObject({ in: rate.optional(), out: rate.optional() }).prefault({}),
  /** An unauthenticated metrics listener. Without it, metrics are served only on the control listener. */
  metrics: z.strictObject({ listen }).optional(),
  /** Intervals of the size check and the full check, and the read limit in bytes per second. */
  scrub: z
    .strictObject({
      lightEvery: durationMs.prefault("24h"),
      deepEvery: durationMs.prefault("7d"),
      bytesPerSecond: sizeBytes.refine((bytes) => bytes >= 1_024, "must be at least 1KiB").prefault("64MiB"),
    })
    .prefault({}),
});

export type DepotSettings = z.output<typeof depotSchema>;

/** Parses the text of the file named `file`. Fails with `config_invalid`, which lists every issue with its position. */
export function parseDepotConfig(content: string, file: string): DepotSettings {
  const read = readStrictYaml(depotSchema, content, file);
  if (!read.ok) throw failure("config_invalid", { issues: read.issues.map(formatIssue).join("\n") });
  const { value, locate } = read;
  const folders = value.disks.map((disk) => resolve(disk));
  const twice = folders.findIndex((folder, i) => folders.indexOf(folder) !== i);
  if (twice < 0) return { ...value, disks: folders };
  const at = { severity: "error", ...locate(["disks", twice]), path: `disks.${twice}` } as const;
  throw failure("config_invalid", { issues: formatIssue({ ...at, message: "this directory is listed twice" }) });
}
