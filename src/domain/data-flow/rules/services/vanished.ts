/**
 * A sender can move onto a changed host that drops its data. That host never had the service, or has already seen it
 * leave, and the other hosts are not checked. So the loss shows only as a silence on all hosts.
 */
import type { ComparisonSamples } from "../../gate/comparison-hosts.ts";
import { serviceDrop } from "../../gate/flow-policy.ts";
import type { ServiceHabit } from "../../services/baseline.ts";
import { REPORT_DUE_MS, type LastSeen, type Sighting } from "../../services/last-seen.ts";
import { serviceKey, type ServiceResult } from "../../services/result.ts";
import type { HostScene } from "../scene.ts";
import { hasRemoteSenders } from "./elsewhere.ts";
import type { Outlet } from "./outlets.ts";
import { quietMs, REGULAR_MS } from "./quiet.ts";

type Known = { isProved: (key: string) => boolean; moved: readonly string[]; lastSeen: LastSeen | undefined };

/** Where no sender is known to move, a silence is more likely a pause. A local proxy can still hide a move. */
const UNLIKELY_MOVE_MS = 600_000;

export function vanishedServices(
  host: HostScene,
  outlets: readonly Outlet[],
  others: readonly ComparisonSamples[],
  { isProved, moved, lastSeen }: Known,
): ServiceResult[] {
  const earlier = new Map(host.check.services?.map((it) => [serviceKey(it), it]));
  const isOpen = (it: Pick<ServiceResult, "signal" | "name">): boolean =>
    !isProved(serviceKey(it)) &&
    outlets.every(
      ({ before, all, ids }) =>
        before.signal !== it.signal ||
        (serviceDrop(host.policy, it, ids) < 1 && ![...all.values()].some((one) => one.has(it.name))),
    );
  // Its return on an unchanged host proves nothing: the sender may only have moved again.
  const lost = [...earlier.values()]
    .filter((it) => it.goneMs !== undefined && it.basis !== undefined && isOpen(it))
    .map((it) => ({ ...it, isBack: isSending(lastSeen?.[serviceKey(it)], it) }));
  const dropping = outlets.filter((it) => it.hasSenders && it.selects && it.hasDrops);
  const quiet = dropping.length === 0 ? [] : Object.values(lastSeen ?? {}).filter((it) => it.quietMs > 0 && isOpen(it));
  const leastWaitMs = moved.length > 0 || canSendersMove(host) ? 0 : UNLIKELY_MOVE_MS;
  const found = dropping.flatMap((outlet) =>
    quiet.flatMap((seen): ServiceResult | [] => {
      const [{ signal, name }, key] = [seen, serviceKey(seen)];
      const { goneMs = host.nowMs, wasAway } = earlier.get(key) ?? {};
      const habit = signal === outlet.before.signal && habitOf(seen, outlet, others, wasAway, moved.includes(key));
      if (!habit) return [];
      const missedMs = 1.5 * (habit.pauseMs ?? Infinity);
      // It had stopped before this host was changed.
      if (seen.quietMs < Math.max(host.policy.windowMs, missedMs) || seen.atMs + missedMs < takenMs(host)) return [];
      const result = {
        signal,
        name,
        before: habit.rate,
        after: 0,
        goneMs,
        seenMs: seen.atMs,
        ...(wasAway && { wasAway }),
      };
      const waitMs = quietMs({ habit, outlet, host, drop: serviceDrop(host.policy, seen, outlet.ids) });
      if (waitMs === Infinity) return { ...result, state: "unknown" };
      // The host to which it may have moved must have had time to report.
      return seen.quietMs < Math.max(waitMs, leastWaitMs) || host.nowMs - goneMs < REPORT_DUE_MS
        ? { ...result, state: "awaited" }
        : { ...result, state: "silent", basis: "silence", drop: 1 };
    }),
  );
  return [...lost, ...found];
}

const takenMs = ({ baseline, changedMs }: HostScene): number => baseline.takenMs ?? changedMs;

const isSending = (seen: Sighting | undefined, { goneMs = 0 }: ServiceResult): boolean =>
  seen !== undefined && seen.atMs > goneMs && seen.quietMs <= 1.5 * (seen.habit?.pauseMs ?? REGULAR_MS);

/** Behind a local proxy, only a move or a further connection shows it. */
function canSendersMove(host: HostScene): boolean {
  const had = (port: number): number => host.baseline.offered?.senders?.find((it) => it.port === port)?.local ?? 0;
  return (
    hasRemoteSenders(host) ||
    host.check.services?.some((it) => it.wasAway === true) === true ||
    host.ledger.offered.ports?.some(({ port, local }) => local > had(port)) === true
  );
}

/**
 * Undefined unless the service was regular on some host. The host's own services have their own rules until they have
 * left it. One that has moved has only a short past on its new host.
 */
function habitOf(
  { signal, name, habit }: Sighting,
  outlet: Outlet,
  others: readonly ComparisonSamples[],
  wasAway: boolean | undefined,
  hasMoved: boolean,
): ServiceHabit | undefined {
  const own = outlet.before.services.find((it) => it.name === name);
  if (own !== undefined && wasAway !== true) return undefined;
  // A comparison host reports often, so only its baseline still has its long past.
  const groups = others.flatMap((it) => it.baseline.services?.groups.filter((one) => one.signal === signal) ?? []);
  const compared = habit === null ? [] : groups.flatMap((it) => it.services.filter((one) => one.name === name));
  const assumed = hasMoved && habit ? { ...habit, rate: habit.peakRate, pauseMs: REGULAR_MS / 2 } : undefined;
  const best = [own, ...compared, habit, assumed].find((it) => it?.pauseMs != null);
  return (best?.pauseMs ?? Infinity) <= REGULAR_MS ? (best ?? undefined) : undefined;
}
