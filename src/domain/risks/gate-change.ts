/** A gate that a revision removes or relaxes, and the comparisons that most gates share. */
import { lengthText } from "../explain/explain-time.ts";
import type { Share } from "../gitops/share.ts";

/** `gate` is the field's name in Git. `changed`: the two settings cannot be ranked, so a reviewer must decide. */
export type GateChange = { gate: string; change: "removed" | "weakened" | "changed"; message: string };

export const removed = (gate: string, what = gate): GateChange[] => [
  { gate, change: "removed", message: `${what} is removed` },
];
export const weakened = (gate: string, message: string): GateChange[] => [{ gate, change: "weakened", message }];
export const changed = (gate: string, message: string): GateChange[] => [{ gate, change: "changed", message }];

export function ifShorter(gate: string, wasMs: number, isMs: number, what = gate): GateChange[] {
  if (isMs >= wasMs) return [];
  if (isMs === 0) return removed(gate, `${what} (${lengthText(wasMs)})`);
  return weakened(gate, `${what} falls from ${lengthText(wasMs)} to ${lengthText(isMs)}`);
}

/** `order` lists the values from the least to the most strict. */
export const ifLaxer = <T extends string | boolean>(gate: string, was: T, is: T, order: readonly T[]): GateChange[] =>
  order.indexOf(is) < order.indexOf(was) ? weakened(gate, `${gate} changes from ${was} to ${is}`) : [];

const shareText = (share: Share): string => ("count" in share ? String(share.count) : `${share.percent}%`);
const amountOf = (share: Share): number => ("count" in share ? share.count : share.percent);

/** Null means no limit. A count and a percentage are compared by the numbers of hosts that `resolve` gives for them. */
export function ifHigher(
  gate: string,
  was: Share | null,
  is: Share | null,
  resolve: (share: Share) => number[],
  what = gate,
): GateChange[] {
  if (was === null) return [];
  if (is === null) return removed(gate, `${what} (${shareText(was)})`);
  const isHigher =
    "count" in was === "count" in is || amountOf(was) === 0
      ? amountOf(is) > amountOf(was)
      : resolve(is).some((hosts, at) => hosts > (resolve(was)[at] ?? 0));
  return isHigher ? weakened(gate, `${what} rises from ${shareText(was)} to ${shareText(is)}`) : [];
}
