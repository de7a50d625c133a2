/** Rolls out one commit under kills and pauses, then compares hosts, journal and database. */
import { demand } from "../breach.ts";
import { aboutFreezes, aboutRealHost, spanOf, wasHit, type Freeze, type HostStory } from "../system/check.ts";
import { commitUnrelated, freezeAndLift, readSentOffers } from "../system/colleagues.ts";
import { endure, inflict } from "../system/faults.ts";
import { planSystem, type SystemPlan } from "../system/plan.ts";
import { complaintsOf, isBeginning, spansOf, type Expected, type Pause, type Round } from "./check.ts";
import { compareRows, rolloutsOf } from "./compare.ts";
import { control } from "./operator.ts";
import { expectedOf, planRound, VERSIONS, waveEndsOf, type Goal, type HostState, type Plan } from "./plan.ts";
import { createQueue, sleep, type Queue, type Run } from "./run.ts";
import { FLEET, HEALTH_WAIT_MS, SICK, writeGoal, type Stage } from "./stage.ts";

/** Extra time allowed for a rollout, on top of its duration without faults. */
const PATIENCE_MS = 240_000;
const SHOWN = 12;
const POLL_MS = 1_000;

const NO_FAULTS: SystemPlan = { faults: [], outage: undefined, freezes: [], commitsAtMs: [] };

/** Resolves with the number of hosts that began an update. Throws a `Breach` that lists the violations. */
export async function runRound(stage: Stage, seed: number, note: Run["note"]): Promise<number> {
  const plan = planRound(seed, stage.scale);
  const { faults, outage, ...others } = stage.part === "system" ? planSystem(seed, plan.usualMs) : NO_FAULTS;
  const idle = stage.journal.splice(0).filter(isBeginning);
  demand(idle.length === 0, `between two rollouts ${idle.map(({ host, what }) => `${host} ${what}`).join(", ")}`);
  const goal = nextGoal(stage.goal, plan);
  const expected = expectedOf(statesOf(stage), goal);
  const n = 1 + Math.max(0, ...(await rolloutsOf(stage)).map((one) => one.n));
  const over = new AbortController();
  const run: Run = { stage, since: performance.now(), signal: over.signal, note, killedAt: new Map() };
  const storiesOf = await followRealHosts(run);
  await commit(stage, goal);
  await stage.until("the rollout is there", async () => (await rolloutsOf(stage)).some((one) => one.n === n));
  note(`commit of ${plan.changes}`, `${goal.version}, configuration ${goal.config}`);

  // The outage runs alone, because concurrent kills would obscure its invariants.
  if (outage !== undefined) await endure(run, outage);
  // An override must not lift a pause that the checker counts on.
  const oneAtATime = createQueue();
  const breaking = Promise.all([
    pauseAndResume(run, plan, n, oneAtATime),
    freezeAndLift(run, others.freezes),
    commitUnrelated(run, others.commitsAtMs),
    overrideFailedWaves(run, n, oneAtATime),
    killAll(run, plan),
    ...faults.map((fault) => inflict(run, fault)),
  ]);
  const settled = Promise.allSettled([breaking]);
  try {
    const isOver = async (): Promise<boolean> => (await stage.api.rollout(FLEET, n)).finishedAt !== null;
    await stage.until("the rollout has ended", isOver, plan.usualMs + PATIENCE_MS);
  } finally {
    over.abort();
    await settled;
  }
  const [pauses, freezes] = await breaking;
  const stories = await storiesOf();
  for (const { host } of stories.filter(wasHit)) note("demo host hit after it had begun", host);
  return examine(stage, n, expected, { pauses, freezes }, stories);
}

/** Records the demo hosts' state. The returned function waits until they are healthy and returns their history. */
async function followRealHosts({ stage, since, killedAt }: Run): Promise<() => Promise<HostStory[]>> {
  const hosts = await Promise.all(stage.realHosts.map(async (host) => ({ host, before: await host.state() })));
  return () =>
    Promise.all(
      hosts.map(async ({ host, before }) => {
        await stage.until(`${host.name} is healthy and its journal cleared`, () => host.isWell());
        const [after, lines] = [await host.state(), await host.linesSince(since)];
        return { host: host.name, before, after, lines, killedAt: killedAt.get(host.name) };
      }),
    );
}

const nextGoal = ({ version, config }: Goal, { changes }: Plan): Goal => ({
  version: changes === "config" ? version : (VERSIONS.find((other) => other !== version) ?? version),
  config: changes === "version" ? config : config + 1,
});

const statesOf = ({ simulation, configs }: Stage): HostState[] =>
  simulation.account().map(({ name, group, collector }) => ({
    host: name,
    version: collector.version,
    config: configs.get(name) ?? 0,
    isSick: group === SICK,
  }));

async function commit(stage: Stage, goal: Goal): Promise<void> {
  await stage.repository.commit(`${goal.version}, configuration ${goal.config}`, (work) => writeGoal(work, goal));
  stage.goal = goal;
}

async function killAll({ stage, note, signal }: Run, { kills }: Plan): Promise<void> {
  const startedAt = performance.now();
  for (const { atMs, victims, outageMs } of kills) {
    await sleep(startedAt + atMs - performance.now(), signal);
    if (signal.aborted) return;
    for (const victim of victims)
      if (stage.servers[victim].kill(outageMs)) note(`killed ${victim}`, `away ${outageMs} ms`);
  }
}

/** Returns the confirmed pauses. Each pause request is followed by a resume, even if it got no response. */
async function pauseAndResume(
  { stage, note, signal }: Run,
  { pauses }: Plan,
  n: number,
  oneAtATime: Queue,
): Promise<Pause[]> {
  const startedAt = performance.now();
  const answered: Pause[] = [];
  for (const { atMs, forMs } of pauses) {
    await sleep(startedAt + atMs - performance.now(), signal);
    await oneAtATime(async () => {
      const paused = await control(stage, n, "pause", signal);
      if (paused?.outcome !== "taken") return;
      note("paused");
      await sleep(forMs, signal);
      answered.push({ answeredAt: paused.at, resumedAt: performance.now() });
      await control(stage, n, "resume", signal);
      note("resumed");
    });
  }
  return answered;
}

/**
 * Resumes a rollout that is held because every host of its wave failed: the canary may be a sick host, or one that was
 * killed. Any other `no_evidence` hold must clear automatically.
 */
async function overrideFailedWaves({ stage, note, signal }: Run, n: number, oneAtATime: Queue): Promise<void> {
  for (; !signal.aborted; await sleep(POLL_MS, signal)) {
    const rollout = await stage.api.rollout(FLEET, n).catch(() => undefined);
    if (rollout === undefined || Object.keys(rollout.holds).join() !== "no_evidence") continue;
    const wave = rollout.waves.find(({ state }) => state === "running");
    if (wave === undefined || wave.counts.succeeded + wave.counts.pending > 0) continue;
    await oneAtATime(async () => {
      if ((await control(stage, n, "resume", signal))?.outcome === "taken") note("overrode a failed wave", wave.name);
    });
  }
}

/** Checks the hosts' journal, then compares the server's data with it. Returns the number of targets. */
async function examine(
  stage: Stage,
  n: number,
  expected: Expected[],
  { pauses, freezes }: { pauses: Pause[]; freezes: Freeze[] },
  stories: HostStory[],
): Promise<number> {
  const { goal, scale } = stage;
  const realSpans = stories.flatMap((story) => spanOf(story, HEALTH_WAIT_MS));
  const targets = expected.length + realSpans.length;
  const policy = { cap: scale.cap, healthWaitMs: HEALTH_WAIT_MS, waveEnds: waveEndsOf(targets) };
  const round: Round = { ...policy, version: goal.version, expected, pauses, realSpans };
  const isBack = (): boolean => stage.simulation.counts().connected === stage.scale.hosts;
  await stage.until("every host is connected", async () => isBack());
  // A process that was killed at the very end may still be restarting.
  await stage.until("the server is ready", async () => (await fetch(`${stage.api.url}/readyz`)).ok);
  const head = await stage.repository.head();
  const applied = async () =>
    (await stage.api.get<{ appliedCommit: string | null }>("/api/v1/gitops/status")).appliedCommit;
  await stage.until("the last commit is applied", async () => (await applied()) === head);
  const journal = stage.journal.splice(0);
  const complaints = [...stories.flatMap((story) => aboutRealHost(story, goal)), ...complaintsOf(journal, round)];
  const spans = spansOf(
    Map.groupBy(journal, ({ host }) => host),
    round,
  );
  complaints.push(...aboutFreezes(freezes, await readSentOffers(stage), spans));
  const failed = new Set(round.expected.filter(({ fails }) => fails).map(({ host }) => host));
  for (const event of journal)
    if (event.what === "config_ended" && event.applied && !failed.has(event.host))
      stage.configs.set(event.host, goal.config);
  complaints.push(...(await compareRows(stage, n, round, journal, stories)));
  const more = complaints.length > SHOWN ? `\n  and ${complaints.length - SHOWN} more` : "";
  demand(complaints.length === 0, `rollout ${n}:\n  ${complaints.slice(0, SHOWN).join("\n  ")}${more}`);
  return targets;
}
