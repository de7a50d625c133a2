/**
 * Prints what a test file wrote to standard output or error only if the file fails. Vitest does that for `console`, but
 * the loggers of our programs and of Temporal write to the streams.
 */
import { afterAll, type RunnerTask } from "vitest";
import { NODE_WARNING } from "../../../scripts/testing/failures.ts";

const KEPT_CHARACTERS = 100_000;

const hasFailed = (task: RunnerTask): boolean =>
  task.result?.state === "fail" || ("tasks" in task && task.tasks.some(hasFailed));

if (!process.env["MYRIARCH_TEST_LOGS"]) {
  const streams = [process.stdout, process.stderr];
  const release = (): void => streams.forEach((stream) => Reflect.deleteProperty(stream, "write"));
  release(); // Vitest runs no hooks for a file whose tests are all skipped
  const print = process.stderr.write.bind(process.stderr);
  let held = "";
  for (const stream of streams)
    stream.write = (chunk: string | Uint8Array, ...rest: unknown[]) => {
      const text = Buffer.from(chunk).toString();
      if (NODE_WARNING.test(text)) print(text);
      else held = (held + text).slice(-KEPT_CHARACTERS);
      const done = rest.at(-1);
      if (typeof done === "function") process.nextTick(done);
      return true;
    };
  // oxlint-disable-next-line no-empty-pattern -- Vitest requires a pattern here
  afterAll(({}, file) => {
    release();
    if (held !== "" && hasFailed(file)) print(`Output of ${file.name}:\n${held}\n`);
  });
}
