/** A freeze stops new forward offers. An operator sets one, or a policy schedules it. */
import { instantText } from "../explain/explain-time.ts";

export type Freeze = {
  id: string;
  /** Null if the freeze applies to every fleet. */
  fleet: string | null;
  reason: string;
  /** The operator who set the freeze. Null for a policy's freeze period. */
  by: string | null;
  policy: string | null;
  /** Git no longer has the period, but the commit that removed it also changed the fleet. */
  isKept?: boolean;
  startsMs: number;
  /** Null if the freeze lasts until an operator lifts it. */
  endsMs: number | null;
};
/** The freezes that stop a fleet now, never empty. `endsMs` is null if an operator must lift one of them. */
export type Frozen = { freezes: readonly Freeze[]; endsMs: number | null };

/** A manual freeze ignores its start time, so that it also applies on a replica whose clock is behind. */
export const isActive = ({ policy, startsMs, endsMs }: Freeze, nowMs: number): boolean =>
  (policy === null || startsMs <= nowMs) && (endsMs === null || nowMs < endsMs);

export const frozenAt = (all: readonly Freeze[], fleet: string, nowMs: number): Frozen | null =>
  frozenBy(
    all.filter((freeze) => freeze.fleet === null || freeze.fleet === fleet),
    nowMs,
  );

/** Null when none is active. The end includes scheduled periods that follow without a gap. */
export function frozenBy(own: readonly Freeze[], nowMs: number): Frozen | null {
  const freezes = own.filter((freeze) => isActive(freeze, nowMs));
  return freezes.length === 0 ? null : { freezes, endsMs: firstFreeMoment(own, nowMs) };
}

function firstFreeMoment(freezes: readonly Freeze[], fromMs: number): number | null {
  const active = freezes.find((freeze) => isActive(freeze, fromMs));
  if (active === undefined) return fromMs;
  return active.endsMs === null ? null : firstFreeMoment(freezes, active.endsMs);
}

/** For example `all fleets are frozen by ada until 2027-01-04 08:00:00 UTC: incident 42`. */
export function freezeText({ fleet, by, policy, endsMs, reason }: Omit<Freeze, "id" | "startsMs">): string {
  const scope = fleet === null ? "all fleets are" : `fleet ${fleet} is`;
  const until = endsMs === null ? "" : ` until ${instantText(endsMs)}`;
  return `${scope} frozen by ${by ?? `policy ${policy ?? ""}`}${until}: ${reason}`;
}

export const frozenText = ({ freezes }: Pick<Frozen, "freezes">): string => freezes.map(freezeText).join("; ");

/** What an operator must do to end this freeze. */
export function liftText({ fleet, policy, isKept }: Pick<Freeze, "fleet" | "policy" | "isKept">): string {
  if (isKept === true) return `commit any edit of RolloutPolicy ${policy ?? ""} on its own, such as a new description`;
  if (policy !== null) return `remove the period from spec.freezes of RolloutPolicy ${policy} in Git`;
  return `run myrctl unfreeze${fleet === null ? "" : ` --fleet ${fleet}`}`;
}

/** What an operator must do to end all of these freezes. */
export const liftAllText = ({ freezes }: Pick<Frozen, "freezes">): string =>
  Array.from(new Set(freezes.map(liftText))).join(", and ");

/** What a frozen rollout waits for. */
export const thawText = (frozen: Frozen): string =>
  frozen.endsMs === null
    ? `an operator lifts the freeze (${liftAllText(frozen)})`
    : `the freeze ends (to end it earlier, ${liftAllText(frozen)})`;
