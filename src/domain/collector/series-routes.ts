/** Follows the metrics of each source to each exporter, and notes what happens to their names and attributes. */
import { valueAt } from "../value-at.ts";
import {
  EDIT_READERS,
  editsOfJob,
  hasKey,
  hostVariableIn,
  type Edit,
  type Keys,
  type Scope,
} from "./attribute-edits.ts";
import { UNKNOWN, type ComponentSection } from "./catalog/catalog.ts";
import { USUAL_LABELS } from "./catalog/labels.ts";
import { isConnector, listAt, textsAt, usedIds, wiringOf, type Pipeline } from "./config.ts";
import { rowOf } from "./id.ts";
import {
  IDENTITIES,
  INSTANCES,
  isSecretOrInternal,
  keysNamedIn,
  mayIdentify,
  patternMayIdentify,
} from "./series-keys.ts";

/** `isOwn`: the configuration has set the attribute itself. */
export type Erased = Keys & { scope: Scope; when: string; by: string; isOwn?: boolean } & Pick<Edit, "isOfTarget">;
export type Step = Edit & { by: string };
/** The metrics of one receiver, scrape job or connector at some point of their way. */
type Series = {
  source: string;
  isOneInstance: boolean;
  /** What the catalog knows of the source. `isOpen`: it passes on any metrics and labels that others have made. */
  isOpen: boolean;
  labels: readonly string[];
  metrics: readonly string[];
  erased: Erased[];
  /** The constants that replace an attribute's values, if it has any. */
  fixed: Erased[];
  /** The attributes that the configuration sets, those that it has copied to another one, and those that it reads. */
  added: string[];
  copied: string[];
  named: string[];
  steps: Step[];
  /** The constant that is written over `host.name`. A template may render another one for each host. */
  hostName?: { value: string; scope: Scope; by: string } | undefined;
};
/** `ofHost`: the attributes that are set to other values on other hosts. */
export type SeriesRoute = Series & { exporter: string; ofHost?: string[] };

function erasedBy(edit: Edit, { isOneInstance, labels, added, copied }: Series): (Keys & Pick<Erased, "isOwn">)[] {
  const { does, scope, names, isPattern, isKept, isUpdate } = edit;
  const each = (keys: readonly string[]) =>
    keys.flatMap((it) =>
      copied.includes(it) ? [] : { names: [it], isOwn: added.includes(it) && !IDENTITIES.includes(it) },
    );
  const among = (keys: readonly string[]) => each(keys.filter((it) => hasKey(edit, it)));
  if (does === "fixes") return isOneInstance ? [] : among(isUpdate ? names.filter(mayIdentify) : INSTANCES);
  if (does === "masks") return among(IDENTITIES);
  if (scope === "point") return isPattern || isKept ? [edit] : each(names.filter((it) => !isSecretOrInternal(it)));
  const known = among([...IDENTITIES, ...labels.filter((it) => it.startsWith("k8s."))]);
  if (isKept) return [...known, { ...edit, names: isPattern ? names : names.filter(mayIdentify) }];
  if (isPattern) return [...known, ...(names.some(patternMayIdentify) ? [edit] : [])];
  return [...known, ...each(names.filter(mayIdentify))];
}

function hostNameAfter({ hostName, copied }: Series, edit: Edit, by: string): Series["hostName"] {
  const { does, scope, names, from, when, value } = edit;
  const isInsert = does === "adds" && from?.length === 0;
  if (when || isInsert || !names.includes("host.name") || (does !== "adds" && does !== "fixes")) return hostName;
  const isConstant = does === "fixes" && value !== undefined && !value.includes("${");
  return isConstant && !copied.includes("host.name") ? { value, scope, by } : undefined;
}

function edited(earlier: Series, step: Step): Series {
  const { does, scope, names, from = [], when = "", by, isOfTarget = false } = step;
  const series = { ...earlier, hostName: hostNameAfter(earlier, step, by), steps: [...earlier.steps, step] };
  if (does === "renames" || does === "hides") return series;
  const without = (isOver: (it: Erased) => boolean): Series => {
    const stays = (it: Erased): boolean => it.scope !== scope || !isOver(it);
    return { ...series, erased: series.erased.filter(stays), fixed: series.fixed.filter(stays) };
  };
  // Points are aggregated within one resource, so that cannot make up for an instance.
  if (does === "aggregates") return without((it) => (when === "" || it.when !== "") && it.names.join() !== "instance");
  if (does === "adds") {
    const hadOneValue = series.isOneInstance && (scope === "resource" || names.some((it) => IDENTITIES.includes(it)));
    // Some backends keep only the usual names of a resource.
    const isKept = (key: string): boolean =>
      scope === "point" || !IDENTITIES.includes(key) || names.some((it) => IDENTITIES.includes(it));
    return {
      ...without((it) => (from.length > 0 || hadOneValue) && it.names.join() === names.join()),
      added: [...series.added, ...names],
      copied: [...series.copied, ...from.filter(isKept)],
    };
  }
  const erased = erasedBy(step, series).map((it) => ({ ...it, scope, when, by }));
  if (does !== "fixes" || erased.length > 0) return { ...series, erased: [...series.erased, ...erased] };
  const isHarmless =
    names.some((it) => series.copied.includes(it)) || (scope === "resource" && (series.isOneInstance || when !== ""));
  const fixed = isHarmless ? series.fixed : [...series.fixed, { names, scope, when, by, isOfTarget }];
  return { ...series, fixed, added: [...series.added, ...names] };
}

const applied = (series: Series, by: string, edits: readonly Edit[], named: readonly string[]): Series =>
  edits.reduce((it, edit) => edited(it, { ...edit, by }), { ...series, named: [...series.named, ...named] });

function through(config: unknown, section: ComponentSection, id: string, all: Series[]): Series[] {
  const row = rowOf(section, id);
  const edits = row === UNKNOWN.processors ? "unread" : row.edits;
  const settings = valueAt(config, [section, id]);
  const values = section === "exporters" ? valueAt(settings, ["external_labels"]) : settings;
  const own =
    edits === undefined
      ? []
      : [...EDIT_READERS[edits](settings), ...(edits === "detectsPod" ? [] : hostVariableIn(values))];
  // A detector has one value for each of its attributes.
  const named = edits === "detectsHost" ? [] : keysNamedIn(settings);
  return all.map((series) => applied(series, id, own, named));
}

function seriesOf(config: unknown, id: string): Series[] {
  const section = isConnector(config, id) ? "connectors" : "receivers";
  const [{ isHostBound, sample, readsAnyMetric }, { labels = USUAL_LABELS, metrics = [] }] = [
    rowOf("receivers", id),
    rowOf(section, id),
  ];
  const isOneInstance = isHostBound && (sample === "hostScrapers" || sample === "application");
  const empty = { erased: [], fixed: [], added: [], copied: [], named: [], steps: [] };
  const own: Series = {
    source: id,
    isOneInstance,
    isOpen: section === "receivers" && (!isHostBound || readsAnyMetric === true),
    labels,
    metrics,
    ...empty,
  };
  const jobs = listAt(config, "receivers", id, "config", "scrape_configs").map((job) => {
    const targets = listAt(job, "static_configs").flatMap((it) => listAt(it, "targets"));
    const start = { ...own, source: `${id}/${textsAt(job, "job_name").join()}`, isOneInstance: targets.length === 1 };
    return applied(start, id, editsOfJob(job), keysNamedIn(job));
  });
  const named = [
    ...keysNamedIn(valueAt(config, [section, id])),
    ...(isHostBound ? [] : ["service.name", "service.namespace"]),
  ];
  return jobs.length > 0 ? jobs : [{ ...own, named }];
}

const union = <T>(a: readonly T[], b: readonly T[]): T[] => [...new Set([...a, ...b])];

/** One entry for each source, so that pipelines that part and meet again do not multiply them. */
const joined = (all: readonly Series[]): Series[] =>
  Array.from(Map.groupBy(all, (it) => it.source).values(), (same) =>
    same.reduce((a, b) => ({
      ...a,
      hostName: a.hostName ?? b.hostName,
      erased: union(a.erased, b.erased),
      fixed: union(a.fixed, b.fixed),
      added: union(a.added, b.added),
      copied: union(a.copied, b.copied),
      named: union(a.named, b.named),
      steps: union(a.steps, b.steps),
    })),
  );

export function seriesRoutesOf(written: unknown): SeriesRoute[] {
  const wiring = wiringOf(written);
  const { config, pipelines } = wiring;
  const known = new Map<Pipeline, Series[]>();
  const into = (id: string): Series[] =>
    joined(pipelines.filter((it) => it.signal === "metrics" && it.exporters.includes(id)).flatMap(outOf));
  function outOf(pipeline: Pipeline): Series[] {
    if (!known.has(pipeline)) {
      // This ends a cycle.
      known.set(pipeline, []);
      const sources = pipeline.receivers.flatMap((id) =>
        isConnector(config, id) && rowOf("connectors", id).passes
          ? through(config, "connectors", id, into(id))
          : seriesOf(config, id),
      );
      known.set(
        pipeline,
        pipeline.processors.reduce((all, id) => through(config, "processors", id, all), sources),
      );
    }
    return known.get(pipeline) ?? [];
  }
  return usedIds(wiring, "exporters", "metrics")
    .filter((id) => !["log", "nothing"].includes(rowOf("exporters", id).sendsTo))
    .flatMap((exporter) => through(config, "exporters", exporter, into(exporter)).map((it) => ({ ...it, exporter })));
}
