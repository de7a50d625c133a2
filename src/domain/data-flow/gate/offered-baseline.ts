/** What a host was offered before a change. Stored as JSON. */
import { addOffered, type Offered, type PortUse } from "../offered.ts";
import type { FlowSample } from "../summary.ts";
import { spreadOf, type Spread } from "./spread.ts";
import { fileRecords, sumOf } from "../ledger.ts";

export type OfferedBaseline = Pick<Offered, "requests" | "traces"> & {
  /** The records that the file receivers made of each line, and the lines that this was read from. `hasNewFiles`: files come and go. */
  files?: { perLine: Spread; lines: number; hasNewFiles: boolean } | undefined;
  /** The most senders that each port has had. */
  senders?: PortUse[] | undefined;
  /** The remote connections that the host has had all the time. */
  staying?: number | undefined;
};

export const remoteSenders = (ports: readonly PortUse[]): number => sumOf(ports, (it) => it.remote);

/** `periods`: the samples of each minute. Undefined if the host measures nothing. */
export function offeredBaseline(periods: readonly (readonly FlowSample[])[]): OfferedBaseline | undefined {
  const all = periods.flat().flatMap(({ offered }) => offered ?? []);
  if (all.length === 0) return undefined;
  const { requests, traces } = addOffered(all);
  const ports = all.flatMap((it) => (it.ports === undefined ? [] : [it.ports]));
  const senders = [...Map.groupBy(ports.flat(), ({ port }) => port).values()].map((uses) =>
    uses.reduce((a, b) => ({ ...b, local: Math.max(a.local, b.local), remote: Math.max(a.remote, b.remote) })),
  );
  return {
    files: filesOf(periods),
    requests,
    traces,
    senders: senders.filter(({ local, remote }) => local + remote > 0),
    staying: ports.length === 0 ? undefined : Math.min(...ports.slice(-LATEST).map(remoteSenders)),
  };
}

/** Senders that connected only a few reports ago count as staying too. */
const LATEST = 3;

function filesOf(periods: readonly (readonly FlowSample[])[]): OfferedBaseline["files"] {
  // A collector's first window may include a backlog.
  const isCounted = ({ offered, windowMs, uptimeMs }: FlowSample): boolean =>
    (offered?.files?.forMs ?? 0) >= windowMs && uptimeMs > windowMs;
  const shares = periods.map((period) => {
    const counted = period.filter(isCounted);
    const { lines = 0, unsure = 0 } = addOffered(counted.flatMap(({ offered }) => offered ?? [])).files ?? {};
    const part = sumOf(counted, fileRecords);
    return { part, whole: Math.min(Math.max(part, lines), lines + unsure), unsure };
  });
  const lines = sumOf(shares, (it) => it.whole);
  return lines === 0
    ? undefined
    : { perLine: spreadOf(shares), lines, hasNewFiles: shares.some((it) => it.unsure > 0) };
}
