/**
 * A sender can move onto a changed host that drops its data. That host never had the service, or has already seen it
 * leave, and the other hosts are not checked. So the loss shows only as a silence on all hosts.
 */
import type { ComparisonSamples } from "../../gate/comparison-hosts.ts";
import { serviceDrop } from "../../gate/flow-policy.ts";
import type { ServiceHabit } from "../../services/baseline.ts";
import { serviceKey, type ServiceResult } from "../../services/result.ts";
import type { Signal } from "../../summary.ts";
import type { HostScene } from "../scene.ts";
import { hasRemoteSenders, keysIn, type Pool } from "./elsewhere.ts";
import type { Outlet } from "./outlets.ts";
import { quietMs, REGULAR_MS } from "./quiet.ts";

type Known = { isProved: (key: string) => boolean; moved: readonly string[]; pool: Pool | undefined };

export function vanishedServices(
  host: HostScene,
  outlets: readonly Outlet[],
  others: readonly ComparisonSamples[],
  { isProved, moved, pool }: Known,
): ServiceResult[] {
  const earlier = new Map(host.check.services?.map((it) => [serviceKey(it), it]));
  const dropping = outlets.filter((it) => it.hasSenders && it.selects && it.hasDrops);
  const isOpen = (it: ServiceResult): boolean =>
    !isProved(serviceKey(it)) &&
    outlets.every(
      ({ before, all, ids }) =>
        before.signal !== it.signal ||
        (serviceDrop(host.policy, it, ids) < 1 && ![...all.values()].some((one) => one.has(it.name))),
    );
  // Its return on an unchanged host proves nothing: the sender may only have moved again.
  const lost = [...earlier.values()].filter((it) => it.goneMs !== undefined && it.basis !== undefined && isOpen(it));
  if (dropping.length === 0 || !(moved.length > 0 || canSendersMove(host))) return lost;
  const found = dropping.flatMap((outlet) =>
    candidatesOf(outlet, others, earlier).flatMap((habit): ServiceResult | [] => {
      const id = { signal: outlet.before.signal, name: habit.name };
      const [key, drop] = [serviceKey(id), serviceDrop(host.policy, id, outlet.ids)];
      const { goneMs = host.nowMs, wasAway } = earlier.get(key) ?? {};
      const pauseMs = habit.pauseMs ?? Infinity;
      const isSeen = pool?.present?.has(key) === true || [...outlet.all.values()].some((it) => it.has(habit.name));
      if (isSeen || drop >= 1 || pauseMs > REGULAR_MS || isProved(key)) return [];
      const leastMs = Math.max(host.policy.windowMs, 1.5 * pauseMs);
      if (others.length === 0 || others.some((it) => silentMs(it, key) < leastMs)) return [];
      const result = { ...id, before: habit.rate, after: 0, goneMs, ...(wasAway && { wasAway }) };
      const waitMs = quietMs({ habit, outlet, host, drop });
      if (pool?.present === undefined || waitMs === Infinity) return { ...result, state: "unknown" };
      return leastMs + host.nowMs - goneMs < waitMs
        ? { ...result, state: "awaited" }
        : { ...result, state: "silent", basis: "silence", drop: 1 };
    }),
  );
  return [...lost, ...found];
}

/** Behind a local proxy, only a move or a further connection shows it. */
function canSendersMove(host: HostScene): boolean {
  const had = (port: number): number => host.baseline.offered?.senders?.find((it) => it.port === port)?.local ?? 0;
  return (
    hasRemoteSenders(host) ||
    host.check.services?.some((it) => it.wasAway === true || it.goneMs !== undefined) === true ||
    host.ledger.offered.ports?.some(({ port, local }) => local > had(port)) === true
  );
}

/** The host's own services that have left it, and those that only other hosts had. */
function candidatesOf(
  { before: { signal, services } }: Outlet,
  others: readonly ComparisonSamples[],
  earlier: ReadonlyMap<string, ServiceResult>,
): ServiceHabit[] {
  const own = new Set(services.map(({ name }) => name));
  return [
    ...services.filter(({ name }) => earlier.get(serviceKey({ signal, name }))?.wasAway),
    ...others.flatMap((it) => habitsOf(it, signal)).filter(({ name }) => !own.has(name)),
  ];
}

const habitsOf = ({ baseline }: ComparisonSamples, signal: Signal): ServiceHabit[] =>
  baseline.services?.groups.flatMap((it) => (it.signal === signal ? it.services : [])) ?? [];

/** All checks of a wave ask the same comparison hosts. */
const lastSeen = new WeakMap<ComparisonSamples["samples"], Map<string, number>>();

/** For how long the host's reports have lacked the service. 0 if its counts are missing. */
function silentMs({ samples }: ComparisonSamples, key: string): number {
  const [first, last] = [samples[0], samples.at(-1)];
  if (first === undefined || last?.services === undefined) return 0;
  if (last.services.groups.length === 0 && last.exporters.some(({ sent }) => sent > 0)) return 0;
  const seen =
    lastSeen.get(samples) ?? new Map(samples.flatMap(({ atMs, services }) => keysIn(services).map((it) => [it, atMs])));
  lastSeen.set(samples, seen);
  return last.atMs - (seen.get(key) ?? first.atMs - first.windowMs);
}
