/** Processors that are well known to drop more than their author means, depending on data that no check has seen. */
import type { TrapName } from "../collector/catalog/columns.ts";
import { pipelinesOf } from "../collector/config.ts";
import { rowOf } from "../collector/id.ts";
import { isPlainMap, type Plain } from "../gitops/parse/plain-json.ts";
import type { Path } from "../gitops/parse/yaml-convert.ts";
import { valueAt } from "./config-origin.ts";

export type Trap = { path: Path; value: Plain; message: string };
/** Returns what the processor does, completing a sentence that starts with its ID. */
type Check = (settings: Plain, signals: readonly string[]) => string | false;

/** All strings, at any depth. */
const textsIn = (value: Plain | undefined): string[] =>
  typeof value === "string"
    ? [value]
    : Object.values(Array.isArray(value) || isPlainMap(value) ? value : {}).flatMap(textsIn);

const NONE = String.raw`(?:0|SEVERITY_NUMBER_UNSPECIFIED)\b`;
const FLOOR = new RegExp(
  String.raw`severity_number\s*<=?\s*(?!\s|=|${NONE})|not\s*\(?\s*(?:log\.)?severity_number\s*>=?`,
);
/** Such a condition spares records without a severity, or applies to chosen records only. */
const GUARD = new RegExp(
  String.raw`severity_number\s*(?:>=?|!=)\s*(?:${NONE}|SEVERITY_NUMBER_TRACE\b|1\b)|\band\b.*(?:==|IsMatch)|(?:==|IsMatch).*\band\b`,
);

const severityFloor: Check = (settings, signals) => {
  const legacy = valueAt(settings, ["logs", "include", "severity_number"]);
  const isFloor =
    (valueAt(legacy, ["min"]) !== undefined && valueAt(legacy, ["match_undefined"]) !== true) ||
    textsIn(settings).some((it) => FLOOR.test(it) && !GUARD.test(it));
  const advice = "add `and log.severity_number != SEVERITY_NUMBER_UNSPECIFIED`, or set match_undefined";
  return (
    signals.includes("logs") && isFloor && `also drops every log record without a severity; to keep those, ${advice}`
  );
};

const samplerWithoutId: Check = (settings, signals) => {
  const [source, percentage] = [valueAt(settings, ["from_attribute"]), valueAt(settings, ["sampling_percentage"])];
  if (!signals.includes("logs") || valueAt(settings, ["fail_closed"]) === false || percentage === 0) return false;
  const needs = source === undefined ? "a trace ID" : "the attribute in from_attribute";
  return `drops every log record without ${needs}; to keep those, set fail_closed: false`;
};

const failingParser: Check = (settings) =>
  valueAt(settings, ["error_mode"]) === "propagate" &&
  textsIn(settings).some((it) => /\b(?:Parse[A-Z]\w*|Time|Duration)\(/.test(it) && !/\bwhere\b/.test(it)) &&
  "drops a whole batch if one record cannot be parsed; set error_mode: ignore";

const serviceNameRemoved: Check = (settings) =>
  textsIn(settings).some(
    (it) => /keep_keys\(\s*resource\.attributes\b/.test(it) && !/service\.name|\bwhere\b/.test(it),
  ) && "removes service.name, so a backend cannot tell services apart; add it to keep_keys";

const CHECKS: Record<TrapName, Check> = { severityFloor, failingParser, samplerWithoutId, serviceNameRemoved };

export function findTraps(config: Plain): Trap[] {
  const [processors, pipelines] = [valueAt(config, ["processors"]), pipelinesOf(config)];
  return Object.entries(isPlainMap(processors) ? processors : {}).flatMap(([id, value]) =>
    (rowOf("processors", id).traps ?? []).flatMap((trap) => {
      const signals = pipelines.flatMap((it) => (it.processors.includes(id) ? it.signal : []));
      const effect = signals.length > 0 && CHECKS[trap](value ?? {}, signals);
      return effect === false ? [] : { path: ["processors", id], value: value ?? {}, message: `${id} ${effect}` };
    }),
  );
}
