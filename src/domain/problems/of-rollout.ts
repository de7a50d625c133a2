/** A rollout that waits for a user is one problem, however many holds its cause has set. */
import { causeOfError } from "../data-flow/describe/error-causes.ts";
import { reasonOf } from "../data-flow/describe/findings.ts";
import { isServiceLoss, lostShare } from "../data-flow/finding.ts";
import { isStop } from "../data-flow/gate/flow-check.ts";
import { describeNoReturn } from "../data-flow/gate/unanswered.ts";
import type { Signs } from "../explain/advise-controls.ts";
import { describeHarm, printableName } from "../explain/describe-headline.ts";
import { instantText } from "../explain/explain-time.ts";
import { plural } from "../plural.ts";
import { describeHolds } from "../rollout/blockers.ts";
import { asksToConfirm, heldBy, pauseOf, withoutHold, type Holds } from "../rollout/holds.ts";
import { isFinalState } from "../rollout/phases.ts";
import { extentText } from "./of-hosts.ts";
import { BARE, splitReason, type Problem } from "./problem.ts";
import { isOfProcessor, signsOf, type StoppedRollout, type TroubledHost } from "./stopped-rollout.ts";
import { isFailureClass, type FailureClass } from "../brand.ts";
import type { CauseGroup } from "../explain/explain-groups.ts";
import { actionOf } from "./rollout-action.ts";

type Cause = Pick<Problem, "headline" | "evidence"> & Partial<Problem>;

export function problemOfRollout(it: StoppedRollout): Problem {
  const [{ fleet, n, sinceMs, control: view }, signs] = [it, signsOf(it)];
  const isRoutine = heldBy(view.holds).every(
    (hold) =>
      hold === "promotion" ||
      hold === "approval_timeout" ||
      (hold === "operator" && pauseOf(view.holds)?.kind === "operator"),
  );
  const hasEnded = isFinalState(view.state);
  return {
    ...BARE,
    id: `rollout ${fleet}/${n}`,
    kind: hasEnded ? "held" : view.state === "paused" ? "rollout_paused" : "approval",
    severity: (
      hasEnded ? it.isDecided && !signs.hasUnconfirmed && it.notRolledBack === 0 && !view.failedReturns : isRoutine
    )
      ? "waiting"
      : "error",
    subject: `${fleet}/${n}`,
    fleets: [fleet],
    rollout: { fleet, n },
    sinceMs,
    action: actionOf(it, signs),
    page: `/rollouts/${fleet}/${n}`,
    ...causeOf(it, signs),
  };
}

function causeOf(it: StoppedRollout, signs: Signs): Cause {
  const { state, holds, waiting, ending } = it.control;
  if (state === "waiting_approval")
    return {
      headline: `Wave ${waiting?.name ?? ""} needs ${waiting?.approval === "two_person" ? "the approval of two people" : "approval"}`,
      evidence: [
        ...(it.isUngated ? ["the policy has no data flow gate, so nothing stops a loss on the next hosts"] : []),
        ...(it.vanished === undefined ? [] : [`${it.vanished}; a changed host may be dropping them`]),
      ],
    };
  if (isFinalState(state)) return ofEnded(it, signs);
  const { threshold, data_flow: flow, no_evidence: lack, ...others } = holds;
  const gate = ending === "rollback" ? undefined : (threshold ?? flow ?? lack);
  if (gate === undefined) return ending === null ? ofOtherHolds(holds) : splitReason(it.reason);
  // Tolerated failures are not the cause of a hold for something else.
  const isOfHosts =
    gate !== flow || !(asksToConfirm(flow.flow) || flow.flow === "untested" || flow.flow === "no_evidence");
  const cause = isOfHosts ? ofHosts(it, signs, gate.reason, gate !== flow) : splitReason(gate.reason);
  const extent = it.control.updated === 0 && it.n > 0 ? "no host has the change" : "";
  return { extent, ...cause, evidence: [...cause.evidence, describeHolds(others)].filter(Boolean) };
}

function ofEnded(it: StoppedRollout, signs: Signs): Cause {
  const [ended, { endedBy, notRolledBack }] = [it.control.state.replace("_", " "), it];
  if (notRolledBack > 0) {
    const evidence = it.groups.flatMap(({ kind, says }) => (kind === "way_back_refused" ? says : []));
    return { headline: `The rollback did not restore ${plural(notRolledBack, "host")}`, evidence };
  }
  if (it.isDecided && !signs.hasUnconfirmed)
    return { headline: `Git still specifies the change that was ${ended}`, evidence: [it.reason] };
  const cause = ofHosts(it, signs, endedBy?.reason ?? it.reason, true);
  return endedBy === null ? cause : { ...cause, evidence: [...cause.evidence, `the rollout was ${ended}`] };
}

/** The hold that decides the action comes first. */
function ofOtherHolds(holds: Holds): Cause {
  const first = (["revoked", "analysis", "earlier_stop"] as const).find((it) => holds[it] !== undefined);
  if (first === undefined) return splitReason(describeHolds(holds));
  const { headline, evidence } =
    first === "earlier_stop"
      ? { headline: "The rollout includes a change that was stopped earlier", evidence: [holds[first]?.reason ?? ""] }
      : splitReason(describeHolds({ [first]: holds[first] }));
  return { headline, evidence: [...evidence, describeHolds(withoutHold(holds, first))].filter(Boolean) };
}

const FAILURES: Partial<Record<FailureClass, string>> = {
  download: "could not download the release",
  verification: "could not verify the release",
  policy_refused: "refused the update by a local policy",
  preflight: "could not run the new version",
  disk_full: "had no disk space for the update",
  timeout: "did not finish the update in time",
  unresolved_reference: "lacked a variable or file that the configuration needs",
};

/** For a reason that only counts the hosts. */
function headlineOfGroup({ kind, cause, count, hosts }: CauseGroup): string {
  const harm = isFailureClass(cause)
    ? (FAILURES[cause] ?? describeHarm({ failureClass: cause, harm: null }))
    : undefined;
  const who = count === 1 ? `Host ${printableName(hosts[0] ?? "")}` : plural(count, "host");
  return `${who} ${harm ?? `${kind === "failed" ? "failed to update" : "cannot be updated"} (${cause})`}`;
}

function ofHosts(it: StoppedRollout, signs: Signs, reason: string, isFailure: boolean): Cause {
  const { hosts, groups, total } = it;
  const [first] = hosts;
  const failures = groups.filter(({ kind }) => isFailure && kind !== "takes_no_part").slice(0, 2);
  const causes = failures.flatMap(({ says, cause }) => (says === cause ? [] : says));
  if (first !== undefined && signs.isUnreachable) {
    const [who, is] = hosts.length === 1 ? [`Host ${printableName(first.hostName)}`, "is"] : ["Hosts", "are"];
    return {
      // A host may have reported its failure long before it went offline.
      headline: it.failures > 0 ? `${who} failed to update and ${is} offline` : `${who} went offline after the update`,
      evidence: it.failures > 0 ? causes : [],
      ...extentOf(hosts, total),
      sinceMs: Math.min(...hosts.map((one) => one.offlineMs ?? Infinity)),
    };
  }
  // The reason has the headline of the host that set the hold.
  const checked =
    hosts.find(({ check }) => check !== null && reason.includes(check.headline ?? check.says)) ??
    (signs.hasUnconfirmed || !isFailure ? first : undefined);
  if (checked?.check)
    return {
      ...ofCheck(checked.check, checked, it),
      ...extentOf(
        hosts.filter(({ state }) => state !== null),
        total,
      ),
    };
  const { headline, evidence } = splitReason(reason);
  const { threshold, no_evidence: lack } = it.control.holds;
  const isCount = threshold === undefined ? lack?.lacks === "update" : threshold.namesCause !== true;
  return {
    headline:
      failures[0] && (isCount || (isFinalState(it.control.state) && failures[0].cause in FAILURES))
        ? headlineOfGroup(failures[0])
        : headline,
    evidence: failures.length > 0 ? causes : evidence,
    ...(first && extentOf(hosts, total)),
  };
}

function extentOf(hosts: readonly TroubledHost[], total: number): Pick<Problem, "hosts" | "extent"> {
  const reverted = hosts.filter((it) => it.isReverted).length;
  const outcome = reverted === 0 ? "" : reverted === hosts.length ? ", reverted" : `, ${reverted} reverted`;
  return { hosts: [...hosts], extent: extentText(hosts.length, total) + outcome };
}

function returnText({ noReturn, returnsMs }: NonNullable<TroubledHost["check"]>): string {
  if (noReturn !== undefined) return `; ${describeNoReturn(noReturn)}`;
  return returnsMs ? `; it is reverted at ${instantText(returnsMs)} unless you resume or abort first` : "";
}

function ofCheck(
  check: NonNullable<TroubledHost["check"]>,
  host: TroubledHost,
  { hosts, control: view }: StoppedRollout,
): Cause {
  const stops = check.findings?.filter(isStop) ?? [];
  const losses = stops.filter(
    ({ result, rule, caveat, details }) =>
      (result === "lost" && caveat !== "moved" && details?.because !== "is_back") ||
      result === "delayed" ||
      rule === "next_fleet_fails",
  );
  const keeps = hosts.some((it) => it.state !== null && !it.isReverted);
  // The gate's check of an ended rollout is no longer updated.
  const isLive = keeps && !isFinalState(view.state);
  const error = isOfProcessor(check)
    ? stops.find(({ site }) => site.kind === "processor")?.details?.error
    : (check.error ??
      check.findings?.find((it) => causeOfError(it.site, it.details?.error) !== undefined)?.details?.error);
  const isHeld = view.holds.data_flow !== undefined && view.ending === null && !isFinalState(view.state);
  const returns = isHeld ? returnText(check) : "";
  const evidence = [
    // The check of a host that was returned for a complaint has the logged text only in its findings.
    error ?? (check.cause === "unanswered" && stops.find((it) => it.details?.error !== undefined)?.details?.error),
    !keeps && "this was measured before the revert",
    host.isReverted &&
      check.strands !== undefined &&
      `the revert left data unsent on the host's disk; a fix that keeps exporter ${check.strands} and its storage sends it`,
    stops[0]?.details?.because === "is_back" && "it is delivered again, but only by hosts without the change",
    keeps && stops[0] && reasonOf(stops[0]).replace(/^; |^ \((.*)\)$/, "$1"),
    !host.isReverted && host.state !== "backend" && `${printableName(host.hostName)} still has the change${returns}`,
  ];
  return {
    headline: check.headline ?? check.says,
    evidence: evidence.filter((it) => typeof it === "string").filter(Boolean),
    share: Math.max(0, ...losses.map((it) => (isServiceLoss(it) ? 0.5 : it.isTotal ? 1 : lostShare(it)))),
    ...(isLive && losses.length > 0 && { severity: "critical" }),
    ...(stops.length > 0 && { sinceMs: Math.min(...stops.map((it) => it.details?.beganMs ?? it.sinceMs)) }),
  };
}
