/** Compares each service of a changed host with its own past. The rules in findings.ts act on the results. */
import { MIN_ITEMS } from "../../gate/baseline.ts";
import type { ComparisonSamples } from "../../gate/comparison-hosts.ts";
import { measuredDrop, serviceDrop } from "../../gate/flow-policy.ts";
import { covers, sumOf, type Totals } from "../../ledger.ts";
import type { HostScene } from "../scene.ts";
import { lacksName, LEVEL_MS, rateOf, type ServiceHabit } from "../../services/baseline.ts";
import type { LastSeen } from "../../services/last-seen.ts";
import { createElsewhere, hasRemoteSenders } from "./elsewhere.ts";
import { MISSED_ITEMS, quietMs, REGULAR_MS } from "./quiet.ts";
import { vanishedServices } from "./vanished.ts";
import { hasLostCounts, outletsOf, type Outlet } from "./outlets.ts";
import { serviceKey, worstFirst, type ServiceResult } from "../../services/result.ts";

type Case = {
  habit: ServiceHabit;
  outlet: Outlet;
  host: HostScene;
  earlier: ServiceResult | undefined;
  /** Another host delivers the service with this change. */
  isProved: boolean;
  /** The share of its items that it may lose by name, and the share that it should still have. */
  drop: number;
  kept: number;
  arrivedRate: number;
  elsewhere: ReturnType<typeof createElsewhere>;
};
type Verdict = Pick<ServiceResult, "state" | "basis" | "drop" | "exporter" | "isConfirmed">;

/** What the rollout's other hosts have shown, by the key of a service. */
export type KnownServices = {
  /** Another changed host delivers it. */
  isProved?: (key: string) => boolean;
  /** It has left a changed host, and no changed host delivers it. */
  moved?: readonly string[];
  /** Its rate on the hosts that lacked it before. Read only if `mayHaveMoved`. */
  arrived?: ReadonlyMap<string, number> | undefined;
  lastSeen?: LastSeen | undefined;
};

/** Undefined if the host counts neither before nor after the change. */
export function compareServices(
  host: HostScene,
  others: readonly ComparisonSamples[],
  { isProved = () => false, moved = [], arrived, lastSeen }: KnownServices,
): ServiceResult[] | undefined {
  const [{ baseline, check, ledger, policy }, now] = [host, host.ledger.sum?.services];
  const past = baseline.services;
  if (now === undefined || hasLostCounts(ledger)) return withoutCounts(host);
  const earlier = new Map(check.services?.map((it) => [serviceKey(it), it]));
  const elsewhere = createElsewhere(others, host);
  // With other identifying attributes, the same data has other names.
  const isComparable = ({ name }: ServiceHabit): boolean =>
    past?.attributes.join() === now.attributes.join() || !lacksName(name, past?.attributes ?? []);
  const outlets = past === undefined ? [] : outletsOf(past, now, host);
  const compared = outlets.flatMap((outlet) =>
    outlet.before.services.map((habit): ServiceResult => {
      const [id, count] = [{ signal: outlet.before.signal, name: habit.name }, countOf(habit, outlet, host)];
      const [key, drop] = [serviceKey(id), serviceDrop(policy, id, outlet.ids)];
      const kept = Math.min(outlet.kept, 1 - drop);
      const at = {
        habit,
        outlet,
        host,
        elsewhere,
        drop,
        kept,
        earlier: earlier.get(key),
        isProved: isProved(key),
        arrivedRate: arrived?.get(key) ?? 0,
      };
      const verdict: Verdict = !isComparable(habit)
        ? { state: count > 0 ? "delivered" : "unknown" }
        : count > 0
          ? (evaluateFailingJob(at) ?? evaluateAmount(count, at))
          : evaluateSilence(withSourceHabit(withYoungHabit(at, moved.includes(key))));
      return {
        ...id,
        before: habit.rate,
        after: rateOf(count / outlet.counted, ledger.total.ms),
        ...verdict,
        ...marksOf(count, verdict, at),
      };
    }),
  );
  const before = past === undefined ? null : 0;
  const added = now.groups.flatMap(({ signal, counts }) =>
    counts.map(({ name, count }): ServiceResult => {
      return { signal, name, state: "delivered", before, after: rateOf(count, ledger.total.ms) };
    }),
  );
  const all = [...vanishedServices(host, outlets, others, { isProved, moved, lastSeen }), ...compared];
  return oneEach([...all.toSorted((a, b) => worstFirst(a, b) || (b.before ?? 0) - (a.before ?? 0)), ...added]);
}

const marksOf = (count: number, verdict: Verdict, at: Case): Partial<ServiceResult> => ({
  ...(sendsLess(count, at) && { isLess: true }),
  ...((at.outlet.isShifted || at.earlier?.wasAway) && { isShifted: true }),
  ...((verdict.state === "moved" || at.earlier?.wasAway) && { wasAway: true }),
  ...(mayHaveLeft(verdict, at) && { mayHaveLeft: true }),
});

/** Items that are not due yet, wait in a batch, or no longer come to this host are not missing. */
function sendsLess(count: number, { habit, outlet, host }: Case): boolean {
  const due = (habit.rate * (host.ledger.total.ms - outlet.lagMs - (habit.pauseMs ?? Infinity))) / 1000;
  return (
    due >= MIN_ITEMS &&
    count < 0.9 * due * outlet.counted * Math.min(1, outlet.intake) &&
    (outlet.mayCut || !outlet.isShifted)
  );
}

const mayHaveLeft = ({ basis, exporter }: Verdict, { habit, outlet, elsewhere }: Case): boolean =>
  basis !== undefined &&
  exporter === undefined &&
  outlet.isShifted &&
  elsewhere(outlet.before.signal, habit.name).gainedRate > 0;

const oneEach = (all: readonly ServiceResult[]): ServiceResult[] =>
  [...Map.groupBy(all, serviceKey).values()].flatMap((it) => it.slice(0, 1));

/** A loss does not end because the counts do. */
function withoutCounts({ baseline, check, policy }: HostScene): ServiceResult[] | undefined {
  const lost = (check.services ?? []).filter((it) => it.drop !== undefined && serviceDrop(policy, it, []) < it.drop);
  const all = baseline.services?.groups.flatMap(({ signal, services }) =>
    services.map(({ name, rate }): ServiceResult => ({ signal, name, state: "unknown", before: rate, after: null })),
  );
  return all && oneEach([...lost, ...all]);
}

/** A service that has left its exporter for one that did not have it is rerouted, not lost. */
function countOf({ name }: ServiceHabit, { counts, all, before }: Outlet, { baseline, change }: HostScene): number {
  const own = counts.get(name);
  if (own !== undefined) return own;
  const had = (id: string): boolean => {
    const was = change.outputs.find((it) => it.signal === before.signal && it.after?.id === id)?.before?.id ?? id;
    const groups = baseline.services?.groups.filter((it) => it.signal === before.signal && it.exporters.includes(was));
    return groups?.some((it) => it.services.some((one) => one.name === name)) === true;
  };
  return Math.max(0, ...[...all].map(([id, it]) => (it.has(name) && !had(id) ? (it.get(name) ?? 0) : 0)));
}

/** Whether to look for a missing service beyond the few comparison hosts. A local sender may be a proxy. */
export const mayHaveMoved = (host: Pick<HostScene, "baseline" | "check">): boolean =>
  (host.baseline.offered?.senders?.length ?? 0) > 0 &&
  host.check.services?.some((it) => it.state === "awaited" || it.basis === "silence") === true;

function hasMoved(at: Case, lostRate: number): boolean {
  const { habit, outlet, host, earlier, elsewhere, arrivedRate } = at;
  if (earlier?.wasAway) return true;
  // One report shows that a host lacked a service only if that service never pauses for long.
  if ((habit.pauseMs ?? Infinity) <= REGULAR_MS / 4 && arrivedRate >= lostRate / 4) return true;
  const { hasAppeared, gainedRate } = elsewhere(outlet.before.signal, habit.name);
  // Noise on other hosts must not end a loss.
  const hasGained = earlier?.basis === undefined && gainedRate >= lostRate / 2;
  return hasAppeared || (hasGained && (hasRemoteSenders(host) || hasLeft(at, lostRate)));
}

/**
 * Behind a sidecar or a local proxy, remote senders look local, so the counts must show that a gain elsewhere is a move.
 * The host's intake need not fall, because other senders may have come instead.
 */
function hasLeft(at: Case, lostRate: number): boolean {
  const { habit, outlet, host, elsewhere } = at;
  if (!outlet.hasSenders) return false;
  const [share, { gainedRate, surplusRate }] = [
    habit.rate / outlet.before.rate,
    elsewhere(outlet.before.signal, habit.name),
  ];
  const isHarmless = !outlet.mayCut && renamedOf(at) < (lostRate * host.ledger.total.ms) / 2000;
  const hasIntakeFallen = 1 - outlet.intake >= 0.8 * share && (!outlet.mayCut || share >= 0.25);
  const isMatched = surplusRate >= lostRate / 4 && gainedRate <= 2 * habit.rate;
  return isHarmless || hasIntakeFallen || isMatched;
}

/** The items that may be a missing service under another name. Unless names are edited, a known one is a sender's that has come. */
const renamedOf = ({ outlet, host, elsewhere }: Case): number =>
  sumOf([...outlet.added], ([name, count]) =>
    host.change.editsNames === true || !elsewhere(outlet.before.signal, name).wasKnown ? count : 0,
  );

/**
 * A service that began lately may be a job that has ended. It is missed only where an edited filter may have taken it. One
 * that has moved was regular on its earlier host, whatever its short past here shows.
 */
function withYoungHabit(at: Case, hasMovedHere: boolean): Case {
  const { habit, outlet, isProved } = at;
  const moved =
    hasMovedHere && habit.pauseMs === null ? { forMs: 0, rate: habit.peakRate, pauseMs: REGULAR_MS / 2 } : undefined;
  const young = habit.young ?? moved;
  if (young === undefined || !outlet.selects || isProved) return at;
  const isMissed = hasMovedHere || (outlet.hasDrops && young.forMs > LEVEL_MS);
  return isMissed ? { ...at, habit: { ...habit, young, rate: young.rate, pauseMs: young.pauseMs } } : at;
}

/** A connector repeats a service's series until the collector restarts. They return only with its next spans or logs. */
function withSourceHabit(at: Case): Case {
  const { habit, outlet, host } = at;
  if (!outlet.isDerived || outlet.hasDrops || habit.pauseMs === null) return at;
  const sources = host.baseline.services?.groups.filter(({ signal }) => signal !== outlet.before.signal) ?? [];
  const pauses = sources.flatMap(({ services }) =>
    services.flatMap(({ name, pauseMs }) => (name === habit.name ? (pauseMs ?? Infinity) : [])),
  );
  const pauseMs = Math.max(habit.pauseMs, Math.min(...pauses));
  return pauses.length === 0 ? at : { ...at, habit: { ...habit, pauseMs: pauseMs === Infinity ? null : pauseMs } };
}

/** Where names come and go, a new one is no sign of a rename. */
const hasTurnover = ({ before }: Outlet): boolean =>
  before.services.filter(({ pauseMs }) => pauseMs === null).length > 1;

function evaluateSilence(at: Case): Verdict {
  const { habit, outlet, host, earlier, isProved } = at;
  const [{ ms, signals }, { signal, unnamedRate }] = [host.ledger.total, outlet.before];
  if (at.kept === 0) return { state: "accepted" };
  const [missing, wasLost] = [Math.max(1, (habit.rate * at.kept * ms) / 2000), earlier?.drop === 1];
  // A few items say little about how long the next pause can be.
  const isKnown = (habit.rate * host.baseline.ms) / 1000 >= MISSED_ITEMS;
  const isRegular = isKnown && (habit.pauseMs ?? Infinity) <= REGULAR_MS && host.age !== "old";
  const isUnnamed = outlet.isTouched && outlet.unnamed >= Math.max(missing, (unnamedRate * ms) / 1000);
  const isCounted = isUnnamed || outlet.dropped >= missing;
  const isRenamed = outlet.isTouched && Math.max(sumOf([...outlet.added.values()], Number), outlet.unnamed) >= missing;
  // Data that had no real name may get one.
  if (isRenamed && !isCounted && lacksName(habit.name, host.baseline.services?.attributes ?? []))
    return { state: "unknown" };
  // The service may have moved to a changed host that drops it, which never had it and so cannot miss it.
  const mayBeDroppedElsewhere = outlet.selects && !isProved && isRegular;
  const isSuspect = isCounted || isRenamed || outlet.mayCut || mayBeDroppedElsewhere;
  const isOdd = isRegular && outlet.isTouched && !isProved && !hasRemoteSenders(host) && signals[signal].accepted > 0;
  const isExcused = isProved && !isCounted && (hasRemoteSenders(host) || !isRegular || !isSuspect);
  // An undeclared drop reverts the host soon, and that stop should already name the service.
  const waitMs = wasLost
    ? 0
    : isSuspect || isOdd
      ? quietMs(at, isCounted && isRegular && habit.isEven ? 2 : 4)
      : Infinity;
  // A filter shows what it does to a service only when that sends again.
  const isNotDue = outlet.isFiltered && !isProved && quietMs(at) < Infinity && ms < 1.5 * (habit.pauseMs ?? 0);
  if (isExcused || waitMs === Infinity) return { state: isNotDue ? "awaited" : "unknown" };
  if (ms < waitMs - host.policy.windowMs / 10) return { state: isProved ? "unknown" : "awaited" };
  const [state, exporter = ""] = [
    isUnnamed ||
    (!isCounted && !isProved && (host.change.editsNames || !hasTurnover(outlet)) && renamedOf(at) >= missing)
      ? "unnamed"
      : "silent",
    outlet.ids.at(-1),
  ] as const;
  if ([...outlet.all.values()].some((it) => it.has(habit.name))) return { state, exporter, basis: "silence", drop: 1 };
  if (!isUnnamed && hasMoved(at, habit.rate)) {
    const { isBrief, hasAppeared } = at.elsewhere(signal, habit.name);
    return { state: isBrief && !hasAppeared && !wasLost && !earlier?.wasAway ? "awaited" : "moved" };
  }
  const hasEnded = earlier?.state === "ended" || at.elsewhere(signal, habit.name).silentMs >= waitMs / 2;
  if (hasEnded && !wasLost && !isUnnamed) return { state: "ended" };
  return {
    state,
    basis:
      isCounted && isRegular && !outlet.hasRest && !habit.young ? "count" : isProved && !isUnnamed ? "host" : "silence",
    drop: 1,
  };
}

/**
 * A failing scrape still yields `up` and four other series, so its job never falls silent. The scraper's complaint says
 * that the fall is no chance, so it counts even if the job was uneven or had arrived in full, or the scraper is unedited.
 */
function evaluateFailingJob(at: Case): Verdict | undefined {
  const { habit, outlet, host } = at;
  if (!outlet.failingJobs.includes(habit.name)) return undefined;
  const windowMs = Math.max(60_000, 2 * (habit.pauseMs ?? 0));
  const { total } = host.ledger.window(windowMs);
  const [count, usual] = [countIn(total, at) / outlet.counted, (habit.rate * total.ms) / 1000];
  const least = 0.5 * usual * Math.min(outlet.passed, 1 - at.drop);
  if (!covers(total.ms, windowMs) || least < MIN_ITEMS || count >= least) return undefined;
  return { state: "fell", basis: at.isProved ? "host" : "silence", drop: measuredDrop(count, usual) };
}

function evaluateAmount(count: number, at: Case): Verdict {
  const { habit, outlet, host, earlier, isProved } = at;
  const { ms } = host.ledger.total;
  // Scrapes hardly vary, and a job keeps `up` and four other series even if it loses all its own.
  const [tolerated, lateMs] =
    outlet.isScrapeEdited && habit.isEven && at.kept > 0.9 ? [0.85, habit.pauseMs ?? 0] : [0.5, 0];
  const least = (tolerated * habit.lowRate * at.kept * Math.max(0, ms - outlet.lagMs - lateMs)) / 1000;
  const usual = (habit.rate * ms) / 1000;
  // A service that has arrived in full with the change may still end or move.
  const isFull = covers(ms, quietMs(at)) && count >= Math.max(MIN_ITEMS, 0.9 * usual * (1 - at.drop) * outlet.passed);
  if (earlier?.isConfirmed === true || (isFull && habit.isEven)) return { state: "delivered", isConfirmed: true };
  const isUnnamed = outlet.isTouched && outlet.unnamed >= least;
  // A gateway's share of a service changes with each restart.
  const mayFall =
    isUnnamed ||
    (outlet.mayThin && (!hasRemoteSenders(host) || host.ledger.total.signals[outlet.before.signal].filtered >= least));
  const isDue = host.age === "current" && covers(ms, Math.max(quietMs(at), habit.isEven ? 0 : LEVEL_MS));
  // A few items do not end a silence that has held the rollout.
  const isLowIn = (part: Totals): boolean => countIn(part, at) < (tolerated * habit.lowRate * at.kept * part.ms) / 1000;
  const stays = earlier?.basis !== undefined && isLowIn(host.ledger.recent);
  // The count since the change includes the time that it was away.
  const lately = (): Totals => host.ledger.window(Math.max(60_000, 2 * (habit.pauseMs ?? 0))).total;
  if (earlier?.wasAway && !stays && !isLowIn(lately())) return { state: "delivered" };
  if (count >= least || least < MIN_ITEMS || !mayFall || !(earlier?.basis === undefined ? isDue : stays))
    return { state: "delivered" };
  if (hasMoved(at, habit.rate * at.kept)) return { state: "moved" };
  return { state: "fell", basis: isProved ? "host" : "silence", drop: measuredDrop(count, usual) };
}

const countIn = ({ samples }: Totals, { habit, outlet }: Case): number =>
  sumOf(
    samples.flatMap((it) => it.services?.groups ?? []),
    ({ signal, exporters, counts }) =>
      signal === outlet.before.signal && exporters.some((id) => outlet.ids.includes(id))
        ? (counts.find((it) => it.name === habit.name)?.count ?? 0)
        : 0,
  );
