/**
 * Rules that detect when a file log receiver on a host would treat a test's lines differently. The lines represent text
 * appended to a log file.
 */
import type { Plain, PlainMap } from "../gitops/parse/plain-json.ts";
import { matchesGlob } from "./glob.ts";
import { mapAt, mapsAt } from "./otlp.ts";
import { isSetTo, scalarOf, unescaped } from "./references.ts";
import { harmless, isZero, type Rules } from "./replacement.ts";
import type { TestSpec } from "./test-schema.ts";

/** `path` is the test's `file`, or an example that is made from `include`. */
type File = { path: string; isGiven: boolean; lines: string };

const UTF_8 = /^(?:utf-?8(?:-raw)?|nop|(?:us-)?ascii|)$/i;
const EXTENDS_ASCII = /^(?:iso-8859-\d+|windows-125\d|latin\d|big5|gbk|gb18030|shift_jis|euc-(?:jp|kr)|koi8-[ru])$/i;
const READ_ANYWAY = "The test reads its lines anyway";

export const fileLogRules = (config: PlainMap, file: File, spec: TestSpec): Rules => ({
  ...selectionRules(file),
  ...readingRules(config, file),
  ...attributeRules(),
  operators: () => zoneProblem(mapsAt(config, "operators"), spec) || unsetVariable(config, spec),
  ...harmless("exclude_older_than skip_unmodified_files", "a file with new lines has just been modified"),
  ...harmless("delete_after_read poll_interval polls_to_archive storage", "each line is still read once"),
  ...harmless("retry_on_failure", "a test in which a pipeline refuses data does not pass"),
});

function selectionRules({ path, isGiven }: File): Rules {
  const patternsOf = (value: Plain | undefined): string[] =>
    [value].flat().flatMap((it) => (typeof it === "string" ? [unescaped(it)] : []));
  const selects = (value: Plain | undefined): boolean => patternsOf(value).some((it) => matchesGlob(it, path));
  return {
    include: (value) => {
      if (patternsOf(value).length === 0) return "a host does not start without include";
      return isGiven && !selects(value) && `include does not match ${path}, so a host never reads it. ${READ_ANYWAY}`;
    },
    exclude: (value) => selects(value) && `exclude matches ${path}, so a host never reads it. ${READ_ANYWAY}`,
    ordering_criteria: (value) =>
      mapsAt(value, "sort_by").length > 0 &&
      `ordering_criteria may prefer other files on a host to ${path}. ${READ_ANYWAY}`,
  };
}

function readingRules(config: PlainMap, { path, lines }: File): Rules {
  return {
    start_at: (value = "end") => {
      if (value === "beginning") return false;
      if (value !== "end") return "a host does not start unless start_at is beginning or end";
      const needs = config["header"] ? "header" : isSetTo(config["delete_after_read"], true) && "delete_after_read";
      return needs && `a host does not start with ${needs} unless start_at is beginning`;
    },
    encoding: (value) => {
      const name = scalarOf(value) ?? "";
      const isSame = UTF_8.test(name) || (EXTENDS_ASCII.test(name) && /^\p{ASCII}*$/u.test(lines));
      return (
        !isSame &&
        `the test reads its lines as UTF-8. A host gets the same text only if the file has the encoding ${name}`
      );
    },
    compression: (value = "") => {
      if (value === "auto" || value === (path.endsWith(".gz") ? "gzip" : "")) return false;
      return `compression does not fit ${path}, so a host may not be able to read it. ${READ_ANYWAY}`;
    },
    force_flush_period: (value) =>
      isZero(value) &&
      (!lines.endsWith("\n") || mapAt(config, "multiline")["line_start_pattern"] !== undefined) &&
      "force_flush_period is 0, so a host keeps the last entry until more text follows. The test flushes it",
  };
}

function attributeRules(): Rules {
  const rule = (key: string, effect: string): Rules => ({
    [key]: (value) => isSetTo(value, true) && `${key} ${effect}`,
  });
  const [temporary, link] = ["describes the test's temporary file", "follows no symbolic link in a test"];
  return {
    ...rule("include_file_owner_name", temporary),
    ...rule("include_file_owner_group_name", temporary),
    ...rule("include_file_permissions", temporary),
    ...rule("include_file_name_resolved", link),
    ...rule("include_file_path_resolved", link),
  };
}

export const ZONE_NOTE =
  "a time without a zone is read as UTC in a test, but as local time on a host. Set its location, or env: {TZ: ZONE}";
export const hasZone = (layout: string): boolean => /%[zZijkws]|Z$|Z07|-07|MST/.test(layout);

function zoneProblem(operators: readonly PlainMap[], { env }: TestSpec): string | false {
  const isLocal = ({ layout, layout_type, location }: PlainMap): boolean =>
    typeof layout === "string" && layout_type !== "epoch" && location === undefined && !hasZone(layout);
  const parsers = operators.flatMap((it) => [it, mapAt(it, "timestamp")]);
  return env?.["TZ"] === undefined && parsers.some(isLocal) && ZONE_NOTE;
}

/** The variables that operators read with `env("NAME")`. */
export const variablesIn = (config: Plain): string[] =>
  Array.from(JSON.stringify(config).matchAll(/\benv\(\s*\\?["'](\w+)/g), ([, name = ""]) => name);

function unsetVariable(config: PlainMap, { env = {} }: TestSpec): string | undefined {
  const name = variablesIn(config).find((it) => !Object.hasOwn(env, it));
  return name && `env("${name}") is empty in this test. Set env: {${name}: VALUE}`;
}
