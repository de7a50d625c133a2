/**
 * The thread that validates revisions. It parses small inputs itself, and larger ones in further threads. Results are
 * cached by blob ID until a revision no longer has the blob. Unchanged objects keep their identity, so their compiled
 * and rendered forms are reused too.
 */
import { parentPort, workerData } from "node:worker_threads";
import { readFile, type ParsedFile } from "../../domain/gitops/parse/file-reading.ts";
import { evaluateReadings, planReading, type PlannedTask, type Verdict } from "../../domain/gitops/validate.ts";
import { readFiles, type ReadLimits } from "./read-files.ts";
import type { ValidationMessage, ValidationTask } from "./run-validation.ts";
import { ownTimeMs } from "./thread-time.ts";

const limits = workerData as ReadLimits;
/** Up to this total size, files are parsed in this thread, because starting another would take longer. */
const INLINE_BYTES = 256 * 1024;

// oxlint-disable-next-line unicorn/require-post-message-target-origin -- a port has no origin
const say = (message: ValidationMessage): void => parentPort?.postMessage(message);

const kept = new Map<string, ParsedFile>();
const keyOf = ({ file, contains, oid }: PlannedTask): string | undefined =>
  oid === undefined ? undefined : `${oid} ${contains} ${file}`;

async function judge({ files, limits: at, options }: ValidationTask): Promise<Verdict> {
  const plan = planReading(files, at);
  const known = plan.tasks.map((task) => kept.get(keyOf(task) ?? ""));
  const unread = plan.tasks.filter((_, index) => known[index] === undefined);
  const read = await readAll(unread);
  const readings = known.map((reading) => reading ?? (read.shift() as ParsedFile));
  kept.clear();
  for (const [index, task] of plan.tasks.entries()) keep(task, readings[index]);
  return evaluateReadings(plan, readings, options);
}

function readAll(tasks: readonly PlannedTask[]): Promise<ParsedFile[]> | ParsedFile[] {
  const total = tasks.reduce((sum, { bytes }) => sum + bytes.length, 0);
  const threads = Math.min(limits.threads, Math.ceil(total / INLINE_BYTES));
  // Use a thread even on one core, so that the time limit works the same on every machine.
  if (total > INLINE_BYTES) return readFiles(tasks, { ...limits, threads });
  const readings = tasks.map((task) => {
    say({ kind: "file", file: task.file, computedMs: ownTimeMs() });
    return readFile(task);
  });
  say({ kind: "file", file: "", computedMs: ownTimeMs() });
  return readings;
}

/** A file that hit a limit is not cached, so the next revision retries it. */
function keep(task: PlannedTask, reading: ParsedFile | undefined): void {
  const key = keyOf(task);
  if (key === undefined || reading === undefined) return;
  if (reading.issues.some(({ code }) => code === "time_budget_exceeded")) return;
  kept.set(key, reading);
}

parentPort?.on("message", (task: ValidationTask) => {
  // An error here ends the thread, which reports it to the parent.
  void judge(task).then((verdict) => say({ kind: "verdict", verdict }));
});
