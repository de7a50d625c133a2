/** For each exporter that had services before a change: what it gets now, and how the change could have lost some. */
import { isLimiter, isLocalExporter, warmsUp } from "../../components.ts";
import { pairOf, successorsOf } from "../../gate/flow-change.ts";
import { keptShare } from "../../gate/routes.ts";
import { acceptedBy, deliveringExporters, exportedBy, ratio, sumOf, type Ledger } from "../../ledger.ts";
import type { HostScene, Scene } from "../scene.ts";
import { SIGNALS, type Signal } from "../../summary.ts";
import { lacksName, rateOf, unnamedIn, type GroupBaseline, type ServicesBaseline } from "../../services/baseline.ts";
import { itemsIn, type ServiceCounts, type ServiceGroup } from "../../services/counts.ts";
import { countedShare } from "./counted-share.ts";
import { hasShifted } from "../../services/shift.ts";
import { selectsServices } from "../../gate/service-streams.ts";

type Counts = ReadonlyMap<string, number>;
export type Outlet = {
  before: GroupBaseline;
  /** The exporter's IDs before and after the change. */
  ids: readonly string[];
  /** Items of each service since the change: at this exporter, and at each exporter of the signal. */
  counts: Counts;
  all: ReadonlyMap<string, Counts>;
  /** See `countedShare`. */
  counted: number;
  /** The share of its items that the exporter still gets, or is declared to get. */
  kept: number;
  /** The same per accepted item, so that it does not vary with the traffic. */
  passed: number;
  /** How long the new configuration may hold items back. */
  lagMs: number;
  /** Items that a processor has dropped, although it dropped none before and no drop is declared. */
  dropped: number;
  /** Items beyond the usual that have no name. */
  unnamed: number;
  /** The items of each name that is new on this host. */
  added: Counts;
  /** Some services are only summed, and a missing one may be among them. */
  hasRest: boolean;
  isTouched: boolean;
  /** The change edits what is received, the names, or a path that drops items. */
  mayThin: boolean;
  /** It can end a service, also by a new version or by what it does to scrapes. */
  mayCut: boolean;
  /** It edits a path with a filter, whether or not that has dropped anything yet. */
  isFiltered: boolean;
  /** It edits such a filter itself, or the names. */
  selects: boolean;
  /** The edited path drops some items. */
  hasDrops: boolean;
  isScrapeEdited: boolean;
  /** The earlier jobs of the scrapers that have begun to complain. Empty if the change makes scrapes rarer. */
  failingJobs: readonly string[];
  /** A connector makes some of its items from another signal. */
  isDerived: boolean;
  /** The host gets this signal from senders, which may also connect to other hosts. */
  hasSenders: boolean;
  /** What the senders now send to this host, as a share of before. 1 if the change itself could alter that. */
  intake: number;
  isShifted: boolean;
};

export function countsIn(groups: readonly ServiceGroup[]): Map<string, number> {
  const sums = new Map<string, number>();
  for (const { counts } of groups) for (const { name, count } of counts) sums.set(name, count + (sums.get(name) ?? 0));
  return sums;
}

/** The configuration counts, and items pass, but no count has reached the updater lately. */
export const hasLostCounts = ({ samples, recent }: Ledger): boolean =>
  samples.every((it) => it.services?.groups.length === 0) &&
  SIGNALS.map((it) => recent.signals[it]).some(
    ({ accepted, filtered, exporters }) => accepted > filtered && sumOf([...exporters.values()], (it) => it.sent) > 0,
  );

export function outletsOf(earlier: ServicesBaseline, now: ServiceCounts, scene: HostScene): Outlet[] {
  const known = new Set(earlier.groups.flatMap((it) => it.services.map(({ name }) => name)));
  return earlier.groups.flatMap((before) =>
    deliveringExporters(before.exporters).map((id): Outlet => {
      const [{ signal }, { change, ledger, policy }] = [before, scene];
      const pair = pairOf(change.outputs, signal, id);
      const ids = pair === undefined ? [id] : successorsOf(change, pair).map((it) => it.id);
      const isReal = (it: string): boolean => isLocalExporter(id) || !isLocalExporter(it);
      const real = now.groups.filter((it) => it.signal === signal && it.exporters.some(isReal));
      const at = (some: readonly string[]) => real.filter((it) => it.exporters.some((one) => some.includes(one)));
      // The rules for totals find an exporter that gets nothing. Its services are lost only if no other one has them.
      const own = at(ids).length > 0 ? at(ids) : real;
      const usual = (key: "rate" | "unnamedRate"): number =>
        sumOf(earlier.groups, (it) => (it.signal === signal && it.exporters.includes(id) ? it[key] : 0)) *
        (ledger.total.ms / 1000);
      const route = scene.routes.find((it) => it.of.signal === signal && it.before?.id === id);
      const [counts, declared] = [countsIn(own), route === undefined ? 1 : keptShare(route, policy)];
      const kept = ratio(sumOf(own, itemsIn), usual("rate"));
      const isNew = (name: string): boolean => !known.has(name) && !lacksName(name, now.attributes);
      return {
        before,
        ids: [id, ...ids],
        counts,
        counted: countedShare(ledger.total, own, signal, ids),
        all: new Map(real.flatMap((it) => it.exporters.filter(isReal)).map((it) => [it, countsIn(at([it]))])),
        kept: Math.min(declared || 1, kept || 1),
        passed: Math.min(
          declared || 1,
          ratio(kept * (route?.of.rate ?? 0) * ledger.total.ms, 1000 * ledger.total.signals[signal].accepted) || 1,
        ),
        lagMs: 2 * (route?.delayMs ?? 0) + (route?.warmUpMs ?? 0) + slowedScrapeMs(signal, scene),
        dropped: declared < 1 ? 0 : newDrops(signal, scene),
        unnamed: sumOf(own, (it) => unnamedIn(it, now.attributes)) - usual("unnamedRate"),
        added: new Map([...counts].filter(([name]) => isNew(name))),
        isScrapeEdited: change.inputs.some(
          (it) => it.signal === signal && it.isChanged && (it.after?.everyMs ?? 0) > 0,
        ),
        failingJobs: slowedScrapeMs(signal, scene) === 0 ? failingJobs(signal, scene) : [],
        isDerived: pair?.after?.isDerived === true,
        hasRest: own.some(({ rest }) => rest > 0),
        ...editsOf(signal, id, scene),
        ...shiftOf(before, counts, scene),
      };
    }),
  );
}

const failingJobs = (signal: Signal, { change, check: { findings = [] } }: HostScene): string[] =>
  change.inputs.flatMap(({ before, after, ...it }) => {
    const complains = findings.some(
      ({ rule, action, site }) =>
        rule === "component_complains" && action === "hold" && site.kind === "receiver" && site.id === after?.id,
    );
    return it.signal === signal && complains && after?.isShared !== true ? (before?.jobs ?? []) : [];
  });

function shiftOf(
  { signal, services }: GroupBaseline,
  counts: Counts,
  { baseline, change, ledger: { total } }: Scene,
): Pick<Outlet, "hasSenders" | "intake" | "isShifted"> {
  const usual = baseline.signals.find((it) => it.signal === signal)?.rate ?? 0;
  const inputs = change.inputs.filter((it) => it.signal === signal);
  if (usual === 0 || inputs.every((it) => it.before?.isBound === true && !it.before.isShared))
    return { hasSenders: false, intake: 1, isShifted: false };
  const { accepted, refused } = total.signals[signal];
  const intake = rateOf(accepted + refused, total.ms) / usual;
  const old = new Map(services.map(({ name, rate }) => [name, rate]));
  const rates = Array.from(new Set([...old.keys(), ...counts.keys()]), (name) => ({
    before: old.get(name) ?? 0,
    after: rateOf(counts.get(name) ?? 0, total.ms),
  }));
  const isOwn = change.isComplete !== true || inputs.some((it) => it.isEdited === true || it.isChanged);
  return { hasSenders: true, intake: isOwn ? 1 : intake, isShifted: hasShifted(intake, rates) };
}

function editsOf(
  signal: Signal,
  id: string,
  scene: Scene,
): Pick<Outlet, "isTouched" | "mayThin" | "mayCut" | "isFiltered" | "selects" | "hasDrops"> {
  const { change } = scene;
  const pair = pairOf(change.outputs, signal, id);
  if (pair?.before == null || pair.after === null)
    return { isTouched: true, mayThin: false, mayCut: true, isFiltered: false, selects: false, hasDrops: false };
  const { before, after, isTouched = true } = pair;
  const isReceiverEdited = change.inputs.some(
    (it) => it.signal === signal && it.isChanged && before.inputs.includes(it.before?.id ?? ""),
  );
  const isRewired = (after.paths ?? 0) < (before.paths ?? 0) || before.inputs.some((it) => !after.inputs.includes(it));
  const totals = scene.ledger.total.signals[signal];
  // Connectors and tail samplers do not count their drops.
  const mayHide = after.selectors?.some((it) => !totals.processors.has(it)) ?? true;
  const lacks = mayHide && exportedBy(totals, [after.id]).sent < 0.95 * acceptedBy(totals, after.inputs);
  const drops = isTouched && (lacks || totals.filtered > 0);
  const isEdited = isReceiverEdited || isRewired || drops || (isTouched && change.editsNames === true);
  return {
    isTouched: isTouched || change.isComplete !== true,
    isFiltered: isTouched && after.isSelective === true,
    selects: selectsServices(pair, change),
    hasDrops: drops,
    mayThin: isEdited && slowedScrapeMs(signal, scene) === 0,
    mayCut: isEdited || (isTouched && mayHide) || change.isComplete !== true,
  };
}

/** Twice the longest scrape interval that the change introduces. */
const slowedScrapeMs = (signal: Signal, { change }: Scene): number =>
  Math.max(
    0,
    ...change.inputs.flatMap(({ before, after, ...it }) => {
      if (it.signal !== signal || after === null) return [];
      const [was, is] = [before?.jobsMs ?? [before?.everyMs ?? 0], after.jobsMs ?? [after.everyMs]];
      const atLeast = (all: readonly number[], ms: number): number => all.filter((one) => one >= ms).length;
      return is.filter((ms) => ms > Math.min(...was) && atLeast(is, ms) > atLeast(was, ms)).map((ms) => 2 * ms);
    }),
  );

function newDrops(signal: Signal, { baseline, change, ledger }: Scene): number {
  const { processors } = ledger.total.signals[signal];
  const usual = baseline.signals.find((it) => it.signal === signal)?.processors?.filter((it) => it.dropped.mean > 0);
  const isSplit = change.outputs.some((it) => it.signal === signal && (it.after?.paths ?? 0) > (it.before?.paths ?? 0));
  // A renamed processor drops what it did before, and a parallel pipeline carries what the other one drops.
  if (usual === undefined || isSplit || usual.some(({ id }) => !processors.has(id))) return 0;
  const isExplained = (id: string): boolean => isLimiter(id) || warmsUp(id) || usual.some((it) => it.id === id);
  return sumOf([...processors], ([id, it]) => (isExplained(id) ? 0 : it.incoming - it.outgoing));
}
