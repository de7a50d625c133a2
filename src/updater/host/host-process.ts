/** A process of this host, and a port that it listens on. */

export type HostProcess = { pid: number; parent: number; started: string; args: string[]; executable: string };

/** `on`: every address of the machine, the loopback one, or another. */
export type PortHolder = { port: number; on: "any" | "loopback" | "other"; process: HostProcess };
