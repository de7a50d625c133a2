/**
 * Decides whether a rollback moves a host, and where to. The preview, the start of a rollback, and hosts that are added
 * to it later all use this decision.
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
  /** The host came from another fleet. */
  hasMoved: boolean;
};
export type ReturnFacts = HostHistory &
  Omit<RollbackHost, "before" | "isUndone"> &
  Pick<HostPast, "baseline"> & {
    /** The host has registered again under another UID. */
    isReplaced: boolean;
    /** The server first saw the host after the rollout was planned. */
    isNew: boolean;
    /** A commit moved the host into the fleet, so it never ran the fleet's earlier state. */
    isNewcomer: boolean;
  };

/** Returns undefined if the rollback does not change the host. */
export function decideReturn(change: UndoneChange, host: ReturnFacts): HostReturn | undefined {
  if (host.isReplaced) return undefined;
  const { hasSpread, versions, isIn } = change;
  const { runs } = host;
  // A host that joined the fleet because its own attributes changed is rolled back like one that caught up.
  const hasBrought = (part: keyof WantedState): boolean => !host.isNewcomer && movedInWith(host, part);
  const caughtUp = [
    ...(hasSpread ? [...host.caughtUp, ...(hasBrought("version") ? versions : [])] : []),
    ...(hasBrought("config") && isIn(runs) ? [runs.config ?? ""] : []),
  ];
  const past = { ...host, hasSpread, caughtUp, joinedWith: host.isNew ? versions : [], keepsChange: () => isIn(runs) };
  return planReturn({ ...host, ...undoneOn(past) });
}

/**
 * Whether the host brought this part from another fleet: neither a rollout nor the catch-up has changed it or planned
 * to.
 */
export const movedInWith = ({ isMember, hasMoved, targets, caughtUp }: HostHistory, part: keyof WantedState): boolean =>
  isMember &&
  hasMoved &&
  caughtUp.length === 0 &&
  targets.every(({ to, wasChanged }) => to[part] === null && !wasChanged);

/**
 * A member that got the same change from another fleet's unfinished rollout is not a target, but is rolled back like
 * one.
 */
export function withBroughtChange<H extends HostHistory>(change: UndoneChange, host: H, origin: Origin | undefined): H {
  if (origin?.wasChanged !== true) return host;
  const brought = (value: string | null): string | null => origin.brought.find((one) => one === value) ?? null;
  const to = { version: brought(host.runs.version), config: brought(host.runs.config) };
  if (!change.versions.includes(to.version ?? "") && !change.isIn(to)) return host;
  const flags = { isOwn: false, isNewcomer: true, wasChanged: true, wasOffered: true, hasReturned: false };
  return { ...host, targets: [{ ...flags, from: host.runs, to, back: origin }] };
}
