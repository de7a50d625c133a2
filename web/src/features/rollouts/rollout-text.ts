/** Labels and sentences about a rollout as a whole. */
import type { Rollout, RolloutSummary } from "../../api/api-types.ts";
import { isFinal, number, plural } from "../../format/counts.ts";
import { labelOf } from "../../format/labels.ts";

type Shown = { state: string; label: string };

/** The state and label for a rollout's `Badge`, taking its substate into account. */
export function displayState({
  state,
  substate,
  waitsFor,
}: Pick<RolloutSummary, "state" | "substate"> & Partial<Pick<RolloutSummary, "waitsFor">>): Shown {
  if (substate === "waiting_for_promotion")
    return { state: waitsFor === "person" ? "waiting_approval" : "baking", label: "Waiting for promotion" };
  if (substate === "idle") return { state: "pending", label: "Idle" };
  if (substate === "rollback_incomplete") return { state: "failed", label: "Rollback incomplete" };
  return { state, label: labelOf(state) };
}

/** For example "Wave 2 of 3: quarter". Null unless the rollout is moving forward through waves. */
export function waveText(it: RolloutSummary): string | null {
  if (it.wave === null || it.kind === "catch_up" || it.ending === "rollback" || isFinal(it)) return null;
  return `Wave ${it.wave + 1} of ${it.waveCount}${it.waveName === null ? "" : `: ${it.waveName}`}`;
}

/** The reason to show beside the state's label, the wave and the progress. Empty if it adds nothing to them. */
export function reasonText(
  it: Pick<RolloutSummary, "reason" | "isReasonPlain" | "holds" | "state" | "ending" | "counts" | "total">,
): string {
  const { promotion, ...others } = it.holds;
  if (promotion !== undefined && Object.keys(others).length === 0 && it.ending === null) return promotion.reason;
  const hasAllSucceeded = it.state === "succeeded" && it.total > 0 && it.counts.succeeded === it.total;
  return it.isReasonPlain === true || hasAllSucceeded ? "" : it.reason;
}

export const HOLD_LABELS: Record<keyof Rollout["holds"], string> = {
  operator: "Pause",
  threshold: "Failure threshold exceeded",
  approval_timeout: "Approval timed out",
  revoked: "Release revoked",
  no_evidence: "Missing evidence from updated hosts",
  earlier_stop: "Includes a stopped change",
  data_flow: "Data flow not confirmed",
  analysis: "Analysis has not passed",
  promotion: "Waiting for promotion",
};

/** The server uses one code for a missing archive and for a missing earlier configuration. */
export function noRollbackText({ version, ending }: Rollout, { code, count }: Rollout["noWayBack"][number]): string {
  // In a rollback, that code can also mean a refused downgrade, so name no cause.
  if (ending === "rollback") return `${plural(count, "host")} could not be rolled back. Each host's page says why.`;
  const missing = `no ${version === null ? "" : "signed archive of the previous version, or no "}earlier configuration`;
  return `${plural(count, "host")} cannot be rolled back by the server: ${code === "no_way_back" ? `it has ${missing}` : labelOf(code)}.`;
}

export const hasAnalysis = ({ waves }: Rollout): boolean =>
  waves.some(({ analysis = [] }) => analysis.some(({ state }) => state !== "pending"));

/** Warnings for an approver: problems so far, and anything that would delay the approved wave. */
export function approvalWarnings(rollout: Rollout): string[] {
  const { failures, regressed, updatedOffline = 0, holds, freezes, window, waves } = rollout;
  const wave = waves.find(({ state }) => state === "waiting_approval");
  return [
    rollout.delivery?.verdict === "losing" && "Updated hosts are losing data.",
    ...(rollout.warnings ?? []).map((text) => `${text}.`),
    ...(rollout.forecasts ?? []).flatMap(({ lostServices, signal, exporter }) =>
      lostServices === undefined
        ? []
        : `As declared, ${exporter} gets no more ${signal} of ${lostServices.join(", ")}.`,
    ),
    failures > regressed && `${plural(failures - regressed, "host")} failed to update.`,
    regressed > 0 && `${plural(regressed, "updated host")} became unhealthy.`,
    updatedOffline > 0 && `${plural(updatedOffline, "updated host")} went offline.`,
    ...rollout.noWayBack.map((group) => noRollbackText(rollout, group)),
    wave?.approval === "two_person" && `This wave needs two approvals and has ${number(wave.approvals.length)}.`,
    Object.keys(holds).length > 0 && "The rollout is paused. The wave starts only when the rollout resumes.",
    freezes.length > 0 && "A freeze is active. Hosts are updated only after it ends.",
    window?.open === false && `Hosts wait for the maintenance window: ${window.says}.`,
  ].filter((text) => text !== false);
}
