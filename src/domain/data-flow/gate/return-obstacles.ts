/** What makes the return of a held host impossible, or worse than keeping the change. */
import { isBaseConfig } from "../../agents/base-config.ts";
import type { Ledger } from "../ledger.ts";
import { givesUpData, hasQueuedData } from "../queue.ts";
import type { FlowChange } from "./flow-change.ts";
import type { GateFinding, NoReturn } from "./flow-check.ts";

/** The host's part of the change. `wayBack` is the planner's verdict, and `fromConfig` a hash. */
export type ReturnTarget = Record<"changesVersion" | "changesConfig" | "isConnected", boolean> & {
  wayBack: string;
  fromConfig: string | null;
};

export function obstacleOnHost(it: ReturnTarget, isCatchUp: boolean): NoReturn | undefined {
  if (isCatchUp) return "catch_up";
  if (it.changesVersion && it.wayBack !== "yes") return "no_version";
  // The base configuration delivers nothing.
  if (it.changesConfig && (it.fromConfig === null || isBaseConfig(it.fromConfig))) return "no_config";
  // A revert would time out.
  return it.isConnected ? undefined : "offline";
}

/**
 * Whether a return would discard or abandon data that waits for a slow or absent backend. An exporter that gives up data
 * loses its queue anyway, except in an outage, which no return ends.
 */
export function wouldLoseQueue(findings: readonly GateFinding[], change: FlowChange, ledger: Ledger): boolean {
  return (ledger.samples.at(-1)?.exporters ?? []).some((it) => {
    const own = findings.filter(
      ({ site }) => site.kind === "exporter" && site.signal === it.signal && site.id === it.id,
    );
    const pair = change.outputs.find(({ signal, after }) => signal === it.signal && after?.id === it.id);
    const isAbandoned =
      change.abandonedByReturn?.some(({ signal, id }) => signal === it.signal && id === it.id) === true;
    if (!hasQueuedData(it) || (pair?.after?.isPersistent === true && !isAbandoned)) return false;
    if (own.some(({ action }) => action === "outage")) return true;
    // If the change has redirected the exporter, a queue in memory may never drain.
    const mayDrain = isAbandoned || pair?.isChanged !== true;
    return mayDrain && !givesUpData(it) && own.some(({ result }) => result === "delayed");
  });
}
