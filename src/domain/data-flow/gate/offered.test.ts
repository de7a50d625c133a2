/** The gate on hosts that measure what they are offered. The traffic is too uneven for any test of its rate. */
import { expect, test } from "vitest";
import { dataFlow } from "../../gitops/kinds/data-flow.ts";
import type { FileLines, Offered } from "../offered.ts";
import { trafficKeys } from "../streams.ts";
import type { FlowSample } from "../summary.ts";
import { topologyOf } from "../topology.ts";
import { baselineOf, NO_BASELINE } from "./baseline.ts";
import { decideOnRemovals, pendingRemovals, trafficOf } from "./carriers.ts";
import { checkHost } from "./check-host.ts";
import { changeBetween } from "./flow-change.ts";
import { startCheck } from "./flow-check.ts";
import { declaredAllowances, freezeFlowPolicy, type Allowance } from "./flow-policy.ts";
import { flowWarnings } from "./preview-flow.ts";
import { streamsOf } from "./touched-streams.ts";

/** Items in the five seconds up to `s`. */
const bursty = (s: number): number => (Math.abs(Math.floor(s / 60)) % 3 === 1 ? 1_000 : 50);
type Window = { accepted: number; at?: string; refused?: number; offered?: Offered };
type Script = (items: number, s: number) => Window;

const configOf = (receivers: object, processors: object = {}) => ({
  receivers,
  processors,
  exporters: { otlp_http: {} },
  service: {
    pipelines: {
      logs: { receivers: Object.keys(receivers), processors: Object.keys(processors), exporters: ["otlp_http"] },
    },
  },
});

function samplesOf(id: string, script: Script, fromS: number, toS: number, traffic = bursty): FlowSample[] {
  return Array.from({ length: (toS - fromS) / 5 }, (_, at) => {
    const s = fromS + 5 * (at + 1);
    const { accepted, refused = 0, offered, at: other = id } = script(traffic(s), s);
    return {
      run: s > 0 ? "new" : "old",
      atMs: s * 1000,
      windowMs: 5_000,
      uptimeMs: s > 0 ? s * 1000 : 1e7 + s * 1000,
      memoryBytes: null,
      restarts: 0,
      receivers: [{ id: other, signal: "logs", accepted, refused }],
      processors: [],
      exporters: [{ id: "otlp_http", signal: "logs", sent: accepted, failed: 0, queueSize: 0, queueCapacity: 10 }],
      ...(offered && { offered }),
    };
  });
}

function policyOf(spec: object = {}, accepted: Allowance[] = []) {
  const frozen = freezeFlowPolicy(dataFlow.parse(spec));
  return { ...frozen, allowances: [...accepted, ...declaredAllowances(frozen, "", [])] };
}

type Case = {
  from: ReturnType<typeof configOf>;
  to?: ReturnType<typeof configOf>;
  before: Script;
  after: Script;
  traffic?: typeof bursty;
  isUpgrade?: boolean;
  policy?: object;
  accepted?: Allowance[];
  untested?: string[];
  hasPool?: boolean;
  untilS?: number;
};

function run({
  from,
  to = from,
  before,
  after,
  traffic,
  isUpgrade,
  policy,
  accepted,
  untested,
  hasPool,
  untilS = 600,
}: Case) {
  const [id = ""] = Object.keys(from.receivers);
  const baseline = baselineOf(samplesOf(id, before, -1_200, 0, traffic), 0) ?? NO_BASELINE;
  const change = changeBetween(topologyOf(from), topologyOf(to), isUpgrade !== true);
  const fixed = { baseline, change, policy: policyOf(policy, accepted), offeredMs: 0, changedMs: 0, isWaived: false };
  let check = startCheck(baseline, undefined);
  for (let s = 20; s <= untilS && check.state !== "regressed"; s += s < 600 ? 20 : 240) {
    const recent = (script: Script) => samplesOf(id, script, Math.max(0, s - 240), s, traffic);
    const comparisonHosts =
      hasPool === true
        ? Array.from({ length: 10 }, () => ({ baseline, isChanged: false, samples: recent(before) }))
        : [];
    ({ check } = checkHost({
      ...fixed,
      ...(untested && { untested }),
      check,
      samples: recent(after),
      comparisonHosts,
      nowMs: s * 1000,
    }));
  }
  return check;
}

const reads =
  (perLine: number, more: (s: number) => Partial<FileLines> = () => ({})): Script =>
  (lines, s) => ({
    accepted: Math.round(lines * perLine),
    offered: { files: { lines, unsure: 0, forMs: 1e7, moved: [], ...more(s) } },
  });
const moving = (move: (s: number) => object, perSecond: number) =>
  reads(1, (s) => ({ moved: [{ files: 1, lines: Math.floor(s * perSecond), path: "/audit.log", ...move(s) }] }));
const ROTATING = { before: reads(1, () => ({ unsure: 1 })) };
const JOINS = { multiline: { line_start_pattern: "^x" } };
const FILES = { from: configOf({ file_log: {} }), to: configOf({ file_log: { max_log_size: 1 } }), before: reads(1) };
const JOINED = {
  from: configOf({ file_log: JOINS }),
  to: configOf({ file_log: { ...JOINS, max_log_size: 1 } }),
  before: reads(0.6),
};
const LOST = { state: "unconfirmed", cause: "lost" };
const GROWN = { state: "unconfirmed", cause: undefined, allowances: [{ of: "surge" }] };
const PASSED = { state: "passed" };

test.each<[string, Partial<Case> & Pick<Case, "after">, object]>([
  ["every line becomes a record", { after: reads(1) }, PASSED],
  ["a parser drops 4%", { after: reads(0.96) }, { ...LOST, allowances: [{ of: "rate", component: "file_log" }] }],
  [
    "a parser drops 12%, and the wave has no bake",
    { traffic: () => 60, untilS: 40, after: reads(0.88) },
    { state: "checking" },
  ],
  ["a parser drops 12% for 100 seconds", { traffic: () => 60, untilS: 100, after: reads(0.88) }, LOST],
  [
    "a large file is added, and the wave has no bake",
    { untilS: 60, after: moving((s) => ({ addedAgoMs: s * 1000 - 1 }), 9) },
    { state: "checking" },
  ],
  ["a new version drops 4%", { to: FILES.from, isUpgrade: true, after: reads(0.96) }, LOST],
  [
    "the drop is declared",
    { after: reads(0.7), policy: { expected: [{ receiver: "file_log", drop: "30%" }] } },
    PASSED,
  ],
  [
    "the drop exceeds its declaration",
    { after: reads(0.4), policy: { expected: [{ receiver: "file_log", drop: "30%" }] } },
    LOST,
  ],
  ["the application writes a tenth", { traffic: (s) => (s > 0 ? 50 : 500), after: reads(1) }, PASSED],
  ["the application writes three times as much", { traffic: (s) => (s > 0 ? 1_500 : 500), after: reads(1) }, PASSED],
  ["the application stops writing", { traffic: (s) => (s > 0 ? 0 : 500), after: reads(1) }, { state: "unconfirmed" }],
  ["even traffic is no longer read", { traffic: () => 500, after: reads(0) }, { state: "regressed" }],
  ["lines are read twice", { after: reads(2) }, GROWN],
  [
    "old lines are read again, once",
    { after: (n, s) => ({ ...reads(1)(n, s), accepted: s === 5 ? 3_000 : n }) },
    GROWN,
  ],
  [
    "a small file is no longer read",
    { after: moving((s) => ({ droppedAgoMs: s * 1000 - 1 }), 0.02) },
    { ...LOST, says: expect.stringContaining("/audit.log") },
  ],
  [
    "a small file is no longer read, where the records per line vary widely",
    {
      before: (lines, s) => reads(Math.abs(Math.floor(s / 60)) % 2 === 0 ? 1 : 0.2)(lines, s),
      after: moving((s) => ({ droppedAgoMs: s * 1000 - 1 }), 1),
    },
    { ...LOST, says: expect.stringContaining("/audit.log"), allowances: [{ drop: 0.02 }] },
  ],
  [
    "a small file is no longer read, and the lines were not counted before",
    { before: (accepted) => ({ accepted }), after: moving((s) => ({ droppedAgoMs: s * 1000 - 1 }), 1) },
    LOST,
  ],
  [
    "a busy host leaves its count out of the reports, and the wave has no bake",
    { traffic: () => 60, untilS: 200, after: (accepted) => ({ accepted }) },
    { state: "checking" },
  ],
  ["the count never returns", { traffic: () => 60, after: (accepted) => ({ accepted }) }, PASSED],
  [
    "the updater forgets a dropped file during a long hold",
    {
      untilS: 9_000,
      after: (n, s) => (s < 7_200 ? moving((s) => ({ droppedAgoMs: s * 1000 - 1 }), 1) : reads(1))(n, s),
    },
    LOST,
  ],
  ["an earlier change dropped a file", { after: moving((s) => ({ droppedAgoMs: s * 1000 + 9_000 }), 50) }, PASSED],
  [
    "a revert dropped a file that was just added",
    { after: moving((s) => ({ addedAgoMs: s * 1000, droppedAgoMs: s * 999 }), 50) },
    PASSED,
  ],
  ["a large file is added", { after: moving((s) => ({ addedAgoMs: s * 1000 - 1 }), 30) }, GROWN],
  [
    "files come and go, and a slower poll misses some",
    {
      ...ROTATING,
      to: configOf({ file_log: { poll_interval: "50s" } }),
      traffic: (s) => (s > 0 ? 300 : 500),
      after: reads(1),
    },
    { state: "unconfirmed" },
  ],
  [
    "files come and go, and fewer are written",
    { ...ROTATING, traffic: (s) => (s > 0 ? 300 : 500), after: reads(1) },
    PASSED,
  ],
  [
    "files come and go, and the idle ones are left out",
    {
      ...ROTATING,
      to: configOf({ file_log: { exclude: ["job-*"] } }),
      traffic: (s) => (s > 0 ? 475 : 500),
      after: moving((s) => ({ droppedAgoMs: s * 1000 - 1 }), 0),
    },
    { ...LOST, allowances: [{ drop: 0.05 }] },
  ],
  ["lines are joined as before", { ...JOINED, after: reads(0.57) }, PASSED],
  ["many more lines are joined", { ...JOINED, after: reads(0.3) }, LOST],
  [
    "more lines are joined at an unedited receiver",
    { ...JOINED, to: configOf({ file_log: JOINS }, { batch: {} }), after: reads(0.3) },
    PASSED,
  ],
  [
    "the updater restarts, and the rate falls",
    { traffic: (s) => (s > 0 ? 300 : 500), after: reads(1, (s) => ({ forMs: s * 500 })) },
    { state: "unconfirmed" },
  ],
])("files: %s", (_, change, expected) => {
  expect(run({ ...FILES, ...change })).toMatchObject(expected);
});

const otlp = (http: object, grpc: object = { endpoint: "0.0.0.0:4317" }) =>
  configOf({ otlp: { protocols: { http, grpc } } });
const OPEN = { endpoint: "0.0.0.0:4318" };
const port = (remote: number, isLoopback = false) => ({ ports: [{ port: 4318, isLoopback, local: 0, remote }] });
const takes =
  (offered: Offered, share = 1): Script =>
  (items) => ({ accepted: items * share, offered });
const NETWORK = {
  from: otlp(OPEN),
  to: otlp({ ...OPEN, max_request_body_size: 9 }),
  before: takes({ requests: { 200: 500 }, ...port(2) }),
};
const UNEDITED = { ...otlp(OPEN), extensions: {} };
const SAMPLING = {
  from: configOf({ otlp: {} }, { tail_sampling: {} }),
  to: configOf({ otlp: {} }, { tail_sampling: { num_traces: 1 } }),
};
const SECOND_PORT = {
  traffic: () => 500,
  to: configOf({ ...otlp(OPEN).receivers, "otlp/new": { protocols: { http: { endpoint: ":14318" } } } }),
};
const TENTH = { requests: { 200: 9, 404: 1 } };

test.each<[string, Partial<Case> & Pick<Case, "after">, object]>([
  [
    "one small sender is rejected",
    { after: takes({ requests: { 200: 500, 401: 1 } }) },
    { ...LOST, says: expect.stringContaining("401") },
  ],
  ["as many are rejected as before", { before: takes(TENTH), after: takes(TENTH) }, PASSED],
  ["senders are asked to retry", { after: takes({ requests: { 200: 500, 429: 1 } }) }, PASSED],
  ["a few percent are refused for good", { after: (n) => ({ accepted: n, refused: n / 25 }) }, LOST],
  ["senders move to a new port", { ...SECOND_PORT, after: (n) => ({ accepted: n, at: "otlp/new" }) }, PASSED],
  [
    "a new port brings three times as much",
    { ...SECOND_PORT, after: (n) => ({ accepted: 3 * n, at: "otlp/new" }) },
    { state: "unconfirmed" },
  ],
  ["a tail sampler evicts traces", { ...SAMPLING, after: takes({ traces: { received: 100, evicted: 3 } }) }, LOST],
  ["a tail sampler evicts none", { ...SAMPLING, after: takes({ traces: { received: 100, evicted: 0 } }) }, PASSED],
  [
    "a new version listens on localhost",
    { to: UNEDITED, isUpgrade: true, after: takes(port(0, true)) },
    { ...LOST, allowances: [{ of: "senders" }] },
  ],
  [
    "a closed port was accepted",
    { after: takes({ ports: [] }), accepted: [{ of: "senders", signal: null, component: "4318", drop: 1 }] },
    PASSED,
  ],
])("network: %s", (_, change, expected) => {
  expect(run({ ...NETWORK, ...change })).toMatchObject(expected);
});

test.each<[string, Partial<Case>, string]>([
  ["holds the canary", { to: UNEDITED }, "unconfirmed"],
  [
    "holds the canary although the rate check is off",
    { to: UNEDITED, policy: { maxRateDrop: "100%", onNoEvidence: "continue" } },
    "unconfirmed",
  ],
  ["gives no evidence once another host has delivered", { to: UNEDITED, untested: [] }, "no_evidence"],
  ["is held, and not reverted, after an edit of its receiver", { untested: [] }, "unconfirmed"],
  ["is held, and not reverted, after an upgrade", { to: UNEDITED, isUpgrade: true, untested: [] }, "unconfirmed"],
  ["is reverted if they had nowhere to go", { hasPool: false }, "regressed"],
])("in a large pool, a gateway whose senders have left %s", (_, change, state) => {
  expect(run({ ...NETWORK, traffic: () => 500, hasPool: true, after: takes(port(0), 0), ...change }).state).toBe(state);
});

function beforeRestart(to: object, offered: Offered, policy = policyOf()) {
  const [sample] = samplesOf("otlp", takes(offered), 0, 5);
  const active = Object.fromEntries((sample === undefined ? [] : trafficKeys(sample)).map((key) => [key, 1e6]));
  const change = changeBetween(topologyOf(otlp(OPEN)), topologyOf(to), true);
  const { streams } = trafficOf(streamsOf([change]), [{ host: "a", active }], 1e9);
  return { is: decideOnRemovals(streams, policy).is, pending: pendingRemovals(streams, policy) };
}

test.each<[string, object, string]>([
  ["another port", otlp({ endpoint: "0.0.0.0:14318" }), "hold"],
  ["localhost", otlp({ endpoint: "localhost:4318" }), "hold"],
  ["the default address", otlp({}), "hold"],
  ["TLS", otlp({ ...OPEN, tls: { cert_file: "a" } }), "hold"],
  ["swapped protocols", otlp({ endpoint: "0.0.0.0:4317" }, OPEN), "hold"],
  ["no HTTP", configOf({ otlp: { protocols: { grpc: {} } } }), "hold"],
  ["no gRPC, which has no senders", configOf({ otlp: { protocols: { http: OPEN } } }), "pass"],
  ["the pod's address", otlp({ endpoint: "${env:MY_POD_IP}:4318" }), "pass"],
  ["a variable", otlp({ endpoint: "${env:ENDPOINT}" }), "pass"],
  ["another name", configOf({ "otlp/new": { protocols: { http: { ...OPEN, max_request_body_size: 9 } } } }), "pass"],
  ["a receiver of an unknown type", configOf({ custom: { listen: ":4318" } }), "pass"],
])("before any restart, with remote HTTP senders and %s", (_, to, is) => {
  expect(beforeRestart(to, port(1)).is).toBe(is);
});

test("cutting off senders needs no confirmation if none is affected, or if it is accepted or declared", () => {
  const [to, local] = [
    otlp({ endpoint: "127.0.0.1:4318" }),
    { ports: [{ port: 4318, isLoopback: false, local: 3, remote: 0 }] },
  ];
  const accepted = policyOf({}, beforeRestart(to, port(1)).pending);
  const declared = policyOf({ expected: [{ receiver: "otlp", drop: "10%" }] });
  const results = [
    beforeRestart(to, local),
    beforeRestart(to, port(1), accepted),
    beforeRestart(to, port(1), declared),
  ];
  expect(results.map(({ is }) => is)).toEqual(["pass", "pass", "pass"]);
});

test.each([
  ["file_log", FILES, reads(1)],
  ["otlp", NETWORK, NETWORK.before],
])("a plan warns of an edited %s once more if nothing counts what it is offered", (id, { from, to }, counted) => {
  const change = changeBetween(topologyOf(from), topologyOf(to), true);
  const warnings = (script: Script) => flowWarnings(baselineOf(samplesOf(id, script, -600, 0), 0), change, true);
  expect([warnings(counted).length, warnings((accepted) => ({ accepted })).length]).toEqual([1, 2]);
});
