/** One check of `myriarchd doctor`, and its time limit. */
import { failed, type Finding, type Outcome } from "../../domain/doctor/findings.ts";

export type Check = {
  name: string;
  /** The advice to show if `run` throws or times out. */
  fix: string;
  /** Must not change anything. `signal` aborts at the timeout. */
  run(signal: AbortSignal): Promise<Outcome>;
};

/** Time for an aborted check to end its processes and remove its files. */
const CLEANUP_MS = 1_000;

/** Fails soon after `timeoutMs`, even if `work` ignores its signal. */
export async function bounded<T>(timeoutMs: number, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const late = new Error(`no answer within ${timeoutMs / 1000} s`);
  const signal = AbortSignal.timeout(timeoutMs);
  const { promise: abandoned, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(reject, timeoutMs + CLEANUP_MS, late);
  try {
    return await Promise.race([work(signal), abandoned]);
  } catch (error) {
    throw signal.aborted ? late : error;
  } finally {
    clearTimeout(timer);
  }
}

/** Never throws. */
export async function runCheck(check: Check, timeoutMs: number): Promise<Finding> {
  const running = bounded(timeoutMs, (signal) => check.run(signal));
  return { check: check.name, ...(await running.catch((error: unknown) => failed(messageOf(error), check.fix))) };
}

/** The error's message, and that of its first cause if it adds something. */
export function messageOf(error: unknown): string {
  // a host with several addresses fails with one error for each, and no message of its own
  if (error instanceof AggregateError && error.message === "") return messageOf(error.errors[0]);
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause instanceof Error ? messageOf(error.cause) : "";
  return error.message.includes(cause) ? error.message : `${error.message} (${cause})`;
}
