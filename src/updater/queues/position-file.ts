/**
 * The file in which a running collector saves a receiver's positions. A pin gives that file a second name, and puts
 * earlier positions under the first. The collector keeps writing to the file that it has open, and the next one opens
 * the pinned positions. So nothing has to happen during the restart, whatever causes it. Linux only.
 */
import { hash } from "node:crypto";
import { closeSync, constants, fstatSync, openSync, readSync, statSync, type Stats } from "node:fs";
import { basename } from "node:path";
import type { Save } from "../../domain/updater/log-positions.ts";
import { MAX_FOREIGN_BYTES } from "../disk/files.ts";
import { lastPathOf, visible, type Descriptor } from "../host/ports.ts";
import { isOnFullDisk } from "./disk-room.ts";
import { shell, type ShellDeps } from "./storage-shell.ts";

/** `link` is the descriptor in `/proc`. `path` may have been deleted or replaced. */
export type OpenFile = { link: string; path: string; inode: number };

const LIVE = ".myriarch-live";
const SPARE = ".myriarch-spare";
const timeoutMs = 10_000;

/** A collector locks the file that it has open. A second name that is not locked is left from an earlier collector. */
const PRELUDE = `set -e; umask 077; live="$1${LIVE}" spare="$1${SPARE}"
fail() { echo "$1"; exit 1; }
locked() { [ -f "$1" ] && { flock -n -E 9 "$1" true; [ $? = 9 ]; }; }
[ -O "$1" ] || fail "$1 belongs to another account"
flock -n -E 0 "$1" true
[ ! -f "$live" ] || locked "$live" || [ "$1" -ef "$live" ] || mv "$live" "$spare"`;
/** Overwrites the spare file in place, which works on a full disk. The hash shows that the input was not cut off. */
const WRITE = `${PRELUDE}
cat 1<>"$spare"; truncate -s "$2" "$spare"; sync "$spare"
[ "$(sha256sum <"$spare")" = "$3  -" ] || fail "$spare is incomplete"`;
/** After a restart, the collector's own file becomes the spare one, so its holes need room too. */
const RESERVE = `${WRITE}
fallocate --keep-size -l "$2" "$1" || true`;
const PIN = `${WRITE}
locked "$live" || [ "$1" -ef "$live" ] || ln -f "$1" "$live"
mv "$spare" "$1"`;
const UNPIN = `${PRELUDE}
if [ "$1" -ef "$live" ]; then rm "$live"; elif locked "$live"; then flock -n "$1" mv "$live" "$1"; fi`;

/** Never throws, because a timer calls it, also for a failing disk. */
export function statOf(path: string): Stats | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}

/** A time at or after the collector's last save. Undefined if it still has the file open. */
export function closedMsOf({ link, path, inode }: OpenFile): number | undefined {
  const found = statOf(link)?.ino === inode ? undefined : statOf(path);
  return found?.ino === inode ? found.mtimeMs : undefined;
}

/** A collector that starts on a full disk can discard its queues, which no pin makes up for. */
export const hasRoom = ({ path }: OpenFile): boolean => statOf(path) !== undefined && !isOnFullDisk(path);

/** It asks no file system about other files, because one with logs may hang. */
export function findOpen(descriptors: readonly Descriptor[], name: string): OpenFile | undefined {
  const it = descriptors.find((open) => basename(lastPathOf(open)) === name);
  const found = it && statOf(it.link);
  return it && found?.isFile() ? { link: it.link, path: lastPathOf(it), inode: found.ino } : undefined;
}

export const sizeOf = (descriptors: readonly Descriptor[], name: string): number =>
  statOf(findOpen(descriptors, name)?.link ?? "")?.size ?? 0;

/**
 * Undefined if the file is closed, too large, or changes meanwhile. Its format stays valid after each write. The collector
 * can replace a descriptor at any moment, so the file must belong to `owner`, who gets its bytes.
 */
export function readSave({ link, inode }: OpenFile, owner: number): Pick<Save, "bytes" | "savedMs"> | undefined {
  const fd = visible(() => openSync(link, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY), undefined);
  if (fd === undefined) return undefined;
  try {
    const found = fstatSync(fd);
    if (!found.isFile() || found.ino !== inode || found.uid !== owner || found.size > MAX_FOREIGN_BYTES)
      return undefined;
    const [bytes, again] = [Buffer.alloc(found.size), Buffer.alloc(found.size)];
    const isIntact =
      [bytes, again].every((it) => readSync(fd, it, 0, it.length, 0) === it.length) && again.equals(bytes);
    return isIntact && fstatSync(fd).mtimeMs === found.mtimeMs ? { bytes, savedMs: found.mtimeMs } : undefined;
  } finally {
    closeSync(fd);
  }
}

/** `leftover`: not pinned, but a second name remains. `elsewhere`: the updater does not see the collector's file. */
export function pinStateOf({ path, inode }: OpenFile): "plain" | "pinned" | "leftover" | "elsewhere" {
  const live = statOf(path + LIVE);
  if (statOf(path)?.ino === inode) return live === undefined ? "plain" : "leftover";
  return live?.ino === inode ? "pinned" : "elsewhere";
}

/** When the collector before a `leftover` pin last saved. */
export const releasedMsOf = ({ path }: OpenFile): number => statOf(path + LIVE)?.mtimeMs ?? 0;

type Write = (file: OpenFile, positions: Uint8Array, deps: ShellDeps) => Promise<void>;
const writer =
  (script: string): Write =>
  ({ path }, input, deps) =>
    shell(deps, script, [path, String(input.length), hash("sha256", input)], { input, timeoutMs });

export const pin: Write = writer(PIN);
/** Sets room aside for a pin, because a queue may fill the disk before it reaches its own limit. */
export const reserve: Write = writer(RESERVE);
export const reservedBytes = ({ path }: OpenFile): number => statOf(path + SPARE)?.size ?? 0;

/** If the collector has stopped meanwhile, the pinned positions stay. */
export const unpin = ({ path }: OpenFile, deps: ShellDeps): Promise<void> => shell(deps, UNPIN, [path], { timeoutMs });
