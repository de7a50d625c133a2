/** The forecast for one signal of one exporter. It has figures only where the user's sample supports them. */
import { typeOf } from "../collector/id.ts";
import { selects } from "../data-flow/components.ts";
import { converts, isSpanMetrics } from "../pipeline-test/components.ts";
import { keyOf, type End, type Route } from "./routes.ts";
import { isSampler, type Step } from "./stand-ins.ts";
import type { Tally } from "./tally.ts";
import { findingsOf } from "./findings.ts";
import { MIN_ITEMS, type Comparison, type Finding, namesText } from "./comparison.ts";
import { goneServices, isNameless, lostServices, serviceShares } from "./service-findings.ts";
import { isFieldName } from "../sampling/mask.ts";
import { BUILT_IN_SERVICE } from "./built-in-sample.ts";

export type Pair<T> = { before: T; after: T };
/** `own` is the output for the user's sample. `all` also includes the output for the built-in sample. */
export type Observed = End & { oldId: string; routes: Pair<Route | undefined>; own: Pair<Tally>; all: Pair<Tally> };
export type Context = {
  input: Tally;
  steps: Pair<ReadonlyMap<string, Step>>;
  covered: ReadonlySet<string>;
  oldIds: ReadonlyMap<string, string>;
  /** True if the user gave a sample file. Findings that come only from the built-in sample are then marked. */
  hasFile: boolean;
  /** The sample's values are replaced. */
  isMasked: boolean;
  /** An error made a collector drop a part of the user's sample. */
  hasErrors: boolean;
};

export type Trend = "removed" | "added" | "unreached" | "none" | "fewer" | "same" | "more" | "doubled";
export type Figures = {
  /** Relative changes: -0.38 is 38% less. */
  items: number;
  bytes: number;
  /** The sample's items and bytes that reached the exporter before the change. */
  sampleItems: number;
  sampleBytes: number;
  /** Receivers that also feed the exporter, and that the sample does not cover. */
  uncovered: string[];
};
export type StreamForecast = End & {
  oldId: string;
  trend: Trend;
  /** Whether the trend comes from the built-in sample, although there is a file. */
  isBuiltIn: boolean;
  figures?: Figures;
  /** Why there are no figures, if the user's sample reached the exporter. */
  noFigure?: string;
  /** Without figures: the relative change in the number of the sample file's items. */
  rough?: number;
  /** The services of the user's sample that this exporter no longer gets. */
  lost: string[];
  /** Every name that it no longer gets: also through a rename, or only in the built-in sample. */
  gone: string[];
  findings: Finding[];
};

export const MASKED_VALUES = "masked_values";

/** If fewer records pass a random sampler, the percentage is too noisy to report. */
const MIN_SURVIVORS = 30;

export function compareStream(observed: Observed, context: Context): StreamForecast {
  const { id, oldId, signal, routes, own, all } = observed;
  const stream = { id, oldId, signal };
  if (routes.before === undefined || routes.after === undefined) return addedOrRemoved(observed);
  const stepsOn = (side: "before" | "after"): Step[] =>
    (routes[side]?.steps ?? []).flatMap((step) => context.steps[side].get(step) ?? []);
  const steps = { before: stepsOn("before"), after: stepsOn("after") };
  const hasOwn = own.before.items + own.after.items > 0;
  const isSampled = hasOwn && [...steps.before, ...steps.after].some((it) => it.runs && isSampler(it.id));
  const isResampled = differ(steps, isSampler);
  // A changed sampler keeps different records, so a small difference in their number is only noise.
  const isNoise =
    isSampled &&
    isResampled &&
    Math.abs(own.after.items - own.before.items) < 3 * Math.sqrt(own.after.items + own.before.items);
  const unseen = context.isMasked ? stepsThatReadValues(steps) : [];
  const measured = own.before.items >= MIN_ITEMS && own.after.items > 0 && unseen.length === 0 ? own : undefined;
  const compare = (tallies: Pair<Tally>): Comparison => ({
    ...tallies,
    signal,
    // An unchanged sampler decides by a hash, and so keeps the same records.
    isSampled: isSampled && isResampled,
    measured,
    input: context.input,
    isVolatile: (field) => isVolatile(field, steps),
    isComputed: (name) => isComputed(name, [...steps.before, ...steps.after]),
  });
  const noFigure = hasOwn ? (whyUnreliable(unseen, context) ?? whyNoFigure(own, steps, isSampled)) : undefined;
  const figures = hasOwn && noFigure === undefined && !isNoise ? figuresOf(observed, context) : undefined;
  const confirmed = new Set(findingsOf(compare(own)).map(({ message }) => message));
  const findings = findingsOf(compare(all)).map((it) =>
    !context.hasFile || confirmed.has(it.message) ? it : { ...it, message: `${it.message} (built-in sample)` },
  );
  const isRough =
    context.hasFile &&
    figures === undefined &&
    !isNoise &&
    unseen.length === 0 &&
    own.before.items > 0 &&
    own.after.items !== own.before.items;
  const trend = isNoise ? "same" : trendOf(all, isSampled);
  return {
    ...stream,
    trend,
    isBuiltIn: context.hasFile && (!hasOwn || trendOf(own, isSampled) === "same"),
    ...(figures !== undefined && { figures }),
    ...(noFigure !== undefined && (context.hasFile || own.before.items >= MIN_ITEMS) && { noFigure }),
    ...(isRough && { rough: own.after.items / own.before.items - 1 }),
    lost: own.before.items === 0 ? [] : lostServices(compare(own)),
    gone: realNames([...goneServices(compare(own)), ...goneServices(compare(all))], own.before),
    findings: [
      ...findings,
      ...(unseen.length > 0 && hasOwn ? [maskedValues(unseen, signal)] : []),
      ...(measured !== undefined && (figures !== undefined || isRough) ? serviceShares(compare(own)) : []),
      ...(figures === undefined && isResampled && trend !== "none" ? [samplingChanged(signal)] : []),
    ],
  };
}

function addedOrRemoved({ id, oldId, signal, routes, own, all }: Observed): StreamForecast {
  const trend = routes.after === undefined ? "removed" : "added";
  const gone = realNames([...all.before.services.keys()], own.before);
  return { id, oldId, signal, trend, isBuiltIn: false, lost: [...own.before.services.keys()], gone, findings: [] };
}

/** The built-in service stands for the user's services, unless the user's sample names some. */
function realNames(names: readonly string[], own: Tally): string[] {
  const hasOwn = ![...own.services.keys()].every(isNameless);
  return [...new Set(names)].filter((name) => !isNameless(name) && !(hasOwn && name === BUILT_IN_SERVICE));
}

const maskedValues = (steps: readonly string[], signal: End["signal"]): Finding => ({
  code: MASKED_VALUES,
  message: `${namesText(steps)} may treat real ${signal} otherwise than the masked sample`,
});

const samplingChanged = (signal: End["signal"]): Finding => ({
  code: "sampling_changed",
  message: `sampling changes for ${signal === "metrics" ? "the records that its metrics count" : `its ${signal}`}; the sample cannot tell by how much`,
});

function trendOf({ before: { items: before }, after: { items: after } }: Pair<Tally>, isSampled: boolean): Trend {
  if (before === after) return before === 0 ? "unreached" : "same";
  if (after === 0 && !isSampled) return "none";
  if (after === 2 * before) return "doubled";
  return after < before ? "fewer" : "more";
}

const READS_VALUES =
  /\bbod(?:y|ies)\b|attributes\[(?!\\"service\.name)|span[._]names?\b|(?<![\w.])name\s*[=!,]|_values|value_|_attributes?"|"(?:pattern|include|exclude)"|status\.message/;

/** The edited steps that depend on values, and any filter that does, if a step was edited. */
function stepsThatReadValues({ before, after }: Pair<Step[]>): string[] {
  const isEdited = ({ text }: Step): boolean => ![before, after].every((all) => all.some((it) => it.text === text));
  const all = [...before, ...after];
  const reading = all.filter((it) => (isEdited(it) || selects(it.id)) && READS_VALUES.test(it.text));
  return all.some(isEdited) ? [...new Set(reading.map(({ id }) => id))] : [];
}

function whyUnreliable(unseen: readonly string[], { hasErrors }: Context): string | undefined {
  if (unseen.length > 0) return `${namesText(unseen)} reads values, which the masked sample lacks`;
  return hasErrors ? "each error drops a whole request or batch, so the loss depends on their size" : undefined;
}

function whyNoFigure({ before, after }: Pair<Tally>, steps: Pair<Step[]>, isSampled: boolean): string | undefined {
  const spoiled = [...steps.after, ...steps.before].find(({ noFigure }) => noFigure !== undefined);
  if (spoiled !== undefined) return spoiled.noFigure;
  const [was, is] = [steps.before, steps.after].map((it) => it.find(({ id }) => typeOf(id) === "cumulativetodelta"));
  if (was?.text !== is?.text)
    return `${(is ?? was)?.id} drops the first point of each series, which a sample overstates`;
  if (before.items < MIN_ITEMS)
    return `the exporter got ${before.items} of the sample's records, and needs ${MIN_ITEMS}`;
  return isSampled && after.items < MIN_SURVIVORS ? "too few records pass the sampler" : undefined;
}

function figuresOf({ routes, own: { before, after } }: Observed, { covered, oldIds }: Context): Figures {
  const newIds = new Map(Array.from(oldIds, ([id, old]) => [old, id]));
  const receivers = [
    ...(routes.before?.receivers ?? []).map((it) => ({ ...it, id: newIds.get(it.id) ?? it.id })),
    ...(routes.after?.receivers ?? []),
  ];
  return {
    items: after.items / before.items - 1,
    bytes: after.bytes / before.bytes - 1,
    sampleItems: before.items,
    sampleBytes: before.bytes,
    uncovered: [...new Set(receivers.flatMap((it) => (covered.has(keyOf(it)) ? [] : it.id)))],
  };
}

/** Whether the steps of one kind differ between the revisions, in their settings or order. */
function differ(steps: Pair<Step[]>, isOfKind: (id: string) => boolean): boolean {
  const texts = (all: readonly Step[]): string => all.flatMap(({ id, text }) => (isOfKind(id) ? text : [])).join("\n");
  return texts(steps.before) !== texts(steps.after);
}

/** Whether the name may be one of the data's values, as in `attributes[attributes["user"]]` or a parsed map. */
const isComputed = (name: string, all: readonly Step[]): boolean =>
  (!isFieldName(name) || all.some(({ text }) => /attributes\[\s*[A-Za-z]/.test(text))) &&
  !all.some(({ text }) => text.includes(`"${name}\\"`) || text.includes(`"${name}"`));

function isVolatile(field: string, steps: Pair<Step[]>): boolean {
  const all = [...steps.before, ...steps.after];
  const connectors = all.filter(({ id }) => converts(id));
  // These connectors set their own timestamps. Except for span metrics, their values also depend on the batching.
  if (connectors.length > 0 && field === "field time") return true;
  if (field === "field value" && connectors.some(({ id }) => !isSpanMetrics(id))) return true;
  if (connectors.length === 0 && differ(steps, selects) && !differ(steps, (id) => !selects(id))) return true;
  const name = field.replace(/^(?:(?:resource )?attribute|field) /, "");
  const target = field.startsWith("field ") ? name : `\\"${name}\\"`;
  // `text` is JSON, so the quotes in its statements are escaped.
  return all
    .flatMap(({ text }) => text.split('","'))
    .some((statement) => statement.includes(target) && /\b(?:Now|UUID\w*)\(/.test(statement));
}
