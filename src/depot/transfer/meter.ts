/** Counts the bytes that a depot has received and sent since it started. */
import { TRANSFER_CLASSES } from "../../domain/depot/token-bucket.ts";

/**
 * Inbound bytes are counted by source: `controller` is the server, and `depot` is a peer. Outbound bytes are counted by
 * transfer class.
 */
export const FLOWS = [
  { dir: "in", peer: "controller" },
  { dir: "in", peer: "depot" },
  ...TRANSFER_CLASSES.map((peer) => ({ dir: "out", peer }) as const),
] as const;
export type Flow = (typeof FLOWS)[number];

export type Meter = {
  add(dir: Flow["dir"], peer: Flow["peer"], bytes: number): void;
  bytes(flow: Flow): number;
};

/** `onBytes` is called for all traffic, so that the scrub can yield to it. */
export function createMeter(onBytes: (bytes: number) => void = () => undefined): Meter {
  const sums = new Map<string, number>();
  return {
    add: (dir, peer, bytes) => {
      sums.set(`${dir} ${peer}`, (sums.get(`${dir} ${peer}`) ?? 0) + bytes);
      onBytes(bytes);
    },
    bytes: ({ dir, peer }) => sums.get(`${dir} ${peer}`) ?? 0,
  };
}
