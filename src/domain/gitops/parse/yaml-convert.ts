/** Converts one parsed YAML document to plain data for yaml-source.ts, and reports each problem with its position. */
import {
  isAlias,
  isMap,
  isPair,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  type Scalar,
  type YAMLMap,
  type YAMLSeq,
} from "yaml";
import { TEMPLATE_HINT } from "./yaml-messages.ts";
import { goNumber, type GoNumber } from "./go-numbers.ts";
import {
  decodeKey,
  encodeKey,
  integerOf,
  isLargeInteger,
  isPlainMap,
  type Plain,
  type PlainMap,
} from "./plain-json.ts";

export type Position = { line: number; column: number };
export type Problem = Position & {
  code: "invalid_yaml" | "invalid_value" | "alias_bomb";
  path: string;
  message: string;
  hint?: string;
  /** Index of the document in its file. Absent for syntax errors. */
  document?: number;
};
export type Path = readonly (string | number)[];
/** The source positions of a document and its fields. */
export type Place = {
  line: number;
  column: number;
  /** The position of the key or list item at `path`, or of its nearest existing ancestor. */
  keyAt: (path: Path) => Position;
  /** The position of the value at `path`. */
  valueAt: (path: Path) => Position;
};
/** Source details that the parsed data loses: a bare key, or a number that a collector parses differently. */
type Spelling = { isBare?: true; number?: GoNumber; keyNumber?: GoNumber };
/** The spellings of each map's or list's members. Most members have none. */
export type Spellings = { members: WeakMap<object, Map<string | number, Spelling>>; hasNumbers: boolean };
export type SourceDocument = Place & { data: Plain; spellings: Spellings };
/** `collector`: the whole document is a collector configuration. */
export type Content = "objects" | "collector";

/** Maximum number of nodes in one file after aliases and merges are expanded. */
export const MAX_NODES = 1_000_000;
export const MAX_DEPTH = 128;

export const broken = (at: Position, message: string, path = ""): Problem => ({
  code: "invalid_yaml",
  ...at,
  path,
  message,
});
export const tooDeep = (at: Position): Problem => broken(at, `nested deeper than ${MAX_DEPTH} levels`);

type Converted = { value: Plain; nodes: number; spelling?: Spelling };
type Places = Map<string | number, { key: number; value: number }>;
/** A node's path as a linked list, leaf first. It is formatted only when an issue is reported. */
type Trail = { above: Trail; member: string | number; depth: number } | undefined;
type Reader = {
  at: (offset: number) => Position;
  problems: Problem[];
  budget: { nodes: number; spent?: boolean };
  anchors: Map<string, Converted | "open">;
  content: Content;
  spellings: Spellings;
  /** The positions of each container's members. Aliases share containers, and so share positions. */
  places: WeakMap<object, Places> | undefined;
};

/**
 * Converts the document at `root`, charging its expanded size to `budget`. `at` maps offsets to positions. Field
 * positions are costly and rarely needed, so the first lookup computes them in a second pass.
 */
export function convertDocument(
  root: Node,
  at: (offset: number) => Position,
  problems: Problem[],
  budget: Reader["budget"],
  content: Content,
): SourceDocument {
  const granted = { ...budget };
  const reader = { ...newReader(at, budget, content), problems };
  const { value: data } = convert(reader, root, undefined);
  let placed: { data: Plain; places: WeakMap<object, Places> } | undefined;
  const placeAt = (path: Path, which: "key" | "value"): Position => {
    placed ??= convertWithPlaces(root, newReader(at, { ...granted }, content));
    let offset = offsetOf(root);
    let container: unknown = placed.data;
    for (const member of path) {
      const place =
        typeof container === "object" && container !== null ? placed.places.get(container)?.get(member) : undefined;
      if (place === undefined) break;
      offset = place[which];
      container = memberOf(container, member);
    }
    return at(offset);
  };
  const keyAt = (path: Path): Position => placeAt(path, "key");
  return { data, spellings: reader.spellings, ...at(offsetOf(root)), keyAt, valueAt: (path) => placeAt(path, "value") };
}

const newReader = (at: Reader["at"], budget: Reader["budget"], content: Content): Reader => ({
  at,
  problems: [],
  budget,
  content,
  anchors: new Map(),
  spellings: { members: new WeakMap(), hasNumbers: false },
  places: undefined,
});

function convertWithPlaces(root: Node, reader: Reader): { data: Plain; places: WeakMap<object, Places> } {
  const places = new WeakMap<object, Places>();
  return { data: convert({ ...reader, places }, root, undefined).value, places };
}

const memberOf = (container: unknown, member: string | number): unknown =>
  typeof container === "object" && container !== null && Object.hasOwn(container, member)
    ? (container as Record<string | number, unknown>)[member]
    : undefined;

const offsetOf = (node: unknown): number => (node as Node | null)?.range?.[0] ?? 0;

const below = (above: Trail, member: string | number): Trail => ({ above, member, depth: (above?.depth ?? 0) + 1 });

function pathOf(trail: Trail): (string | number)[] {
  const path: (string | number)[] = [];
  for (let at = trail; at !== undefined; at = at.above) path.push(at.member);
  return path.toReversed();
}

/** Converts one node. Aliased data is converted once and shared, but every use counts against the budget. */
function convert(reader: Reader, node: unknown, trail: Trail): Converted {
  if (trail !== undefined && trail.depth > MAX_DEPTH) {
    const path = pathText(pathOf(trail).slice(0, 10));
    reader.problems.push({ ...tooDeep(reader.at(offsetOf(node))), path });
    return { value: null, nodes: 1 };
  }
  if (isAlias(node)) return spend(reader, node, trail, resolveAlias(reader, node.source, node, trail));
  const anchor = isMap(node) || isSeq(node) || isScalar(node) ? node.anchor : undefined;
  if (anchor !== undefined) reader.anchors.set(anchor, "open");
  const converted: Converted = isMap(node)
    ? convertMap(reader, node, trail)
    : isSeq(node)
      ? convertList(reader, node, trail)
      : isScalar(node)
        ? spend(reader, node, trail, withSpelling(reader, node, convertScalar(reader, node, trail)))
        : { value: null, nodes: 1, spelling: BARE };
  if (anchor !== undefined) reader.anchors.set(anchor, converted);
  return converted;
}

function refuse(reader: Reader, trail: Trail, problem: Problem): Converted {
  reader.problems.push({ ...problem, path: pathText(pathOf(trail)) });
  return { value: null, nodes: 1 };
}

/** Charges `converted` to the file's node budget. Over budget, values become null and one `alias_bomb` is reported. */
function spend(reader: Reader, node: unknown, trail: Trail, converted: Converted): Converted {
  const { budget } = reader;
  if (budget.nodes >= converted.nodes) {
    budget.nodes -= converted.nodes;
    return converted;
  }
  if (budget.spent === true) return { value: null, nodes: 1 };
  budget.spent = true;
  budget.nodes = 0;
  const message = `expands to more than ${MAX_NODES} nodes`;
  return refuse(reader, trail, { code: "alias_bomb", ...reader.at(offsetOf(node)), path: "", message });
}

/** Charges one node for a map or list itself, without its members. */
const spendOne = (reader: Reader, node: unknown, trail: Trail): number =>
  spend(reader, node, trail, { value: null, nodes: 1 }).nodes;

function resolveAlias(reader: Reader, name: string, node: unknown, trail: Trail): Converted {
  const target = reader.anchors.get(name);
  if (target !== undefined && target !== "open") return target;
  const message =
    target === "open"
      ? `the alias *${name} refers to itself`
      : `the anchor &${name} is not defined before this alias in the same document`;
  const hint = target === "open" ? {} : { hint: `quote a string that starts with *: "*${name}"` };
  return refuse(reader, trail, { ...broken(reader.at(offsetOf(node)), message), ...hint });
}

function convertList(reader: Reader, list: YAMLSeq, trail: Trail): Converted {
  let nodes = spendOne(reader, list, trail);
  const value: Plain[] = [];
  for (const [index, item] of list.items.entries()) {
    const member: Converted = isPair(item) ? { value: null, nodes: 0 } : convert(reader, item, below(trail, index));
    nodes += member.nodes;
    value.push(member.value);
    keepSpelling(reader, value, index, member.spelling);
  }
  const placeOf = (item: unknown): { key: number; value: number } => ({ key: offsetOf(item), value: offsetOf(item) });
  reader.places?.set(value, new Map(list.items.map((item, index) => [index, placeOf(item)])));
  return { value, nodes };
}

function keepSpelling({ spellings }: Reader, container: object, member: string | number, spelling?: Spelling): void {
  if (spelling === undefined) return;
  const members = spellings.members.get(container) ?? new Map<string | number, Spelling>();
  spellings.members.set(container, members.set(member, spelling));
}

type Member = { value: Plain; spelling: Spelling | undefined; place: { key: number; value: number } };

function convertMap(reader: Reader, map: YAMLMap, trail: Trail): Converted {
  const value: PlainMap = {};
  const own = new Map<string, number>();
  const merged = new Map<string, Member>();
  const places: Places | undefined = reader.places === undefined ? undefined : new Map();
  let nodes = spendOne(reader, map, trail);
  for (const pair of map.items) {
    if (isMergeKey(pair)) {
      nodes += mergeInto(reader, merged, pair, trail);
      continue;
    }
    const { key, keyNumber } = convertKey(reader, pair.key, trail);
    if (key === undefined) continue;
    const member = convert(reader, pair.value, below(trail, key));
    nodes += member.nodes + 1;
    const first = own.get(key);
    if (first !== undefined) {
      refuseTwice(reader, first, pair, below(trail, key));
      continue;
    }
    const at = offsetOf(pair.key);
    own.set(key, at);
    setMember(value, key, member.value);
    keepSpelling(reader, value, key, keyNumber === undefined ? member.spelling : { ...member.spelling, keyNumber });
    places?.set(key, { key: at, value: pair.value === null ? at : offsetOf(pair.value) });
  }
  for (const [key, member] of merged) {
    if (own.has(key)) continue;
    setMember(value, key, member.value);
    keepSpelling(reader, value, key, member.spelling);
    places?.set(key, member.place);
  }
  if (places !== undefined) reader.places?.set(value, places);
  return { value, nodes };
}

function refuseTwice(reader: Reader, first: number, pair: Pair, trail: Trail): void {
  const [key = ""] = pathOf(trail).slice(-1);
  const message = `duplicate key ${keyText(String(key))}, first defined on line ${reader.at(first).line}`;
  refuse(reader, trail, { ...broken(reader.at(offsetOf(pair.key)), message), hint: "keep one of the two" });
}

/** Defines the property instead of assigning it, because `__proto__` is an ordinary key here. */
function setMember(map: PlainMap, key: string, value: Plain): void {
  if (key !== "__proto__") map[key] = value;
  else Object.defineProperty(map, key, { value, enumerable: true, configurable: true, writable: true });
}

/** `Object.fromEntries` keeps `__proto__` as an ordinary key, as `setMember` does. */
export const mapOf = (entries: readonly (readonly [string, Plain])[]): PlainMap => Object.fromEntries(entries);

const isMergeKey = (pair: Pair): boolean =>
  isScalar(pair.key) && pair.key.source === "<<" && pair.key.type === "PLAIN" && pair.key.tag === undefined;

/**
 * Adds the members of the `<<` value to `merged`, where earlier merges win. Returns the number of nodes in that value.
 */
function mergeInto(reader: Reader, merged: Map<string, Member>, pair: Pair, above: Trail): number {
  const before = reader.problems.length;
  const trail = below(above, "<<");
  const { value, nodes } = convert(reader, pair.value, trail);
  // The value's problem is already reported, or the whole file is rejected as too large.
  if (reader.problems.length > before || reader.budget.spent === true) return nodes;
  const sources = Array.isArray(value) ? value : [value];
  const at = offsetOf(pair.key);
  for (const source of sources) {
    if (!isPlainMap(source) || isLargeInteger(source)) {
      const hint = "refer to an anchor: `<<: *defaults`";
      refuse(reader, trail, { ...broken(reader.at(at), "<< takes a map or a list of maps"), hint });
      continue;
    }
    const places = reader.places?.get(source);
    for (const [key, member] of Object.entries(source)) {
      const spelling = reader.spellings.members.get(source)?.get(key);
      if (!merged.has(key))
        merged.set(key, { value: member, spelling, place: places?.get(key) ?? { key: at, value: at } });
    }
  }
  return nodes;
}

/**
 * Returns the encoded key. A map or list as key is reported and yields no key, because collectors accept only scalars.
 */
function convertKey(reader: Reader, node: unknown, trail: Trail): { key?: string; keyNumber?: GoNumber | undefined } {
  const { value, spelling } = convert(reader, node, below(trail, "?"));
  if (value !== null && typeof value === "object") {
    const message = `a key must be a string or number, not a ${Array.isArray(value) ? "list" : "map"}`;
    const hint = Array.isArray(value) ? {} : { hint: TEMPLATE_HINT };
    refuse(reader, trail, { ...broken(reader.at(offsetOf(node)), message), ...hint });
    return {};
  }
  return { key: encodeKey(value), keyNumber: spelling?.number };
}

const BARE: Spelling = { isBare: true };
/** Other scalars mean the same to go-yaml and YAML 1.2. */
const MAY_DIFFER = /^[-+]?0[\dbox]|^[-+.\d].*_/i;

function withSpelling(reader: Reader, node: Scalar, value: Plain): Converted {
  const { source = "", tag, type } = node;
  const isPlain = type === "PLAIN" && tag === undefined;
  if (isPlain && source === "") return { value, nodes: 1, spelling: BARE };
  const mayDiffer = isLargeInteger(value) || ((isPlain || tag === "tag:yaml.org,2002:int") && MAY_DIFFER.test(source));
  const number = mayDiffer && value !== null ? goNumber(source) : undefined;
  if (number === undefined || Number(number) === value) return { value, nodes: 1 };
  reader.spellings.hasNumbers = true;
  return { value, nodes: 1, spelling: { number } };
}

/** Whether the node is a value in a collector configuration, the only place where an integer may exceed 2^53. */
function isCollectorValue({ content }: Reader, trail: Trail): boolean {
  if (trail?.member === "?") return false;
  const [first, second, , fourth] = pathOf(trail);
  const isInConfig = first === "spec" && (second === "config" || (second === "fragments" && fourth === "config"));
  return content === "collector" || isInConfig;
}

function convertScalar(reader: Reader, node: Scalar, trail: Trail): Plain {
  const refuseValue = (message: string, hint: string): null => {
    const at = reader.at(offsetOf(node));
    reader.problems.push({ code: "invalid_value", ...at, path: pathText(pathOf(trail)), message, hint });
    return null;
  };
  const { value } = node;
  if (typeof value === "bigint") {
    const integer = integerOf(value);
    if (typeof integer === "number" || isCollectorValue(reader, trail)) return integer;
    const message = `${value} is larger than 2^53, which is supported only as a value in a blueprint's config`;
    return refuseValue(message, `quote it if it is a string: "${value}"`);
  }
  if (typeof value === "number") {
    if (Number.isFinite(value)) return value === 0 ? 0 : value;
    return refuseValue(`${node.source ?? value} is not a finite number`, `quote it: "${node.source ?? value}"`);
  }
  if (typeof value === "string") {
    if (!value.includes("\0") && value.isWellFormed()) return value;
    return refuseValue("a string must not contain NUL or an unpaired surrogate", "remove that character");
  }
  return value === true || value === false ? value : null;
}

const keyText = (key: string): string => String(decodeKey(key));

/** Formats a path for messages: `spec.fragments[0].config.receivers`. */
export const pathText = (path: Path): string =>
  path
    .map((member) => (typeof member === "number" ? `[${member}]` : `.${keyText(member)}`))
    .join("")
    .replace(/^\./, "");
