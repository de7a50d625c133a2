/** A lost service stops a rollout, and only its name accepts the loss. */
import { expect, test } from "vitest";
import type { FlowSummary } from "../../src/domain/data-flow/summary.ts";
import { readFleetProblems } from "../../src/store/problems/fleet-problems.ts";
import { mentioning } from "../support/mentioning.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { APPROVED, helpersOf, must, UNGATED } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { expectSameMessage } from "./support/messages.ts";
import type { Policy } from "./support/repository.ts";
import { readViews } from "./support/views.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept, count } = helpersOf(() => world);

/** The batch size tells a host which change it runs. */
const [TRAP, CORRECT, ONLY_AUDIT, REDACTED, REPAIRED] = [102, 103, 104, 105, 106];
const [signal, AUDIT] = ["logs" as const, "audit <b>'"];
const GUARDED = "log.severity_number < 9 and log.severity_number != 0";

const sectionsOf = (batch: number, condition?: string) => ({
  processors: { batch: { send_batch_size: batch }, ...(condition && { filter: { log_conditions: [condition] } }) },
  service: {
    pipelines: {
      logs: { receivers: ["otlp"], processors: condition ? ["filter", "batch"] : ["batch"], exporters: ["debug"] },
    },
  },
});

function reportOf({ config }: Host, hasAudit: boolean, isCounting: boolean): Partial<FlowSummary> {
  const runs = (...batches: number[]) => batches.includes(config?.batch ?? 0);
  const [shop, audit] = [runs(TRAP, CORRECT) ? 18_000 : 30_000, hasAudit && !runs(TRAP, ONLY_AUDIT) ? 30 : 0];
  const [accepted, sent] = [30_000 + (hasAudit ? 30 : 0), shop + audit];
  const counts = Object.entries({ shop, [AUDIT]: audit }).flatMap(([name, items]) =>
    items > 0 ? { name, count: items, pauseMs: 2_000 } : [],
  );
  const group = {
    signal,
    exporters: ["debug"],
    rest: 0,
    ...(runs(REDACTED) ? { counts: [], unnamed: sent } : { counts, unnamed: 0 }),
  };
  return {
    receivers: [{ id: "otlp", signal, accepted, refused: 0 }],
    processors: runs(TRAP, CORRECT, ONLY_AUDIT) ? [{ id: "filter", signal, incoming: accepted, outgoing: sent }] : [],
    exporters: [{ id: "debug", signal, sent, failed: 0, queueSize: 0, queueCapacity: 0 }],
    ...(isCounting && { services: { attributes: [], groups: [group] } }),
  };
}

async function pass(minutes = 6): Promise<void> {
  for (let minute = 0; minute < minutes; minute += 2) await world.wait(2);
}

async function start({ audit = ["h1", "h2", "h3"], isCounting = true, hosts = 3 } = {}): Promise<void> {
  world = await World.create(database, { hosts, hasFlow: true });
  for (const host of world.hosts) host.reports = () => reportOf(host, audit.includes(host.name), isCounting);
  await world.commit({ sections: sectionsOf(100) });
  await pass();
}

async function change(batch: number, expected: object[] = [], policy: Policy = UNGATED): Promise<void> {
  const condition =
    batch === TRAP ? "log.severity_number < 9" : batch === CORRECT || batch === ONLY_AUDIT ? GUARDED : undefined;
  await world.commit({ batch, sections: sectionsOf(batch, condition), policy: { ...policy, dataFlow: { expected } } });
  await pass();
}

const shown = async () => (await readViews(database.pool, must(world.newest), new Date(world.clock.ms()))).api;
const worst = async () => (await readFleetProblems(database.pool, null, new Date(world.clock.ms()))).problems[0];
const standing = (batch: number) => [world.newest?.state, count({ batch })];
const REFUSED = { outcome: "refused", code: "service_loss_not_accepted" };
const TOTAL = { exporter: "debug", drop: "40%" };

test("a filter that also drops a small service is reverted, and resume must name the service", async () => {
  await start();
  await change(TRAP);
  expect(standing(TRAP)).toEqual(["paused", 0]);
  await expectSameMessage(database.pool, new Date(world.clock.ms()));
  const { services, warnings, reason, holds } = await shown();
  expect(services).toMatchObject({
    lost: [AUDIT],
    items: [
      { name: AUDIT, state: "silent", before: 1, after: 0 },
      { name: "shop", state: "delivered", before: 1_000, after: 600 },
    ],
  });
  expect([warnings?.length, reason.includes(AUDIT), holds["data_flow"]]).toEqual([1, true, undefined]);
  expect(await world.control("resume")).toMatchObject(REFUSED);
  expect(await world.control("resume", { acceptLoss: ["shop"] })).toMatchObject(REFUSED);
  await accept("retry");
  await pass(12);
  expect(standing(TRAP)).toEqual(["paused", 0]);
  await accept("resume", { acceptLoss: [AUDIT] });
  await pass(16);
  expect(standing(TRAP)).toEqual(["succeeded", 3]);
});

test.each([true, false])("an accepted drop is not held again, nor is its repair (counting: %s)", async (isCounting) => {
  await start({ isCounting });
  await change(CORRECT, [], APPROVED);
  const { services, warnings } = await shown();
  expect([services?.lost, services?.total, warnings]).toEqual([[], isCounting ? 2 : 0, undefined]);
  await accept("resume");
  await pass(12);
  expect(standing(CORRECT)).toEqual(["waiting_approval", 1]);
  await world.commit({ sampling: 2 });
  await pass();
  await accept("approve");
  await pass(12);
  expect(standing(CORRECT)).toEqual(["succeeded", 3]);
  await change(REPAIRED, [], { waves: [{ name: "canary", upTo: 1, bake: "5m" }] });
  await pass(10);
  expect(standing(REPAIRED)).toEqual(["succeeded", 3]);
  const pasts = await database.pool.query("select from flow_checks where n > 0 and baseline ? 'services'");
  expect(pasts.rowCount).toBe(isCounting ? 3 : 0);
});

test("a declared total does not accept a service, also on one host of a wave that tolerates failures", async () => {
  await start({ audit: ["h3"] });
  await change(TRAP, [TOTAL], { waves: [], tolerates: 2 });
  expect([world.newest?.state, world.newest?.holds.data_flow?.flow]).toEqual(["paused", "service"]);
  expect((await shown()).advice.primary).toBe("rollback");
  expect(await world.control("resume")).toMatchObject(REFUSED);
  await accept("resume", { acceptLoss: [AUDIT] });
  await pass();
  expect(standing(TRAP)).toEqual(["succeeded", 3]);
});

test("the hold outlasts the only host that had the service", async () => {
  await start({ audit: ["h3"] });
  await change(TRAP, [TOTAL], { waves: [] });
  await world.setConnected(must(world.hosts[2]), false);
  await world.delete(must(world.hosts[2]));
  await pass(12);
  expect(await world.control("resume")).toMatchObject(REFUSED);
});

test("no threshold tolerates the revert for a service, and the loss stays with the change", async () => {
  await start({ audit: ["h3"] });
  await change(ONLY_AUDIT, [], { waves: [], tolerates: 2 });
  expect([...standing(ONLY_AUDIT), world.newest?.holds.data_flow?.flow]).toEqual(["paused", 2, "service"]);
  await world.setConnected(must(world.hosts[2]), false);
  await world.delete(must(world.hosts[2]));
  await world.commit({ sampling: 2 });
  await accept("resume");
  await pass(12);
  expect(world.newest?.holds.data_flow?.flow).toBe("loss");
  expect(await world.control("resume")).toMatchObject(REFUSED);
  await accept("resume", { acceptLoss: [AUDIT] });
  await pass();
  expect(world.newest?.state).toBe("succeeded");
});

test("a change that removes the names is reverted", async () => {
  await start();
  await change(REDACTED);
  expect(standing(REDACTED)).toEqual(["paused", 0]);
  expect((await shown()).services?.items.map((it) => it.state)).toEqual(["unnamed", "unnamed"]);
});

test("a declaration that names the service accepts it", async () => {
  await start();
  await change(TRAP, [TOTAL, { service: AUDIT, drop: "100%" }]);
  await pass();
  expect(standing(TRAP)).toEqual(["succeeded", 3]);
});

test.each(["h1", "h2", "h3"])("the canary of a filter is the host with a service of its own (%s)", async (name) => {
  await start({ audit: [name] });
  await change(CORRECT, [TOTAL], APPROVED);
  expect(world.hosts.filter((it) => it.config?.batch === CORRECT).map((it) => it.name)).toEqual([name]);
});

test("a service that restarts move from host to host keeps its last host, and is missed if that changes too", async () => {
  await start({ audit: ["h1"] });
  const carrier = () => world.hosts.find((it) => it.config?.batch !== TRAP);
  for (const host of world.hosts) host.reports = () => reportOf(host, host === carrier(), true);
  await change(TRAP, [TOTAL]);
  await pass();
  expect([...standing(TRAP), world.newest?.holds.data_flow?.flow]).toEqual(["paused", 2, "untested"]);
  await accept("resume");
  await pass();
  expect([world.newest?.state, (await shown()).services?.lost]).toEqual(["paused", [AUDIT]]);
});

test("a wave that waits for its services after its bake shows no end time", async () => {
  await start();
  const policy: Policy = { waves: [{ name: "canary", upTo: 1, bake: "8m" }], dataFlow: { maxWait: "30m" } };
  await world.commit({ batch: REPAIRED, sections: sectionsOf(REPAIRED), policy });
  await pass(4);
  for (const host of world.hosts)
    host.reports = () => ({ ...reportOf(host, true, true), services: { attributes: [], groups: [] } });
  await pass(12);
  const { state, next, isReasonPlain } = await shown();
  expect([state, next?.at, isReasonPlain]).toEqual(["baking", null, false]);
});

test("a service that moves to a gateway beyond the comparison hosts is not lost", async () => {
  await start({ audit: ["h1"], hosts: 12 });
  const offered = { ports: [{ port: 4317, local: 0, remote: 3, isLoopback: false }] };
  const hasRestarted = () => world.hosts[0]?.config?.batch === CORRECT;
  for (const host of world.hosts)
    host.reports = () => ({ ...reportOf(host, host.name === "h1" && !hasRestarted(), true), offered });
  await pass();
  await change(CORRECT, [TOTAL], APPROVED);
  expect((await shown()).services?.lost).toEqual([AUDIT]);
  const { rows } = await database.pool.query<{ name: string }>(
    "select host_name as name from targets where n = $1 and wave is null and host not in (select host from flow_controls where n = $1)",
    [world.newest?.n],
  );
  const other = must(world.hosts.find(({ name }) => name === rows[0]?.name));
  other.reports = () => ({ ...reportOf(other, true, true), offered });
  await pass();
  expect([world.newest?.state, (await shown()).services?.items[0]?.state]).toEqual(["waiting_approval", "moved"]);
});

test("the rates of two gateways count a sender once, although each restart moves it", async () => {
  await start({ hosts: 2 });
  const offered = { ports: [{ port: 4317, local: 0, remote: 3, isLoopback: false }] };
  for (const host of world.hosts)
    host.reports = () => {
      const report = reportOf(host, true, true);
      const group = must(report.services?.groups[0]);
      const isChanged = host.config?.batch === CORRECT;
      const isLatest = world.hosts.every((it) => it.startedMs <= host.startedMs);
      const senders = count({ batch: CORRECT }) === 0 ? 1 : isLatest ? 0.2 : 1.8;
      const pay = { name: "pay", count: senders * (isChanged ? 150 : 300), pauseMs: 1_000 };
      return {
        ...report,
        offered,
        services: { attributes: [], groups: [{ ...group, counts: [...group.counts, pay] }] },
      };
    };
  await change(REPAIRED);
  await pass(12);
  const waves: Policy["waves"] = [
    { name: "canary", upTo: 1, bake: "5m" },
    { name: "rest", upTo: "100%", bake: "3m" },
  ];
  await change(CORRECT, [TOTAL, { service: "pay", drop: "95%" }], { waves });
  await pass(14);
  const { items, message } = must((await shown()).services);
  expect(standing(CORRECT)).toEqual(["succeeded", 2]);
  expect(items.find(({ name }) => name === "pay")).toMatchObject({ before: 20, after: 10, hosts: 2 });
  expect(message).toContain("pay");
});

test("a sender that moves between gateways behind a local proxy is not lost", async () => {
  await start({ hosts: 2 });
  for (const host of world.hosts)
    host.reports = () => {
      const isChanged = host.config?.batch === CORRECT;
      const pay = count({ batch: CORRECT }) === 0 ? 3_000 : isChanged ? 0 : 6_000;
      const counts = Object.entries({ shop: 6_000, pay }).flatMap(([name, items]) =>
        items > 0 ? { name, count: items, pauseMs: 1_000 } : [],
      );
      const sent = 6_000 + pay;
      return {
        receivers: [{ id: "otlp", signal, accepted: sent, refused: 0 }],
        processors: isChanged ? [{ id: "filter", signal, incoming: sent, outgoing: sent }] : [],
        exporters: [{ id: "debug", signal, sent, failed: 0, queueSize: 0, queueCapacity: 0 }],
        services: { attributes: [], groups: [{ signal, exporters: ["debug"], counts, unnamed: 0, rest: 0 }] },
      };
    };
  await world.commit({ batch: REPAIRED, sections: sectionsOf(REPAIRED) });
  await pass(12);
  await change(CORRECT, [TOTAL], APPROVED);
  expect((await shown()).services).toMatchObject({
    lost: [],
    items: [{ name: "pay", state: "moved" }, { name: "shop" }],
  });
});

const local = (connections: number) => ({ ports: [{ port: 4317, local: connections, remote: 0, isLoopback: true }] });

/** Its further services make h1 the canary. */
function gatewayReport(
  host: Host,
  hasAudit: boolean,
  names = host.name === "h1" ? ["a", "b"] : [],
): Partial<FlowSummary> {
  const report = reportOf(host, hasAudit, true);
  const group = must(report.services?.groups[0]);
  const more = names.map((name) => ({ name, count: 30, pauseMs: 2_000 }));
  return { ...report, services: { attributes: [], groups: [{ ...group, counts: [...group.counts, ...more] }] } };
}

test.each([
  ["has left it before", "h1"],
  ["was never there", "h2"],
])("a sender that moves onto a canary that drops its data is lost, although it %s", async (_, first) => {
  let carrier = first;
  await start({ hosts: 2, audit: [first] });
  for (const host of world.hosts)
    host.reports = () => {
      if (carrier === first && host.config?.batch === TRAP) carrier = "h2";
      const hasAudit = host.name === carrier.replace("back to ", "");
      return { ...gatewayReport(host, hasAudit), offered: local(hasAudit ? 2 : 1) };
    };
  await pass(12);
  await change(TRAP, [TOTAL], APPROVED);
  expect([...standing(TRAP), (await shown()).services?.lost]).toEqual(["waiting_approval", 1, []]);
  carrier = "back to h1";
  await pass();
  expect([world.newest?.state, (await shown()).services?.lost]).toEqual(["paused", [AUDIT]]);
  expect((await worst())?.severity).toBe("critical");
  expect(await world.control("resume")).toMatchObject(REFUSED);
  carrier = "back to h2";
  await pass();
  expect([world.newest?.state, (await shown()).services?.lost]).toEqual(["paused", [AUDIT]]);
  expect((await worst())?.severity).toBe("error");
  await accept("resume", { acceptLoss: [AUDIT] });
  await pass();
  expect([world.newest?.state, (await shown()).services?.lost]).toEqual(["waiting_approval", []]);
});

test.each([
  ["moves onto the canary is lost", "h1", 16, "paused"],
  ["moves to another unchanged host is not lost", "h103", 16, "waiting_approval"],
  ["only pauses is not lost", "none", 6, "waiting_approval"],
])("among 104 hosts behind proxies that hide each move, a sender that %s", async (_, next, minutes, state) => {
  let carrier = "h104";
  world = await World.create(database, { hosts: 104, hasFlow: true });
  for (const host of world.hosts)
    host.reports = () => ({ ...gatewayReport(host, host.name === carrier), offered: local(4) });
  await world.commit({ sections: sectionsOf(100) });
  await pass(12);
  await change(TRAP, [TOTAL], APPROVED);
  expect(standing(TRAP)).toEqual(["waiting_approval", 1]);
  carrier = next;
  await pass(minutes);
  if (next === "none") carrier = "h104";
  await pass(next === "none" ? 10 : 0);
  expect([world.newest?.state, (await shown()).services?.lost]).toEqual([state, state === "paused" ? [AUDIT] : []]);
});

test("a rollout waits while one of many changed hosts may be dropping a service, and dates its loss", async () => {
  let carrier = "h6";
  world = await World.create(database, { hosts: 6, hasFlow: true });
  for (const host of world.hosts)
    host.reports = () => {
      // Their own services bring the other hosts into the first waves.
      const more = host.name === "h6" ? [] : ["a", "b"].map((it) => `${it}-${host.name}`);
      return { ...gatewayReport(host, host.name === carrier, more), offered: local(4) };
    };
  await world.commit({ sections: sectionsOf(100) });
  await pass(12);
  const waves = [
    { name: "most", upTo: 5 },
    { name: "last", upTo: "100%", approval: "required" as const },
  ];
  await change(ONLY_AUDIT, [TOTAL], { waves });
  expect(standing(ONLY_AUDIT)).toEqual(["waiting_approval", 5]);
  expect((await worst())?.action.control).toBe("approve");
  const movedMs = world.clock.ms();
  carrier = "h2";
  await pass(4);
  expect(await worst()).toMatchObject({ evidence: [mentioning("audit")], action: { control: null } });
  await accept("approve");
  await pass(12);
  expect(standing(ONLY_AUDIT)).toEqual(["paused", 5]);
  expect(Math.abs(((await worst())?.sinceMs ?? 0) - movedMs)).toBeLessThanOrEqual(60_000);
});

test("the last gateway behind a local proxy may stay idle, once the others have its traffic", async () => {
  await start({ hosts: 2 });
  for (const host of world.hosts)
    host.reports = () => {
      const sent = count({ batch: CORRECT }) < 2 ? 3_000 : host.name === "h1" ? 6_000 : 0;
      return {
        receivers: [{ id: "otlp", signal, accepted: sent, refused: 0 }],
        exporters: [{ id: "debug", signal, sent, failed: 0, queueSize: 0, queueCapacity: 0 }],
        offered: local(sent / 3_000),
      };
    };
  await world.commit({ batch: REPAIRED, sections: sectionsOf(REPAIRED) });
  await pass(12);
  const [waves, dataFlow] = [[{ name: "canary", upTo: 1 }], { onNoEvidence: "continue" } as const];
  await world.commit({ batch: CORRECT, sections: sectionsOf(CORRECT), policy: { waves, dataFlow } });
  await pass(12);
  expect(standing(CORRECT)).toEqual(["succeeded", 2]);
});
