/** Runs the rules on a host's ledger, and updates its findings. */
import { NO_AMOUNTS, RESULTS, EVIDENCE, type Site } from "../finding.ts";
import type { Test, WaitTest } from "../rules/rule.ts";
import type { HostScene } from "../rules/scene.ts";
import { isError } from "../rules/table.ts";
import {
  hasRecovered,
  isSum,
  probesOf,
  recoveryFrom,
  runProbe,
  startOf,
  type Outcome,
  type Probe,
} from "../rules/tests.ts";
import { attribute, isOverdue } from "./attribute.ts";
import { poll, type ComparisonSamples } from "./comparison-hosts.ts";
import { ACTIONS, isInOutage, type GateFinding } from "./flow-check.ts";
import { allowanceAt, isAccepted } from "./flow-policy.ts";

export const keyOf = ({ rule, test, site }: { rule: string; test: string; site: Site }): string =>
  [rule, test, site.kind, site.signal, site.was ?? site.id, site.status].join(" ");

/** The deciding finding comes first. */
export function applyRules(
  rules: readonly Test[],
  host: HostScene,
  others: readonly ComparisonSamples[],
): GateFinding[] {
  const { check, change, policy, ledger, nowMs } = host;
  const open = (check.findings ?? []).filter((it) => !isAccepted(policy, it.allowances));
  const earlier = new Map(open.map((it) => [keyOf(it), it]));
  // A version with other metric names lists nothing either, so only a changed receiver can be blamed for that.
  const hasCounters = ledger.listsComponents || change.inputs.some((it) => it.isChanged);
  const rows = rules.filter((it) => ledger.isCurrent(nowMs) || it.rule === "no_metrics");
  const probes = probesOf(rows, host).filter((it) => hasCounters || isSum(it));
  const tested = new Set(probes.map(keyOf));
  const found = [
    ...probes.flatMap((it) => update(it, earlier.get(keyOf(it)), host, others) ?? []),
    // A loss does not end because its test has nothing to read.
    ...open.flatMap((it) => (it.recovery === undefined || tested.has(keyOf(it)) ? [] : carried(it, host))),
    ...rows.flatMap((it) => (it.over === "wait" ? gapsOf(it, earlier, host) : [])),
  ];
  return found.toSorted((a, b) => rankOf(a) - rankOf(b) || a.sinceMs - b.sinceMs);
}

/** A total comes before a service, because it names the component. */
const rankOf = ({ action, result, evidence, details }: GateFinding): number =>
  100 * ACTIONS.indexOf(action) +
  10 * RESULTS.indexOf(result) +
  EVIDENCE.indexOf(evidence) +
  (details?.services ? 0.5 : 0);

function update(
  probe: Probe,
  earlier: GateFinding | undefined,
  host: HostScene,
  others: readonly ComparisonSamples[],
): GateFinding | undefined {
  const outcome = runProbe(probe, host.ledger);
  const fresh = outcome && findingOf(probe, outcome, earlier, host, others);
  if (earlier?.recovery === undefined) return fresh;
  const wasHeld = earlier.action === "hold" || earlier.wasHeld === true;
  // The end of an outage can show that the host was failing before. Nothing else excuses a loss afterward.
  if (fresh?.action === "excuse" && !wasHeld) return fresh;
  if (outcome?.is === "firm" && fresh?.recovery !== undefined) return { ...fresh, wasHeld };
  const action = wasHeld && (fresh?.action === "excuse" || outcome?.caveat === "traffic") ? "hold" : earlier.action;
  if (outcome !== undefined && outcome.is !== "good")
    return carried({ ...earlier, action, recovery: { ...earlier.recovery, afterMs: outcome.total.endMs } }, host);
  return hasRecovered(probe, host.ledger, earlier.recovery) ? fresh : carried(earlier, host);
}

/** Only present trouble reverts a host. */
const carried = (it: GateFinding, host: HostScene): GateFinding =>
  it.action === "hold" || it.action === "outage" ? it : { ...it, action: isOverdue(host) ? "hold" : "suspect" };

function findingOf(
  probe: Probe,
  outcome: Outcome,
  earlier: GateFinding | undefined,
  host: HostScene,
  others: readonly ComparisonSamples[],
): GateFinding | undefined {
  const [{ rule, test, site, result, evidence }, { is, measure, total, details }] = [probe, outcome];
  // A long window would still show an outage when that is over.
  if (probe.over === "long" && isInOutage(host.check)) return undefined;
  // A period with an extra scrape looks normal, so a scraper is read again in shorter reports.
  if (is === "broken" && measure.range === undefined) return undefined;
  // What arrives at an exporter proves its whole path, so that is the only proof to keep.
  if (is === "good" && (rule !== "output_fell" || test !== "window")) return undefined;
  const [{ offered, expected, measured }, seenMs] = [measure, outcome.periods[0]?.endMs ?? total.endMs];
  const shown = is === "good" ? "proved" : is === "open" || is === "broken" ? "unknown" : result;
  const sinceMs = earlier?.result === shown ? earlier.sinceMs : startOf(probe, outcome);
  const found = { rule, test, site, evidence, offered, expected, measured, forMs: total.ms, sinceMs, details };
  if (is === "good") return { ...found, result: shown, action: "none" };
  const untilMs = probe.awaitMs ? (host.check.fromMs ?? host.nowMs) + probe.awaitMs : undefined;
  if (shown !== result) return { ...found, result: shown, action: "recheck", untilMs };
  const allowances = isError(rule) ? [] : (outcome.allowances ?? allowanceAt(site, result, measure));
  if (isSum(probe) && isAccepted(host.policy, allowances)) return undefined;
  const cause = attribute({ probe, outcome, earlier, poll: () => poll(probe, seenMs, others, host) }, host);
  const stays = cause?.action !== "suspect" && cause?.action !== "excuse";
  const recovery = stays ? recoveryFrom(probe, outcome, earlier?.recovery) : undefined;
  const isTotal = probe.measure(outcome.latest)?.measured === 0;
  return cause && { ...found, ...cause, result, allowances, recovery, isTotal };
}

const gapsOf = (row: WaitTest, earlier: ReadonlyMap<string, GateFinding>, host: HostScene): GateFinding[] =>
  row.gaps(host).map((gap) => {
    const { rule, test, result, evidence } = row;
    const { sinceMs = host.nowMs } = earlier.get(keyOf({ ...row, ...gap })) ?? {};
    const action = host.nowMs >= (gap.untilMs ?? Infinity) ? "hold" : gap.action;
    return { ...NO_AMOUNTS, ...gap, rule, test, result, evidence, sinceMs, action };
  });
