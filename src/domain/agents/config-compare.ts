/**
 * Compares the configuration that a collector was sent with its effective configuration. The latter is a dump of the
 * collector's own structures: it adds defaults, omits many settings and rewrites values. So only what was sent is looked
 * up, and a setting that the dump does not show is unknown, not different. Components and pipelines are always shown.
 */
import { COMPONENT_SECTIONS } from "../collector/catalog/catalog.ts";
import { HEAD_SUFFIX } from "../sampling/limits.ts";
import { MASK } from "../secrets/spans.ts";
import { sameScalar } from "./config-scalars.ts";

export type Difference = { path: string; sent: unknown; effective: unknown };

export const isMap = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/**
 * Whether the value contains an expression such as `${env:X}`, which the host expands. `$$` is an escaped dollar sign.
 */
export const hasExpression = (value: unknown): value is string =>
  typeof value === "string" && /(?:^|[^$])(?:\$\$)*\$\{/.test(value);

export type Comparison = {
  differences: Difference[];
  /** Paths that were sent and that the dump does not show. */
  unknown: string[];
  /** What was sent, with the effective value in place of each difference. */
  projection: unknown;
  /** The effective values that equal what was sent, in the collector's spelling. */
  confirmed: unknown[];
};

const ABSENT = Symbol("absent");
type Walk = Omit<Comparison, "projection"> & { path: string[]; masks: Masks };
/**
 * What a masked value means. It `differ`s from each configuration that the report was masked for, because an equal
 * value would have been kept. For any other configuration it is `unknown`.
 */
export type Masks = "differ" | "unknown";

/** Both configurations are parsed YAML. */
export function compareConfig(sent: unknown, effective: unknown, masks: Masks = "differ"): Comparison {
  const found: Omit<Comparison, "projection"> = { differences: [], unknown: [], confirmed: [] };
  return { ...found, projection: project(sent, effective, { ...found, path: [], masks }) };
}

/**
 * The drifted paths, or null if drift cannot be determined. For a host that has not acknowledged the configuration, "no
 * drift" counts as proof that it runs it, so the dump must show every setting.
 */
export function driftOf({ differences, unknown }: Comparison, isAcknowledged: boolean): string[] | null {
  if (!isAcknowledged && differences.length === 0 && unknown.length > 0) return null;
  return differences.map(({ path }) => path);
}

const SECTIONS: readonly string[] = COMPONENT_SECTIONS;
const inSection = ([section = ""]: readonly string[]): boolean => SECTIONS.includes(section);
const isSetting = (path: readonly string[]): boolean => inSection(path) && path.length > 2;

/** A component, a pipeline or a list of components: a collector never omits these. */
function isAlwaysShown(path: readonly string[]): boolean {
  if (inSection(path)) return path.length === 2;
  return path[0] === "service" && (path[1] === "extensions" || (path[1] === "pipelines" && path.length > 2));
}

/** What a collector prints in place of a secret; the second comes from embedded Prometheus settings. */
export const HIDDEN: readonly unknown[] = ["[REDACTED]", "<secret>"];

function project(sent: unknown, effective: unknown, walk: Walk): unknown {
  if (effective === ABSENT) return projectAbsent(sent, walk);
  // An expression may expand to anything, and an empty value is filled with defaults.
  if (hasExpression(sent) || sent === null || sent === undefined || HIDDEN.includes(effective)) return sent;
  const before = walk.differences.length;
  const projection = isMap(sent)
    ? projectMap(sent, effective, walk)
    : Array.isArray(sent)
      ? projectList(sent, effective, walk)
      : projectScalar(sent, effective, walk);
  return walk.differences.length === before ? sent : projection;
}

function projectAbsent(sent: unknown, walk: Walk): unknown {
  const { path } = walk;
  if (!isAlwaysShown(path)) {
    walk.unknown.push(path.join("."));
    return isMap(sent) ? projectMap(sent, {}, walk) : sent;
  }
  const isList = path[0] === "service" && path.length !== 3;
  const mayBeEmpty = isList && (!Array.isArray(sent) || sent.length === 0);
  return mayBeEmpty ? sent : differs(sent, ABSENT, walk);
}

function projectScalar(sent: unknown, effective: unknown, walk: Walk): unknown {
  // Some settings are dumped in their parsed form: `sizer: items` as `sizer: {}`.
  if (isMap(effective)) return isSetting(walk.path) ? sent : differs(sent, effective, walk);
  if (!Array.isArray(effective)) {
    if (sameScalar(sent, effective, walk.path)) walk.confirmed.push(effective);
    else if (walk.masks === "unknown" && mayHide(effective, String(sent))) walk.unknown.push(walk.path.join("."));
    else return differs(sent, effective, walk);
    return sent;
  }
  // A collector reads `a,b` as a list.
  const list = typeof sent !== "string" ? [sent] : sent === "" ? [] : sent.split(",");
  return projectList(list, effective, walk);
}

function mayHide(masked: unknown, text: string): boolean {
  const parts = typeof masked === "string" ? masked.split(MASK) : [];
  return parts.length > 1 && parts.every((part) => text.includes(part));
}

function projectMap(sent: Record<string, unknown>, effective: unknown, walk: Walk): unknown {
  const entries = Object.entries(sent);
  // An optional block that is switched off is dumped as null.
  if (effective === null && (entries.length === 0 || isOff(sent["enabled"]))) return sent;
  const found = membersOf(effective, walk.path);
  if (found === undefined) return differs(sent, effective, walk);
  const kept = entries.flatMap(([key, value]): [string, unknown][] => {
    const inner = at(walk, key, () => {
      const member = isAlwaysShown(walk.path) ? componentOf(found, key) : memberOf(found, key);
      // A list of names and values, such as headers, is dumped in full.
      const isRemoved = member === ABSENT && Array.isArray(effective) && value !== null;
      return isRemoved ? differs(value, ABSENT, walk) : project(value, member, walk);
    });
    return inner === ABSENT ? [] : [[key, inner]];
  });
  return Object.fromEntries(kept);
}

const isOff = (enabled: unknown): boolean => enabled === false || hasExpression(enabled);

function membersOf(effective: unknown, path: readonly string[]): Record<string, unknown> | undefined {
  if (Array.isArray(effective)) return namedValues(effective);
  if (!isMap(effective)) return undefined;
  if (path.join(".") !== "service.telemetry.resource") return effective;
  // The supervisor converts between the two forms of the resource, and may override its own attributes.
  const attributes = Object.entries(resourceAttributes(effective)).filter(([name]) => !SUPERVISOR_ATTRIBUTE.test(name));
  const own = Object.fromEntries(attributes);
  return { ...own, attributes: own };
}

const SUPERVISOR_ATTRIBUTE =
  /^(?:service\.(?:name|version|instance\.id)|host\.(?:name|arch)|os\.(?:type|description))$/;

/** The attributes of `service.telemetry.resource`, written as a map, as an `attributes` list, or as both. */
export function resourceAttributes({ attributes, ...inline }: Record<string, unknown>): Record<string, unknown> {
  return { ...(Array.isArray(attributes) ? namedValues(attributes) : {}), ...inline };
}

function projectList(sent: unknown[], effective: unknown, walk: Walk): unknown {
  if (isMap(effective)) {
    const named = namedValues(sent);
    return named === undefined ? differs(sent, effective, walk) : projectMap(named, effective, walk);
  }
  if (!Array.isArray(effective)) {
    // One value in place of a list of one, and null in place of an empty list, mean the same.
    if (sent.length === 1) return project(sent[0], effective, walk);
    return sent.length === 0 && effective === null ? sent : differs(sent, effective, walk);
  }
  // The supervisor adds its own extension to this list.
  if (walk.path.join(".") === "service.extensions") {
    const isUsed = (id: unknown): boolean => hasExpression(id) || effective.includes(id);
    return sent.every(isUsed) ? sent : differs(sent, effective, walk);
  }
  const found = sent.some(isMap) ? effective : effective.flatMap(ungrouped);
  if (sent.length !== found.length) return differs(sent, effective, walk);
  return sent.map((value, i) => at(walk, String(i), () => project(value, found[i], walk)));
}

/** A plain list of OTTL conditions or statements is dumped in groups: `[{conditions: [a, b]}]`. */
function ungrouped(entry: unknown): unknown[] {
  const group = isMap(entry) ? (entry["statements"] ?? entry["conditions"]) : undefined;
  return Array.isArray(group) ? group : [entry];
}

function at<T>(walk: Walk, key: string, work: () => T): T {
  walk.path.push(key);
  try {
    return work();
  } finally {
    walk.path.pop();
  }
}

function differs(sent: unknown, effective: unknown, { differences, path }: Walk): unknown {
  differences.push({ path: path.join("."), sent, effective: effective === ABSENT ? undefined : effective });
  return effective;
}

/** Component ids are case-sensitive, and a collector trims both of their parts. */
function componentOf(map: Record<string, unknown>, id: string): unknown {
  const found = [id, id.trim().replace(/ *\/ */, "/")].find((name) => Object.hasOwn(map, name));
  if (found === undefined) return ABSENT;
  // A pipeline that a sample has split in two has not drifted.
  const [head, tail] = [map[found + HEAD_SUFFIX], map[found]];
  if (!isMap(head) || !isMap(tail) || !Array.isArray(head["processors"])) return tail;
  return { ...tail, receivers: head["receivers"], processors: [head["processors"], tail["processors"] ?? []].flat() };
}

/** Built once for each map, because a search for each missing key takes quadratic time. */
const lowerCaseKeys = new WeakMap<object, Map<string, string>>();

/** Looks up `key`, falling back to a case-insensitive match, because header names can be in any case. */
export function memberOf(map: Record<string, unknown>, key: string): unknown {
  if (Object.hasOwn(map, key)) return map[key];
  const keys =
    lowerCaseKeys.get(map) ??
    new Map(
      Object.keys(map)
        .toReversed()
        .map((name) => [name.toLowerCase(), name]),
    );
  lowerCaseKeys.set(map, keys);
  const near = keys.get(key.toLowerCase());
  return near === undefined ? ABSENT : map[near];
}
export const isAbsent = (value: unknown): boolean => value === ABSENT;

/** Converts `[{name: a, value: 1}]` or `[{key: a, value: 1}]` to `{a: 1}`. Returns undefined for any other list. */
export function namedValues(list: readonly unknown[]): Record<string, unknown> | undefined {
  const pairs = list.map((entry): [string, unknown] | undefined => {
    if (!isMap(entry) || !("value" in entry)) return undefined;
    const name = entry["name"] ?? entry["key"];
    return typeof name === "string" ? [name, entry["value"]] : undefined;
  });
  return pairs.every((pair) => pair !== undefined) ? Object.fromEntries(pairs) : undefined;
}
