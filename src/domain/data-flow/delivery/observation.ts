/** A rollout without the gate is observed with the gate's rules. The result changes advice, and never holds or reverts. */
import { dataFlow } from "../../gitops/kinds/data-flow.ts";
import { isServiceLoss, isTrouble } from "../finding.ts";
import { checkHost, type Checked, type HostFacts } from "../gate/check-host.ts";
import { isStop, isUndecided, type FlowCheck, type GateFinding } from "../gate/flow-check.ts";
import { freezeFlowPolicy } from "../gate/flow-policy.ts";
import { isError } from "../rules/table.ts";
import type { FlowChange } from "../gate/flow-change.ts";

export const OBSERVATION = {
  policy: freezeFlowPolicy(dataFlow.parse({})),
  hostsPerWave: 10,
  comparisonHosts: 3,
  /** No such policy can declare a loss as intended. So after a success, a loss becomes a warning. Only a mild one expires. */
  urgentMs: 3_600_000,
  listedMs: 24 * 3_600_000,
} as const;

/** `open`: no result yet. `harmful`: the gate would stop the change. `tolerated`: likewise, but it may well be intended. */
export type Verdict = "open" | "harmful" | "tolerated";

/** Without a gate, a link that is only presumed blames no change. */
const isHarm = (it: GateFinding): boolean =>
  isStop(it) &&
  it.details?.because !== "senders_left" &&
  it.details?.isAssumed !== true &&
  (isTrouble(it) ? it.result !== "grown" : it.rule === "silent");

/** No rollback repairs the backend of an exporter whose path is as it was. */
const isOfBackend = ({ rule, site }: GateFinding, { isComplete, outputs }: FlowChange): boolean =>
  site.kind === "exporter" &&
  isError(rule) &&
  isComplete === true &&
  outputs.some((it) => it.signal === site.signal && it.after?.id === site.id && it.isTouched !== true);

/** Filters and removals are everyday changes. */
const isSevere = (it: GateFinding): boolean =>
  it.caveat !== "ordered" &&
  (isError(it.rule) || isServiceLoss(it) || it.rule === "port_closed" || (it.result === "lost" && it.isTotal === true));

function verdictOf(
  { state, findings = [] }: FlowCheck,
  change: FlowChange,
  succeededForMs: number | null,
): Verdict | null {
  const harms = state === "unconfirmed" ? findings.filter((it) => isHarm(it) && !isOfBackend(it, change)) : [];
  if (succeededForMs !== null && succeededForMs > OBSERVATION.listedMs && !harms.some(isSevere)) return null;
  if (harms.length === 0)
    return isUndecided(state) || findings.some(({ action }) => action === "suspect") ? "open" : null;
  if (succeededForMs === null) return "harmful";
  return harms.some(isSevere) && succeededForMs < OBSERVATION.urgentMs ? "harmful" : "tolerated";
}

/** A hold lasts until its finding recovers, whereas one unclear window ends a revert. */
const asHeld = ({ findings = [], ...check }: FlowCheck): FlowCheck => ({
  ...check,
  state: "unconfirmed",
  findings: findings.map((it) => (it.action === "revert" ? { ...it, action: "hold" } : it)),
});

/** `succeededForMs`: the time since the rollout's success. */
export function observeHost(facts: HostFacts, succeededForMs: number | null): Checked & { verdict: Verdict | null } {
  const checked = checkHost(facts);
  // The host keeps the change, so its check continues like that of a held one.
  const check = checked.check.state === "regressed" ? asHeld(checked.check) : checked.check;
  return { ...checked, check, verdict: verdictOf(check, facts.change, succeededForMs) };
}
