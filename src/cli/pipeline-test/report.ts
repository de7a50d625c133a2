/** Formats the results of `myrctl test`. */
import { safeJson } from "../../domain/text/unshown.ts";
import { listText, plural } from "../../domain/plural.ts";
import { annotation } from "../output/formats/github.ts";
import { escapeXml } from "../output/formats/junit.ts";
import { visible, type Paint } from "../output/terminal.ts";
import type { ReadRevision } from "../repo/revision.ts";
import type { TestOptions } from "./options.ts";
import type { Located, Result } from "./results.ts";
import { TEST_STATUSES, type TestStatus } from "./run-test.ts";

export type TestReport = Pick<ReadRevision, "shown" | "rooted"> & {
  results: Result[];
  notes: string[];
  /** The statuses that fail the command. */
  failing: readonly TestStatus[];
};

const LABELS: Record<TestStatus, [string, Parameters<Paint>[0]]> = {
  passed: ["PASS", "green"],
  failed: ["FAIL", "red"],
  error: ["ERROR", "red"],
  updated: ["WROTE", "yellow"],
  unchecked: ["RAN", "yellow"],
  changed: ["DIFF", "yellow"],
  unchanged: ["SAME", "green"],
};
const COUNTED: Partial<Record<TestStatus, string>> = { error: "could not run", unchecked: "without expectations" };
const INDENT = " ".repeat(8);

export const noPaint: Paint = (_, text) => text;

export const hasPassed = ({ results, failing }: TestReport): boolean =>
  !results.some((it) => failing.includes(it.status));

export function formatTests(format: TestOptions["format"], report: TestReport, paint: Paint): string {
  if (format === "junit") return junitOf(report);
  if (format !== "json")
    return [...(format === "github" ? annotationsOf(report) : []), ...textOf(report, paint)].join("\n");
  const tests = report.results.map((it) => ({ ...it, file: report.rooted(it.file) }));
  return safeJson({ passed: hasPassed(report), tests, notes: report.notes }, 2);
}

function textOf({ results, notes, shown }: TestReport, paint: Paint): string[] {
  const files = [...Map.groupBy(results, ({ file }) => shown(file))].flatMap(([file, own]) => [
    paint("bold", visible(file)),
    ...own.flatMap((result) => {
      const [label, color] = LABELS[result.status];
      const details = detailsOf(result, file, paint).map((line) => line && INDENT + line);
      const doubt = doubtOf(result).map((it) => paint("yellow", `(${it})`));
      return [[`  ${paint(color, label.padEnd(5))}`, visible(result.name), ...doubt].join(" "), ...details];
    }),
    "",
  ]);
  const lines = [...files, ...notes.map((note) => `note: ${visible(note)}`), summaryOf(results)];
  return lines.filter((line, index) => line !== "" || lines[index - 1] !== "");
}

const doubtOf = ({ dependsOn }: Result): string[] =>
  dependsOn === undefined ? [] : [visible(`a host's result may depend on ${listText(dependsOn)}`)];

function summaryOf(results: readonly Result[]): string {
  const counts = TEST_STATUSES.flatMap((status) => {
    const { length } = results.filter((it) => it.status === status);
    return length === 0 ? [] : [`${length} ${COUNTED[status] ?? status}`];
  });
  const collectors = visible([...new Set(results.flatMap((it) => it.collectors))].join(", "));
  const open = results.flatMap(doubtOf).length;
  const doubt = open === 0 ? "" : `; ${open} may differ on a host`;
  return `${plural(results.length, "test")}: ${counts.join(", ")}${doubt}${collectors && ` (${collectors})`}`;
}

/** The `|` prefix also keeps a CI system from interpreting a line of data as a workflow command. */
const quoted = (line: string): string => `| ${line}`.trimEnd();
const block = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : [title, ...lines.map((line) => quoted(visible(line))), ""];

const detailsOf = ({ problems, collectorErrors, output }: Result, file: string, paint: Paint): string[] => [
  ...problems.flatMap((problem) => problemLines(problem, file, paint)),
  ...block("The collector logged:", collectorErrors),
  ...block("The exporters got:", output?.trimEnd().split("\n") ?? []),
];

function problemLines({ line, source, message, diff }: Located, file: string, paint: Paint): string[] {
  const [first = "", ...more] = message.replaceAll("\t", "  ").split("\n").map(visible);
  const colored = (text: string): string =>
    /^[-+]/.test(text) ? paint(text.startsWith("+") ? "green" : "red", text) : text;
  return [
    `${paint("cyan", `${visible(file)}:${line}`)}  ${paint("dim", visible(source))}`,
    first,
    ...[...more, ...diff.map(visible).map(colored)].map(quoted),
    "",
  ];
}

const annotationsOf = ({ results, rooted, failing }: TestReport): string[] =>
  results.flatMap(({ file, name, status, problems }) =>
    problems.map(({ line, column, message, diff }) =>
      annotation(
        failing.includes(status) ? "error" : "warning",
        { file: rooted(file), line, column, title: visible(name) },
        [...message.split("\n"), ...diff].map(visible).join("\n"),
      ),
    ),
  );

function junitOf({ results, rooted, failing }: TestReport): string {
  const tagOf = ({ status }: Result): string | undefined => {
    if (status === "unchecked") return "skipped";
    return status === "error" ? "error" : failing.includes(status) ? "failure" : undefined;
  };
  const counts = (some: readonly Result[]): string => {
    const count = (tag: string): number => some.filter((it) => tagOf(it) === tag).length;
    return `tests="${some.length}" failures="${count("failure")}" errors="${count("error")}" skipped="${count("skipped")}"`;
  };
  const suites = [...Map.groupBy(results, ({ file }) => rooted(file))].flatMap(([file, own]) => [
    `  <testsuite name="${escapeXml(file)}" ${counts(own)}>`,
    ...own.map((result) => testcase(result, file, tagOf(result))),
    "  </testsuite>",
  ]);
  const head = ['<?xml version="1.0" encoding="UTF-8"?>', `<testsuites name="myrctl test" ${counts(results)}>`];
  return [...head, ...suites, "</testsuites>"].join("\n");
}

function testcase(result: Result, file: string, tag: string | undefined): string {
  const [path, name] = [escapeXml(file), escapeXml(result.name)];
  const details = escapeXml([...doubtOf(result), ...detailsOf(result, file, noPaint)].join("\n"));
  const message = escapeXml(result.problems[0]?.message.replace(/:?(?:\n.*)?$/s, "") ?? "no expectations");
  const body = tag
    ? `<${tag} message="${message}">${details}</${tag}>`
    : details && `<system-out>${details}</system-out>`;
  return `    <testcase classname="${path}" name="${name}" file="${path}" line="${result.line}" time="${result.seconds}">${body}</testcase>`;
}
