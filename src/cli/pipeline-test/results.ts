/** The results of a run, with the line of each problem and without the configuration's secrets. */
import type { Position } from "../../domain/gitops/parse/yaml-convert.ts";
import { headerMask } from "../../domain/pipeline-test/header-checks.ts";
import type { PipelineTest } from "../../domain/pipeline-test/read-tests.ts";
import { yamlOf } from "../../domain/pipeline-test/record-text.ts";
import type { Outcome, TestStatus } from "./run-test.ts";
import type { TestFile } from "./test-files.ts";

export type Located = Position & { source: string; message: string; diff: string[] };
export type Result = {
  /** Relative to the tested folder. */
  file: string;
  line: number;
  name: string;
  status: TestStatus;
  seconds: number;
  collectors: string[];
  problems: Located[];
  collectorErrors: string[];
  /** What did not run, and may give a host another result. Absent if there is nothing. */
  dependsOn?: string[];
  /** With `--verbose`: what the exporters got, as YAML. */
  output?: string;
};

type Showing = { mask: (text: string) => string; verbose: boolean };

const sourceAt = ({ lines }: TestFile, line: number): string => lines[line - 1]?.trim() ?? "";

export function resultOf(
  file: TestFile,
  { spec, locate }: PipelineTest,
  { status, seconds, collectors, problems, logged, output, dependsOn }: Outcome & { seconds: number },
  { mask: maskKnown, verbose }: Showing,
): Result {
  const maskHeaders = headerMask(spec);
  const mask = (text: string): string => maskKnown(maskHeaders(text));
  return {
    file: file.path,
    line: locate([]).line,
    name: spec.name,
    status,
    seconds,
    collectors,
    problems: problems.map(({ path, message, diff = [] }) => {
      const { line, column } = locate(path);
      return { line, column, source: mask(sourceAt(file, line)), message: mask(message), diff: diff.map(mask) };
    }),
    collectorErrors: logged.map(mask),
    ...(dependsOn.length > 0 && status !== "error" && { dependsOn: dependsOn.map(mask) }),
    ...(verbose && output !== undefined && { output: mask(yamlOf(output)) }),
  };
}

export const invalidFileResult = (file: TestFile): Result => ({
  file: file.path,
  line: 1,
  name: "the file is invalid",
  status: "error",
  seconds: 0,
  collectors: [],
  problems: file.errors.map(({ line, column, message, hint }) => ({
    line,
    column,
    source: sourceAt(file, line),
    message: hint === undefined ? message : `${message} (${hint})`,
    diff: [],
  })),
  collectorErrors: [],
});
