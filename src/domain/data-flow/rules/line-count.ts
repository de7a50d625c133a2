/** Whether the lines of a host's files tell how many records its file receivers should accept. */
import { readsLines } from "../components.ts";
import { FLOW_TIMING } from "../summary.ts";
import { FEWEST_ITEMS, MIN_ITEMS, type Baseline } from "../gate/baseline.ts";
import { exportersFedBy, replacementsOf, type FlowChange } from "../gate/flow-change.ts";
import { allowanceFor, isRetired, maxStepOf, type FlowPolicy } from "../gate/flow-policy.ts";
import type { Ledger } from "../ledger.ts";
import { MOVED_FOR_MS } from "../offered.ts";

export type LineCount = {
  /** The file receivers before and after the change. They share one account, because they can share files. */
  ids: string[];
  perLine: number;
  /** How much the records per line vary with the data. Undefined if each line is one record. */
  variation: number | undefined;
  lagMs: number;
  isContinuous: boolean;
  /** The changed collector may never open some new files, whose lines are then not counted. */
  mayMissFiles: boolean;
  /** Every restart reads the files again. */
  rereads: boolean;
  /** Neither new files nor lines that were read again can hide a loss, so the rate need not be tested. */
  isComplete: boolean;
};

/** Beyond this, a rate says as much. */
const MOST_VARIATION = 0.5;
const ONE_TO_ONE = 0.01;
export const USUAL_LAG_MS = 10_000;

export const mayMissNewFiles = (offered: Baseline["offered"], { inputs, isComplete }: FlowChange): boolean =>
  offered?.files?.hasNewFiles === true && (isComplete !== true || inputs.some((it) => it.selectsOtherwise === true));

export type Setting = { baseline: Baseline; change: FlowChange; policy: FlowPolicy; ledger: Ledger };

type Receivers = { ids: string[]; pairs: FlowChange["inputs"] };

/** The file receivers before and after the change. Undefined if their lines say nothing about it. */
export function fileReceiversIn({ baseline, change, policy }: Setting): Receivers | undefined {
  const pairs = change.inputs.filter((it) => readsLines((it.before ?? it.after)?.id ?? ""));
  const listed = baseline.signals.flatMap(({ receivers = [] }) => receivers.map(({ id }) => id)).filter(readsLines);
  const ids = [...new Set([...listed, ...pairs.flatMap((it) => [it.before?.id ?? [], it.after?.id ?? []].flat())])];
  // The lines of a receiver that is meant to end cannot be told from the others.
  const ends = pairs.some(
    (it) =>
      it.before !== null &&
      it.after === null &&
      (!replacementsOf(change, it).some(readsLines) ||
        isRetired(policy, "logs", exportersFedBy(change, "logs", it.before.id))),
  );
  return ends || listed.length === 0 || allowanceFor(policy, "rate", "logs", ids) >= 1 ? undefined : { ids, pairs };
}

/** Whether the updater has counted since before the change, and still knows the earlier files. */
export function isCountContinuous({ baseline, ledger }: Setting): boolean {
  const last = ledger.samples.at(-1);
  if (last?.offered?.files === undefined) return false;
  // The updater may have last seen a file a report before the baseline.
  const knownForMs = Math.min(last.offered.files.forMs, MOVED_FOR_MS - FLOW_TIMING.staleAfterMs);
  return last.atMs - knownForMs <= (baseline.takenMs ?? 0);
}

export function lineCountOf(setting: Setting): LineCount | undefined {
  const { baseline, change, policy, ledger } = setting;
  const [before, now] = [baseline.offered?.files, ledger.samples.at(-1)?.offered?.files];
  const receivers = before && now && fileReceiversIn(setting);
  if (before === undefined || receivers === undefined) return undefined;
  const [{ ids, pairs }, { mean, deviation }] = [receivers, before.perLine];
  const isOneToOne =
    pairs.every((it) => it.before?.lines?.isOneToOne !== false) &&
    Math.abs(mean - 1) <= Math.max(ONE_TO_ONE, 1 / before.lines);
  const variation = isOneToOne ? undefined : maxStepOf(policy) + (3 * deviation) / mean;
  if (before.lines < (isOneToOne ? FEWEST_ITEMS : MIN_ITEMS) || !((variation ?? 0) < MOST_VARIATION)) return undefined;
  const isContinuous = isCountContinuous(setting);
  const rereads = pairs.some((it) => it.before?.lines?.rereads === true);
  const mayMissFiles = mayMissNewFiles(baseline.offered, change);
  return {
    isContinuous,
    mayMissFiles,
    ids,
    perLine: isOneToOne ? Math.min(1, mean) : mean,
    variation,
    lagMs: Math.max(
      ...(pairs.length === 0 ? [USUAL_LAG_MS] : pairs.map((it) => it.after?.lines?.lagMs ?? USUAL_LAG_MS)),
    ),
    rereads,
    isComplete: isContinuous && !mayMissFiles && !rereads,
  };
}
