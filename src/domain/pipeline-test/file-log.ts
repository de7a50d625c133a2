/** Points a file log receiver at a test's lines, and keeps its operators. */
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { words } from "./components.ts";
import { fileLogRules } from "./file-log-rules.ts";
import type { Feed } from "./graph.ts";
import { mapsAt, without } from "./otlp.ts";
import { CannotTest } from "./problem.ts";
import { isSetTo, literal } from "./references.ts";
import type { Replacement } from "./replacement.ts";
import type { TestSpec } from "./test-schema.ts";

/** The operators allowed in a test. Others could open files or sockets. */
const OPERATORS = words(`
  add assign_keys container copy csv_parser drop_output filter flatten json_array_parser json_parser key_value_parser
  move noop recombine regex_parser regex_replace remove retain router sanitize_utf8 scope_name_parser severity_parser
  syslog_parser time_parser trace_parser unquote uri_parser`);

/** Settings that a test removes, because they depend on the host's files or delay reading. */
const HOST_SETTINGS = words(`
  compression delete_after_read exclude exclude_older_than ordering_criteria polls_to_archive retry_on_failure
  skip_unmodified_files storage`);

/** `config` is resolved. `path` is the file that the receiver reads. Throws CannotTest. */
export function fileLogReceiver(config: PlainMap, spec: TestSpec, feed: Feed, path: string): Replacement {
  const { receiver, file = examplePath(config), lines = "" } = feed;
  const refuse = (what: string): CannotTest =>
    new CannotTest(`receiver ${receiver} has ${what}, which cannot run in a test`, ["input", receiver, "lines"]);
  const operators = mapsAt(config, "operators");
  for (const { type } of [...operators, ...mapsAt(config, "header", "metadata_operators")])
    if (typeof type !== "string" || !OPERATORS.has(type)) throw refuse(`the operator ${JSON.stringify(type)}`);
  // The collector reads `a::b` as a nested key, which the check above would miss.
  const nested = Object.keys(config).find((key) => key.includes("::"));
  if (nested !== undefined) throw refuse(`the nested key ${nested}`);
  const inTest = {
    ...without(config, [...HOST_SETTINGS]),
    include: [path],
    start_at: "beginning",
    encoding: config["encoding"] === "nop" ? "nop" : "utf-8",
    poll_interval: "10ms",
    // The file is complete, so its last multiline entry is too.
    force_flush_period: "1ns",
    operators: [...pathOperators(config, file), ...operators],
  };
  const rules = fileLogRules(config, { path: file, isGiven: feed.file !== undefined, lines }, spec);
  return { owner: `receiver ${receiver}`, onHost: config, inTest, rules };
}

function examplePath({ include }: PlainMap): string {
  const [first] = [include].flat();
  return typeof first === "string" ? first.replaceAll(/\*+/g, "test") : "/var/log/test.log";
}

/** Operators often parse the path, so they see the test's path instead of the temporary one. */
function pathOperators(config: PlainMap, path: string): PlainMap[] {
  const name = path.split(/[/\\]/).at(-1) ?? "";
  return Object.entries({ name, path, name_resolved: name, path_resolved: path })
    .filter(([key]) => isSetTo(config[`include_file_${key}`] ?? key === "name", true))
    .map(([key, it]) => ({
      type: "add",
      id: `myrctl_${key}`,
      field: `attributes["log.file.${key}"]`,
      value: literal(it),
    }));
}
