/** A Vitest reporter that tells the runner how many files are done. */
import type { Reporter, TestModule, TestSpecification } from "vitest/node";
import { encodeProgress, type Progress } from "./progress.ts";

// oxlint-disable-next-line import/no-default-export -- Vitest loads a reporter by its default export
export default class ProgressReporter implements Reporter {
  readonly #progress: Progress = { done: 0, files: 0, failed: 0 };

  onTestRunStart(files: readonly TestSpecification[]): void {
    this.#progress.files = files.length;
    process.stdout.write(encodeProgress(this.#progress));
  }

  onTestModuleEnd(module: TestModule): void {
    this.#progress.done += 1;
    if (!module.ok()) this.#progress.failed += 1;
    process.stdout.write(encodeProgress(this.#progress));
  }
}
