/**
 * Configuration handover: when a target changes version and configuration, the package offer carries the configuration and
 * the updater replaces both together (docs/adr/0020). Such a target is "paired".
 */
import { BRAND } from "../../brand.ts";
import type { CarrierKind } from "../../executor/executors.ts";
import type { Goal, TargetChange } from "./attempt-facts.ts";
import { hasFeature } from "../../updater/features.ts";

/** `features`: the value of the updater's attribute; updaters of 0.1.0 send none. */
export const acceptsHandover = (features: unknown): boolean => hasFeature(features, BRAND.features.configHandover);

/** Whether the host reaches `goal` in one step. Other executors install only the binary. */
export const isPaired = (goal: Goal, features: unknown, carrier: CarrierKind): boolean =>
  goal.version !== null && goal.config !== null && carrier === "updater" && acceptsHandover(features);

/**
 * Whether the host moved to another pair after a target that changes only one half was planned: an aborted rollout lets a
 * handover finish. Offering that half now would mix two pairs.
 */
export function isStaleHalf(target: TargetChange, host: { version: string; config: string | null }): boolean {
  if ((target.toVersion === null) === (target.toConfig === null) || target.fromConfig === null) return false;
  const hasMoved = host.version !== target.fromVersion && host.config !== target.fromConfig;
  return hasMoved && (target.toVersion === null ? host.config !== target.toConfig : host.version !== target.toVersion);
}
