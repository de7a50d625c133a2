/**
 * A series is identified by its attributes. If a change takes one away without aggregating, a backend mixes or rejects
 * the points, and no count shows that. So it is found in the difference of the configurations.
 */
import { listText } from "../plural.ts";
import { certaintyOfName } from "../secrets/names.ts";
import { valueAt } from "../value-at.ts";
import {
  EDIT_READERS,
  editsOfJob,
  hasKey,
  HOST_VARIABLE,
  hostVariableIn,
  RESOURCE_LABELS,
  type Edit,
  type Keys,
  type Scope,
} from "./attribute-edits.ts";
import type { ComponentSection } from "./catalog/catalog.ts";
import { isConnector, listAt, textsAt, usedIds, wiringOf, type Pipeline } from "./config.ts";
import { rowOf, typeOf } from "./id.ts";

/** These differ among the senders or targets of one collector, so one value for all merges them. */
const INSTANCES = ["service.instance.id", "instance", "k8s.pod.name", "pod"];
const HOSTS = [
  "host.name",
  "k8s.node.name",
  "host",
  "hostname",
  "host_name",
  "node",
  "replica",
  "collector",
  "k8s.cluster.name",
  "cluster",
];
/** Other resource attributes describe a source, or repeat one of these. */
const IDENTITIES = [
  ...INSTANCES,
  ...HOSTS,
  "service.name",
  "service.namespace",
  "job",
  "k8s.namespace.name",
  "k8s.container.name",
  "container.name",
  "process.pid",
  "faas.instance",
];
const ORIGINS = new Set([...INSTANCES, ...HOSTS, RESOURCE_LABELS, HOST_VARIABLE]);

type Erased = Keys & { scope: Scope; when: string; by: string };
/** The metrics of one receiver, scrape job or connector at some point of their way. */
type Series = {
  source: string;
  isOneInstance: boolean;
  erased: Erased[];
  /** The attributes that the configuration sets, and those that it has copied to another one. */
  added: string[];
  copied: string[];
  /** The constant that is written over `host.name`. A template may render another one for each host. */
  hostName?: { value: string; scope: Scope; by: string } | undefined;
};
export type SeriesRoute = Series & { exporter: string };

function erasedBy(edit: Edit, { isOneInstance, added, copied }: Series): Keys[] {
  const { does, scope, names, isPattern, isKept } = edit;
  const each = (keys: readonly string[]): Keys[] => keys.flatMap((it) => (copied.includes(it) ? [] : { names: [it] }));
  if (does === "fixes") return isOneInstance ? [] : each(INSTANCES.filter((it) => hasKey(edit, it)));
  if (does === "masks" || scope === "resource") return each(IDENTITIES.filter((it) => hasKey(edit, it)));
  if (isPattern || isKept) return [edit];
  const isSpare = (key: string): boolean =>
    added.includes(key) || key.startsWith("__") || certaintyOfName(key) === "certain";
  return each(names.filter((it) => IDENTITIES.includes(it) || !isSpare(it)));
}

function hostNameAfter({ hostName, copied }: Series, edit: Edit, by: string): Series["hostName"] {
  const { does, scope, names, from, when, value } = edit;
  const isInsert = does === "adds" && from?.length === 0;
  if (when || isInsert || !names.includes("host.name") || (does !== "adds" && does !== "fixes")) return hostName;
  const isConstant = does === "fixes" && value !== undefined && !value.includes("${");
  return isConstant && !copied.includes("host.name") ? { value, scope, by } : undefined;
}

/** Returns a function that marks `host.name` as overwritten wherever several of these hosts get the same constant. */
export function sharedHostNames(
  all: readonly { series: readonly SeriesRoute[]; hosts: number }[],
): (route: SeriesRoute) => SeriesRoute {
  const counts = new Map<string | undefined, number>();
  for (const { series, hosts } of all)
    for (const value of new Set(series.map((it) => it.hostName?.value)))
      counts.set(value, (counts.get(value) ?? 0) + hosts);
  return (route) => {
    if (route.hostName === undefined || (counts.get(route.hostName.value) ?? 0) < 2) return route;
    const { scope, by } = route.hostName;
    return { ...route, erased: [...route.erased, { names: ["host.name"], scope, by, when: "" }] };
  };
}

function edited(earlier: Series, edit: Edit, by: string): Series {
  const series = { ...earlier, hostName: hostNameAfter(earlier, edit, by) };
  const { does, scope, names, from = [], when = "" } = edit;
  const without = (isOver: (it: Erased) => boolean): Erased[] =>
    series.erased.filter((it) => it.scope !== scope || !isOver(it));
  // Points are aggregated within one resource, so that cannot make up for an instance.
  if (does === "aggregates")
    return { ...series, erased: without((it) => (when === "" || it.when !== "") && it.names.join() !== "instance") };
  if (does === "adds") {
    const isIdentifying = scope === "point" || names.some((it) => IDENTITIES.includes(it));
    return {
      ...series,
      erased: without((it) => (from.length > 0 || series.isOneInstance) && it.names.join() === names.join()),
      added: [...series.added, ...names],
      copied: [...series.copied, ...(isIdentifying ? from : [])],
    };
  }
  const erased = [...series.erased, ...erasedBy(edit, series).map((it) => ({ ...it, scope, when, by }))];
  return {
    ...series,
    erased,
    added: does === "fixes" && erased.length === series.erased.length ? [...series.added, ...names] : series.added,
  };
}

const through = (config: unknown, section: ComponentSection, id: string, all: Series[]): Series[] => {
  const { edits } = rowOf(section, id);
  const settings = valueAt(config, [section, id]);
  const values = section === "exporters" ? valueAt(settings, ["external_labels"]) : settings;
  const own =
    edits === undefined
      ? []
      : [...EDIT_READERS[edits](settings), ...(edits === "detectsPod" ? [] : hostVariableIn(values))];
  return all.map((series) => own.reduce((it, edit) => edited(it, edit, id), series));
};

function seriesOf(config: unknown, id: string): Series[] {
  const { isHostBound, sample } = rowOf("receivers", id);
  const isOneInstance = isHostBound && (sample === "hostScrapers" || sample === "application");
  const own: Series = { source: id, isOneInstance, erased: [], added: [], copied: [] };
  const jobs = listAt(config, "receivers", id, "config", "scrape_configs").map((job) => {
    const targets = listAt(job, "static_configs").flatMap((it) => listAt(it, "targets"));
    const start = { ...own, source: `${id}/${textsAt(job, "job_name").join()}`, isOneInstance: targets.length === 1 };
    return editsOfJob(job).reduce((it, edit) => edited(it, edit, id), start);
  });
  return jobs.length > 0 ? jobs : [own];
}

/** One entry for each source, so that pipelines that part and meet again do not multiply them. */
const joined = (all: readonly Series[]): Series[] =>
  Array.from(
    Map.groupBy(all, (it) => it.source),
    ([source, same]) => ({
      source,
      isOneInstance: same.every((it) => it.isOneInstance),
      hostName: same.find((it) => it.hostName)?.hostName,
      erased: [...new Set(same.flatMap((it) => it.erased))],
      added: [...new Set(same.flatMap((it) => it.added))],
      copied: [...new Set(same.flatMap((it) => it.copied))],
    }),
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
        isConnector(config, id) && rowOf("connectors", id).passes ? into(id) : seriesOf(config, id),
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

/** Stored as JSON. `exporter` is the ID from before the change. `causes` name only components and attributes. */
export type Merged = { exporter: string; causes: string[] };

/** A new source or a further exporter has no series yet. One that replaces another takes over its series. */
export function mergedSeries(before: readonly SeriesRoute[], after: readonly SeriesRoute[]): Merged[] {
  const follower = (key: "source" | "exporter") => {
    const [was, is] = [new Set(before.map((it) => it[key])), new Set(after.map((it) => it[key]))];
    return (old: SeriesRoute, now: SeriesRoute): boolean =>
      old[key] === now[key] || (!is.has(old[key]) && !was.has(now[key]));
  };
  const [hasSource, hasExporter] = [follower("source"), follower("exporter")];
  const found = after.flatMap((now) => {
    const old = before.filter(
      (it) => hasExporter(it, now) && hasSource(it, now) && typeOf(it.source) === typeOf(now.source),
    );
    return old.slice(0, 1).flatMap(({ exporter }) => causesOf(old, now).map((cause) => ({ exporter, cause })));
  });
  return Array.from(
    Map.groupBy(found, (it) => it.exporter),
    ([exporter, same]) => ({ exporter, causes: [...new Set(same.map((it) => it.cause))] }),
  );
}

function covers(old: Erased, now: Erased): boolean {
  if (old.scope !== now.scope || (old.when !== "" && old.when !== now.when)) return false;
  if (!now.isKept && !now.isPattern) return now.names.every((it) => hasKey(old, it));
  return !old.isKept === !now.isKept && old.names.every((it) => now.names.includes(it));
}

function causesOf(old: readonly SeriesRoute[], now: SeriesRoute): string[] {
  const erased = now.erased.filter((it) => !old.some((route) => route.erased.some((one) => covers(one, it))));
  const [was, is] = [
    old.flatMap((it) => it.added).filter((it) => ORIGINS.has(it)),
    now.added.filter((it) => ORIGINS.has(it)),
  ];
  // Another attribute may take an attribute's place, and another type of exporter may keep the resource.
  const isReplaced = is.some((it) => !was.includes(it));
  const hasLabels = rowOf("exporters", now.exporter).edits === "labels";
  const unset = was.filter((it) => !isReplaced && !is.includes(it) && (it !== RESOURCE_LABELS || hasLabels));
  return [
    ...Array.from(
      Map.groupBy(erased, (it) => it.by),
      ([by, own]) => `${by} removes or overwrites ${someOf(own.map(keysText))}`,
    ),
    ...unset.map((it) => `${it} is no longer set`),
  ];
}

function keysText({ names: [name = ""], isKept, isPattern }: Keys): string {
  if (isKept || isPattern) return isKept ? "the attributes that it does not list" : "attributes by a pattern";
  return /^[\w./-]{1,64}$/.test(name) ? name : "an attribute";
}

function someOf(all: readonly string[]): string {
  const texts = [...new Set(all)];
  return listText(texts.length > 3 ? [...texts.slice(0, 2), "more"] : texts);
}

/** Follows "the change". */
export const describeMerged = ({ exporter, causes }: Merged): string =>
  `may merge metric series at ${exporter}, because ${someOf(causes)}`;
