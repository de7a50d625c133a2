/** Writes a forecast into a policy's `dataFlow.expected`, and leaves the rest of the file as it is. */
import { Document, isMap, isScalar, isSeq, parseAllDocuments, YAMLSeq, type Node, type YAMLMap } from "yaml";
import { DEFAULT_FORECAST_MARGIN, type Declaration } from "../gitops/kinds/data-flow.ts";
import { valueAt } from "../value-at.ts";
import { changeText } from "../data-flow/gate/forecasts.ts";
import type { FleetForecast, StreamChange } from "./report.ts";

const signed = (change: number): string => changeText(change).replace("−", "-");

/** Three standard errors of a share, if that is more than the default. */
function marginOf({ items, records }: StreamChange): string {
  const lost = -Math.min(0, items ?? 0);
  const noise = records === 0 ? 0 : Math.ceil(300 * Math.sqrt((lost * (1 - lost)) / records));
  return `${Math.max(Number.parseInt(DEFAULT_FORECAST_MARGIN), noise)}%`;
}

export const declarationsOf = (
  { fleet, streams }: FleetForecast,
  configuration: string,
  margin?: string,
): Declaration[] =>
  streams.flatMap((stream) => {
    const { exporter, signal, items, bytes, lostServices } = stream;
    if (items === null || bytes === null) return [];
    const forecast = { items: signed(items), bytes: signed(bytes), margin: margin ?? marginOf(stream), configuration };
    return { fleet, exporter, signal, forecast: { ...forecast, ...(lostServices && { lostServices }) } };
  });

/**
 * Replaces the forecast entries for which `isObsolete` is true. Undefined if the policy's `dataFlow` may come from an
 * alias or a merge key.
 */
export function withDeclarations(
  text: string,
  policy: string,
  entries: readonly Declaration[],
  isObsolete: (entry: Declaration) => boolean,
): string | undefined {
  const document = parseAllDocuments(text).find(
    (it) => it.get("kind") === "RolloutPolicy" && it.getIn(["metadata", "name"]) === policy,
  );
  const spec = document?.get("spec");
  if (!isMap(spec)) return undefined;
  const { key, value } = spec.items.find((it) => isScalar(it.key) && it.key.value === "dataFlow") ?? {};
  const newline = text.includes("\r\n") ? "\r\n" : "\n";
  const withMap = key === undefined ? withEmptyGate(text, spec, newline) : withoutTrue(text, value);
  if (withMap !== undefined) return withDeclarations(withMap, policy, entries, isObsolete);
  if (!isScalar(key) || !isMap(value) || !key.range || !value.range || value.has("<<")) return undefined;
  const edited = edit(value, entries, isObsolete);
  if (edited === undefined) return undefined;
  const lineStart = text.lastIndexOf("\n", key.range[0]) + 1;
  const [start, end] = [value.range[0], text.slice(0, value.range[1]).trimEnd().length];
  if (spec.flow === true) return text.slice(0, start) + emit(edited, true) + text.slice(end);
  const indent = " ".repeat(
    value.flow === true ? key.range[0] - lineStart + 2 : start - text.lastIndexOf("\n", start) - 1,
  );
  const block = emit(edited, false)
    .replaceAll(/\n(?!\n)/g, `\n${indent}`)
    .replaceAll("\n", newline);
  if (value.flow !== true) return text.slice(0, start) + block + text.slice(end);
  // A comment after the braces stays on the key's line.
  const [comment = ""] = /^[^\r\n]*/.exec(text.slice(end)) ?? [];
  return `${text.slice(0, start).trimEnd()}${comment}${newline}${indent}${block}${text.slice(end + comment.length)}`;
}

/** Adds `dataFlow: {}`, which means the same as no such key. */
function withEmptyGate(text: string, spec: YAMLMap, newline: string): string | undefined {
  if (!spec.range || spec.has("<<")) return undefined;
  const [start] = spec.range;
  if (spec.flow === true)
    return `${text.slice(0, start + 1)}dataFlow: {}${spec.items.length > 0 ? ", " : ""}${text.slice(start + 1)}`;
  const indent = text.slice(text.lastIndexOf("\n", start) + 1, start);
  const lineEnd = text.slice(0, spec.range[1]).trimEnd().length;
  const end = lineEnd + text.slice(lineEnd).search(/\r?\n|$/);
  return `${text.slice(0, end)}${newline}${indent}dataFlow: {}${text.slice(end)}`;
}

const withoutTrue = (text: string, value: unknown): string | undefined =>
  isScalar(value) && value.value === true && value.range
    ? `${text.slice(0, value.range[0])}{}${text.slice(value.range[1])}`
    : undefined;

function edit(
  dataFlow: YAMLMap,
  entries: readonly Declaration[],
  isObsolete: (entry: Declaration) => boolean,
): YAMLMap | undefined {
  const map = dataFlow.clone() as YAMLMap;
  const list = map.get("expected", true) ?? new YAMLSeq();
  if (!isSeq(list)) return undefined;
  const maker = new Document();
  const kept = list.items.filter((node) => {
    const entry = isMap(node) ? (node.toJSON() as Declaration) : {};
    return valueAt(entry, ["forecast"]) === undefined || !isObsolete(entry);
  });
  const made = entries.map((entry): Node => {
    const node = maker.createNode(entry) as YAMLMap;
    const figures = node.get("forecast") as YAMLMap;
    figures.flow = true;
    for (const { value } of figures.items) if (isScalar(value)) value.type = "QUOTE_DOUBLE";
    return node;
  });
  Object.assign(list, { items: [...kept, ...made], flow: false });
  map.set("expected", list);
  if (list.items.length === 0) map.delete("expected");
  // The map's comments and anchor are outside the replaced text, so they must not be emitted again.
  return Object.assign(map, { comment: null, commentBefore: null, anchor: undefined, spaceBefore: false });
}

const emit = (map: YAMLMap, flow: boolean): string =>
  new Document(Object.assign(map, { flow }))
    .toString({ lineWidth: 0, flowCollectionPadding: false, verifyAliasOrder: false })
    .trimEnd();
