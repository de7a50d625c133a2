/**
 * Step errors have the form `class: text`. The server reads the failure class only from that prefix, so every error of
 * the updater passes through here once.
 */
import { CONTRACT_DEFAULTS, FAILURE_CLASSES, type FailureClass, type Step } from "../brand.ts";
import { isFailure } from "../errors.ts";

/** An error with a failure class. Its message is shown to users, and must not contain secrets. */
export class StepError extends Error {
  override readonly name = "StepError";
  readonly failureClass: FailureClass;
  constructor(failureClass: FailureClass, text: string, cause?: unknown) {
    super(`${failureClass}: ${text}`, cause === undefined ? undefined : { cause });
    this.failureClass = failureClass;
  }
}

/** The default failure class for errors in each step. */
export const CLASS_OF_STEP: Record<Step, FailureClass> = {
  downloading: "download",
  verifying: "verification",
  installing: "install",
  restarting: "install",
  health_check: "health",
  rolling_back: "rollback_failed",
};

/** A system error for a full disk or quota. `disk` is the mount point of the file system that contains `path`. */
export type NoSpace = { code: "ENOSPC" | "EDQUOT"; path?: string; disk?: string };

export function isNoSpace(error: unknown): error is NoSpace {
  const code = (error as { code?: unknown } | null | undefined)?.code;
  return code === "ENOSPC" || code === "EDQUOT";
}

export const diskFull = (step: Step, text: string, cause?: unknown): StepError =>
  new StepError("disk_full", `in step ${step}, ${text}`, cause);

function noSpaceText({ code, path, disk }: NoSpace): string {
  const where = disk === undefined ? "the file system" : `the file system mounted at ${disk}`;
  const why = code === "EDQUOT" ? `the quota on ${where} is used up` : `${where} is full`;
  return `cannot write ${path ?? "a file"}: ${why}`;
}

/** Converts any error to a `StepError` for the step in which it happened. */
export function asStepError(error: unknown, step: Step): StepError {
  if (error instanceof StepError) return error;
  if (isNoSpace(error)) return diskFull(step, noSpaceText(error), error);
  const text = error instanceof Error ? error.message : "unknown error";
  return new StepError(CLASS_OF_STEP[step], isFailure(error) ? `${text} [${error.code}]` : text, error);
}

const FAILED_UPDATE = /^update to v\S+ failed: /;

/** The class an error text begins with, also inside "update to v… failed: …"; undefined when it names none. */
export function failureClassOf(error: string): FailureClass | undefined {
  const text = error.replace(FAILED_UPDATE, "");
  return FAILURE_CLASSES.find((name) => text.startsWith(`${name}:`));
}

/** Truncates text, by default to the contract's 1,000 characters, without splitting a character. */
export function boundedText(text: string, maxChars: number = CONTRACT_DEFAULTS.maxErrorChars): string {
  if (text.length <= maxChars) return text;
  const cut = text.slice(0, maxChars - 1);
  return `${/[\uD800-\uDBFF]$/.test(cut) ? cut.slice(0, -1) : cut}…`;
}
