/** What a collector itself says is wrong in one window: its components' warnings, errors and failure counters. */

/** `collector` stands for a counter that names no component. */
export const COMPLAINING_KINDS = ["receiver", "processor", "exporter", "connector", "extension", "collector"] as const;
/** `denied`: a file that the collector may not read. That is logged once, so each report repeats it. */
export const COMPLAINT_TYPES = ["denied", "log", "counter"] as const;

export type Complaint = {
  kind: (typeof COMPLAINING_KINDS)[number];
  id: string;
  type: (typeof COMPLAINT_TYPES)[number];
  /** A counter's name, or a short hash of a message and its subject. Empty for the sum of those beyond the limit. */
  key: string;
  count: number;
  /** A masked line. Present only while the complaint is new, and only if the host shares its logs. */
  error?: string;
};
/** `isFromStart`: the log has been read since the collector started, so all denied files are known. */
export type Complaints = { isFromStart: boolean; rows: readonly Complaint[] };

export const COMPLAINT_LIMITS = { keys: 12, rows: 48, errors: 12 } as const;

/** Stands for the points that remote write counts as sent, beyond the series that it has made of them. */
export const MERGED_POINTS = "merged_points";

export const complaintKey = ({ kind, id, type, key }: Omit<Complaint, "count">): string =>
  `${kind} ${id} ${type} ${key}`;

/** One row for each complaint, without text. Each component gets a row before any gets a second one. */
export function addComplaints(all: readonly Complaint[]): Complaint[] {
  const groups = Map.groupBy(all, (it) => complaintKey({ ...it, key: "" }));
  return [...groups.values()]
    .flatMap((group) => {
      const own = summed(group).toSorted((a, b) => (a.key < b.key ? 1 : -1));
      const limited = summed(own.map((it, at) => (at < COMPLAINT_LIMITS.keys ? it : { ...it, key: "" })));
      return limited.map((row, at) => ({ row, rank: row.key === "" ? 0 : at }));
    })
    .toSorted((a, b) => a.rank - b.rank)
    .slice(0, COMPLAINT_LIMITS.rows)
    .map(({ row }) => row);
}

function summed(group: readonly Complaint[]): Complaint[] {
  const sums = new Map<string, Complaint>();
  for (const { kind, id, type, key, count } of group)
    sums.set(key, { kind, id, type, key, count: count + (sums.get(key)?.count ?? 0) });
  return [...sums.values()];
}
