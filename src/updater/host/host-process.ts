/** A process of this host, and a port that it listens on. */

export type HostProcess = { pid: number; parent: number; started: string; args: string[]; executable: string };

/** `on` is the address that the process listens on: all addresses, loopback, or another one. */
export type PortHolder = { port: number; on: "any" | "loopback" | "other"; process: HostProcess };
