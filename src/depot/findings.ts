/**
 * The latest corrupt and repaired copies on this depot. `life` identifies the process, so that a reader can tell when
 * the count has started over.
 */
import { randomUUID } from "node:crypto";
import type { Finding, FindingKind, FindingsMark } from "../domain/depot/node-status.ts";

export type Findings = {
  note(kind: FindingKind, sha256: string, disk: string): void;
  /**
   * The current position. It is sent with each listing, so that the server fetches findings only when there are new
   * ones.
   */
  mark(): FindingsMark;
  /** Oldest first. */
  recent(): Finding[];
};

const KEPT = 100;

export function createFindings(nowMs: () => number): Findings {
  const life = randomUUID();
  const kept: Finding[] = [];
  let count = 0;
  return {
    note: (kind, sha256, disk) => {
      count++;
      kept.push({ n: count, at: new Date(nowMs()).toISOString(), kind, sha256, disk });
      if (kept.length > KEPT) kept.shift();
    },
    mark: () => ({ life, count }),
    recent: () => [...kept],
  };
}
