/** Whether a collector runs a configuration, by its reported status or else by its effective configuration. */
import { UNANSWERED_MS } from "../../agents/config-state.ts";
import { CONFIG_STATUS, type CollectorFacts } from "./attempt-facts.ts";

/** `waitedMs` is how long the server has waited for a response to the offer. */
export function hasConfig(collector: CollectorFacts, hash: string, waitedMs: number): boolean {
  if (collector.configHash === hash && collector.configStatus !== CONFIG_STATUS.unset)
    return collector.configStatus === CONFIG_STATUS.applied;
  if (collector.failedConfig?.hash === hash) return false;
  // Older supervisors are silent when equal content comes under a new hash.
  return waitedMs >= UNANSWERED_MS && collector.effectiveOf === hash;
}
