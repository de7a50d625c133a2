/** Compares the server's counts and targets with the hosts' actual state, and checks that nothing is left pending. */
import type { Rollout, Target } from "../../src/demo/tour/api.ts";
import { PHASES } from "../../src/domain/rollout/phases.ts";
import type { JournalEntry } from "../../src/sim/journal.ts";
import { isAt, wasHit, type HostStory } from "../system/check.ts";
import { aboutWaves, spansOf, type Round } from "./check.ts";
import type { Goal } from "./plan.ts";
import { FLEET, type Stage } from "./stage.ts";

/** Lists the rollouts, without the catch-up. */
export const rolloutsOf = async ({ api }: Stage) => (await api.rollouts()).filter(({ kind }) => kind === "change");

/** Returns one message per mismatch. */
export async function compareRows(
  stage: Stage,
  n: number,
  round: Round,
  journal: readonly JournalEntry[],
  stories: readonly HostStory[],
): Promise<string[]> {
  const rollout = await stage.api.rollout(FLEET, n);
  const targets = await stage.api.targets(FLEET, n);
  const waveOf = new Map(targets.map(({ hostName, wave }) => [hostName, wave]));
  const spans = spansOf(
    Map.groupBy(journal, ({ host }) => host),
    round,
  );
  return [
    ...aboutEnd(rollout),
    ...aboutCounts(rollout, targets),
    ...aboutTargets(targets, round),
    ...stories.flatMap((story) => aboutRealTarget(story, targets, stage.goal)),
    ...aboutWaves(spans, waveOf),
    ...(await aboutRest(stage, n)),
    ...(await aboutAgents(stage, stories)),
  ];
}

function aboutEnd({ state, reason, holds, ending }: Rollout): string[] {
  const isGood = state === "succeeded" && Object.keys(holds).length === 0 && ending === null;
  return isGood ? [] : [`the rollout is ${state} (${reason}), holds: ${Object.keys(holds).join(", ") || "none"}`];
}

function aboutCounts({ counts, total, waves }: Rollout, targets: readonly Target[]): string[] {
  const complaints: string[] = [];
  const said = (count: Rollout["counts"]): string =>
    PHASES.filter((phase) => count[phase] > 0)
      .map((phase) => `${phase} ${count[phase]}`)
      .join(", ");
  const tally = (them: readonly Target[]): string =>
    said(
      Object.fromEntries(
        Array.from(
          Map.groupBy(them, ({ phase }) => phase),
          ([phase, all]) => [phase, all.length],
        ),
      ) as Rollout["counts"],
    );
  if (total !== targets.length) complaints.push(`the rollout has ${total} targets, ${targets.length} are listed`);
  if (said(counts) !== tally(targets)) complaints.push(`counts are ${said(counts)}, the targets are ${tally(targets)}`);
  for (const wave of waves) {
    const members = targets.filter((target) => target.wave === wave.k);
    if (said(wave.counts) !== tally(members))
      complaints.push(`counts of wave ${wave.name} are ${said(wave.counts)}, its targets are ${tally(members)}`);
    if (wave.state !== "ended" && !(wave.state === "skipped" && members.length === 0))
      complaints.push(`wave ${wave.name} is ${wave.state}`);
  }
  return complaints;
}

function aboutTargets(targets: readonly Target[], { expected, realSpans }: Round): string[] {
  const byName = new Map(targets.map((target) => [target.hostName, target]));
  const complaints = expected.flatMap(({ host, fails }): string[] => {
    const target = byName.get(host);
    if (target === undefined) return [`${host} is not a target`];
    const wanted = fails ? "rolled_back" : "succeeded";
    const attempts = target.attempts.length;
    return [
      ...(target.phase === wanted ? [] : [`the target ${host} is ${target.phase} (${target.why}), not ${wanted}`]),
      ...(attempts === 1 ? [] : [`the target ${host} has ${attempts} attempts`]),
    ];
  });
  const known = new Set([...expected, ...realSpans].map(({ host }) => host));
  return [...complaints, ...targets.filter((it) => !known.has(it.hostName)).map((it) => `${it.hostName} is a target`)];
}

/** `succeeded` requires the host to be at the goal. Any other phase requires a kill during its update. */
function aboutRealTarget(story: HostStory, targets: readonly Target[], goal: Goal): string[] {
  const target = targets.find(({ hostName }) => hostName === story.host);
  if (target === undefined) return isAt(story.before, goal) ? [] : [`${story.host} is not a target`];
  const { phase, why } = target;
  const hasFailed = phase === "failed" || phase === "rolled_back";
  const isTrue = phase === "succeeded" ? isAt(story.after, goal) : hasFailed && wasHit(story);
  return isTrue ? [] : [`the target ${story.host} is ${phase} (${why})`];
}

/** After the rollout, no offer may be open and the fleet must not be blocked. */
async function aboutRest({ pool, api }: Stage, n: number): Promise<string[]> {
  const { rows } = await pool.query<{ host: string }>("select host from offers where closed_at is null");
  const held = (await api.fleet(FLEET))?.held;
  return [
    ...(rows.length === 0 ? [] : [`${rows.length} offers are open after rollout ${n} has ended`]),
    ...(held === null ? [] : [`the fleet is blocked: ${held?.sentence ?? "it no longer exists"}`]),
  ];
}

/** The longest reconnect backoff after repeated server outages. */
const LONGEST_RECONNECT_MS = 100_000;

/** Each agent's row must match its host's actual state. */
async function aboutAgents({ api, simulation, ...stage }: Stage, stories: readonly HostStory[]): Promise<string[]> {
  const real = stories.map(({ host, after }) => ({ name: host, collector: { ...after, connected: true } }));
  const differ = async (): Promise<string[]> => {
    const rows = new Map((await api.collectors()).map((row) => [row.hostName, row]));
    return [...simulation.account(), ...real].flatMap(({ name, collector }) => {
      const row = rows.get(name);
      const is = `${row?.version ?? "nothing"}, ${row?.connected === true ? "connected" : "away"}`;
      const should = `${collector.version}, ${collector.connected ? "connected" : "away"}`;
      return is === should ? [] : [`the row of ${name} has ${is}, expected ${should}`];
    });
  };
  let last: string[] = [];
  const agree = async (): Promise<boolean> => (last = await differ()).length === 0;
  return stage.until("the database matches the hosts", agree, LONGEST_RECONNECT_MS).then(
    () => [],
    () => last,
  );
}
