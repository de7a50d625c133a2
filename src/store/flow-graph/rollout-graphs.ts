/** A rollout's flow graphs. Their figures are the gate's baselines and accounts, or without those the latest reports. */
import type { RolloutFlowGraphs } from "../../domain/api-schemas/flow-graph.ts";
import { joinRecent, SHOWN_MS } from "../../domain/data-flow/rates.ts";
import { collectorStartMs, FLOW_TIMING, type FlowSample } from "../../domain/data-flow/summary.ts";
import { answerAfter } from "../../domain/flow-graph/answer.ts";
import { drawFlow } from "../../domain/flow-graph/draw.ts";
import { withEdits } from "../../domain/flow-graph/edits.ts";
import { hasResult } from "../../domain/data-flow/gate/flow-check.ts";
import { measureBaselines, measureSamples, type HostSample } from "../../domain/flow-graph/measures.ts";
import { readFlowSamples } from "../data-flow/flow-reports.ts";
import { currentSample } from "../data-flow/flow-views.ts";
import type { Pool } from "../database.ts";
import { readDeclarations } from "./declarations.ts";
import { readGatedChanges, readGraphHosts, readRolloutHosts, type RolloutHost } from "./graph-hosts.ts";
import { structureReader } from "./structures.ts";

type Rollout = { fleet: string; n: number; finishedAt: Date | null };

export async function drawRollout(pool: Pool, { fleet, n, finishedAt }: Rollout): Promise<RolloutFlowGraphs> {
  const all = await readRolloutHosts(pool, fleet, n);
  const [first] = all;
  if (first === undefined) return { before: null, after: null };
  // A sum would hide the loss of a few hosts among those that pass.
  const found = all.filter(({ check }) => check !== null && hasResult(check));
  const counted = (found.length > 0 ? found : all).filter(({ check }) => check?.accounts !== undefined);
  const live = counted.length > 0 ? { before: [], after: [] } : await readLiveSamples(pool, all, finishedAt === null);
  const sums = counted.length > 0 ? counted.flatMap(verdictSample) : live.after;
  const baselines = counted.flatMap(({ baseline }) => baseline ?? []);
  const structureOf = await structureReader(pool);
  const [was, is] = [await structureOf(first.before), await structureOf(first.after)];
  const example = { uid: first.host, hostName: first.hostName };
  const changes = await readGatedChanges(pool, fleet, first.host, n);
  const before = drawFlow({
    structure: was,
    measures: counted.length > 0 ? measureBaselines(baselines) : measureSamples(live.before),
    hosts: counted.length + live.before.length,
    example,
    measuredAt: newestOf([...live.before, ...baselines.map(({ takenMs = 0 }) => ({ atMs: takenMs }))]),
    changes: changes.slice(1),
    results: [],
  });
  const after = drawFlow({
    structure: is,
    measures: measureSamples(sums),
    hosts: sums.length,
    example,
    measuredAt: newestOf(sums),
    changes,
    // The gate's own figures keep the declarations that it checked them against.
    inGit: counted.length > 0 ? undefined : (await readDeclarations(pool)).get(fleet),
    results: found.flatMap(({ check }) => (check === null ? [] : { n, check })),
    hasPassed: counted.length > 0 && counted.every(({ check }) => check?.state === "passed"),
  });
  const [old, next] = [
    { ...before, structure: was },
    { ...after, structure: is },
  ];
  const answer = answerAfter(before, after);
  return {
    before: was.masked === null ? null : { ...before, components: withEdits(old, next, "removed") },
    after:
      is.masked === null
        ? null
        : { ...after, answer, components: was.masked === null ? after.components : withEdits(next, old, "added") },
  };
}

/** The figures behind the check's verdict. */
function verdictSample({ check, hostName }: RolloutHost): HostSample[] {
  const sample = check?.verdictWindow ?? check?.accounts?.sum;
  return sample === undefined ? [] : [{ ...sample, hostName }];
}

/** Each of these hosts costs decoding its stored reports. */
const MOST_EARLIER_HOSTS = 20;

/** The last minute of the changed hosts before their change, for as long as it is stored. */
async function readEarlierSamples(pool: Pool, targets: readonly RolloutHost[]): Promise<HostSample[]> {
  const changed = targets
    .flatMap(({ host, hostName, changedAt }) => (changedAt === null ? [] : { host, hostName, ms: changedAt.getTime() }))
    .slice(0, MOST_EARLIER_HOSTS);
  const sinceMs = Math.min(...changed.map(({ ms }) => ms)) - FLOW_TIMING.staleAfterMs;
  const stored = await readFlowSamples(
    pool,
    changed.map(({ host }) => host),
    sinceMs,
  );
  return changed.flatMap(({ host, hostName, ms }) => {
    const earlier = stored.get(host)?.filter(({ atMs }) => atMs <= ms && atMs > ms - FLOW_TIMING.staleAfterMs);
    const sample = joinRecent(earlier ?? [], SHOWN_MS);
    return sample === undefined ? [] : { ...sample, hostName };
  });
}

function newestOf(samples: readonly Pick<FlowSample, "atMs">[]): string | null {
  const ms = Math.max(0, ...samples.map(({ atMs }) => atMs));
  return ms === 0 ? null : new Date(ms).toISOString();
}

async function readLiveSamples(
  pool: Pool,
  targets: readonly RolloutHost[],
  isOpen: boolean,
): Promise<Record<"before" | "after", HostSample[]>> {
  const hosts = await readGraphHosts(pool, { hosts: targets.map(({ host }) => host) });
  const byUid = new Map(targets.map((it) => [it.host, it]));
  const samplesOf = (fits: (target: RolloutHost, config: string | null, sample: FlowSample) => boolean): HostSample[] =>
    hosts.flatMap((it) => {
      const [target, sample] = [byUid.get(it.host), currentSample(it)];
      return target !== undefined && sample !== undefined && fits(target, it.config, sample)
        ? { ...sample, hostName: it.hostName }
        : [];
    });
  const earlier = await readEarlierSamples(pool, targets);
  return {
    before: earlier.length > 0 ? earlier : samplesOf((it, config) => isOpen && it.isUntouched && config === it.before),
    after: samplesOf(
      (it, config, sample) =>
        config === it.after && it.changedAt !== null && collectorStartMs(sample) >= it.changedAt.getTime() - 1_000,
    ),
  };
}
