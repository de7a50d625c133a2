/**
 * Sends an abandoned queue from a copy. The original may be read-only for the updater, and a lock on it would keep the
 * managed collector from starting if the change is applied again.
 */
import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { Progress } from "../../domain/data-flow/queue.ts";
import type { AbandonedQueue } from "../../domain/updater/abandoned-queues.ts";
import { expandVariables } from "../../domain/updater/collector-launch.ts";
import { queueFileName } from "../../domain/updater/sender-config.ts";
import type { CollectorLaunch } from "../install/collector-launch.ts";
import { runSender, type SenderDeps } from "./run-sender.ts";
import type { RunningConfig } from "./running-config.ts";
import { shell } from "./storage-shell.ts";

const PREFIX = "myriarch-queue-copy-";
/** Room for the managed collector's own queues. */
const RESERVE_BYTES = 128 * 1024 ** 2;
/** A collector locks the files that it has open, so `flock` waits for one that is still stopping. */
const COPY =
  'flock -w 15 "$1" true && mkdir -p -m 700 "$2" && cp "$1" "$3.part" && sync "$3.part" && mv "$3.part" "$3"';
const DELETE = 'flock -n "$1" rm "$1"';

const folderOf = ({ file, atMs }: AbandonedQueue): string => `${PREFIX}${file.slice(0, 16)}-${Math.floor(atMs)}`;

/**
 * A later call continues with the same copy. Undefined if the queue has no file. Throws if that cannot be read, or the
 * collector does not run.
 */
export async function sendCopy(
  queue: AbandonedQueue,
  { config, outlets }: Pick<RunningConfig, "config" | "outlets">,
  deps: SenderDeps,
  signal: AbortSignal,
): Promise<Progress | undefined> {
  const launch = await deps.launch();
  const [source, sender] = [pathOf(queue, launch), { id: queue.successor, signal: queue.signal }];
  const directory = join(deps.storageDir, folderOf(queue));
  const copy = join(directory, queueFileName(sender));
  if (!outlets.some(({ id, signal }) => id === sender.id && signal === sender.signal))
    throw new Error(`the configuration no longer has exporter ${sender.id}`);
  if (!(await deps.files.isFile(copy))) {
    const found = await identify(source);
    const open = outlets.flatMap(({ directory, ...it }) => (directory ? pathOf({ ...it, directory }, launch) : []));
    // This proves no empty queue: the collector may see another folder, such as its own /tmp.
    if (found === undefined) return undefined;
    // The folder was only another name for the one that is in use.
    if ((await Promise.all(open.map(identify))).some((it) => it?.id === found.id))
      return { isDone: true, delivered: 0, dropped: 0 };
    if ((await deps.files.freeBytes(deps.storageDir)) < found.size + RESERVE_BYTES)
      throw new Error(`${deps.storageDir} has no room for a copy of ${found.size} bytes`);
    await shell(deps, COPY, [source, directory, copy], { signal });
  }
  const progress = await runSender({ config, queues: [sender], directory }, deps, signal);
  if (progress.dropped > 0) await shell(deps, 'rm "$1"', [copy]);
  else if (progress.isDone && !signal.aborted)
    await shell(deps, DELETE, [source]).catch((error: unknown) =>
      deps.log.warn(
        { file: source, error: String(error) },
        "cannot delete a sent queue; delete it to avoid duplicates",
      ),
    );
  return progress;
}

/** Deletes the copies of all other queues. */
export async function keepCopies(queues: readonly AbandonedQueue[], deps: SenderDeps): Promise<void> {
  const kept = new Set(queues.map(folderOf));
  for (const name of await deps.files.list(deps.storageDir))
    if (name.startsWith(PREFIX) && !kept.has(name)) await shell(deps, 'rm -r "$1"', [join(deps.storageDir, name)]);
}

export const queueFolderOf = (directory: string, launch: CollectorLaunch): string =>
  resolve(launch.workingDirectory ?? ".", expandVariables(directory, launch.environment ?? {}));

const pathOf = (queue: Pick<AbandonedQueue, "id" | "signal" | "directory">, launch: CollectorLaunch): string =>
  join(queueFolderOf(queue.directory, launch), queueFileName(queue));

const identify = (path: string): Promise<{ id: string; size: number } | undefined> =>
  stat(path).then(
    ({ dev, ino, size }) => ({ id: `${dev} ${ino}`, size }),
    (error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? undefined : Promise.reject(error)),
  );
