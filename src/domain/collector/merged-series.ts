/**
 * A series is identified by its attributes. If a change takes one away without aggregating, a backend mixes or rejects
 * the points, and no count shows that. So it is found in the difference of the configurations.
 */
import { listText } from "../plural.ts";
import { hasKey, HOST_VARIABLE, RESOURCE_LABELS, type Keys } from "./attribute-edits.ts";
import { rowOf, typeOf } from "./id.ts";
import { describesDeployment, HOSTS, INSTANCES, mayIdentify } from "./series-keys.ts";
import type { Erased, SeriesRoute, Step } from "./series-routes.ts";

const ORIGINS = new Set([...INSTANCES, ...HOSTS, RESOURCE_LABELS, HOST_VARIABLE]);

/** The steps that decide an attribute's value in the end. */
const settersOf = ({ steps }: SeriesRoute): Step[] => [
  ...new Map(
    steps.flatMap((it) =>
      it.does === "adds" || it.does === "fixes" ? [[`${it.names.join()} ${it.when ?? ""}`, it] as const] : [],
    ),
  ).values(),
];

/** The attributes that are set to different values on these routes. */
const differingIn = (routes: readonly SeriesRoute[]): string[] =>
  [...Map.groupBy(routes.flatMap(settersOf), (it) => it.names.join())].flatMap(([key, same]) =>
    same.some((it) => it.value !== same[0]?.value) && mayIdentify(key) ? key : [],
  );

/** Returns a function that adds what only these hosts together show: their own constants, and a shared `host.name`. */
export function amongHosts(
  all: readonly { series: readonly SeriesRoute[]; hosts: number }[],
): (route: SeriesRoute) => SeriesRoute {
  const counts = new Map<string | undefined, number>();
  for (const { series, hosts } of all)
    for (const value of new Set(series.map((it) => it.hostName?.value)))
      counts.set(value, (counts.get(value) ?? 0) + hosts);
  const routes = all.flatMap(({ series, hosts }) => (hosts > 0 ? series : []));
  const ofHost = [...Map.groupBy(routes, (it) => `${it.source} ${it.exporter}`).values()].flatMap(differingIn);
  return (route) => {
    if (route.hostName === undefined || (counts.get(route.hostName.value) ?? 0) < 2) return { ...route, ofHost };
    const { scope, by } = route.hostName;
    return { ...route, ofHost, erased: [...route.erased, { names: ["host.name"], scope, by, when: "" }] };
  };
}

/** Receivers of one type make the same metrics, so two of them may differ only in what the configuration sets. */
function sourcesMadeEqual(before: readonly SeriesRoute[], after: readonly SeriesRoute[], now: SeriesRoute): string[] {
  // Scrape jobs have a label of their own.
  if (rowOf("receivers", now.source).sample === "targets") return [];
  const valuesOf = (route: SeriesRoute): string =>
    settersOf(route)
      .flatMap(({ names, value }) =>
        names.some(mayIdentify) && !route.erased.some((it) => hasKey(it, names.join()))
          ? `${names.join()}=${value ?? ""}`
          : [],
      )
      .toSorted()
      .join();
  const isAlike = (it: SeriesRoute): boolean =>
    it.exporter === now.exporter && typeOf(it.source) === typeOf(now.source);
  const own = valuesOf(now);
  const equal = after.filter((it) => isAlike(it) && valuesOf(it) === own);
  const earlier = before.filter((it) => isAlike(it) && equal.some(({ source }) => source === it.source));
  return equal.some(({ source }) => source !== now.source) &&
    differingIn(earlier).length > 0 &&
    new Set(earlier.map(valuesOf)).size > 1
    ? [`no attribute is set to tell ${someOf(equal.map((it) => it.source))} apart any more`]
    : [];
}

/** The attributes that the configuration sets, and whose values differ among requests or hosts. */
function marksOf(route: SeriesRoute, withHosts: boolean): string[] {
  const isMark = ({ names: [key = ""], value, isOfRequest }: Step): boolean =>
    isOfRequest === true || (withHosts && (value?.includes("${") === true || route.ofHost?.includes(key) === true));
  return settersOf(route).flatMap((it) => (isMark(it) ? it.names.filter(mayIdentify) : []));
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
    return old.slice(0, 1).flatMap((first) => {
      const withHosts = !now.added.some((it) => ORIGINS.has(it) && it !== RESOURCE_LABELS);
      const [was, is] = [marksOf(first, withHosts), marksOf(now, true)];
      const lost = is.some((it) => !was.includes(it)) ? [] : was.filter((it) => !is.includes(it) && !ORIGINS.has(it));
      const causes = [
        ...causesOf(old, now, was),
        ...lost.map((it) => `${keysText({ names: [it] })} no longer differs among its sources`),
        ...sourcesMadeEqual(before, after, now),
        ...stepCauses(old, now),
      ];
      return causes.map((cause) => ({ exporter: first.exporter, cause }));
    });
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

/** A label that is set for one metric can stand for its old name. */
const isLabeledIn = ({ steps }: SeriesRoute, name: string): boolean =>
  steps.some((it) => it.scope === "point" && it.does === "fixes" && it.when?.includes(name) === true);

function renamesOf({ steps }: SeriesRoute): Step[] {
  const keepsNames = steps.some((it) => it.from?.includes("__name__") || it.value === "metric.name");
  return steps.filter(({ does }) => does === "renames" && !keepsNames);
}

/** The renames that give a metric the name of another. */
function collisionsOf(route: SeriesRoute): Step[] {
  const taken = new Map(route.metrics.map((it) => [it, it]));
  return renamesOf(route).filter(({ names, isPattern, value = "" }) => {
    const sources = new Set([taken.get(value) ?? [], names.filter((it) => !isLabeledIn(route, it))].flat());
    for (const name of names) taken.delete(name);
    for (const name of sources) taken.set(value, name);
    return isPattern === true || sources.size > 1;
  });
}

function stepCauses(old: readonly SeriesRoute[], now: SeriesRoute): string[] {
  const doubtsOf = (it: SeriesRoute): Step[] => [
    ...collisionsOf(it),
    ...(it.isOpen ? renamesOf(it).filter(({ names }) => !names.every((name) => isLabeledIn(it, name))) : []),
    ...it.steps.filter(({ does }) => does === "hides"),
  ];
  const keyOf = ({ does, by, names, value }: Step): string => [does === "hides" && typeOf(by), names, value].join();
  const known = new Set(old.flatMap(doubtsOf).map(keyOf));
  const collisions = collisionsOf(now);
  return doubtsOf(now)
    .filter((it) => !known.has(keyOf(it)))
    .map((it) =>
      it.does === "hides"
        ? `the effect of ${it.by} on series cannot be checked`
        : `${it.by} gives ${collisions.includes(it) ? "several metrics one name" : "a metric a name that its source may already use"}`,
    );
}

/** A constant adds a label, and so does no harm, unless the label may be there with other values. */
function newlyErased(old: readonly SeriesRoute[], now: SeriesRoute, marks: readonly string[]): Erased[] {
  const varies = ({ scope, names: [key = ""], isOfTarget }: Erased): boolean =>
    (scope === "point" && now.isOpen && !isOfTarget && !describesDeployment(key)) ||
    (scope === "point" && now.labels.includes(key)) ||
    ((scope === "point" || mayIdentify(key)) && old.some((it) => it.named.includes(key)));
  const mattered = ({ isOwn, scope, names: [key = ""] }: Erased): boolean =>
    !isOwn || marks.includes(key) || (scope === "resource" && old.some((it) => it.added.includes(key)));
  const isNew = (it: Erased, earlier: readonly Erased[]): boolean => !earlier.some((one) => covers(one, it));
  const [erased, fixed] = [old.flatMap((it) => it.erased), old.flatMap((it) => it.fixed)];
  return [
    ...now.erased.filter((it) => mattered(it) && isNew(it, erased)),
    ...now.fixed.filter((it) => varies(it) && isNew(it, [...erased, ...fixed])),
  ];
}

function causesOf(old: readonly SeriesRoute[], now: SeriesRoute, marks: readonly string[]): string[] {
  const erased = newlyErased(old, now, marks);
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
      ([by, own]) =>
        own.every((it) => now.fixed.includes(it))
          ? `${by} overwrites any existing ${someOf(own.map(keysText))} (set it only where it is absent to avoid that)`
          : `${by} removes or overwrites ${someOf(own.map(keysText))}`,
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
