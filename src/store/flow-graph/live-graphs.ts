/** The flow graphs of a fleet or a host, from the latest reports. */
import type { FleetFlowGraphs, FlowAnswer, FlowGraph } from "../../domain/api-schemas/flow-graph.ts";
import type { FlowCheck } from "../../domain/data-flow/gate/flow-check.ts";
import type { FlowPolicy } from "../../domain/data-flow/gate/flow-policy.ts";
import { HISTORY_SAMPLES } from "../../domain/data-flow/summary.ts";
import { answerOf, byVerdict, isTrouble } from "../../domain/flow-graph/answer.ts";
import { drawFlow } from "../../domain/flow-graph/draw.ts";
import { chooseExample, currentCheck, fleetAnswer, isDown, startOfTrouble } from "../../domain/flow-graph/live.ts";
import { measureSamples } from "../../domain/flow-graph/measures.ts";
import { withAddressesOf } from "../../domain/flow-graph/structure.ts";
import { troubleSince } from "../../domain/data-flow/rules/reports.ts";
import { readFlowSamples } from "../data-flow/flow-reports.ts";
import { currentSample } from "../data-flow/flow-views.ts";
import type { Db } from "../database.ts";
import { readOpenIncidents, type OpenIncident } from "../delivery/incidents.ts";
import { readDeclarations } from "./declarations.ts";
import {
  readGatedChanges,
  readOpenResults,
  readResultsOfSenders,
  type GraphHost,
  type OpenResult,
} from "./graph-hosts.ts";
import { structureReader, type ReadStructure } from "./structures.ts";

export type Live = {
  pool: Db;
  structureOf: ReadStructure;
  results: OpenResult[];
  incidents: OpenIncident[];
  declarations: ReadonlyMap<string, FlowPolicy>;
};

export async function readLive(pool: Db, fleets: readonly string[]): Promise<Live> {
  const [structureOf, own, ofSenders, incidents, declarations] = [
    await structureReader(pool),
    await readOpenResults(pool, fleets),
    await readResultsOfSenders(pool, fleets),
    await readOpenIncidents(pool),
    await readDeclarations(pool),
  ];
  return { pool, structureOf, results: [...own, ...ofSenders], incidents, declarations };
}

/** Hosts of one fleet can send to different addresses, so a few more configurations are read for those. */
const MORE_CONFIGS = 4;

/** Undefined without hosts. */
export async function drawHosts(
  { pool, structureOf, results: all, declarations }: Live,
  hosts: readonly GraphHost[],
): Promise<FlowGraph | undefined> {
  const reporting = hosts.map((it) => ({
    ...it,
    sample: currentSample(it),
    isDown: it.state === "unavailable" && isDown(it, it.latest),
  }));
  const uids = new Map(reporting.map((it) => [it.host, it]));
  const inGit = declarations.get(hosts[0]?.fleet ?? "");
  const results = all.flatMap((it) => {
    const check = uids.has(it.host) ? currentCheck(it, uids.get(it.host)?.sample, inGit) : undefined;
    return check === undefined ? [] : { ...it, check };
  });
  const example = uids.get(results[0]?.host ?? "") ?? chooseExample(reporting);
  if (example === undefined) return undefined;
  const hashes = [...new Set(hosts.map(({ config }) => config))].filter((it) => it !== example.config && it !== null);
  const others = await Promise.all(
    hashes
      .toSorted((a, b) => ((a ?? "") < (b ?? "") ? -1 : 1))
      .slice(0, MORE_CONFIGS)
      .map(structureOf),
  );
  const samples = reporting.flatMap(({ sample, hostName }) => (sample === undefined ? [] : { ...sample, hostName }));
  const measures = measureSamples(samples);
  const hasDrop =
    example.fleet !== null &&
    [...measures.counts.values()].some(({ site, losing }) => site.kind === "processor" && losing.length > 0);
  const newestMs = samples.reduce((ms, { atMs }) => Math.max(ms, atMs), 0);
  const graph = drawFlow({
    structure: withAddressesOf(await structureOf(example.config), others),
    measures,
    hosts: hosts.length,
    example: { uid: example.host, hostName: example.hostName },
    measuredAt: newestMs === 0 ? null : new Date(newestMs).toISOString(),
    changes: hasDrop ? await readGatedChanges(pool, example.fleet ?? "", example.host, null) : [],
    inGit,
    results,
    down: reporting.flatMap((it) => (it.isDown ? it.hostName : [])).toSorted(),
    period: "in the last minute",
  });
  const answer = await withStart(pool, graph, results[0]?.check, example.isDown);
  const isLeft = answer.rollout !== undefined && results[0]?.isRunning === false;
  const left = `${answer.message}; ${example.hostName} keeps the change of rollout ${answer.rollout}, which has ended`;
  return { ...graph, answer: isLeft ? { ...answer, message: left } : answer };
}

async function withStart(
  pool: Db,
  { answer, components, example }: FlowGraph,
  check: FlowCheck | undefined,
  isExampleDown: boolean,
): Promise<FlowAnswer> {
  if (!isTrouble(answer)) return answer;
  const site = components.find(({ key }) => key === answer.component);
  const samples = (await readFlowSamples(pool, [example.uid], 0)).get(example.uid) ?? [];
  const seen = site && troubleSince(samples, site);
  const silentMs = isExampleDown && site === undefined ? samples.at(-1)?.atMs : undefined;
  const ms = startOfTrouble(seen?.ms ?? silentMs, answer.rollout === undefined ? undefined : check);
  if (ms === 0) return answer;
  const mayBeOlder = seen?.ms === ms && seen.isFirst && samples.length >= HISTORY_SAMPLES;
  return { ...answer, since: new Date(ms).toISOString(), ...(mayBeOlder && { mayBeOlder }) };
}

export async function drawFleet(
  live: Live,
  fleet: string,
  hosts: readonly GraphHost[],
): Promise<Omit<FleetFlowGraphs, "rates" | "isIncomplete">> {
  const groups: FleetFlowGraphs["groups"] = [];
  for (const [runs, members] of Map.groupBy(hosts, (it) => (it.isDesired ? "desired" : "other"))) {
    const graph = await drawHosts(live, members);
    if (graph !== undefined) groups.push({ ...graph, runs });
  }
  groups.sort((a, b) => byVerdict(a.answer, b.answer) || b.hosts.total - a.hosts.total);
  if (groups.length === 0) return { answer: answerOf("unknown", "the fleet has no hosts"), groups };
  return {
    answer: fleetAnswer(
      groups,
      live.incidents.find((it) => it.fleet === fleet),
    ),
    groups,
  };
}
