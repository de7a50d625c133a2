/** The gate on a host whose counts are normal, and whose collector complains. */
import { expect, test } from "vitest";
import { dataFlow } from "../../gitops/kinds/data-flow.ts";
import type { Complaint } from "../complaints.ts";
import { isTrouble } from "../finding.ts";
import type { FlowSample } from "../summary.ts";
import { topologyOf } from "../topology.ts";
import { baselineOf, NO_BASELINE } from "./baseline.ts";
import { checkHost } from "./check-host.ts";
import { changeBetween } from "./flow-change.ts";
import { startCheck } from "./flow-check.ts";
import { freezeFlowPolicy, type Allowance } from "./flow-policy.ts";
import { lookbackMs } from "./timing.ts";
import { returnBeforeSuccessor } from "./unanswered.ts";

/** The complaints in the ten seconds up to `s`. Undefined for an older updater. */
type Script = (s: number) => Partial<Complaint>[] | undefined;
type Case = {
  before?: Script;
  after: Script;
  other?: Script;
  receivers?: object;
  counts?: (s: number) => { sent: number; failed: number };
  isFromStart?: boolean;
  isUpgrade?: boolean;
  allowances?: Allowance[];
  untilS?: number;
  heldMs?: number;
};

const topology = (receivers: object) =>
  topologyOf({
    receivers,
    exporters: { kafka: {} },
    service: { pipelines: { logs: { receivers: Object.keys(receivers), exporters: ["kafka"] } } },
  });

/** Even a failed scrape yields a point. */
const SCRAPED = { id: "prometheus", signal: "logs", accepted: 1, refused: 0 } as const;

function samplesOf(it: Case, script: Script, fromS: number, toS: number): FlowSample[] {
  return Array.from({ length: (toS - fromS) / 10 }, (_, at) => {
    const s = fromS + 10 * (at + 1);
    const [id = ""] = s > 0 && it.receivers ? Object.keys(it.receivers) : ["acme"];
    const { sent, failed } = it.counts?.(s) ?? { sent: 100, failed: 0 };
    const rows = script(s)?.map((row): Complaint => ({
      kind: "receiver",
      id,
      type: "log",
      key: "a",
      count: 1,
      ...row,
    }));
    return {
      run: s > 0 ? "new" : "old",
      atMs: s * 1000,
      windowMs: 10_000,
      uptimeMs: s > 0 ? s * 1000 : 1e7 + s * 1000,
      memoryBytes: null,
      restarts: 0,
      receivers: [
        { id, signal: "logs", accepted: sent + failed, refused: 0 },
        ...(s > 0 && "prometheus" in (it.receivers ?? {}) ? [SCRAPED] : []),
      ],
      processors: [],
      exporters: [{ id: "kafka", signal: "logs", sent, failed, queueSize: 0, queueCapacity: 10 }],
      complaints: rows && { isFromStart: it.isFromStart ?? true, rows },
    };
  });
}

function run(it: Case) {
  const { before = () => [], after, other, receivers = { acme: {} }, allowances = [], untilS = 200 } = it;
  const baseline = baselineOf(samplesOf(it, before, -1_200, 0), 0) ?? NO_BASELINE;
  const change = changeBetween(topology({ acme: {} }), topology(receivers), it.isUpgrade !== true);
  const policy = { ...freezeFlowPolicy(dataFlow.parse({})), allowances };
  const fixed = { baseline, change, policy, offeredMs: 0, changedMs: 0, isWaived: false, heldMs: it.heldMs };
  let [check, wasHeld] = [startCheck(baseline, undefined), false];
  const passedS: number[] = [];
  for (let s = 20; s <= untilS; s += 20) {
    const recent = (script: Script) =>
      samplesOf(it, script, Math.max(0, s - lookbackMs(policy, baseline, change) / 1000), s);
    const comparisonHosts = other === undefined ? [] : [{ baseline, isChanged: false, samples: recent(other) }];
    ({ check } = checkHost({ ...fixed, check, samples: recent(after), comparisonHosts, nowMs: s * 1000 }));
    if (check.state === "passed") passedS.push(s);
    wasHeld ||= check.state === "unconfirmed";
  }
  return { ...check, wasHeld, passedS, baseline, rules: check.findings?.filter(isTrouble).map(({ rule }) => rule) };
}

const always =
  (...rows: Partial<Complaint>[]): Script =>
  () =>
    rows;
const between =
  (fromS: number, toS: number, row: Partial<Complaint> = {}): Script =>
  (s) =>
    s > fromS && s <= toS ? [row] : [];
const many = (length: number, prefix: string): Script =>
  always(...Array.from({ length }, (_, at) => ({ key: `${prefix}${at}` })));
const [A, B, DENIED] = [always({}), always({ key: "b" }), always({ type: "denied" })];
const COUNTER = { kind: "collector", id: "collector", type: "counter", key: "acme_failed" } as const;
const EDITED = { acme: { port: 1 } };

test.each<[string, Case]>([
  ["a component of an unknown type keeps complaining", { after: A }],
  ["an extension does", { after: always({ kind: "extension", id: "oauth" }) }],
  ["a second complaint joins an old one", { before: A, after: always({}, { key: "b" }) }],
  ["an upgrade adds a second one", { before: A, after: always({}, { key: "b" }), isUpgrade: true }],
  ["one complaint replaces another", { before: A, after: B }],
  ["a rare complaint becomes frequent", { before: between(-600, -580), after: A }],
  ["many complaints become far more", { before: many(20, "a"), after: many(45, "a") }],
  ["a counter begins to rise", { after: always(COUNTER) }],
  ["a counter rises with a logged error", { after: always(COUNTER, {}) }],
  ["an edit meets a denied file", { after: DENIED, isFromStart: false, receivers: EDITED }],
  ["unchanged hosts do not complain", { after: A, other: always() }],
  [
    "a new receiver complains once and accepts nothing",
    { after: between(0, 10, { id: "new" }), receivers: { acme: {}, new: {} }, untilS: 600 },
  ],
  ["the reports lose their complaints", { after: (s) => (s < 100 ? [{}] : undefined), untilS: 600 }],
])("one finding holds when %s", (_, it) => {
  expect(run(it)).toMatchObject({ state: "unconfirmed", cause: undefined, rules: ["component_complains"] });
});

test.each<[string, Case]>([
  ["the complaint is old", { before: A, after: A, receivers: EDITED }],
  ["it began just before the change", { before: between(-40, 0), after: A }],
  ["its component is renamed", { before: A, after: A, receivers: { "acme/b": { port: 1 } } }],
  [
    "an upgrade rewords and counts it",
    { before: A, after: always({ key: "b" }, { type: "counter", key: "failed" }), isUpgrade: true },
  ],
  ["many complaints come and go", { before: many(20, "a"), after: many(22, "b") }],
  ["it ends soon after the restart", { after: between(0, 40) }],
  ["it begins long after the change", { after: between(1_000, 1_200), untilS: 1_200 }],
  ["unchanged hosts have it too", { after: A, other: A }],
  ["a short baseline has it", { before: (s) => (s === 0 ? [{}] : undefined), after: A, receivers: EDITED }],
  ["the baseline is too short to have it", { before: (s) => (s === 0 ? [] : undefined), after: A }],
  ["the earlier updater counted none", { before: () => undefined, after: A }],
  ["the updater may have missed the denied file before", { after: DENIED, isFromStart: false }],
])("nothing holds when %s", (_, it) => {
  expect(run(it)).toMatchObject({ state: "passed", wasHeld: false });
});

test("a check that has passed waits again while a first complaint may recur, but only soon after the change", () => {
  expect(run({ after: between(60, 200) })).toMatchObject({ state: "unconfirmed", passedS: [40, 60] });
  expect(run({ after: between(60, 70) }).passedS).toEqual([40, 60, 140, 160, 180, 200]);
  expect(run({ after: between(390, 400), untilS: 420 }).passedS.slice(-2)).toEqual([400, 420]);
});

test.each([60, 180, 300])("a check waits for a new job that is scraped every %d s", (everyS) => {
  const receivers = { acme: {}, prometheus: { config: { global: { scrape_interval: `${everyS}s` } } } };
  const after: Script = (s) => (s % everyS === 0 ? [{ id: "prometheus" }] : []);
  expect(run({ after, receivers, untilS: 4 * everyS })).toMatchObject({ state: "unconfirmed", passedS: [] });
  expect(run({ after: always(), receivers, untilS: everyS + 40 }).passedS).toEqual([everyS + 40]);
});

test("a failing backend is left to the exporter's rules", () => {
  const after = always({ kind: "exporter", id: "kafka" }, { kind: "processor", id: "batch" });
  const { rules } = run({ after, counts: (s) => (s > 0 ? { sent: 0, failed: 100 } : { sent: 100, failed: 0 }) });
  expect([rules?.includes("export_fails"), rules?.includes("component_complains")]).toEqual([true, false]);
});

test("a hold ends when data flows without the complaint, or a user accepts it, but not when the senders stop", () => {
  const ended = { after: between(0, 100), untilS: 600 };
  expect(run(ended)).toMatchObject({ state: "passed", wasHeld: true });
  expect(run({ after: A, allowances: run({ after: A }).allowances }).state).toBe("passed");
  expect(run({ ...ended, counts: (s) => ({ sent: s > 100 ? 0 : 100, failed: 0 }) }).rules).toContain(
    "component_complains",
  );
});

test("the logged text is only in the error, and outlasts the reports that had it", () => {
  const {
    error,
    findings: _,
    ...rest
  } = run({
    before: always({ key: "b", error: "planted" }),
    after: (s) => [s < 50 ? { error: "planted" } : {}, { key: "b", error: "planted before" }],
    untilS: 400,
  });
  expect(error).toBe("acme: planted");
  expect(JSON.stringify(rest)).not.toContain("planted");
});

test("an unanswered complaint reverts the host, and its text stays out of the revert", () => {
  const after = always({ error: "planted" });
  const held = run({ after, heldMs: 100_000, untilS: 680 });
  expect(held).toMatchObject({ state: "unconfirmed", returnsMs: 700_000 });
  for (const check of [returnBeforeSuccessor(held), run({ after, heldMs: 100_000, untilS: 700 })])
    expect(check).toMatchObject({ state: "regressed", cause: "unanswered", error: undefined, stream: "in logs acme" });
});

test("no later host has to deliver the data of a new receiver that complained", () => {
  const held = run({ after: always({ id: "new" }), receivers: { acme: {}, new: {} } });
  expect(returnBeforeSuccessor(held)).toMatchObject({ state: "regressed", stream: "" });
});
