/** Validation and exit codes for the commands that read a repository: 0 success, 1 invalid, 2 could not run. */
import { readText } from "../../files/read.ts";
import type { Validator } from "../../git/reader/run-validation.ts";
import { parseComponentList, type ComponentList } from "../../domain/gitops/component-list.ts";
import { tolerateSecrets } from "../../domain/gitops/tolerated-secrets.ts";
import { isBlocking, type Verdict } from "../../domain/gitops/validate.ts";
import type { Context } from "../command.ts";
import { UsageError } from "../usage-error.ts";
import type { Report } from "../output/formats/report.ts";
import { textOf } from "../output/formats/text.ts";
import { INTERRUPTED, interruptible } from "../interrupt.ts";
import { CannotRun, type ReadRevision } from "./revision.ts";

const COULD_NOT_RUN = 2;

/** `signal` aborts on Ctrl-C. */
export type Running = { validator: Validator; signal: AbortSignal };

/**
 * Runs `work` and sets the exit code that it returns. If it throws, prints the error and sets exit code 2, or 130 after
 * Ctrl-C. `guard` installs the signal handlers.
 */
export async function withValidator(
  context: Context,
  work: (running: Running) => Promise<number>,
  guard = interruptible,
): Promise<void> {
  let wasInterrupted = false;
  const validator = context.validator();
  try {
    const code = await guard((signal) => {
      signal.addEventListener("abort", () => (wasInterrupted = true), { once: true });
      return work({ validator, signal });
    });
    context.exitCode(code);
  } catch (error) {
    if (!wasInterrupted) context.io.err(`myrctl: ${sentenceOf(error)}`);
    context.exitCode(wasInterrupted ? INTERRUPTED : COULD_NOT_RUN);
  } finally {
    await validator.close();
  }
}

function sentenceOf(error: unknown): string {
  if (error instanceof CannotRun || error instanceof UsageError) return error.message;
  if (!(error instanceof Error)) return String(error);
  // System errors already name the file.
  return "syscall" in error ? error.message : (error.stack ?? error.message);
}

/**
 * For commands that use a revision. A secret does not stop them: they mask it, and must still compare a revision with
 * the one that removes its secret.
 */
export const runValidator = async ({ files, limits }: ReadRevision, { validator, signal }: Running): Promise<Verdict> =>
  tolerateSecrets(await validator.validate(files, limits, { signal }), () => true);

export const reportOf = (revision: ReadRevision, { issues, objects }: Verdict, strict = false): Report => ({
  revision,
  issues,
  objects: objects.length,
  strict,
});

/** Validates a revision. If it is invalid, prints its errors to standard error and returns undefined. */
export async function requireValid(
  revision: ReadRevision,
  context: Context,
  running: Running,
): Promise<Verdict | undefined> {
  const verdict = await runValidator(revision, running);
  const errors = verdict.issues.filter(isBlocking);
  if (errors.length === 0) return verdict;
  const report = reportOf(revision, { ...verdict, issues: errors });
  context.io.err(`${textOf(report, context.paint)}\n\nmyrctl: ${revision.label} is invalid and cannot be rendered`);
  return undefined;
}

/** The list of `--components FILE`. Throws CannotRun. */
export async function readComponents(file: string): Promise<ComponentList> {
  const result = parseComponentList(await readText(file));
  if (!result.ok) throw new CannotRun(`${file} is not a valid component list: ${result.message}`);
  return result.list;
}
