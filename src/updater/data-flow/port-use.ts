/** Finds the TCP ports that the collector listens on, and how many senders are connected to each. Linux only. */
import { OFFERED_LIMITS, type PortUse } from "../../domain/data-flow/offered.ts";
import { listeningIn, reachOf, readTable, socketInodesOf, socketsIn, type Socket } from "../host/ports.ts";

const IPV6_LOOPBACK = "00000000000000000000000001000000";
const isLoopback = (address: string): boolean => address === IPV6_LOOPBACK || reachOf(address) === "loopback";

/** The sockets of the process's network that have a listener's port at either end. `inodes` selects the listeners. */
export function readSockets(pid: number, inodes?: ReadonlySet<string>): Socket[] {
  const tables = ["tcp", "tcp6"].map((name) => readTable(`/proc/${pid}/net/${name}`));
  const ports = tables.flatMap(listeningIn).flatMap(({ inode, port }) => (inodes?.has(inode) === false ? [] : port));
  return tables.flatMap((table) => socketsIn(table, ports));
}

/**
 * `read` gets the collector's inodes. A connection that the collector or a local sender has closed stays
 * listed for a minute, without an owner, and counts too. Undefined if the collector's sockets are not visible, or too many.
 */
export function portUseOf(
  pid: number,
  read: (own: ReadonlySet<string>) => Socket[],
  metricsPort: number,
): PortUse[] | undefined {
  const own = new Set(socketInodesOf(pid));
  const sockets = read(own);
  const listening = Map.groupBy(
    sockets.filter(({ isListening, inode }) => isListening && own.has(inode)),
    ({ port }) => port,
  );
  if (!listening.delete(metricsPort) || listening.size > OFFERED_LIMITS.ports) return undefined;
  return [...listening].map(([port, listeners]) => {
    const reaches = (address: string): boolean =>
      listeners.some((it) => it.address === address || reachOf(it.address) === "any");
    const connected = sockets.filter((it) => it.port === port && !it.isListening && reaches(it.address));
    const remote = connected.filter(({ address }) => !isLoopback(address)).length;
    const closed = sockets.filter(
      (it) => it.peerPort === port && it.inode === "0" && isLoopback(it.peer) && reaches(it.peer),
    );
    const local = connected.length - remote + closed.length;
    return {
      port,
      isLoopback: listeners.every(({ address }) => isLoopback(address)),
      local,
      remote,
    };
  });
}
