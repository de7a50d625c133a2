/**
 * Gives each signal one identity across Temporal resets. A reset copies the base run's history up to the reset point, then
 * appends the signals that came later, also those of runs that the base run continued as. Order is kept, so the n-th
 * inherited signal is the n-th signal of that chain. Event ids and times change, and older servers drop the request id.
 */
import type { ControlName } from "./check-control.ts";
import type { StopControl } from "./control-order.ts";

/** Signals are numbered per run and kind. `wake` signals only make the workflow read its rows. */
export type SignalKind = "signal" | "unknown" | "wake";
export type LoggedSignal = {
  kind: SignalKind;
  /** Hash of name and payload. */
  digest: string;
  atMs: number;
  stop?: { control: StopControl; input: unknown };
};
/** The messages in the history of one run. */
export type RunLog = {
  signals: LoggedSignal[];
  /** Null unless a reset created this run. It inherited its first `signals` signals and these updates. */
  reset: { baseRun: string; signals: number; updateIds: string[] } | null;
  continuedAs: string | null;
  /** By a user, not by its parent. */
  cancelledMs?: number;
  /** A reset also terminates the run that it replaces. */
  terminatedMs?: number;
  /** `hasResult`: it completed or failed, so it was neither cancelled nor deleted while it ran. */
  lastChild?: { workflowId: string; run: string; hasResult: boolean };
  updates: Map<string, SentBetween>;
};
/** A history does not say when an update was sent, but only between which workflow tasks. */
export type SentBetween = { fromMs: number; toMs: number };
/** Returns undefined if Temporal no longer has the run. */
export type ReadRunLog = (run: string) => Promise<RunLog | undefined>;

/** `new`: sent to this run. `inherited`: sent to an earlier run. `untraced`: inherited, but the original was not found. */
export type Arrival = "new" | "inherited" | "untraced";
/** `key` is the idempotency key: the key in the run that first received the message, if that is known. */
export type Origin = { key: string; arrival: Arrival };
export type TracedSignal = LoggedSignal & Origin;

/** `ordinal` starts at 1. Release 0.1.0 stored its answers under the same keys. */
export const signalKey = (kind: SignalKind, run: string, ordinal: number): string => `${kind}/${run}/${ordinal}`;

export function parseSignalKey(key: string): { kind: SignalKind; run: string; ordinal: number } | undefined {
  const [, kind, run, ordinal] = /^(signal|unknown)\/([^/]+)\/(\d+)$/.exec(key) ?? [];
  return run === undefined ? undefined : { kind: kind as SignalKind, run, ordinal: Number(ordinal) };
}

/** The origin of each signal of `run`, in history order. */
export async function traceSignals(run: string, log: RunLog, read: ReadRunLog): Promise<TracedSignal[]> {
  const inherited = log.reset?.signals ?? 0;
  const originals = await firstSignalsOfChain(log.reset?.baseRun ?? null, inherited, read);
  const counts: Record<SignalKind, number> = { signal: 0, unknown: 0, wake: 0 };
  let isAligned = true;
  return log.signals.map((signal, index): TracedSignal => {
    counts[signal.kind] += 1;
    const key = signalKey(signal.kind, run, counts[signal.kind]);
    if (index >= inherited) return { ...signal, key, arrival: "new" };
    const original = originals[index];
    // After one mismatch, an equal signal at the same position may be another one.
    isAligned &&= original?.digest === signal.digest;
    return isAligned && original !== undefined
      ? { ...signal, key: original.key, atMs: original.atMs, arrival: "inherited" }
      : { ...signal, key, arrival: "untraced" };
  });
}

async function firstSignalsOfChain(first: string | null, count: number, read: ReadRunLog): Promise<TracedSignal[]> {
  let signals: TracedSignal[] = [];
  for (let run = first; run !== null && signals.length < count;) {
    const log = await read(run);
    if (log === undefined) break;
    signals = signals.concat(await traceSignals(run, log, read));
    run = log.continuedAs;
  }
  return signals;
}

/**
 * Whether a message without a stored answer may take effect. A stop always may. An inherited approve, resume or retry
 * never may: its sender decided on a state that is gone. A rollback moves hosts, so it must be known not to have run.
 */
export function mayTakeEffect(control: ControlName, arrival: Arrival): boolean {
  if (arrival === "new" || control === "pause" || control === "abort") return true;
  return control === "rollback" && arrival === "inherited";
}
