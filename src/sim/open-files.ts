/** Checks before the start that the open-file limit is high enough for all connections. */
import type { HostProfile } from "./plan.ts";

/** File descriptors needed in addition to connections: files, standard streams and Node.js's own. */
const OTHER_FILES = 64;

/** Sockets for the supervisor and the updater. HTTP agents share a few connections. */
const filesOf = ({ transport }: Pick<HostProfile, "transport">): number => (transport === "http" ? 1 : 2);

/** An error message with advice if `limit` is too low for these hosts, otherwise undefined. */
export function checkOpenFiles(
  hosts: readonly Pick<HostProfile, "transport">[],
  downloadsAtOnce: number,
  limit: number,
): string | undefined {
  const needed = hosts.reduce((sum, host) => sum + filesOf(host), OTHER_FILES + downloadsAtOnce);
  if (needed <= limit) return undefined;
  return (
    `${hosts.length} hosts need ${needed} open files, but the limit is ${limit}: ` +
    `raise it first (ulimit -n ${needed}; only root can exceed the hard limit, up to fs.nr_open), ` +
    "or simulate fewer hosts. The server needs the same limit"
  );
}

/** The soft limit on open files, which Node.js has already raised to the hard limit. */
export function openFilesLimit(): number {
  const report = process.report.getReport() as { userLimits?: { open_files?: { soft?: unknown } } };
  const soft = report.userLimits?.open_files?.soft;
  return typeof soft === "number" ? soft : Number.POSITIVE_INFINITY;
}
