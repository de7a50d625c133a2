/** The gate looks beyond a changed host: at the fleet that gets its data, and at the hosts that share its source. */
import { describe, expect, test } from "vitest";
import { previewPlan } from "../../src/activities/plan/plan-preview.ts";
import { mentioning } from "../support/mentioning.ts";
import { MERGED_POINTS } from "../../src/domain/data-flow/complaints.ts";
import type { FlowSummary } from "../../src/domain/data-flow/summary.ts";
import { readFlowMap } from "../../src/store/flow-graph/read-map.ts";
import { readFleetProblems } from "../../src/store/problems/fleet-problems.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { must } from "./support/examples.ts";
import { EDGE, objectsOf, withChange, type Fleet, type Policy } from "./support/repository.ts";
import { readViews } from "./support/views.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));

const POLICY: Policy = {
  waves: [{ name: "canary", upTo: 1, bake: "3m" }],
  maxConcurrent: 1,
  // These tests are about when a hold begins and ends.
  dataFlow: { returnAfter: "never" },
};
const [CHANGED, signal] = [102, "traces" as const];
const kafka = (traces: object, more = {}) => ({ kafka: { brokers: ["broker:9092"], traces, ...more } });
const [OTLP, BACKEND] = [
  { otlp: { protocols: { grpc: { endpoint: "0.0.0.0:4317" } } } },
  { otlp_grpc: { endpoint: "backend:4317" } },
];
const [WRITES, READS] = [kafka({ topic: "spans" }), kafka({ topics: ["spans"] })];

const wired = (receivers: object, exporters: object) => ({
  receivers,
  exporters: { ...exporters, debug: {} },
  service: {
    pipelines: {
      traces: { receivers: Object.keys(receivers), processors: ["batch"], exporters: Object.keys(exporters) },
    },
  },
});

function flow(
  from: object,
  to: object,
  { accepted = 3_000, failed = 0, dropped = 0, complains = false } = {},
): Partial<FlowSummary> {
  const [[receiver = ""], [exporter = ""]] = [Object.keys(from), Object.keys(to)];
  const complaint = { kind: "receiver", id: receiver, type: "log", key: "a", count: 9, error: "private text" } as const;
  return {
    receivers: [{ id: receiver, signal, accepted, refused: 0 }],
    exporters: [{ id: exporter, signal, sent: accepted - failed - dropped, failed, queueSize: 0, queueCapacity: 0 }],
    complaints: { isFromStart: true, rows: complains ? [complaint] : [] },
  };
}

async function pass(minutes: number): Promise<void> {
  for (let minute = 0; minute < minutes; minute += 1) await world.wait(1);
}

async function start(hosts: string[], own: object, next?: object): Promise<void> {
  world = await World.create(database, { hosts, hasFlow: true });
  const others = next === undefined ? [] : [{ ...EDGE, fleet: "other-team", sites: ["b"], sections: next }];
  await world.push({ fleets: [{ ...EDGE, sites: ["a"], sections: own }, ...others] });
}

async function change(more = {}): Promise<void> {
  for (const minutes of [1, 4, 4]) await world.wait(minutes);
  await world.commit({ batch: CHANGED, policy: POLICY, ...more });
}

const changed = () => world.hostsOf("edge").filter(({ config }) => (config?.batch ?? 0) >= CHANGED).length;
const outcome = () => [world.newest?.state, changed()];
async function heldBy(): Promise<string[]> {
  const { rows } = await database.pool.query(
    "select distinct status->'findings'->0->>'rule' as rule from flow_checks where state = 'unconfirmed' and n = $1",
    [world.newest?.n],
  );
  return rows.map(({ rule }) => rule);
}

describe("a fleet that sends to another", () => {
  async function link(to: object, from: object, trouble: () => Parameters<typeof flow>[2]): Promise<void> {
    await start(["a", "a", "b", "c"], wired(OTLP, to), wired(from, BACKEND));
    for (const host of world.hostsOf("edge")) host.reports = () => flow(OTLP, to);
    must(world.hosts[2]).reports = () => flow(from, BACKEND, trouble());
  }
  const cannotDecode = () => ({ complains: changed() > 0 });

  test("is reverted if nobody answers the hold", async () => {
    await link(WRITES, READS, cannotDecode);
    await change({ policy: { ...POLICY, dataFlow: {} } });
    await pass(15);
    expect([...outcome(), world.newest?.holds.data_flow?.flow]).toEqual(["paused", 0, "unanswered"]);
  });

  test("is held while the other cannot read its topic, also after a new commit, and learns nothing else of it", async () => {
    await link(WRITES, READS, cannotDecode);
    await change();
    await pass(7);
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["next_fleet_fails"]]);
    const { rows } = await database.pool.query("select status - 'next' from flow_checks");
    const mapOf = (fleet: string) => readFlowMap(database.pool, [fleet], world.clock.tick());
    expect(JSON.stringify([world.newest, rows, await mapOf("edge")])).not.toMatch(/other-team|private text|"h3"/);
    const theirs = must((await mapOf("other-team")).fleets[0]).answer;
    expect([theirs.verdict, theirs.rollout]).toEqual(["degraded", undefined]);
    await world.commit({ batch: CHANGED + 1 });
    await pass(7);
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["next_fleet_fails"]]);
    await world.control("resume");
    await pass(7);
    expect(outcome()).toEqual(["succeeded", 2]);
  });

  test.each([
    ["a small service", 300, 0, "paused"],
    ["a few items at an idle filter", 0, 20, "paused"],
    ["what it dropped before", 300, 30, "succeeded"],
  ])("has a gateway that drops %s", async (_, usual, after, state) => {
    const to = { otlp_grpc: { endpoint: "h3:4317" } };
    await link(to, OTLP, () => ({}));
    const servicesOf = (pay: number): FlowSummary["services"] => {
      const counts = Object.entries({ shop: 29_000, pay }).flatMap(([name, count]) =>
        count > 0 ? { name, count, pauseMs: 1_000 } : [],
      );
      return { attributes: [], groups: [{ signal, exporters: ["otlp_grpc"], counts, unnamed: 0, rest: 0 }] };
    };
    for (const host of world.hostsOf("edge"))
      host.reports = () => ({ ...flow(OTLP, to, { accepted: 30_000 }), services: servicesOf(30) });
    must(world.hosts[2]).reports = () => {
      const pay = changed() > 0 ? after : 30;
      const dropped = usual + 30 - pay;
      const processors = [{ id: "filter", signal, incoming: 30_000, outgoing: 30_000 - dropped }];
      return { ...flow(OTLP, BACKEND, { accepted: 30_000, dropped }), processors, services: servicesOf(pay) };
    };
    await change();
    await pass(12);
    expect([world.newest?.state, world.newest?.reason.includes("pay")]).toEqual([state, after === 0]);
    const { api } = await readViews(database.pool, must(world.newest), world.clock.tick());
    expect(api.services?.message.includes("Every service")).toBe(state === "succeeded");
  });

  test.each([
    ["h3:4317", 400, ["edge"]],
    ["h3:4317", 401, ["other-team", "edge"]],
    ["gateway.example:4317", 400, ["other-team", "edge"]],
  ])(
    "at %s takes over the other's entry for a %i only if its data may be the cause",
    async (endpoint, status, fleets) => {
      await link({ otlp_grpc: { endpoint } }, OTLP, () => ({}));
      must(world.hosts[2]).reports = () => {
        const report = flow(OTLP, BACKEND, { failed: changed() > 0 ? 3_000 : 0 });
        const error = changed() > 0 ? { error: `HTTP Status Code ${status}` } : {};
        return { ...report, exporters: must(report.exporters).map((it) => ({ ...it, ...error })) };
      };
      await change({ policy: { ...POLICY, dataFlow: {} } });
      await pass(5);
      const { problems } = await readFleetProblems(database.pool, null, world.clock.tick());
      expect(
        problems
          .flatMap((it) => it.fleets)
          .toSorted()
          .toReversed(),
      ).toEqual(fleets);
    },
  );

  test("is held until the host at its endpoint delivers again, however long that takes", async () => {
    let failed = 1_500;
    await link({ otlp_grpc: { endpoint: "h3:4317" } }, OTLP, () => ({ failed: changed() > 0 ? failed : 0 }));
    await change();
    await pass(20);
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["next_fleet_fails"]]);
    failed = 0;
    await pass(10);
    expect(outcome()).toEqual(["succeeded", 2]);
  });

  async function warningsFor(own: Partial<Fleet>, theirs: Partial<Fleet> = {}): Promise<string[]> {
    const fleets = withChange(withChange(world.git.fleets, "edge", own), "other-team", theirs);
    const plan = await previewPlan(
      database.pool,
      { commit: null, objects: objectsOf({ ...world.git, fleets }) },
      world.clock.tick(),
    );
    return plan.fleets[0]?.dataFlow?.warnings.map(({ message }) => message) ?? [];
  }

  test("is warned of an unknown endpoint, and held by a loss there once a fleet declares it", async () => {
    await link({ otlp_grpc: { endpoint: "lb:443" } }, OTLP, () => ({ dropped: changed() > 0 ? 1_000 : 0 }));
    await pass(2);
    const [own, theirs] = [{ batch: CHANGED, policy: POLICY }, { addresses: ["lb:443"] }];
    expect([await warningsFor(own), await warningsFor(own, theirs)]).toEqual([[mentioning("otlp_grpc")], []]);
    await world.commit(theirs, "other-team");
    await change();
    await pass(5);
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["next_fleet_fails"]]);
  });

  const drops = () => ({ dropped: changed() > 0 ? 1_000 : 0 });
  const commitBoth = (own: Partial<Fleet>, theirs: Partial<Fleet>) =>
    world.push({
      fleets: withChange(
        withChange(world.git.fleets, "edge", { batch: CHANGED, policy: POLICY, ...own }),
        "other-team",
        theirs,
      ),
    });

  test.each<[string, Partial<Fleet>, string]>([
    ["another batch", { batch: CHANGED }, "paused"],
    ["another backend", { sections: wired(OTLP, { otlp_grpc: { endpoint: "new:4317" } }) }, "succeeded"],
  ])("a loss in a presumed fleet that gets %s meanwhile", async (_, theirs, state) => {
    await link({ otlp_grpc: { endpoint: "lb:443" } }, OTLP, drops);
    await pass(6);
    await commitBoth({}, theirs);
    await pass(8);
    expect(world.newest?.state).toBe(state);
  });

  test.each<[string, object, object, Partial<Fleet>, string]>([
    ["its endpoint's name", { otlp_grpc: { endpoint: "h3:4317" } }, OTLP, {}, "paused"],
    [
      "its endpoint's name, but is left out",
      { otlp_grpc: { endpoint: "h3:4317" } },
      OTLP,
      { sendsTo: [] },
      "succeeded",
    ],
    ["its topic", WRITES, READS, {}, "paused"],
    ["its topic, but is left out", WRITES, READS, { sendsTo: [] }, "succeeded"],
    ["its topic, and its consent", WRITES, READS, { sendsTo: ["other-*"] }, "paused"],
  ])("a loss of another team that has %s", async (_, to, from, own, state) => {
    await link(to, from, drops);
    await world.commit({ team: "other" }, "other-team");
    await pass(2);
    expect(await warningsFor({ batch: CHANGED, policy: POLICY, ...own })).toEqual(
      own.sendsTo?.length ? [] : [mentioning("sendsTo")],
    );
    await change(own);
    await pass(8);
    expect(world.newest?.state).toBe(state);
  });

  test.each(["the port opens", "a resume"])("is held before it sends to a closed port, until %s", async (end) => {
    const at = (port: number) => ({ otlp_grpc: { endpoint: `h3:${port}`, tls: { insecure: true } } });
    await link(at(4317), OTLP, () => ({}));
    await pass(2);
    const own = { sections: wired(OTLP, at(5317)) };
    expect(await warningsFor(own)).toEqual([mentioning("otlp_grpc")]);
    await change(own);
    await world.commit({ batch: CHANGED }, "other-team");
    await pass(3);
    expect([...outcome(), world.newest?.holds.data_flow?.flow]).toEqual(["paused", 0, "closed_endpoint"]);
    const both = { ...OTLP, "otlp/new": { protocols: { grpc: { endpoint: "0.0.0.0:5317" } } } };
    if (end === "a resume") await world.control("resume");
    else await world.commit({ sections: wired(both, BACKEND) }, "other-team");
    await pass(9);
    expect(outcome()).toEqual(["succeeded", 2]);
  });

  test("is warned of a new topic, unless its reader follows", async () => {
    await link(WRITES, READS, () => ({}));
    const own = { sections: wired(OTLP, kafka({ topic: "new" })) };
    const theirs = { sections: wired(kafka({ topics: ["new"] }), BACKEND) };
    expect([await warningsFor(own), await warningsFor(own, theirs)]).toEqual([[mentioning("kafka")], []]);
  });

  test("is held by a loss behind an undeclared load balancer, on a host beyond the limit", async () => {
    const to = { otlp_grpc: { endpoint: "lb:4317" } };
    await start(
      ["a", "a", ...Array.from({ length: 51 }, () => "b")],
      wired({ otlp: { protocols: { grpc: {} } } }, to),
      wired(OTLP, BACKEND),
    );
    let losing = "";
    for (const host of world.hosts) host.reports = () => flow(OTLP, to, { dropped: host.uid === losing ? 1_000 : 0 });
    await change();
    await pass(1);
    const { rows } = await database.pool.query("select change#>>'{next,0,alike,0}' as host from flow_checks");
    losing = rows[0].host;
    await pass(6);
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["next_fleet_fails"]]);
  });

  test("is held by a loss that begins with the sixth host of a slow wave", async () => {
    const to = { otlp_grpc: { endpoint: "h1:4317" } };
    await start(["b", "a", "a", "a", "a", "a", "a"], wired(OTLP, to), wired(OTLP, BACKEND));
    for (const host of world.hosts)
      host.reports = () => flow(OTLP, to, { dropped: host.site === "b" && changed() > 5 ? 1_000 : 0 });
    const last = must(world.hosts[6]);
    await pass(6);
    await world.setConnected(last, false);
    await change({ policy: { waves: [{ name: "all", upTo: "100%", bake: "3m" }], offline: "wait", dataFlow: {} } });
    await pass(18);
    await world.setConnected(last, true);
    await world.control("resume");
    await pass(8);
    expect([...outcome(), await heldBy()]).toEqual(["paused", 6, ["next_fleet_fails"]]);
  });

  test("is held again by the next commit, although the host that drops its data has restarted", async () => {
    await link({ otlp_grpc: { endpoint: "h3:4317" } }, OTLP, () => ({ dropped: changed() > 0 ? 1_000 : 0 }));
    await change();
    await pass(5);
    await world.commit({ batch: CHANGED }, "other-team");
    await pass(3);
    await world.commit({ batch: CHANGED + 1 });
    await pass(7);
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["next_fleet_fails"]]);
  });

  test.each([
    ["filter/old", ["paused", 1]],
    ["filter/new", ["succeeded", 2]],
  ])("if one commit changes both, drops in the other's %s leave it %j", async (id, expected) => {
    await link({ otlp_grpc: { endpoint: "h3:4317" } }, OTLP, () => ({}));
    must(world.hosts[2]).reports = () => {
      const dropped = changed() > 0 ? 1_000 : 0;
      const filter = { id: dropped > 0 ? id : "filter/old", signal, incoming: 3_000, outgoing: 3_000 - dropped };
      return { ...flow(OTLP, BACKEND, { dropped }), processors: [filter] };
    };
    await pass(6);
    await world.push({
      fleets: world.git.fleets.map((it) => ({ ...it, batch: CHANGED, ...(it.fleet === "edge" && { policy: POLICY }) })),
    });
    await pass(8);
    expect(outcome()).toEqual(expected);
  });

  test("stays held if the trouble ends only because it sends nothing", async () => {
    let accepted = 3_000;
    await link(WRITES, READS, () => ({ complains: changed() > 0 && accepted > 0 }));
    for (const host of world.hostsOf("edge")) host.reports = () => flow(OTLP, WRITES, { accepted });
    await change({ policy: { ...POLICY, dataFlow: { ...POLICY.dataFlow, maxRateDrop: "100%" } } });
    await pass(3);
    accepted = 0;
    await pass(12);
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["next_fleet_fails"]]);
  });

  test("is held if it moves to a topic that only one of its two readers has", async () => {
    await link(WRITES, READS, () => ({}));
    const archive = { ...EDGE, fleet: "archive", sites: ["c"], sections: wired(kafka({ topics: ["^span"] }), BACKEND) };
    await world.push({ fleets: [...world.git.fleets, archive] });
    await change({ sections: wired(OTLP, kafka({ topic: "span" })) });
    await pass(5);
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["next_fleet_fails"]]);
    await world.commit({ sections: wired(kafka({ topics: ["span"] }), BACKEND) }, "other-team");
    await pass(8);
    expect(outcome()).toEqual(["succeeded", 2]);
  });

  test.each([
    ["1s", ["paused", 1]],
    ["70s", ["succeeded", 2]],
  ])("with a batch of %s and a scrape each minute, points that merge there leave it %j", async (timeout, expected) => {
    const [scrapes, to] = [{ host_metrics: {} }, { otlp_grpc: { endpoint: "h3:4317" } }];
    await start(["a", "a", "b"], wired(scrapes, to), wired(OTLP, BACKEND));
    const merged = { kind: "exporter", id: "otlp_grpc", type: "counter", key: MERGED_POINTS, count: 9 } as const;
    for (const host of world.hostsOf("edge")) host.reports = () => flow(scrapes, to);
    must(world.hosts[2]).reports = () => ({
      ...flow(OTLP, BACKEND),
      complaints: { isFromStart: true, rows: changed() > 0 ? [merged] : [] },
    });
    await change({ sections: { ...wired(scrapes, to), processors: { batch: { send_batch_size: CHANGED, timeout } } } });
    await pass(12);
    expect(outcome()).toEqual(expected);
  });

  test.each([
    ["began earlier", READS, () => ({ complains: true, failed: 1_500 })],
    ["is with another topic", kafka({ topics: ["other"] }), cannotDecode],
    ["is with other brokers", kafka({ topics: ["spans"] }, { brokers: ["other:9092"] }), cannotDecode],
  ])("is not held by trouble that %s", async (_, from, trouble) => {
    await link(WRITES, from, trouble);
    await change();
    await pass(8);
    expect(outcome()).toEqual(["succeeded", 2]);
  });

  test("has its topic's reader on the map only for those who may see that fleet", async () => {
    await link(WRITES, kafka({ topics: ["^spa.*"] }), () => ({}));
    await pass(2);
    const targetFor = async (fleets: string[]) =>
      (await readFlowMap(database.pool, fleets, world.clock.tick())).edges.find(({ from }) => from === "edge")?.to.name;
    expect([await targetFor(["*"]), await targetFor(["edge"])]).toEqual(["other-team", "broker:9092"]);
  });
});

describe("consumers of one group", () => {
  /** `partitionsOf` gets whether the host has the change, and whether it was the last to restart. */
  async function tune(partitionsOf: (isChanged: boolean, isLatest: boolean) => number): Promise<void> {
    await start(["a", "a", "a"], wired(READS, BACKEND));
    for (const host of world.hosts)
      host.reports = () => {
        const latest = changed() === 0 ? world.hosts[1] : world.hosts.toSorted((a, b) => b.startedMs - a.startedMs)[0];
        return flow(READS, BACKEND, { accepted: 150 * partitionsOf(host.config?.batch === CHANGED, host === latest) });
      };
    await change({
      policy: { ...POLICY, dataFlow: {} },
      sections: wired(kafka({ topics: ["spans"] }, { session_timeout: "30s" }), BACKEND),
    });
    await pass(10);
  }

  test("pass although each restart moves a partition", async () => {
    await tune((_, isLatest) => (isLatest ? 2 : 1));
    expect(outcome()).toEqual(["succeeded", 3]);
  });

  test.each([
    [1_500, "succeeded"],
    [300, "paused"],
  ])(
    "are held before they leave one of two topics, and with %i of 3,000 items left after a resume are %s",
    async (left, state) => {
      await start(["a", "a"], wired(kafka({ topics: ["spans", "audit"] }), BACKEND));
      for (const host of world.hosts)
        host.reports = () => flow(READS, BACKEND, { accepted: changed() < 2 ? 3_000 : left });
      const waves = [...POLICY.waves, { name: "rest", upTo: "100%", bake: "3m" }];
      await change({ sections: wired(READS, BACKEND), policy: { ...POLICY, waves, dataFlow: {} } });
      await pass(2);
      expect(outcome()).toEqual(["paused", 0]);
      await world.control("resume");
      await pass(10);
      expect(outcome()).toEqual([state, 2]);
    },
  );

  test("are held if their sum falls", async () => {
    await tune((isChanged) => (isChanged ? 0.4 : 1));
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["intake_fell"]]);
  });

  test("are held if the canary reads nothing, although the others take over", async () => {
    await tune((isChanged) => (isChanged ? 0 : changed() > 0 ? 3 : 2));
    expect([...outcome(), await heldBy()]).toEqual(["paused", 1, ["silent"]]);
  });
});
