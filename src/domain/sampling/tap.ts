/**
 * The tap that copies what a collector's receivers accept to the updater. It is added to the configuration's text as
 * marked lines, so that no other byte changes and no backup is needed to remove it.
 */
import { isMap, isScalar, parseDocument, type YAMLMap } from "yaml";
import { topologyOf } from "../data-flow/topology.ts";
import { splitsOf, type Behind } from "./enrichment.ts";
import { TAP_NAME } from "./limits.ts";

const MARK = ` # ${TAP_NAME}`;
const HIDDEN = `# ${TAP_NAME} `;
export const TOKEN_HEADER = "x-sample-token";
const MAX_RECEIVERS = 32;

/**
 * A batch keeps a full queue's error from the senders, who would otherwise send their data again. Upstream is replacing
 * the first processor with the second, whose queue has room for more requests than can wait for one batch.
 */
export const BATCHERS: readonly [Entry, ...Entry[]] = [
  [`batch/${TAP_NAME}`, { timeout: "200ms", send_batch_size: 1_000, send_batch_max_size: 1_000 }],
  [
    `queue_batch/${TAP_NAME}`,
    { queue_size: 2_000, batch: { flush_timeout: "200ms", min_size: 1_000, max_size: 1_000 } },
  ],
];

/** `receivers`: the receiver at index N is exported to `URL/N`. With `behind[N]`, it stands for a whole pipeline. */
export type Tapped = { text: string; receivers: string[]; behind: (Behind | null)[] };

/** Undefined if the text is not a block mapping with a pipeline, as the supervisor writes it. */
export function withTap(
  text: string,
  url: string,
  token: string,
  batcher: Entry = BATCHERS[0],
  isEnriched = false,
): Tapped | undefined {
  const document = parseDocument(text, { logLevel: "silent" });
  const config: unknown = document.errors.length > 0 ? {} : document.toJS();
  const splits = isEnriched ? splitsOf(config) : [];
  const inputs = [
    ...splits.map(({ connector: id, signal }) => ({ id, signal })),
    ...topologyOf(config).inputs.filter(
      ({ id, signal }) => !splits.some((it) => it.signal === signal && it.behind.receivers.includes(id)),
    ),
  ];
  const receivers = [...new Set(inputs.map(({ id }) => id))].slice(0, MAX_RECEIVERS);
  if (receivers.length === 0) return undefined;
  const [batch, exporterOf] = [batcher[0], (at: number) => `otlp_http/${TAP_NAME}-${at}`];
  const exporters = receivers.map((_, at): Entry => [exporterOf(at), exporterSettings(`${url}/${at}`, token)]);
  const pipelines = inputs.flatMap(({ id, signal }): Entry[] => {
    const at = receivers.indexOf(id);
    const pipeline = { receivers: [id], processors: [batch], exporters: [exporterOf(at)] };
    return at < 0 ? [] : [[`${signal}/${TAP_NAME}-${at}`, pipeline]];
  });
  const tapped = [
    [["service", "pipelines"], pipelines] as const,
    [["exporters"], exporters] as const,
    [["processors"], [batcher]] as const,
    [["connectors"], splits.map((it): Entry => [it.connector, {}])] as const,
  ].reduce<string | undefined>(
    (it, [path, entries]) => it && insert(it, path, entries),
    splits.reduce((it, { id, parts }) => replacePipeline(it, id, parts), text),
  );
  if (tapped === undefined || withoutTap(tapped) !== text) return undefined;
  const behind = receivers.map((id) => splits.find((it) => it.connector === id)?.behind ?? null);
  return { text: tapped, receivers: receivers.map((id, at) => behind[at]?.receivers[0] ?? id), behind };
}

/** A slow or dead reader loses the sample, and never delays the collector's own pipelines. */
const exporterSettings = (endpoint: string, token: string): object => ({
  endpoint,
  headers: { [TOKEN_HEADER]: token },
  encoding: "json",
  compression: "none",
  timeout: "1s",
  retry_on_failure: { enabled: false },
  sending_queue: { queue_size: 8, num_consumers: 2, block_on_overflow: false },
});

export const withoutTap = (text: string): string =>
  text
    .split("\n")
    .flatMap((line) => (line.endsWith(MARK) ? [] : line.startsWith(HIDDEN) ? line.slice(HIDDEN.length) : line))
    .join("\n");

type Entry = [id: string, settings: object];

const linesOf = (entries: readonly Entry[], indent: string): string =>
  entries.map(([id, settings]) => `${indent}${JSON.stringify(id)}: ${JSON.stringify(settings)}${MARK}\n`).join("");

function replacePipeline(text: string, id: string, entries: readonly Entry[]): string {
  const all = parseDocument(text, { logLevel: "silent" }).getIn(["service", "pipelines"], true);
  const { key, value } = (isBlock(all) ? all.items : []).find((it) => isScalar(it.key) && it.key.value === id) ?? {};
  if (!isScalar(key) || !isMap(value) || !key.range || !value.range) return "";
  const [start, end] = [text.lastIndexOf("\n", key.range[0]) + 1, text.slice(0, value.range[1]).trimEnd().length];
  const hidden = text.slice(start, end).replaceAll(/^/gm, HIDDEN);
  return text.slice(0, start) + linesOf(entries, text.slice(start, key.range[0])) + hidden + text.slice(end);
}

function insert(text: string, path: readonly string[], entries: readonly Entry[]): string | undefined {
  if (entries.length === 0) return text;
  const document = parseDocument(text, { logLevel: "silent" });
  const [root, section] = [document.contents, document.getIn(path, true)];
  const lineOf = (at: number): number => text.lastIndexOf("\n", at - 1) + 1;
  if (isBlock(section)) {
    const at = section.range?.[0] ?? 0;
    return text.slice(0, lineOf(at)) + linesOf(entries, text.slice(lineOf(at), at)) + text.slice(lineOf(at));
  }
  const [name, isEmpty] = [path.join("."), section === undefined || /^(?:null|\{\})$/.test(JSON.stringify(section))];
  if (!isBlock(root) || path.length > 1 || !isEmpty) return undefined;
  const key = root.items.map((it) => it.key).find((it) => isScalar(it) && it.value === name);
  const at = lineOf((isScalar(key) ? key : root).range?.[0] ?? 0);
  return `${text.slice(0, at)}${name}:${MARK}\n${linesOf(entries, "  ")}${key === undefined ? "" : HIDDEN}${text.slice(at)}`;
}

const isBlock = (node: unknown): node is YAMLMap => isMap(node) && node.flow !== true;
