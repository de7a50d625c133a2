/**
 * A commit to a fleet without hosts needs no rollout, but no host has tested it either. The last known good state
 * stays, new hosts get that, and the first one that runs it starts the commit's rollout.
 */
import { targetOf, type PlanHost, type WantedState } from "./plan-target.ts";

export type ProofFacts = {
  hosts: readonly PlanHost[];
  /** The last known good state of a host; null without one. */
  proven: ((uid: string, returnsTo?: string | null) => WantedState | null) | null;
  /** False if no host is known to have run the last known good configuration. */
  hasProvenRun?: boolean;
  /** The desired state changed while no host could test it. */
  hasUnprovenChange?: boolean;
};

const isConfigured = ({ is, openIn }: PlanHost): boolean => is.hasConfig && openIn !== "catch_up";

/**
 * Whether the fleet has a last known good state to keep, and no host yet that could test another. False if no host can
 * run that state, because the hosts would wait forever.
 */
export const lacksWitness = ({ hosts, proven, hasProvenRun = true }: ProofFacts): boolean =>
  proven !== null &&
  hasProvenRun &&
  !hosts.some(isConfigured) &&
  (hosts.length === 0 || hosts.some(({ isUnfit }) => isUnfit !== true));

export function wantsUnproven({ proven }: ProofFacts, { uid, want }: PlanHost, part?: "config"): boolean {
  const good = proven?.(uid) ?? null;
  if (good?.config == null) return false;
  return (
    good.config !== want.config ||
    (part === undefined && good.version !== null && (want.version ?? good.version) !== good.version)
  );
}

/** Whether a host runs the last known good state now, so that the untested change can be rolled out to it. */
export const canProveNow = (facts: ProofFacts): boolean =>
  facts.hasUnprovenChange === true &&
  facts.hosts.some(
    (host) => isConfigured(host) && targetOf(host, host.want) !== undefined && wantsUnproven(facts, host),
  );
