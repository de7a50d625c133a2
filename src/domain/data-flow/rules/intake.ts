/** Compares what each receiver accepts with what it did before. */
import { staggers } from "../components.ts";
import type { Caveat, Poll } from "../finding.ts";
import { FEWEST_ITEMS, MIN_ITEMS } from "../gate/baseline.ts";
import { FIRM_BASELINE_MS } from "../gate/choose-baseline.ts";
import type { GateFinding } from "../gate/flow-check.ts";
import { allowanceAt, allowanceFor, maxStepOf } from "../gate/flow-policy.ts";
import { LONGEST_WAIT_MS, MAX_COMPARISON_HOSTS, rateWindowMs, STEP_WINDOW_MS } from "../gate/timing.ts";
import { acceptedBy, covers, fileRecords, PERIODS, sumOf, type Totals } from "../ledger.ts";
import { collectorStartMs } from "../summary.ts";
import { DEVIATIONS, expectedIn, usualShift } from "./rate-history.ts";
import type { Gauge, Measure, Notes, Observed } from "./rule.ts";
import type { HostScene, Scene } from "./scene.ts";
import { levelOf, lowestRate, scrapeRange } from "./levels.ts";
import { acceptedElsewhere } from "./shared-sources.ts";
import { siteOfSource, type Source } from "./sources.ts";

/** A fall is -1, and a rise is 1. */
type Sign = -1 | 1;

/** The multiple of its earlier rate that the policy intends for a source. */
const intendedFactor = ({ of, before, ids }: Source, { policy }: Scene, sign: Sign): number =>
  1 + sign * allowanceFor(policy, sign < 0 ? "rate" : "surge", of.signal, [before.id, ...(ids ?? [])]);

const countOf = ({ of, ids, otherRate, own }: Source, totals: Totals): number =>
  Math.max(0, acceptedBy(totals.signals[of.signal], ids) - (otherRate * totals.ms) / 1000) +
  (own === undefined ? 0 : acceptedElsewhere(totals, of.signal, [own.id]));

const notesOn = ({ own }: Source): Notes => (own === undefined ? {} : { details: { because: "summed" } });

export const floors = (scene: Scene): Gauge[] => scene.sources.flatMap((it) => floorOf(it, scene));

function floorOf(source: Source, scene: Scene): Gauge | [] {
  const [{ before, ids, isChanged, everyMs }, { baseline, policy }] = [source, scene];
  const [site, isRemoved, isDated] = [siteOfSource(source), ids?.length === 0, scene.age !== "current"];
  const windowMs = isRemoved ? policy.windowMs : rateWindowMs(policy, everyMs);
  const lowest = lowestRate(source) * intendedFactor(source, scene, -1);
  const isTooRare = (lowest * (1 - policy.maxRateDrop) * windowMs) / 1000 < (everyMs > 0 ? 1 : MIN_ITEMS);
  if (windowMs > LONGEST_WAIT_MS || source.isOptional === true || (isTooRare && !isRemoved)) return [];
  const measure = (totals: Totals): Measure => {
    const seconds = Math.max(totals.ms, everyMs) / 1000;
    // Steps are measured from the steady rate, so accepting this drop must cover that too.
    const expected = Math.max(before.rate, before.steady?.mean ?? 0, lowestRate(source)) * seconds;
    const measured = countOf(isDated ? { ...source, otherRate: 0 } : source, totals);
    const intended = isDated ? 1 : Math.max(1, lowest * seconds);
    const limit = Math.max(0.5, intended * (1 - policy.maxRateDrop));
    const amounts = { offered: expected, expected, measured, ...scrapeRange(measured, totals, everyMs) };
    return isQuiet(source, totals, scene) ? { ...amounts, intended: 0, limit: 0 } : { ...amounts, intended, limit };
  };
  const explain = ({ latest }: Observed): Notes => {
    const allowances = allowanceAt(site, "lost", measure(latest));
    if (isRemoved) return { allowances, caveat: "ordered", details: { removed: "receiver" } };
    const left = source.hasMoved === true && !isChanged && scene.change.isComplete === true;
    if (left) return { allowances, caveat: "uncertain", details: { because: "senders_left" } };
    const [isSilent, isFirm] = [measure(latest).measured === 0, covers(baseline.ms, FIRM_BASELINE_MS) || everyMs > 0];
    if (!isFirm && !isChanged && !(isSilent && covers(baseline.ms, FIRM_BASELINE_MS / 2)))
      return { allowances, caveat: "traffic" };
    const isClear = isChanged ? source.otherRate === 0 : isFirm && !isDated && before.rate >= source.of.rate / 2;
    // Real traffic can fall to a quarter for minutes, so only silence and a scrape's size are proof.
    return { allowances, caveat: isClear && (isSilent || everyMs > 0) ? undefined : "uncertain" };
  };
  return {
    site,
    windowMs,
    afterMs: isRemoved ? 0 : everyMs,
    measure,
    explain: (seen) => ({ ...notesOn(source), ...explain(seen) }),
    reconsider: (...all) => blameSenders(source, ...all),
  };
}

/** The files got fewer lines, and the receivers read them all, so a lower rate is no loss. */
function isQuiet({ lines }: Source, { samples }: Totals, { policy }: Scene): boolean {
  if (lines === undefined) return false;
  const files = samples.flatMap(({ offered }) => offered?.files ?? []);
  const hasUnread = files.at(-1)?.moved.some((it) => it.droppedAgoMs !== undefined && it.lines > 0) === true;
  const due = lines.perLine * sumOf(files, (it) => it.lines) * (1 - (lines.variation ?? policy.maxDeliveryDrop));
  return files.length === samples.length && !hasUnread && sumOf(samples, fileRecords) >= due;
}

function blameSenders(source: Source, seen: Observed & Notes, poll: Poll, host: HostScene): Caveat | undefined {
  const { change, check, others, ledger } = host;
  const isChanged = change.inputs.some((it) => it.signal === source.of.signal && it.isChanged);
  // A load balancer also moves the load away from a broken receiver, until no host is left.
  if (poll.gainedRate > 0 && poll.gainedRate >= (source.of.rate * host.policy.maxRateDrop) / 2)
    return isChanged || countOf(source, seen.latest) === 0 ? "moved" : "partly_moved";
  // A move stays a move when the hosts that have shown it stop reporting.
  const isMoved = (it: GateFinding): boolean => it.site.signal === source.of.signal && it.caveat === "moved";
  if (check.findings?.some(isMoved) === true) return "moved";
  // Senders come and go, and start late after a reboot.
  const hasRestarted = ledger.samples.slice(-1).some((it) => collectorStartMs(it) > host.changedMs);
  if (check.isLate === true || (hasRestarted && check.state !== "checking")) return "uncertain";
  // In a large pool, the comparison hosts are too few to show where the senders went.
  const isLargePool = !isChanged && change.isComplete === true && others >= MAX_COMPARISON_HOSTS;
  return isLargePool || (source.hasMoved === true && others > 0) ? "uncertain" : seen.caveat;
}

/** A shorter history shows no more than the steady rate does. */
const DRIFT_MINUTES = 20;

export const steps = (scene: Scene, sign: Sign): Gauge[] =>
  scene.sources.flatMap((source): Gauge | [] => {
    const [{ before, ids, everyMs }, { policy }, level] = [source, scene, levelOf(source)];
    const isEdited = source.isChanged || scene.isComparison || everyMs < source.wasEveryMs;
    if (source.lines !== undefined || level === undefined || !ids?.length || scene.age !== "current" || !isEdited)
      return [];
    const windowMs = everyMs > 0 ? rateWindowMs(policy, everyMs) : Math.max(STEP_WINDOW_MS, policy.windowMs);
    if (windowMs > LONGEST_WAIT_MS || (level.mean * windowMs) / 1000 < MIN_ITEMS) return [];
    const { history = [] } = before;
    // A few even minutes may be part of a drift. A step is tested with each report, so it needs twice the usual margin.
    const drift = everyMs > 0 || history.length < DRIFT_MINUTES ? 0 : usualShift(history, windowMs / 60_000);
    const chance = Math.abs(Math.exp(sign * 2 * DEVIATIONS * drift) - 1);
    const margin = Math.max(maxStepOf(policy), (3 * level.deviation) / level.mean, chance);
    const measure = (totals: Totals): Measure | undefined => {
      const [measured, expected] = [countOf(source, totals), (level.mean * Math.max(totals.ms, everyMs)) / 1000];
      const intended = expected * intendedFactor(source, scene, sign);
      // Silence has tests of its own.
      if (measured === 0) return undefined;
      return {
        offered: expected,
        expected,
        intended,
        measured,
        limit: intended * (1 + sign * margin),
        ...scrapeRange(measured, totals, everyMs),
      };
    };
    // A scraper begins with a scrape, so its first reports have more than their share.
    const times = { windowMs, afterMs: everyMs, proofMs: PERIODS * everyMs };
    return {
      site: siteOfSource(source),
      ...times,
      // Only a full window shows what an edit has done to slow jobs.
      awaitMs: source.isChanged && staggers(before.id) ? windowMs : 0,
      measure,
      explain: () => notesOn(source),
      evidence: everyMs > 0 ? "count" : "rate",
    };
  });

/** Each further test would add false alarms. The last one fits into the starter policy's bake. */
const TESTS_MS = [6 * 60_000, 15 * 60_000];
/** Real traffic drifts within minutes, also after two even hours. A new version tests all receivers, so it needs more. */
const LEAST_SHIFT = { edited: 1.25, upgraded: 1.4 };

export function shifts(scene: Scene, sign: Sign): Gauge[] {
  const { change, policy, ledger, isComparison } = scene;
  const minutes = ledger.total.ms / 60_000;
  const isDue = isComparison || TESTS_MS.some((ms) => ledger.checkedMs < ms && ms <= ledger.total.ms);
  return (isDue && scene.age !== "old" ? scene.sources : []).flatMap((source): Gauge | [] => {
    const [{ history = [] }, isEdited] = [source.before, source.isChanged || isComparison];
    const [expected = 0, measured] = [expectedIn(history, minutes), countOf(source, ledger.total)];
    // An unedited gateway gains the senders of the hosts that restart after it. With `maxRateDrop`, it may lose its own.
    const isUpgraded = change.isComplete !== true && policy.maxRateDrop < 1 && (sign < 0 || source.isBound === true);
    const hasOtherTest = source.lines !== undefined || source.everyMs + source.wasEveryMs > 0 || measured === 0;
    if (hasOtherTest || !(isEdited || isUpgraded) || source.ids === null || expected < FEWEST_ITEMS) return [];
    const intended = expected * intendedFactor(source, scene, sign);
    const factor = Math.max(
      LEAST_SHIFT[isEdited ? "edited" : "upgraded"],
      Math.max(0, 1 + sign * maxStepOf(policy)) ** sign,
    );
    // A comparison host only has to lean the same way.
    const usual = Math.exp((isComparison ? 0.75 : 1) * DEVIATIONS * usualShift(history, minutes));
    const shifted = (by: number): number => (intended + 1) * by ** sign - 1;
    const [limit, chance] = [shifted(factor), Math.abs(shifted(Math.max(factor, usual)) - shifted(factor))];
    const measure = { offered: expected, expected, intended, measured, limit, chance };
    return { site: siteOfSource(source), measure: () => measure, explain: () => notesOn(source) };
  });
}
