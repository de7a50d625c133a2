/**
 * What no commit caused (design "Catch-up"): hosts that join, return, move in, drift or change their attributes, each brought
 * to the proven state by the standing catch-up of its fleet, within the cap that it shares with a rollout.
 */
import proto from "@temporalio/proto";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { pokeReconcile } from "../../src/activities/start-workflows.ts";
import { CHANNELS } from "../../src/domain/channels.ts";
import { notify } from "../../src/store/database.ts";
import { WORKFLOW_IDS } from "../../src/temporal/messages.ts";
import { putArtifact } from "../support/fakes/row-hosts.ts";
import { applySnapshot, createRolloutWorld, objectsFor, type World } from "../support/worlds/rollout-world.ts";

let world: World;
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0", "0.162.0"]) await putArtifact(world.pool, version);
  await watchCap();
  await world.startWorker();
});
afterAll(() => world.close());
beforeEach(() => world.begin());

/** Each statement that moves attempts leaves how many of each fleet were in flight then: the cap is seen broken also for an instant. */
async function watchCap(): Promise<void> {
  await world.pool.query(`
    create table seen_in_flight (fleet text, n bigint);
    create function note_in_flight() returns trigger language plpgsql as $$ begin
      insert into seen_in_flight select fleet, count(*) from attempts where finished_at is null and phase <> 'pending' group by 1;
      return null; end $$;
    create trigger note_in_flight after update of phase on attempts for each statement execute function note_in_flight()`);
}
const one = async <T>(sql: string, values: unknown[] = [world.fleet]): Promise<T> =>
  Object.values((await world.pool.query<Record<string, T>>(sql, values)).rows[0] ?? {})[0] as T;
const mostInFlight = async (): Promise<number> =>
  Number(await one<bigint>("select max(n) from seen_in_flight where fleet = $1"));
const changes = (): Promise<number> =>
  one<number>("select count(*)::int from rollouts where fleet = $1 and kind = 'change'");

type Attempt = { phase: string; code: string | null; to: string | null };
/** Attempts of a host in the catch-up of its fleet, oldest first. */
const caught = async (host: string, fleet = world.fleet): Promise<Attempt[]> =>
  (
    await world.pool.query<Attempt>(
      `select a.phase, a.code, t.to_version as to from attempts a join targets t using (fleet, n, host)
        where fleet = $1 and n = 0 and host = $2 order by a.attempt`,
      [fleet, world.hosts.find(host).uid],
    )
  ).rows;
/** Nothing is under way any more in any fleet of this test, and so many hosts run this version. */
const settled = (version: string, count: number): Promise<unknown> =>
  world.until(`${count} hosts run ${version} and nothing is open`, async () => {
    const open = await one<number>(
      `select count(*)::int from attempts a join rollouts r using (fleet, n) where fleet like $1 || '%' and a.finished_at is null
        and (r.finished_at is null or a.phase <> 'pending')`,
    );
    return open === 0 && (await world.hosts.versions())[version] === count;
  });
async function addHosts(count: number, version = "0.160.0"): Promise<void> {
  for (let i = 0; i < count; i += 1) await world.hosts.add(`h${i}`, version);
}
/** A fleet of so many that has come to 0.161.0 by its first rollout. */
async function proven(count: number, policy: Record<string, unknown> = {}): Promise<void> {
  await addHosts(count);
  await world.commit("0.161.0", policy);
  await world.state(1, "succeeded");
  await settled("0.161.0", count);
}
async function everybodyIsBack(): Promise<void> {
  await world.pool.query("update agents set connected = true");
  await notify(world.pool, CHANNELS.agents);
}
/** What the planner looks for once a minute, at once. */
const lookNow = (): Promise<void> => pokeReconcile(world.client, "test");

describe("each cause brings a host to the proven state, without a rollout", () => {
  test("a host that joins [V37]", async () => {
    await proven(1);
    await world.hosts.add("joiner");
    await settled("0.161.0", 2);
    expect(await caught("joiner")).toMatchObject([{ phase: "succeeded", to: "0.161.0" }]);
    expect(await changes()).toBe(1);
  });

  test("a host that was away during the rollout and returns; in the window, not before it [F12]", async () => {
    await world.hosts.add("away");
    await world.hosts.set("away", { connected: false });
    await addHosts(1);
    const skip = { offline: { action: "skip", after: "1s" } };
    await world.commit("0.161.0", skip);
    await world.state(1, "succeeded");
    await world.commit("0.161.0", { ...skip, maintenanceWindows: [inThreeDays()] });
    await world.until("its catch-up goes by the new policy", async () => {
      const windows = await one<number>(
        "select jsonb_array_length(policy->'windows') from rollouts where fleet = $1 and n = 0",
      );
      return windows === 1;
    });
    await world.hosts.set("away", { connected: true });
    const waiting = await world.state(0, "waiting_window");
    expect(waiting.next?.at?.getTime()).toBeGreaterThan(Date.now() + 86_400_000);
    expect(await caught("away")).toMatchObject([{ phase: "pending" }]);
    await world.commit("0.161.0", skip);
    await settled("0.161.0", 2);
    expect((await caught("away")).at(-1)).toMatchObject({ phase: "succeeded", to: "0.161.0" });
    expect(await changes()).toBe(1);
  });

  test("a host that moves in from another fleet [V37]", async () => {
    const other = `${world.fleet}-b`;
    await addHosts(2);
    await world.hosts.add("b0", "0.160.0", { attributes: { test: other } });
    const [fleet, policy, blueprint] = objectsFor(world.fleet, "0.161.0", {}, {}, {});
    const [second] = objectsFor(other, "0.162.0", {}, {}, {});
    await applySnapshot(world.pool, "a".repeat(40), [fleet, second, policy, blueprint].filter(isThere));
    await lookNow();
    await world.state(1, "succeeded");
    await world.until(
      "the other fleet too",
      async () => (await one<string>("select state from rollouts where fleet = $1 and n = 1", [other])) === "succeeded",
    );
    await world.hosts.set("h0", { attributes: JSON.stringify({ test: other }) });
    await settled("0.162.0", 2);
    expect(await caught("h0", other)).toMatchObject([{ phase: "succeeded", to: "0.162.0" }]);
    expect(world.hosts.find("h1").version).toBe("0.161.0");
    expect(await one<number>("select count(*)::int from rollouts where fleet = $1 and kind = 'change'", [other])).toBe(
      1,
    );
  });

  test("a host that drifted: below the proven version, or to a configuration that is not ours [V37]", async () => {
    await proven(2);
    const low = world.hosts.find("h0");
    low.version = "0.160.0";
    await world.hosts.set("h0", { version: "0.160.0" });
    const config = await one<Buffer>("select remote_config_hash from agents where uid = $1", [
      world.hosts.find("h1").uid,
    ]);
    await world.hosts.set("h1", { remote_config_hash: Buffer.alloc(32, 7) });
    await lookNow();
    await settled("0.161.0", 2);
    expect((await caught("h0")).at(-1)).toMatchObject({ phase: "succeeded", to: "0.161.0" });
    expect((await caught("h1")).at(-1)).toMatchObject({ phase: "succeeded", to: null });
    expect(
      await one<Buffer>("select remote_config_hash from agents where uid = $1", [world.hosts.find("h1").uid]),
    ).toEqual(config);
    expect(await changes()).toBe(1);
  });

  test("a host that drifted above the proven version is left, and says why [V37]", async () => {
    await proven(2);
    world.hosts.find("h0").version = "0.162.0";
    await world.hosts.set("h0", { version: "0.162.0" });
    await lookNow();
    const left = await world.until(
      "it is left",
      async () =>
        (await one<string | null>("select left_code from wanted where host = $1", [world.hosts.find("h0").uid])) ??
        false,
    );
    expect(left).toBe("downgrade_not_allowed");
    expect(world.hosts.sent.filter(({ host, kind }) => host === "h0" && kind === "package")).toHaveLength(1);
  });

  test("a host whose attributes make its configuration another [V37]", async () => {
    const detail = { verbosity: "{{ agent.attributes.detail }}" };
    await world.hosts.add("h0", "0.161.0", { attributes: { detail: "basic" } });
    await world.hosts.add("h1", "0.161.0", { attributes: { detail: "basic" } });
    await world.commit("0.161.0", {}, {}, detail);
    const body = async (host: string): Promise<string> =>
      (
        await one<Buffer>("select body from agents a join configs c on c.hash = a.remote_config_hash where uid = $1", [
          world.hosts.find(host).uid,
        ])
      )?.toString() ?? "";
    await world.until(
      "both have theirs",
      async () => (await body("h0")).includes("basic") && (await body("h1")) !== "",
    );
    await settled("0.161.0", 2);
    await world.hosts.set("h0", { attributes: JSON.stringify({ test: world.fleet, detail: "detailed" }) });
    await world.until("it has another", async () => (await body("h0")).includes("detailed"));
    await settled("0.161.0", 2);
    expect(await body("h1")).toContain("basic");
    expect(await changes()).toBe(0);
  });
});

describe("beside changes", () => {
  test("while a change is held a host that comes later goes to the proven state, never to the held one [V16]", async () => {
    await proven(2);
    await world.commit("0.162.0", { waves: [{ name: "canary", upTo: 1, approval: "required" }] });
    await world.state(2, "waiting_approval");
    await world.control("abort", { reason: "not today" }, 2);
    await world.state(2, "aborted");
    await world.hosts.add("late");
    await settled("0.161.0", 3);
    expect(await caught("late")).toMatchObject([{ phase: "succeeded", to: "0.161.0" }]);
    expect(world.hosts.sent.filter(({ version }) => version === "0.162.0")).toEqual([]);
    expect(await one<unknown>("select held from fleets where name = $1")).toMatchObject({ n: 2 });
  });

  test("a host that was away for two changes goes to the newer one, and never back to the older [V38]", async () => {
    await proven(1);
    await world.hosts.add("away", "0.160.0", { connected: false });
    const skip = { offline: { action: "skip", after: "1s" } };
    await world.until("its catch-up waits", async () => (await caught("away")).at(-1)?.to === "0.161.0");
    await world.commit("0.162.0", { ...skip, waves: [{ name: "all", upTo: "100%", approval: "required" }] });
    await world.state(2, "waiting_approval");
    expect((await caught("away")).at(-1)).toMatchObject({ phase: "cancelled", code: "superseded", to: "0.161.0" });
    await everybodyIsBack();
    await world.control("approve", {}, 2);
    await world.state(2, "succeeded");
    await settled("0.162.0", 2);
    const offered = world.hosts.sent.filter(({ host, kind }) => host === "away" && kind === "package");
    expect(offered.map(({ version }) => version)).toEqual(["0.162.0"]);
  });

  test("retry of a catch-up does not bring back what was wanted once [V38]", async () => {
    await proven(1, { failureThreshold: { wave: 0 } });
    const late = await world.hosts.add("late");
    late.script = "fails";
    await world.state(0, "paused");
    late.script = "ok";
    await world.commit("0.162.0", { failureThreshold: { wave: 0 } });
    await world.state(2, "succeeded");
    expect((await world.control("retry", {}, 0)).answer.changed).toBe(false);
    await world.control("resume", { reason: "it still needs its first configuration" }, 0);
    await settled("0.162.0", 2);
    const offered = world.hosts.sent.filter(({ host, kind }) => host === "late" && kind === "package");
    expect(offered.map(({ version }) => version)).toEqual(["0.161.0", "0.162.0"]);
  });

  test("it shares the cap with a rollout that runs: what one has in flight the other leaves free [V37]", async () => {
    const cap = { maxConcurrent: 3, targetTimeout: "120s" };
    await proven(2, cap);
    for (let i = 0; i < 4; i += 1) (await world.hosts.add(`late${i}`)).script = { stopsAt: "installing" };
    const busy = await world.until("three of the late ones are installing", async () => {
      const { rows } = await world.pool.query<{ name: string }>(
        "select t.host_name as name from attempts a join targets t using (fleet, n, host, attempt) where fleet = $1 and n = 0 and phase = 'installing'",
        [world.fleet],
      );
      return rows.length === 3 && rows.map(({ name }) => name);
    });
    await world.commit("0.162.0", cap);
    await world.state(2, "running");
    for (const host of world.hosts.list) host.script = "ok";
    expect((await world.rollout(2)).counts).toMatchObject({ pending: 6 });
    for (const name of busy) await world.hosts.kick(name);
    await world.state(2, "succeeded");
    await settled("0.162.0", 6);
    expect(await mostInFlight()).toBe(3);
    expect(await changes()).toBe(2);
  });
});

describe("a thousand hosts", () => {
  const CAP = 100;
  const THOUSAND = 1_000;

  test("that return in the same minute are paced: the cap holds, who came first is first, nobody is forgotten, histories stay small [V37]", async () => {
    const policy = { maxConcurrent: CAP, targetTimeout: "300s" };
    await proven(1, policy);
    await world.hosts.addMany("away", THOUSAND, { connected: false });
    await notify(world.pool, CHANNELS.agents);
    const waiting = () =>
      one<number>("select count(*)::int from attempts where fleet = $1 and n = 0 and phase = 'pending'");
    await world.until("a thousand wait for their hosts", async () => (await waiting()) === THOUSAND);
    await everybodyIsBack();
    await world.until("some have begun", async () => (await waiting()) < THOUSAND);
    for (const name of ["late0", "late1", "late2"]) await world.hosts.add(name);
    await world.until(
      "everybody has caught up",
      async () => (await world.hosts.versions())["0.161.0"] === THOUSAND + 4,
      400_000,
    );
    await settled("0.161.0", THOUSAND + 4);
    expect(await mostInFlight()).toBeLessThanOrEqual(CAP);
    expect(await inTurn()).toEqual({ targets: THOUSAND + 4, tries: 1, early: 0 });
    const most = await historyOf(WORKFLOW_IDS.catchUp(world.fleet));
    console.log(`catch-up of 1,000 hosts, ${CAP} at once: ${JSON.stringify(most)}`);
    expect(most.events).toBeLessThan(4_000);
    expect(most.bytes).toBeLessThan(4 * 1024 ** 2);
  }, 600_000);
});

/** Who had a turn, how often at most, and how many were offered something before another that came earlier. */
async function inTurn(): Promise<Record<string, number>> {
  const { rows } = await world.pool.query<Record<string, number>>(
    `with o as (select t.ord, min(f.opened_at) as at, count(distinct f.attempt)::int as tries from targets t
        join offers f using (fleet, n, host) where fleet = $1 and n = 0 and f.direction = 'forward' group by t.ord)
     select count(*)::int as targets, max(tries) as tries,
       (select count(*)::int from (select at, max(at) over (order by ord rows between unbounded preceding and 1 preceding) as before
         from o) x where x.at < x.before) as early from o`,
    [world.fleet],
  );
  return rows[0] ?? {};
}

/** The most events and bytes of one run. */
async function historyOf(workflowId: string): Promise<{ runs: number; events: number; bytes: number }> {
  const most = { runs: 0, events: 0, bytes: 0 };
  for await (const { runId } of world.client.workflow.list({ query: `WorkflowId = '${workflowId}'` })) {
    const history = await world.client.workflow.getHandle(workflowId, runId).fetchHistory();
    most.runs += 1;
    most.events = Math.max(most.events, history.events?.length ?? 0);
    most.bytes = Math.max(most.bytes, proto.temporal.api.history.v1.History.encode(history).finish().byteLength);
  }
  if (most.runs === 0) throw new Error(`${workflowId} never ran`);
  return most;
}

const isThere = <T>(it: T | undefined): it is T => it !== undefined;

/** A window that is open for an hour, three days from now. */
function inThreeDays(): Record<string, unknown> {
  const days = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
  return { days: [days[(new Date().getUTCDay() + 3) % 7]], start: "10:00", end: "11:00", timezone: "UTC" };
}

test("a fleet's only successful rollout is not last known good once it is rolled back", async () => {
  await proven(1);
  await world.control("rollback", { reason: "bad release" });
  await world.state(1, "rolled_back");
  await lookNow();
  const outcome = await world.until("the planner has placed the host", async () => {
    const left = await one<string | null>("select left_code from wanted where fleet = $1");
    const isMovedAgain = (await caught("h0")).slice(1).some(({ to }) => to === "0.161.0");
    return left ?? (isMovedAgain && "moved forward again");
  });
  expect(outcome).toBe("held");
  expect(await one<string | null>("select proven_version from fleets where name = $1")).toBeNull();
});
