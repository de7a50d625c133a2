/**
 * Decides whether a rollback moves a host, and where to. The preview, the start of a rollback, and the hosts that it
 * takes up later all get their answer here.
 */
import { planReturn, undoneOn, type HostPast, type HostReturn, type RollbackHost } from "./plan-rollback.ts";
import type { Origin, WantedState } from "./plan/plan-target.ts";

/** The rolled-back rollout and the later ones, which are undone with it. */
export type UndoneChange = Pick<HostPast, "hasSpread"> & {
  versions: readonly string[];
  /** Whether a configuration has all settings of the rollout. Another fleet may have rendered them into other bytes. */
  isIn: (state: WantedState) => boolean;
};
export type HostHistory = Pick<HostPast, "isMember" | "targets" | "caughtUp" | "runs"> & {
  /** It came from another fleet. */
  hasMoved: boolean;
};
export type ReturnFacts = HostHistory &
  Omit<RollbackHost, "before" | "isUndone"> &
  Pick<HostPast, "baseline"> & {
    /** It has registered again under another UID. */
    isReplaced: boolean;
    /** The server first saw it after the rollout was planned. */
    isNew: boolean;
    /** A commit moved it in, so the fleet's earlier state was never its own. */
    isNewcomer: boolean;
  };

/** Undefined: the host stays as it is. */
export function decideReturn(change: UndoneChange, host: ReturnFacts): HostReturn | undefined {
  if (host.isReplaced) return undefined;
  const { hasSpread, versions, isIn } = change;
  const { runs } = host;
  // A host that its own attributes moved in returns like one that caught up.
  const hasBrought = (part: keyof WantedState): boolean => !host.isNewcomer && movedInWith(host, part);
  const caughtUp = [
    ...(hasSpread ? [...host.caughtUp, ...(hasBrought("version") ? versions : [])] : []),
    ...(hasBrought("config") && isIn(runs) ? [runs.config ?? ""] : []),
  ];
  const past = { ...host, hasSpread, caughtUp, joinedWith: host.isNew ? versions : [], keepsChange: () => isIn(runs) };
  return planReturn({ ...host, ...undoneOn(past) });
}

/** It came from another fleet, and nothing here has changed this part or was going to. */
export const movedInWith = ({ isMember, hasMoved, targets, caughtUp }: HostHistory, part: keyof WantedState): boolean =>
  isMember &&
  hasMoved &&
  caughtUp.length === 0 &&
  targets.every(({ to, wasChanged }) => to[part] === null && !wasChanged);

/** A member that got the same change from another fleet's unfinished rollout is no target, but returns like one. */
export function withBroughtChange<H extends HostHistory>(change: UndoneChange, host: H, origin: Origin | undefined): H {
  if (origin?.wasChanged !== true) return host;
  const brought = (value: string | null): string | null => origin.brought.find((one) => one === value) ?? null;
  const to = { version: brought(host.runs.version), config: brought(host.runs.config) };
  if (!change.versions.includes(to.version ?? "") && !change.isIn(to)) return host;
  const flags = { isOwn: false, isNewcomer: true, wasChanged: true, wasOffered: true, hasReturned: false };
  return { ...host, targets: [{ ...flags, from: host.runs, to, back: origin }] };
}
