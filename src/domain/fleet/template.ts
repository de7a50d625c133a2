/**
 * Templates in strings: Liquid with strict variables and limits. Filters and tags that use the clock, randomness or
 * files are removed, so the same scope always gives the same text.
 */
import { analyzeSync, Context, Liquid, LiquidError, Output, type Template } from "liquidjs";
import type { Plain } from "../gitops/parse/plain-json.ts";
import { expressionProblem } from "./template-expressions.ts";

const TAGS = new Set(["if", "unless", "for", "break", "continue", "assign", "capture", "case", "raw", "comment"]);
/**
 * An allowlist, so that a Liquid upgrade adds no filter. It omits filters that use the clock (`date…`) or randomness
 * (`sample`), or bypass `textOf` (`raw`). `where_exp` and similar filters compile text while rendering, and could read
 * values that `reads` does not list.
 */
const FILTERS = new Set(
  `abs append array_to_sentence_string at_least at_most base64_decode base64_encode capitalize ceil compact concat default
  divided_by downcase escape escape_once find find_index first floor group_by has hmac_sha256 inspect join json jsonify last
  lstrip map minus modulo newline_to_br normalize_whitespace number_of_words plus pop prepend push reject remove remove_first
  remove_last replace replace_first replace_last reverse round rstrip sha256 shift size slice slugify sort sort_natural split
  squish strip strip_html strip_newlines sum times to_integer truncate truncatewords uniq unshift upcase uri_escape url_decode
  url_encode cgi_escape where xml_escape`.split(/\s+/),
);
/** All root variables that templates can read. */
const ROOTS: ReadonlySet<string> = new Set(["fleet", "parameters", "agent", "inventory", "version"]);
/** Step and size limits are deterministic across replicas. The time limit is a backstop. */
const LIMITS = { parseLimit: 1_000_000, renderLimit: 10_000, memoryLimit: 2_000_000 };
const MAX_STEPS = 100_000;
/** The maximum number of tags in one scalar. Liquid takes quadratic time to reject deeply nested tags. */
const MAX_TAGS = 1_000;
/** Characters that one scalar may render to. */
const MAX_TEXT = 1_000_000;

export type Compiled = {
  /** True if the scalar is exactly one `{{ … }}`, whose value then keeps its type. */
  isValue: boolean;
  /** Paths of the variables that it reads from the scope, for example `["agent", "hostName"]`. */
  reads: readonly (readonly string[])[];
  /** Throws TemplateError. */
  render(scope: object): Plain;
};

/** A Liquid error. Its message is safe to show, because it quotes only the template. */
export class TemplateError extends Error {
  override readonly name = "TemplateError";
}

export const hasTemplate = (text: string): boolean => text.includes("{{") || text.includes("{%");

/** Compiles one scalar. Throws TemplateError. */
export function compileTemplate(text: string): Compiled {
  if (text.length > LIMITS.parseLimit) throw new TemplateError(`is longer than ${LIMITS.parseLimit} characters`);
  if (text.split("{%").length > MAX_TAGS) throw new TemplateError(`has more than ${MAX_TAGS} tags`);
  const source = withoutLeadingDots(text);
  const templates = guard(() => engine.parse(source));
  const [only] = templates;
  const isValue = templates.length === 1 && only instanceof Output;
  const problem = expressionProblem(templates);
  if (problem !== undefined) throw new TemplateError(problem);
  const reads = guard(() => readsOf(templates, source));
  if (!isValue) return { isValue, reads, render: (scope) => guard(() => bounded(run(engine, templates, scope))) };
  const typed = guard(() => typedEngine.parse(source));
  return { isValue, reads, render: (scope) => guard(() => toPlain(run(typedEngine, typed, scope))) };
}

/**
 * Renders with a step limit. With only a time limit, a template could fail on a slow replica and succeed on a fast one.
 */
function run(engine: Liquid, templates: Template[], scope: object): unknown {
  const context = new Context(scope, engine.options, { sync: true }, { liquid: engine });
  const { renderLimit } = context;
  const checkTime = renderLimit.check.bind(renderLimit);
  let steps = 0;
  renderLimit.check = (now) => {
    steps += 1;
    if (steps > MAX_STEPS) throw new TemplateError(`takes more than ${MAX_STEPS} steps`);
    checkTime(now);
  };
  return engine.renderSync(templates, context);
}

function bounded(text: unknown): string {
  if (typeof text !== "string") throw new TypeError("Liquid renders text");
  if (text.length > MAX_TEXT) throw new TemplateError(`renders to more than ${MAX_TEXT} characters`);
  return text;
}

/** Compiles a fragment's `when` expression. An absent attribute counts as false. */
export function compileCondition(text: string): { reads: Compiled["reads"]; isTrue: (scope: object) => boolean } {
  if (hasTemplate(text) || /[%}]\}/.test(text)) {
    throw new TemplateError('must be an expression without braces, for example agent.os == "linux"');
  }
  const compiled = compileTemplate(`{% if ${text} %}true{% endif %}`);
  return { reads: compiled.reads, isTrue: (scope) => compiled.render(scope) === "true" };
}

const engine = strictEngine(false);
const typedEngine = strictEngine(true);

function strictEngine(keepOutputType: boolean): Liquid {
  const engine = new Liquid({
    ...LIMITS,
    strictVariables: true,
    strictFilters: true,
    lenientIf: true,
    ownPropertyOnly: true,
    keepOutputType,
    templates: {},
    locale: "en-US", // only the date filters use it; asking the system for it slows every start of myrctl
    ...(keepOutputType ? {} : { outputEscape: textOf }),
  });
  for (const tag of Object.keys(engine.tags)) if (!TAGS.has(tag)) delete engine.tags[tag];
  for (const filter of Object.keys(engine.filters)) if (!FILTERS.has(filter)) engine.unregisterFilter(filter);
  return engine;
}

/**
 * Converts an output to text. Lists and maps are rejected, because Liquid would silently stringify them. The length
 * counts toward the memory limit, so that captures cannot double a string forever.
 */
function textOf(this: { context: Context }, value: unknown): string {
  if (typeof value === "object" && value !== null) {
    throw new TemplateError("a list or map cannot be part of a string; make the whole value a single {{ … }}");
  }
  if (typeof value === "number" && !Number.isFinite(value)) throw new TemplateError(NOT_FINITE);
  const text = typeof value === "string" || typeof value === "number" || typeof value === "boolean" ? `${value}` : "";
  this.context.memoryLimit.use(text.length);
  return text;
}

const NOT_FINITE = "is not a finite number (arithmetic on a string, or a division by zero)";

function guard<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (error instanceof TemplateError) throw error;
    if (error instanceof RangeError) {
      throw new TemplateError("is too large or nested too deeply", { cause: error });
    }
    if (error instanceof Error && LiquidError.is(error)) throw new TemplateError(explain(error), { cause: error });
    throw error;
  }
}

/** Strips the position that Liquid appends to its message, because the caller reports the position in the YAML file. */
const explain = (error: Error): string => error.message.replace(/,? ?(?:file:.*?, )?line:\d+, col:\d+$/s, "");

/** Converts a filter's result to plain data. A missing value does not silently become null. */
function toPlain(value: unknown): Plain {
  if (value === null || typeof value === "boolean") return value;
  if (typeof value === "string") return bounded(value);
  if (typeof value === "number") {
    if (Number.isFinite(value)) return value;
    throw new TemplateError(NOT_FINITE);
  }
  if (Array.isArray(value) || typeof value === "object") return value as Plain;
  throw new TemplateError("has no value; add | default: …");
}

/**
 * A superset of the scope paths that templates read. Variables named like a root always count, because an `assign` or
 * `for` may shadow them in only some places.
 */
function readsOf(templates: Template[], source: string): string[][] {
  const { variables, globals } = analyzeSync(templates);
  const covered = Object.entries(variables).filter(([root]) => ROOTS.has(root));
  const paths = [...Object.values(globals), ...covered.map(([, found]) => found)]
    .flat()
    .map(({ segments }) => segments);
  const reads = paths.map((segments) => segments.slice(0, firstComputed(segments)).map(String));
  if (LITERAL_INDEX.test(source)) reads.push(...reads.map((path) => path.slice(0, 1)));
  return [...new Map(reads.map((path) => [JSON.stringify(path), path])).values()];
}

/**
 * Liquid's analysis reports `a[true].b` and `a[(1..2)].b` as `a.b`: with such an index, all of each root may be read.
 */
const LITERAL_INDEX = /\[\s*(?:\(|(?:true|false|nil|null|empty|blank)\b)/;

/** The index of the first segment that depends on data. For example, `a[b.c].d` counts as reading all of `a`. */
function firstComputed(segments: readonly unknown[]): number {
  const at = segments.findIndex((segment) => typeof segment === "object");
  return at === -1 ? segments.length : at;
}

/** `{{ .fleet.name }}` is `{{ fleet.name }}`: removes the dot at the beginning of a path, nowhere else. */
export function withoutLeadingDots(text: string): string {
  let out = "";
  let at = 0;
  while (at < text.length) {
    const open = nextOpen(text, at);
    if (open === -1) break;
    const close = closeOf(text, open);
    const block = text.slice(open, close);
    out += text.slice(at, open) + rewriteBlock(block);
    at = close;
    if (/^\{%-?\s*raw\s*-?%\}$/.test(block)) {
      const end = text.slice(at).search(/\{%-?\s*endraw\s*-?%\}/);
      const stop = end === -1 ? text.length : at + end;
      out += text.slice(at, stop);
      at = stop;
    }
  }
  return out + text.slice(at);
}

const nextOpen = (text: string, from: number): number => {
  const places = [text.indexOf("{{", from), text.indexOf("{%", from)].filter((place) => place !== -1);
  return places.length === 0 ? -1 : Math.min(...places);
};

const closeOf = (text: string, open: number): number => {
  if (text.startsWith("{{", open)) {
    OUTPUT.lastIndex = open;
    return OUTPUT.test(text) ? OUTPUT.lastIndex : text.length;
  }
  const end = text.indexOf("%}", open + 2);
  return end === -1 ? text.length : end + 2;
};

/** Matches one output. As in Liquid, braces inside quotes do not close it. */
const OUTPUT = /\{\{(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^"'}]|\}(?!\}))*\}\}/sy;

/** Removes each dot that starts a path, and leaves quoted text unchanged. */
const rewriteBlock = (block: string): string =>
  block.replace(
    /"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|(^\{[{%]-?|[\s([|:,=<>!]|\.\.)\.(?=[A-Za-z_])/gs,
    (all, before?: string) => before ?? all,
  );
