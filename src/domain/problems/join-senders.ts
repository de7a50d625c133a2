/** Senders that fail because their gateway is down belong to the gateway's entry. */
import { isAnswerOfBackend } from "../data-flow/describe/error-causes.ts";
import { endsOf, namesOf, placesOf, type MapHost } from "../flow-graph/links.ts";
import { endpointsOf, linkable, type KnownFleet } from "../flow-graph/reached-fleets.ts";
import { plural, shortList } from "../plural.ts";
import { entryOf, type Entry, type Sizes } from "./of-hosts.ts";
import type { Problem, SymptomKind } from "./problem.ts";
import { exportersOf, type Symptom } from "./symptoms.ts";

const DOWN: readonly SymptomKind[] = [
  "host_offline",
  "host_unresponsive",
  "host_crashing",
  "host_unhealthy",
  "data_refused",
];
export const isDown = ({ kind }: Symptom): boolean => DOWN.includes(kind);

/** Reports, retries and timeouts make the two ends notice one outage at different times. */
const TOGETHER_MS = 10 * 60_000;
const delayOf = (sender: Symptom, gateway: Symptom): number =>
  sender.sinceMs === null || gateway.sinceMs === null ? 0 : sender.sinceMs - gateway.sinceMs;

type Member = MapHost & { host: string; fleet: string };
type Finder = (sender: Symptom) => Symptom[];

/** The hosts that are down, and whose name and port the exporter has. */
function findNamed(all: readonly Symptom[], hosts: readonly Member[], fleets: readonly KnownFleet[]): Finder {
  const [exporterOf, members] = [exportersOf(all), new Map(hosts.map((it) => [it.host, it]))];
  const ports = new Map(
    fleets.map((it) => [it.name, new Set(endsOf(it.structure, "receiver").flatMap((one) => one.ports))]),
  );
  const names = all.filter(isDown).flatMap((symptom) => {
    const member = members.get(symptom.host.uid);
    return member === undefined ? [] : namesOf(member).map((name) => ({ name, symptom, fleet: member.fleet }));
  });
  const byName = Map.groupBy(names, ({ name }) => name);
  return (sender) => {
    const [exporter, from] = [exporterOf(sender), members.get(sender.host.uid)];
    if (exporter === undefined || from === undefined) return [];
    const named = placesOf(exporter, from).flatMap(
      ({ host, port }) => byName.get(host)?.filter((it) => ports.get(it.fleet)?.has(port)) ?? [],
    );
    return named.length === 0
      ? []
      : Object.values(linkable(from.fleet, named, fleets))
          .flat()
          .map((it) => it.symptom);
  };
}

/** Behind a load balancer, two of three must hold: the link is declared, all hosts are down, and both began together. */
function findBehind(all: readonly Symptom[], fleets: readonly KnownFleet[]): Finder {
  const down = Map.groupBy(all.filter(isDown), ({ host }) => host.fleet);
  const gone = new Set(
    fleets.flatMap(({ name, size }) => (new Set(down.get(name)?.map(({ host }) => host)).size >= size ? name : [])),
  );
  const candidates = fleets.filter((it) => gone.has(it.name) || (down.has(it.name) && it.addresses !== undefined));
  const endpoints = new Map<string | null, ReturnType<typeof endpointsOf>>(
    fleets.map((it) => [it.name, endpointsOf(it, candidates)]),
  );
  return (sender) =>
    (endpoints.get(sender.host.fleet) ?? [])
      .filter(({ exporter, doubt }) => exporter === sender.trouble?.site.id && doubt !== "presumed")
      .flatMap(({ fleets: names, isAssumed }) =>
        names.flatMap(
          (name) =>
            down
              .get(name)
              ?.find(
                (it) =>
                  [!isAssumed, gone.has(name), Math.abs(delayOf(sender, it)) < TOGETHER_MS].filter(Boolean).length >= 2,
              ) ?? [],
        ),
      );
}

/** Sets the `gateway` of failing exporters. */
export function withGateways(
  all: readonly Symptom[],
  hosts: readonly Member[],
  fleets: readonly KnownFleet[],
): Symptom[] {
  const finders = [findNamed(all, hosts, fleets), findBehind(all, fleets)];
  return all.map((it) =>
    it.kind !== "export_failing" || isAnswerOfBackend(it.trouble?.error ?? "")
      ? it
      : { ...it, gateway: finders.flatMap((find) => find(it)).find((one) => delayOf(it, one) > -TOGETHER_MS) },
  );
}

export function withSenders(entries: readonly Entry[], sizes: Sizes): Entry[] {
  const owners = new Map<Symptom | undefined, Entry>(
    entries.flatMap((it) => it.symptoms.filter(isDown).map((one) => [one, it] as const)),
  );
  const effects = new Map<Entry, Problem[]>();
  const left = entries.flatMap((it) => {
    const { id, kind, rollout } = it.problem;
    if (kind !== "export_failing" || !it.symptoms.some(({ gateway }) => gateway)) return it;
    return [...Map.groupBy(it.symptoms, ({ gateway }) => owners.get(gateway))].flatMap(([owner, symptoms], at) => {
      // Only one part names the rollout.
      const parts =
        symptoms.length === it.symptoms.length
          ? [it.problem]
          : entryOf(id, symptoms, sizes).map(({ problem }) => ({ ...problem, rollout: at === 0 ? rollout : null }));
      if (owner === undefined) return parts.map((problem) => ({ problem, symptoms }));
      effects.set(owner, [...(effects.get(owner) ?? []), ...parts]);
      return [];
    });
  });
  return left.map((it) => ({ ...it, problem: joined(it.problem, effects.get(it) ?? []) }));
}

function joined(cause: Problem, effects: readonly Problem[]): Problem {
  if (effects.length === 0) return cause;
  const [all, senders, fleets] = [
    [cause, ...effects],
    new Set(effects.flatMap((it) => it.hosts)),
    new Set(effects.flatMap((it) => it.fleets)),
  ];
  const starts = all.flatMap((it) => it.sinceMs ?? []);
  return {
    ...cause,
    severity: "critical",
    fleets: [...new Set([...cause.fleets, ...fleets])],
    rollout: all.find((it) => it.rollout !== null)?.rollout ?? null,
    extent: `${cause.extent} and ${plural(senders.size, "sender")}`,
    hosts: [...new Set([...cause.hosts, ...senders])],
    sinceMs: starts.length === 0 ? null : Math.min(...starts),
    evidence: [
      ...cause.evidence,
      `as a result, the exports of ${shortList([...fleets])} fail`,
      ...(effects[0]?.evidence ?? []),
    ],
    share: Math.max(...all.map((it) => it.share)),
  };
}
