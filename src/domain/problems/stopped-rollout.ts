/** What is known about a rollout that waits for a user, and what that says for or against its change. */
import { isServiceLoss } from "../data-flow/finding.ts";
import { isStop, type FlowCheck, type FlowState } from "../data-flow/gate/flow-check.ts";
import type { Signs } from "../explain/advise-controls.ts";
import { needsFix, type CauseGroup } from "../explain/explain-groups.ts";
import type { ControlView } from "../rollout/check-control.ts";
import type { Host, RolloutRef } from "./problem.ts";

/** A host that has failed, has a result of the gate, or has become unwell since its update. */
export type TroubledHost = Host & {
  isReverted: boolean;
  /** Since when neither its collector nor its updater is connected. */
  offlineMs: number | null;
  state: FlowState | null;
  /** Set for the first few hosts. `next`: the hosts of other fleets that the check watches. */
  check:
    | (Pick<FlowCheck, "says" | "headline" | "error" | "findings" | "cause" | "returnsMs" | "noReturn" | "strands"> & {
        next: string[];
      })
    | null;
};

export type StoppedRollout = RolloutRef &
  Pick<Signs, "failures" | "hasFailedCheck" | "lacksLeader" | "flow"> & {
    reason: string;
    sinceMs: number;
    total: number;
    isUngated?: boolean;
    /** See `FlowCheck`. */
    vanished?: string | undefined;
    /** A user has ended it. */
    isDecided: boolean;
    endedBy: { reason: string } | null;
    notRolledBack: number;
    /** The fleet that it follows, if it waits for nothing else. */
    awaitedLeader: string | undefined;
    control: ControlView;
    groups: readonly CauseGroup[];
    /** The updated hosts that give no evidence, because an exporter was failing before the change. */
    failedBefore?: readonly string[];
    /** Worst first. */
    hosts: readonly TroubledHost[];
  };

export const awaitsOutage = ({ control, failedBefore = [] }: StoppedRollout): boolean =>
  control.holds.data_flow?.flow === "outage" || failedBefore.length > 0;

/** The check is headlined with a processor's drop. An exporter that fails too is then a second cause. */
export function isOfProcessor({ findings = [] }: NonNullable<TroubledHost["check"]>): boolean {
  const first = findings.find((it) => isStop(it) && !isServiceLoss(it));
  return first?.rule === "processor_drops" || (first?.rule === "output_fell" && first.details?.processor !== undefined);
}

/** These failures leave the collector as it was. */
const HARMLESS = [
  "download",
  "verification",
  "policy_refused",
  "preflight",
  "disk_full",
  "incompatible",
  "unresolved_reference",
];

/** A rollback neither brings back senders that have moved, nor makes an exporter's counters prove more. */
function speaksAgainst({ state, check, offlineMs }: TroubledHost): boolean {
  if (state !== "unconfirmed" || check === null || offlineMs !== null) return false;
  const stops = check.findings?.filter(isStop);
  const others = stops?.filter((it) => it.details?.because !== "senders_left");
  // The senders that have stayed can have larger items, or smaller batches.
  const hasLeft = others?.length !== stops?.length;
  return others?.some((it) => it.rule !== "blind_exporter" && !(hasLeft && it.result === "grown")) ?? true;
}

export function signsOf({
  failures,
  hasFailedCheck,
  lacksLeader,
  groups,
  hosts,
  control,
  flow,
}: StoppedRollout): Signs {
  const failed = groups.filter(({ kind }) => kind === "failed");
  const hasLoss = hosts.some(({ state }) => state === "regressed");
  const isOffline = hosts.length > 0 && hosts.every((it) => it.offlineMs !== null && !it.isReverted);
  return {
    failures,
    hasFailedCheck,
    lacksLeader,
    hasLoss,
    flow,
    isBackendDown: hosts.some(({ state }) => state === "backend"),
    hasUnconfirmed: hosts.some(speaksAgainst),
    strands: hosts.find((it) => !it.isReverted && it.check?.strands !== undefined)?.check?.strands,
    needsFix: needsFix(groups),
    isUnharmed: failed.length > 0 && failed.every(({ cause }) => HARMLESS.includes(cause)),
    // If a change takes several hosts down, a rollback can still save the others.
    isUnreachable: isOffline && !hasLoss && (hosts.length === 1 || hosts.length >= control.updated),
  };
}
