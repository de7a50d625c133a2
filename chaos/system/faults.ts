/** Carries out a system plan: outages of minutes, killed depots, updaters and supervisors, a bad network. */
import { setTimeout as delay } from "node:timers/promises";
import { demand } from "../breach.ts";
import { isBeginning as isSimulatedBeginning } from "../rollout/check.ts";
import { sleep, type Run } from "../rollout/run.ts";
import { isBeginning } from "./check.ts";
import type { Fault, Outage } from "./plan.ts";

/** How soon updates must resume after PostgreSQL or Temporal has restarted. */
const RESUMES_MS = 30_000;

/** Injects the fault at its planned time, unless the rollout ends first. */
export async function inflict(run: Run, fault: Fault): Promise<void> {
  const { stage, signal } = run;
  if (fault.do === "kill on host") return killOnHost(run, fault);
  await sleep(fault.atMs, signal);
  if (signal.aborted) return;
  if (fault.do === "kill depot") {
    if (stage.depots.get(fault.depot)?.kill(fault.outageMs)) run.note("killed depot", fault.depot);
    return;
  }
  stage.links?.[fault.link][fault.do](fault.forMs);
  run.note(`network ${fault.do}`, `to ${fault.link} for ${fault.forMs} ms`);
}

async function killOnHost(run: Run, fault: Extract<Fault, { do: "kill on host" }>): Promise<void> {
  const { stage, signal } = run;
  const host = stage.realHosts.find(({ name }) => name === fault.host);
  if (host === undefined) throw new Error(`unknown host ${fault.host}`);
  const hasBegun = async (): Promise<boolean> => signal.aborted || (await host.linesSince(run.since)).some(isBeginning);
  if (fault.inUpdate) await stage.until(`${host.name} begins`, hasBegun, Infinity);
  await sleep(fault.atMs, signal);
  if (signal.aborted || !host.kill(fault.victim)) return;
  run.killedAt.set(host.name, performance.now());
  run.note(`killed ${fault.victim}`, host.name);
}

/**
 * Stops a service for minutes during a wave. Throws a `Breach` unless the server reports the outage, keeps its
 * processes and agent connections, and resumes updates soon afterwards.
 */
export async function endure({ stage, note }: Run, { of, afterShare, forMs }: Outage): Promise<void> {
  const { servers, simulation, scale } = stage;
  const begun = (): number => new Set(stage.journal.filter(isSimulatedBeginning).map(({ host }) => host)).size;
  const ours = (): number => servers.api.starts() + servers.worker.starts();
  await stage.until("the wave is under way", async () => begun() >= afterShare * scale.hosts);
  const before = { ours: ours(), theirs: servers[of].starts() };
  demand(servers[of].kill(forMs), `${of} was down before its outage`);
  note(`outage of ${of}`, `${forMs} ms`);
  await delay(forMs - 10_000);
  const said = (await (await fetch(`${stage.api.url}/readyz`)).json()) as { ready: boolean; degraded: boolean };
  const isHonest = of === "postgres" ? !said.ready : said.ready && said.degraded;
  demand(isHonest, `without ${of} the server reports ${JSON.stringify(said)}`);
  // Allow for hosts in flight: a restarted collector cannot reconnect without the database.
  const { connected } = simulation.counts();
  demand(connected >= scale.hosts - scale.cap, `without ${of} only ${connected} hosts stayed connected`);
  const begunBefore = begun();
  await stage.until(`${of} is back`, async () => servers[of].starts() > before.theirs);
  demand(ours() === before.ours, `a process of the server ended without ${of}`);
  const backAt = performance.now();
  await stage.until(`work resumes after ${of} is back`, async () => begun() > begunBefore, RESUMES_MS);
  console.error(
    `${of} was down for ${Math.round(forMs / 1_000)} s; work resumed ${((performance.now() - backAt) / 1_000).toFixed(1)} s later`,
  );
}
