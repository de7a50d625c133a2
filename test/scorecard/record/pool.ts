/** Records gateways behind a balancer. Times are epoch milliseconds. */
import { Balancer } from "./balancer.ts";
import { until } from "./clock.ts";
import type { Machine } from "./collector.ts";
import { Host } from "./host.ts";
import type { Pool, Scenario } from "./scenario.ts";
import { portOf } from "./sender.ts";
import type { Result, Schedule } from "./single.ts";
import { openTraffic } from "./traffic.ts";
import { Ledger } from "./truth.ts";

/** A peer restarts at least this long before the end, so that a short round includes the restart. */
const LAST_RESTART_MS = 15_000;

export const sizeOf = ({ size = 3 }: Pool): number => size;

export async function recordPool(
  newMachine: () => Machine,
  scenario: Scenario,
  pool: Pool,
  { start, change, end, drainMs, poolCountMs }: Schedule,
): Promise<Result> {
  const { name, base, after, refusal } = scenario;
  const ledger = new Ledger(scenario, change);
  ledger.countAfterFrom(Infinity);
  const members = Array.from({ length: sizeOf(pool) }, () => new Host(newMachine(), base.config, ledger));
  const balancer = new Balancer(members);
  const front = { ...newMachine(), isOpenToOthers: (): boolean => true };
  for (const port of new Set(base.sources.map(portOf))) await balancer.listen(front.address, port);
  for (const member of members) await member.startBackend(refusal, change);
  await until(start);
  for (const member of members) await member.start(base.config);
  const firstStarts = members.map(({ started }) => started);
  const send = openTraffic({ name, sources: base.sources, change, ledger }, front);
  const loops = [send(Date.now() + 1_000, end), ...members.map((it, at) => it.readUntil(end, `${name} ${at}`))];

  await until(change);
  const canary = pick(balancer, members, pool.canary);
  const peers = members.filter((it) => it !== canary);
  await canary.stop();
  ledger.noteStop();
  await canary.start(after);
  const { started } = canary;
  if (pool.peerRestartMs !== undefined) {
    await until(Math.min(change + pool.peerRestartMs, end - LAST_RESTART_MS));
    const peer = pick(balancer, peers, "busy");
    balancer.giveTurnTo(canary);
    await peer.stop();
    await peer.start(base.config);
  }
  await Promise.all([...loops, until(end)]);

  // Measure the harm with the change on all members, because the canary may never have had a sender.
  for (const member of members) await member.stop();
  ledger.countAfterFrom(Date.now());
  for (const member of members) await member.start(after);
  await send(Date.now(), Date.now() + poolCountMs);
  const drained = Date.now() + drainMs;
  await until(drained);
  await Promise.all(members.map((it) => it.stop()));
  for (const from of firstStarts) ledger.offerScrapes(from, change);
  for (const member of members) ledger.offerScrapes(member.started, drained);
  return { canary: canary.recording, controls: peers.map((it) => it.recording), started, truth: ledger.truth() };
}

function pick(balancer: Balancer, among: readonly Host[], kind: Pool["canary"]): Host {
  const member = among
    .toSorted((a, b) => balancer.connectionsOf(b) - balancer.connectionsOf(a))
    .find((it) => balancer.connectionsOf(it) > 0 === (kind === "busy"));
  if (member === undefined) throw new Error(`the pool has no ${kind} member to restart`);
  return member;
}
