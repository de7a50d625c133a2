/** Finds items that vanish between the receivers and an exporter, without an error or a queue. */
import { isLocalExporter } from "../components.ts";
import type { Details, Evidence } from "../finding.ts";
import { FEWEST_ITEMS, MIN_ITEMS } from "../gate/baseline.ts";
import { FIRM_BASELINE_MS } from "../gate/choose-baseline.ts";
import { pairOf } from "../gate/flow-change.ts";
import { allowanceFor, exactTolerance, isRetired } from "../gate/flow-policy.ts";
import { acceptedOn, allowedDrop, exportedOn, forecastOf, isSplit, siteOfRoute, type Route } from "../gate/routes.ts";
import { SELECTION_WINDOW_MS, volumeWindowMs } from "../gate/timing.ts";
import { acceptedBy, covers, exportedBy, ratio, totalsOf, until, type Totals } from "../ledger.ts";
import { hasGrown, isEmpty, isLong, isStalled, queueState } from "../queue.ts";
import { FLOW_TIMING } from "../summary.ts";
import { isFiltered, measureFailures, measureOutput, onRoute, queueingOf } from "./exporters.ts";
import { againstForecast } from "./forecast.ts";
import { outright, type Gauge, type Measure, type Notes, type Observed } from "./rule.ts";
import { newSignals, type Scene } from "./scene.ts";

function removalOf(route: Route, { policy }: Scene): Details["removed"] {
  const allowed = allowedDrop(route, policy);
  return (route.removed === "exporter" ? allowed < 1 : allowed === 0) ? (route.removed ?? undefined) : undefined;
}

function measureLoss(route: Route, totals: Totals, scene: Scene): Measure | undefined {
  const { policy } = scene;
  const [output, failures] = [measureOutput(route, totals, policy), measureFailures(route, totals, policy)];
  if (removalOf(route, scene) !== undefined) return { ...outright(true, output), items: Infinity };
  // Errors and queues have their own rules, and their items must not become part of an accepted drop.
  const queueing = queueingOf(route, totals, policy);
  const isQueued = queueing === "backed_up" || (queueing === "growing" && output.measured < output.limit);
  return isQueued || failures.measured < failures.limit ? undefined : output;
}

function explainLoss(route: Route, { total, measure }: Observed, scene: Scene): Notes {
  const [{ before, share }, { policy }, removed] = [route, scene, removalOf(route, scene)];
  const processor = isFiltered(route, total, policy) ? largestDrop(route, total) : undefined;
  const details = { rateBefore: before?.sentRate, processor, removed, forecast: againstForecast(route, total, scene) };
  // What a filter or sampler lets through varies with the time of day.
  const mayBeTime = scene.age !== "current" && removed === undefined && share < 0.9;
  // An exporter that used to send each item several times, and still sends it once, may have lost only duplicates.
  const mayBeCopies = share > 1 && measure.measured >= measure.offered * (1 - policy.maxDeliveryDrop);
  // The share of a service whose loss is accepted varies.
  const mayBeService =
    measure.measured > 0 && policy.allowances.some((it) => it.of === "service" && it.signal === route.of.signal);
  const doubt =
    before?.wasFailing === true ? "failed_before" : mayBeTime || mayBeCopies || mayBeService ? "uncertain" : undefined;
  return { details, caveat: route.isCut ? "ordered" : doubt, mayBeBuffered: (processor ?? removed) === undefined };
}

/** The processor whose drops have grown most. */
function largestDrop({ of }: Route, { signals }: Totals): Details["processor"] {
  const all = [...signals[of.signal].processors].map(([id, { incoming, outgoing }]) => ({
    found: { id, share: ratio(incoming - outgoing, incoming) },
    excess: incoming - outgoing - incoming * (of.processors?.find((it) => it.id === id)?.dropped.mean ?? 0),
  }));
  return all.toSorted((a, b) => b.excess - a.excess)[0]?.found;
}

export const losses = (scene: Scene): Gauge[] =>
  scene.routes.map((route) => ({
    ...onRoute(route),
    windowMs: Math.max(scene.policy.windowMs, 2 * route.delayMs),
    warmUpMs: route.warmUpMs,
    measure: (totals) => measureLoss(route, totals, scene),
    explain: (seen) => explainLoss(route, seen, scene),
  }));

/** The share of a changed filter or sampler may vary widely in one minute, but much less over several. */
export const selections = (scene: Scene): Gauge[] =>
  scene.routes.flatMap((route): Gauge | [] => {
    const [{ before, share }, { ms }] = [route, scene.baseline];
    if (before?.spread === undefined || share === 0 || !route.selectsOtherwise || scene.age !== "current") return [];
    const { mean, deviation } = before.spread;
    const lowest = Math.max(0, mean - 2 * deviation * Math.sqrt(60_000 / SELECTION_WINDOW_MS + 60_000 / ms));
    const measureAt = (own: number, totals: Totals): Measure | undefined =>
      measureLoss({ ...route, share: (share * own) / before.share, delayMs: 0, removed: null }, totals, scene);
    const doubt: Notes = covers(ms, FIRM_BASELINE_MS) ? {} : { caveat: "uncertain" };
    return {
      ...onRoute(route),
      windowMs: SELECTION_WINDOW_MS,
      warmUpMs: route.warmUpMs + route.delayMs,
      measure: (totals) => {
        const [usual, least] = [measureAt(mean, totals), measureAt(lowest, totals)];
        return usual && least && { ...usual, chance: usual.limit - least.limit + (least.chance ?? 0) };
      },
      explain: (seen) => ({ ...explainLoss(route, seen, scene), ...doubt, mayBeBuffered: false }),
    };
  });

/** With fewer items than this, a sampler may legitimately drop them all. */
const MANY_ITEMS = 200;

/** A filter that the change has left alone may drop all of a host's items. */
export const firstLosses = ({ baseline, change, policy, ledger }: Scene): Gauge[] =>
  newSignals(baseline, ledger.total).flatMap(({ signal }) =>
    change.outputs.flatMap(({ before, after, selectsOtherwise = false, ...it }): Gauge | [] => {
      if (it.signal !== signal || after === null || (baseline.figures?.[signal].accepted ?? 0) > 0) return [];
      const { id, inputs, delayMs, isSelective = true } = after;
      const isAllowed = allowanceFor(policy, "delivery", signal, [id]) > 0 || isRetired(policy, signal, [id]);
      if ((isSelective && !selectsOtherwise) || isAllowed || isLocalExporter(id)) return [];
      const caveat = after.warmsUp || before?.isSelective !== false ? "uncertain" : undefined;
      return {
        site: { kind: "exporter", signal, id },
        windowMs: Math.max(policy.windowMs, 2 * delayMs),
        least: 1,
        measure: (totals) => {
          const [own, offered] = [exportedBy(totals.signals[signal], [id]), acceptedBy(totals.signals[signal], inputs)];
          const items = acceptedBy(until(totals, delayMs).signals[signal], inputs) / MANY_ITEMS;
          const isLost = offered > 0 && queueState(own) === "idle";
          return { ...outright(isLost, { offered, expected: offered, measured: own.sent }), items };
        },
        explain: ({ total }) => ({ caveat, mayBeBuffered: total.signals[signal].filtered === 0 }),
      };
    }),
  );

/** A baseline ends with some items on their way. */
const ALL_BUT_UNDERWAY = 0.97;

/** The shares of the accepted items that the route used to send, and must send. Undefined if other tests cover it. */
export function leastShare(
  route: Route,
  scene: Scene,
): { usual: number; least: number; evidence: Evidence } | undefined {
  const [{ of, before, share }, { change, policy, ledger }] = [route, scene];
  const allowed = allowedDrop(route, policy);
  if (before?.wasFailing !== false || route.isDerived || route.warmUpMs > 0 || !route.isTouched) return undefined;
  if (allowed >= 1 || share === 0 || forecastOf(route, policy) !== undefined) return undefined;
  const usual = before.spread === undefined ? share : (before.spread.mean * share) / before.share;
  if (allowed > 0) return { usual, least: share * (1 - allowed) * (1 - policy.maxDeliveryDrop), evidence: "count" };
  // What an unedited filter or sampler passes depends on the data, so only a fall to half counts.
  const isDue = route.isEdited === true && scene.age === "current" && covers(ledger.total.ms, SELECTION_WINDOW_MS);
  if (before.spread !== undefined) return isDue ? { usual, least: usual / 2, evidence: "history" } : undefined;
  const { before: was, after } = pairOf(change.outputs, of.signal, before.id) ?? {};
  const wasExact = was?.isSelective === false && was.paths === 1 && of.filteredShare <= 0 && share >= ALL_BUT_UNDERWAY;
  // What a processor drops has its own rule.
  const isExact = isSplit(route, change) || (after?.isSelective === false && !ledger.total.signals[of.signal].filtered);
  return wasExact && isExact ? { usual: 1, least: 1 - exactTolerance(policy), evidence: "count" } : undefined;
}

/** A single window allows much for chance and delay, so a small loss shows only in the sum. */
export const smallLosses = (scene: Scene): Gauge[] =>
  scene.routes.flatMap((route): Gauge | [] => {
    const [shares, { policy, ledger }] = [leastShare(route, scene), scene];
    if (shares === undefined) return [];
    const [offered, { sent, failed }] = [acceptedOn(route, ledger.total), exportedOn(route, ledger.total)];
    // Failed items have their own rule.
    const [expected, limit, measured] = [shares.usual * offered, shares.least * offered, sent + failed];
    const plain = { offered, expected, intended: expected * (1 - allowedDrop(route, policy)), measured, limit };
    const measure = (): Measure =>
      measured >= limit ? plain : { ...plain, ...marginsOf(route, limit, shares.least, scene) };
    return { site: siteOfRoute(route), afterMs: volumeWindowMs(policy), evidence: shares.evidence, measure };
  });

/** An item takes this long at most from a receiver to the exporter's queue, besides the pipeline's own delay. */
const UNDERWAY_MS = 3_000;
/** How many of the latest reports are searched for a quiet moment. */
const MOMENTS = 12;

/** With the usual queue, the only items that can still come are the latest ones. A quiet moment has the fewest. */
function marginsOf(route: Route, limit: number, share: number, { ledger }: Scene): Partial<Measure> {
  const [lagMs, isBehind] = [route.delayMs + UNDERWAY_MS, isLong(exportedOn(route, ledger.total))];
  const late = ledger.samples.slice(-MOMENTS).map((it) => {
    const queue = exportedOn(route, totalsOf([it]));
    if (isBehind || isStalled(queue) || hasGrown(queue, route.before?.fill, 0)) return Infinity;
    const fromMs = it.atMs - lagMs - (isEmpty(queue) ? 0 : FLOW_TIMING.inFlightMs);
    // The sum can have a first report that the samples lack, whose items a long batch still holds.
    const isAll = fromMs <= ledger.recent.endMs - ledger.recent.ms;
    const [arrived, left] = [isAll ? ledger.total : ledger.after(fromMs).recent, ledger.after(it.atMs).recent];
    return share * acceptedOn(route, arrived) - exportedOn(route, left).sent - exportedOn(route, left).failed;
  });
  const [most, usual] = [Math.min(...late), Math.min(...late, (limit * lagMs) / ledger.total.ms)];
  return { chance: Math.max(MIN_ITEMS, 3 * Math.sqrt(limit * Math.max(0, 1 - share))) + usual, underway: most - usual };
}

/** Traffic that is too rare for any window still adds up. */
export function hasDelivered({ routes, ledger }: Scene): boolean {
  const exported = routes.flatMap((it) => (it.before === null ? [] : exportedOn(it, ledger.total)));
  return exported.length > 0 && exported.every(({ sent, failed }) => sent >= FEWEST_ITEMS && failed === 0);
}
