/** Compares the records of the file receivers with the lines that were appended to their files. */
import type { Details, Site } from "../finding.ts";
import { FEWEST_ITEMS, MIN_ITEMS, wasFailing } from "../gate/baseline.ts";
import { allowanceFor, exactTolerance, maxStepOf, measuredDrop } from "../gate/flow-policy.ts";
import { volumeWindowMs } from "../gate/timing.ts";
import { covers, fileRecords, ratio, sumOf } from "../ledger.ts";
import type { FileLines, MovedFiles } from "../offered.ts";
import {
  fileReceiversIn,
  isCountContinuous,
  lineCountOf,
  mayMissNewFiles,
  USUAL_LAG_MS,
  type LineCount,
} from "./line-count.ts";
import { outright, type Gauge, type Measure, type Notes } from "./rule.ts";
import type { Scene } from "./scene.ts";

type Account = LineCount & {
  site: Site;
  files: FileLines;
  records: number;
  /** The files that this change has added or dropped. */
  added: readonly MovedFiles[];
  dropped: readonly MovedFiles[];
  /** The lines of a new receiver, which may join them and has a rule of its own. */
  foreign: number;
  /** The lines that the files would have had at their earlier rate. */
  usualLines: number;
};

const linesOf = (moved: readonly MovedFiles[]): number => sumOf(moved, (it) => it.lines);

const NO_LINES: FileLines = { lines: 0, unsure: 0, forMs: 0, moved: [] };

/** Shows which files are read, where the records per line vary too much for any other test. */
function roughCountOf(scene: Scene): LineCount | undefined {
  const [{ baseline, change, ledger }, ids] = [scene, fileReceiversIn(scene)?.ids];
  const { files } = ledger.offered;
  if (ids === undefined || (files ?? baseline.offered?.files) === undefined) return undefined;
  return {
    ids,
    perLine: ratio(sumOf(ledger.total.samples, fileRecords), files?.lines ?? 0) || 1,
    variation: Infinity,
    lagMs: USUAL_LAG_MS,
    isContinuous: isCountContinuous(scene),
    mayMissFiles: mayMissNewFiles(baseline.offered, change),
    rereads: false,
    isComplete: false,
  };
}

function accountOf(scene: Scene, count: LineCount | undefined): Account | undefined {
  const { baseline, change, ledger, isComparison } = scene;
  const { files = NO_LINES } = ledger.offered;
  if (count === undefined) return undefined;
  const pairs = change.inputs.filter((it) => count.ids.includes((it.before ?? it.after)?.id ?? ""));
  // A receiver stores its offsets under its name.
  const edited = pairs.find((it) => it.isChanged || it.before?.id !== it.after?.id);
  // Stack traces come and go, so joined lines are compared only if the receiver itself may have changed.
  const isTouched = count.variation === undefined && pairs.some((it) => it.isTouched === true);
  if (edited === undefined && !isTouched && change.isComplete === true && !isComparison) return undefined;
  const isRecent = (agoMs = Infinity): boolean => ledger.total.endMs - agoMs >= (baseline.takenMs ?? 0);
  const was = (edited?.before ?? edited?.after)?.id ?? count.ids[0] ?? "";
  const added = files.moved.filter((it) => isRecent(it.addedAgoMs) && it.droppedAgoMs === undefined);
  return {
    ...count,
    site: { kind: "receiver", signal: "logs", id: edited?.after?.id ?? was, was },
    files,
    records: sumOf(ledger.total.samples, fileRecords),
    added,
    dropped: files.moved.filter((it) => isRecent(it.droppedAgoMs) && !isRecent(it.addedAgoMs)),
    foreign: pairs.some((it) => it.before === null) ? linesOf(added) : 0,
    usualLines: ((baseline.offered?.files?.lines ?? 0) * ledger.total.ms) / baseline.ms,
  };
}

type Test = (it: Account, scene: Scene) => Measure | undefined;

const overFiles =
  (measure: Test, explain: (it: Account) => Notes = () => ({}), countOf: typeof roughCountOf = lineCountOf) =>
  (scene: Scene): Gauge[] => {
    const [it, afterMs] = [accountOf(scene, countOf(scene)), scene.policy.windowMs];
    return it ? [{ site: it.site, afterMs, measure: () => measure(it, scene), explain: () => explain(it) }] : [];
  };

function filesOf(moved: readonly MovedFiles[]): Details {
  const path = moved.toSorted((a, b) => b.lines - a.lines)[0]?.path;
  return path === undefined ? {} : { files: { path, count: sumOf(moved, (it) => it.files) } };
}

const allLines = (it: Account): number =>
  Math.max(it.files.lines - it.foreign + linesOf(it.dropped), it.mayMissFiles ? it.usualLines : 0);

/** A user accepts a loss as its share of all lines. */
function explainLoss(it: Account): Notes {
  const drop = measuredDrop(it.records, it.perLine * allLines(it));
  const allowances = [{ of: "rate", signal: "logs", component: it.site.was ?? "", drop } as const];
  return { details: filesOf(it.dropped), allowances };
}

/** A file that is no longer read is a total loss, however small its share. */
export const droppedFiles = overFiles(
  (it, { baseline, change, policy, ledger }) => {
    // If files come and go, the dropped ones may be complete, and their successors are lost.
    const hasSuccessors = it.mayMissFiles && it.dropped.length > 0 && change.inputs.some((one) => one.selectsOtherwise);
    const isDeclared = allowanceFor(policy, "rate", "logs", it.ids) > 0;
    const isLost = !isDeclared && (linesOf(it.dropped) >= FEWEST_ITEMS || hasSuccessors);
    const amounts = { offered: allLines(it), expected: it.perLine * allLines(it), measured: it.records };
    // A busy host may leave the count out of a report. The host must not pass on that one.
    const isMissing = baseline.offered?.files !== undefined && ledger.samples.at(-1)?.offered?.files === undefined;
    if (isMissing) return { ...amounts, limit: it.records + 1, underway: Infinity };
    return isLost || it.isContinuous ? outright(isLost, amounts) : undefined;
  },
  explainLoss,
  (scene) => lineCountOf(scene) ?? roughCountOf(scene),
);

export const lostLines = overFiles((it, { policy, ledger }) => {
  const allowed = allowanceFor(policy, "rate", "logs", it.ids);
  // A declared drop is an estimate.
  const tolerance = it.variation ?? (allowed > 0 ? maxStepOf(policy) : exactTolerance(policy));
  const least = it.variation === undefined && allowed === 0 ? FEWEST_ITEMS : MIN_ITEMS;
  const dueOf = (lines: number): number => it.perLine * lines * (1 - allowed);
  const limitOf = (lines: number): number => dueOf(lines) - Math.max(least - 0.5, tolerance * dueOf(lines));
  const offered = it.files.lines - it.foreign + (allowed > 0 ? linesOf(it.dropped) : 0);
  const late = sumOf(ledger.after(ledger.total.endMs - it.lagMs).samples, (one) => one.offered?.files?.lines ?? 0);
  const [limit, intended, measured] = [limitOf(offered), dueOf(offered), it.records];
  const underway = limit - limitOf(offered - late);
  if (measured >= limit && !it.isContinuous) return undefined;
  return { offered, expected: it.perLine * offered, intended, measured, limit, underway };
}, explainLoss);

/** Lines that were read again stay a finding, however many others follow them. */
export const repeatedLines = overFiles((it, { baseline, policy }) => {
  // A collector that was failing has a backlog.
  if (!it.isContinuous || it.rereads || wasFailing(baseline)) return undefined;
  const offered = it.files.lines + it.files.unsure;
  const perLine = it.added.length > 0 ? Math.max(1, it.perLine) : it.perLine;
  const allowed = perLine * offered * (1 + allowanceFor(policy, "surge", "logs", it.ids));
  // The earlier collector may have left its last lines unread.
  const backlog = (perLine * (baseline.offered?.files?.lines ?? 0) * Math.max(USUAL_LAG_MS, it.lagMs)) / baseline.ms;
  const [intended, least] = [allowed + backlog, it.variation === undefined ? FEWEST_ITEMS : MIN_ITEMS];
  const chance = Math.max(0, (it.variation ?? maxStepOf(policy)) * allowed - least);
  return { offered, expected: perLine * offered, measured: it.records, intended, limit: intended + least, chance };
});

export const addedFiles = overFiles(
  (it, { policy, ledger }) => {
    const added = linesOf(it.added) - it.foreign;
    const expected = Math.max(1, it.usualLines, it.files.lines - added);
    const intended = expected * (1 + allowanceFor(policy, "surge", "logs", it.ids));
    const [limit, measured] = [intended * (1 + maxStepOf(policy)), expected + added];
    const underway = covers(ledger.total.ms, volumeWindowMs(policy)) ? 0 : Infinity;
    return added < MIN_ITEMS ? undefined : { offered: it.files.lines, expected, intended, measured, limit, underway };
  },
  (it) => ({ details: filesOf(it.added) }),
);
