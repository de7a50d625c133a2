/**
 * Stores the depot's configuration, one file per disk; the highest readable generation wins. The installation's epoch
 * and the pins are in separate files, so that both survive the loss of the configuration.
 */
import { join } from "node:path";
import { z } from "zod";
import type { Peers } from "../../domain/depot/config.ts";
import { newestPins, type Pins } from "../../domain/depot/pins.ts";
import type { Disk } from "./disk.ts";
import { replaceFile } from "./replace-file.ts";
import { setDigest } from "../wire.ts";

const CONFIG = "artifact-config.json";
const INSTALLATION = "installation.json";
const PINS_FILE = "holds.json";

const entry = z.strictObject({
  v: z.literal(1),
  epoch: z.uuid(),
  generation: z.int().nonnegative(),
  digest: z.string(),
  artifacts: z.array(z.string()),
  sizes: z.array(z.int().nonnegative()).optional(),
  peers: z.array(z.string()),
  /** No artifact is deleted until the generation exceeds this value. */
  keepUpTo: z.int().optional(),
  held: z.array(z.string()).default([]),
  heldDigest: z.string().optional(),
});
const pins = z.strictObject({ v: z.literal(1), epoch: z.uuid(), generation: z.int(), held: z.array(z.string()) });
const installation = z.strictObject({ v: z.literal(1), epoch: z.uuid() });

export type LedgerEntry = {
  epoch: string;
  generation: number;
  digest: string;
  artifacts: readonly string[];
  sizes?: readonly number[] | undefined;
  peers: Peers;
  keepUpTo?: number | undefined;
  held: readonly string[];
  /** Digest of the last received list of pins, if any. */
  heldDigest?: string | undefined;
};
/** The combined state of all disks. */
export type LedgerState =
  | { kind: "known"; entry: LedgerEntry }
  | { kind: "none"; epoch?: string }
  | { kind: "unreadable"; path: string; epoch?: string };

type Read<T> = { is: "read"; value: T } | { is: "none" } | { is: "unreadable"; why: string };
type OnDisk = { path: string; config: Read<LedgerEntry>; epoch: Read<string>; pins: Read<z.infer<typeof pins>> };
export type Loaded = {
  state: LedgerState;
  pins: Pins;
  /** Disks that lack the newest configuration, or have a damaged file. */
  behind: Disk[];
  doubts: string[];
};

/**
 * Reads every disk. If one is missing, new or damaged, a newer configuration may have been lost, so nothing is deleted
 * until a higher generation arrives.
 */
export async function loadLedger(disks: readonly Disk[]): Promise<Loaded> {
  const found = await Promise.all(disks.map(readDisk));
  const entries = found.flatMap(({ config }) => (config.is === "read" ? [config.value] : []));
  const epochs = new Set([
    ...entries.map(({ epoch }) => epoch),
    ...found.flatMap(({ epoch }) => (epoch.is === "read" ? [epoch.value] : [])),
  ]);
  const doubtsOf = (...read: readonly Read<unknown>[]) =>
    read.flatMap((it) => (it.is === "unreadable" ? [it.why] : []));
  const doubts = found.flatMap(({ path, config, epoch }) => doubtsOf(config, epoch).map((why) => `${path}: ${why}`));
  const lostPins = found.flatMap(({ path, pins: read }) => doubtsOf(read).map((why) => `${path}: ${why}`));
  const held = found.flatMap(({ pins: read }) => (read.is === "read" ? [read.value] : []));
  const newest = newestOf(entries);
  return {
    behind: disks.filter((_, i) => !isSame(found[i]?.config, newest) || isDamaged(found[i])),
    state: together(disks.length, entries, epochs, join(found[0]?.path ?? "", CONFIG), doubts),
    pins: newestPins([...entries, ...held]),
    doubts: [...doubts, ...lostPins],
  };
}

const newestOf = (entries: readonly LedgerEntry[]): LedgerEntry | undefined =>
  entries.toSorted((a, b) => b.generation - a.generation)[0];

const isDamaged = (disk?: OnDisk): boolean => disk?.epoch.is === "unreadable" || disk?.pins.is === "unreadable";

const isSame = (read: Read<LedgerEntry> | undefined, newest: LedgerEntry | undefined): boolean =>
  read?.is === "read" && read.value.generation === newest?.generation && read.value.digest === newest.digest;

function together(
  disks: number,
  entries: readonly LedgerEntry[],
  epochs: ReadonlySet<string>,
  path: string,
  doubts: readonly string[],
): LedgerState {
  if (epochs.size > 1) return { kind: "unreadable", path };
  const [epoch] = epochs;
  const newest = newestOf(entries);
  if (newest !== undefined) {
    const certain = entries.length === disks;
    const keepUpTo = certain ? newest.keepUpTo : Math.max(newest.generation, newest.keepUpTo ?? 0);
    return { kind: "known", entry: { ...newest, keepUpTo } };
  }
  if (doubts.length > 0) return { kind: "unreadable", path, ...(epoch !== undefined && { epoch }) };
  return { kind: "none", ...(epoch !== undefined && { epoch }) };
}

async function readDisk(disk: Disk): Promise<OnDisk> {
  const read = async <T>(name: string, parse: (text: string) => T): Promise<Read<T>> => {
    try {
      const bytes = await disk.run("read configuration", (fs) => fs.readWhole(join(disk.path, name)));
      return bytes === undefined ? { is: "none" } : { is: "read", value: parse(bytes.toString("utf8")) };
    } catch (error) {
      return { is: "unreadable", why: error instanceof Error ? error.message : String(error) };
    }
  };
  return {
    path: disk.path,
    config: await read(CONFIG, parseEntry),
    epoch: await read(INSTALLATION, (text) => installation.parse(JSON.parse(text)).epoch),
    pins: await read(PINS_FILE, (text) => pins.parse(JSON.parse(text))),
  };
}

function parseEntry(text: string): LedgerEntry {
  const { v: _, ...read } = entry.parse(JSON.parse(text));
  if (setDigest(read.artifacts) !== read.digest) throw new Error("the artifact list does not match its checksum");
  return read;
}

/** Writes the entry to all `disks`, and returns the disks on which it is now durable. */
export async function saveLedger(disks: readonly Disk[], next: LedgerEntry): Promise<Disk[]> {
  const results = await Promise.allSettled(
    disks.map(async (disk) => {
      await replaceFile(disk, INSTALLATION, { v: 1, epoch: next.epoch });
      await savePins(disk, next);
      await replaceFile(disk, CONFIG, { v: 1, ...next });
      return disk;
    }),
  );
  return results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
}

/** Pins are written before their configuration, so that a kill in between leaves too many pins, never too few. */
const savePins = (disk: Disk, { epoch, generation, held }: Pins & { epoch: string }): Promise<void> =>
  replaceFile(disk, PINS_FILE, { v: 1, epoch, generation, held });

/** Writes the installation's epoch and the pins. `adopt` uses it when the depot has no readable configuration. */
export async function saveEpoch(disks: readonly Disk[], epoch: string, held: Pins): Promise<void> {
  for (const disk of disks) {
    await replaceFile(disk, INSTALLATION, { v: 1, epoch });
    await savePins(disk, { ...held, epoch });
  }
}
