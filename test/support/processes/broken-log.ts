/** Command prefixes that run a program whose output cannot be written. Each takes an empty folder. */
import { spawnSync } from "node:child_process";

export const canBreakLogs = process.platform === "linux" && spawnSync("unshare", ["-rm", "true"]).status === 0;

/** A command prefix that mounts a private, full file system at `folder`. The file `filler` takes up all its space. */
export const onFullDisk = (folder: string, redirect = ""): string[] => [
  "unshare",
  process.getuid?.() === 0 ? "-m" : "-rm",
  "sh",
  "-ec",
  `mount -t tmpfs -o size=1m tmpfs "$0"; head -c 1048576 /dev/zero >"$0/filler"; exec "$@" ${redirect}`,
  folder,
];

export const BROKEN_LOGS = {
  "a full disk": (folder: string) => onFullDisk(folder, '>>"$0/log" 2>&1'),
  "a pipe that nobody reads": (folder: string) => [
    "sh",
    "-ec",
    'mkfifo "$0/log"; exec 1<>"$0/log"; dd if=/dev/zero of="$0/log" oflag=nonblock count=4096 2>/dev/null || :; exec "$@" 2>&1',
    folder,
  ],
};
