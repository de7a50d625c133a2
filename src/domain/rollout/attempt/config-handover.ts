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
 * Whether a target that changes only the version or only the configuration is stale, because both have changed on the
 * host since it was planned. That happens when a handover finishes after its rollout was aborted. The offer would then
 * combine a version and a configuration that do not belong together.
 */
export function isStaleHalf(target: TargetChange, host: { version: string; config: string | null }): boolean {
  if ((target.toVersion === null) === (target.toConfig === null) || target.fromConfig === null) return false;
  const hasMoved = host.version !== target.fromVersion && host.config !== target.fromConfig;
  return hasMoved && (target.toVersion === null ? host.config !== target.toConfig : host.version !== target.toVersion);
}
