import { expect, test } from "vitest";
import { dataFlow } from "../../../gitops/kinds/data-flow.ts";
import { baselineOf, NO_BASELINE } from "../../gate/baseline.ts";
import { checkHost } from "../../gate/check-host.ts";
import { changeBetween } from "../../gate/flow-change.ts";
import { startCheck } from "../../gate/flow-check.ts";
import { declaredAllowances, freezeFlowPolicy } from "../../gate/flow-policy.ts";
import type { FlowSample } from "../../summary.ts";
import { topologyOf } from "../../topology.ts";
import { serviceRates } from "../../services/rates.ts";
import { describeImpact, serviceRows } from "../../services/impact.ts";
import { ServiceTally } from "../../services/tally.ts";
import { servicesBaseline, withEarlierHabits } from "../../services/baseline.ts";

const [signal, TICK_MS, MINUTE] = ["logs" as const, 15_000, 60_000];

/**
 * Items in the tick that ends at `atMs`, by "name" or "name@exporter". `dropped` are those of the filter, and `remote`
 * counts senders. A tick that is `unreported` has no sample.
 */
type Traffic = (atMs: number) => Record<string, number>;

function samplesOf(traffic: Traffic, endMs: number, isChanged: boolean): FlowSample[] {
  const samples: FlowSample[] = [];
  let tally = new ServiceTally();
  for (let atMs = -45 * MINUTE; atMs <= endMs; atMs += TICK_MS) {
    const isNew = isChanged && atMs > 0;
    if (isNew && atMs === TICK_MS) tally = new ServiceTally();
    const { dropped = 0, remote, unreported, ...items } = traffic(atMs);
    if (unreported !== undefined) continue;
    const sent = { kafka: 0, otlp_http: 0 };
    for (const [key, count] of Object.entries(items)) {
      const [name, id = "otlp_http"] = key.split("@") as [string, "kafka"?];
      tally.add(atMs, { signal, exporters: [id], name, count });
      sent[id] += count;
    }
    const accepted = sent.otlp_http + dropped;
    samples.push({
      atMs,
      run: String(isNew),
      uptimeMs: isNew ? atMs : atMs + 99 * MINUTE,
      windowMs: TICK_MS,
      receivers: [{ id: "otlp", signal, accepted, refused: 0 }],
      processors: isNew ? [{ id: "filter", signal, incoming: accepted, outgoing: sent.otlp_http }] : [],
      exporters: Object.entries(sent).map(([id, count]) => ({
        id,
        signal,
        sent: count,
        failed: 0,
        queueSize: 0,
        queueCapacity: 0,
      })),
      memoryBytes: null,
      restarts: 0,
      ...(remote !== undefined && { offered: { ports: [{ port: 4318, isLoopback: false, local: 0, remote }] } }),
      services: { attributes: [], groups: tally.take(atMs) },
    });
  }
  return samples;
}

const configOf = (processors: string[]) =>
  topologyOf({
    service: {
      pipelines: {
        logs: { receivers: ["otlp"], processors, exporters: ["otlp_http"] },
        "logs/copy": { receivers: ["otlp"], exporters: ["kafka"] },
      },
    },
  });

type Options = {
  other?: Traffic;
  expected?: object[];
  proved?: boolean;
  hasMoved?: boolean;
  isWaived?: boolean;
  minutes?: number;
  isScraped?: boolean;
  /** The jobs of a scraper that the change does not edit. */
  jobs?: string[];
  after?: Partial<FlowSample>;
};

/** The check some minutes after a filter was added. */
function checkOf(
  traffic: Traffic,
  { other, expected = [], proved, hasMoved, isWaived = false, minutes = 6, after, isScraped, jobs }: Options = {},
) {
  const frozen = freezeFlowPolicy(dataFlow.parse({ expected }));
  const quiet = jobs && { complaints: { isFromStart: true, rows: [] } };
  const own = samplesOf(traffic, minutes * MINUTE, true).map((it) => ({ ...it, ...(it.atMs > 0 ? after : quiet) }));
  const pastOf = (all: FlowSample[]) =>
    baselineOf(
      all.filter(({ atMs }) => atMs <= 0),
      0,
    ) ?? NO_BASELINE;
  const others = (other === undefined ? [] : [samplesOf(other, minutes * MINUTE, false)]).map((all) => ({
    all,
    baseline: pastOf(all),
  }));
  const fixed = {
    baseline: pastOf(own),
    change: changeBetween(configOf([]), configOf(["filter"]), true),
    policy: { ...frozen, allowances: declaredAllowances(frozen, "", []) },
    isProved: (key: string) => proved === true && key === "service logs audit",
    moved: hasMoved ? ["service logs audit"] : [],
  };
  for (const it of isScraped ? fixed.change.inputs : [])
    Object.assign(it, {
      isChanged: true,
      before: { ...it.before, everyMs: TICK_MS },
      after: { ...it.after, everyMs: TICK_MS },
    });
  for (const it of jobs ? fixed.change.inputs : [])
    Object.assign(it, {
      before: { ...it.before, everyMs: TICK_MS, jobs },
      after: { ...it.after, everyMs: TICK_MS, jobs },
    });
  let check = startCheck(fixed.baseline, undefined);
  for (let nowMs = TICK_MS; nowMs <= minutes * MINUTE && check.state !== "regressed"; nowMs += TICK_MS) {
    const recent = (all: FlowSample[]) => all.filter(({ atMs }) => atMs <= nowMs && atMs > nowMs - 4 * MINUTE);
    const comparisonHosts = others.map(({ all, baseline }) => ({ baseline, isChanged: false, samples: recent(all) }));
    ({ check } = checkHost({
      ...fixed,
      check,
      nowMs,
      isWaived,
      offeredMs: 0,
      changedMs: 0,
      samples: recent(own),
      comparisonHosts,
    }));
  }
  return check;
}

/** The check's state and the audit service's. */
function outcome(traffic: Traffic, options: Options) {
  const check = checkOf(traffic, options);
  const audit = check.services?.find(({ name }) => name === "audit");
  return [check.state, audit?.state, audit?.basis].filter(Boolean).join(" ");
}

const shop = 100_000;
const USUAL = { shop, audit: 30 };
const then =
  (after: Record<string, number>, before: Record<string, number> = USUAL): Traffic =>
  (atMs) =>
    atMs > 0 ? after : before;
const TOTAL = { expected: [{ exporter: "otlp_http", drop: "40%" }] };
const THINNED = { shop: 0.6 * shop, dropped: 0.4 * shop };
const every =
  (minutes: number): Traffic =>
  (atMs) => ({ shop, [atMs > 0 ? "dropped" : "audit"]: atMs % (minutes * MINUTE) === 0 ? 30 : 0 });
const since =
  (minutes: number, after: Record<string, number>): Traffic =>
  (atMs) =>
    atMs > -minutes * MINUTE ? then(after)(atMs) : { shop };
const COPIED = { "shop@kafka": shop, "audit@kafka": 30 };

test.each<[string, Traffic, Options, string]>([
  ["is unchanged", then(USUAL), {}, "passed delivered"],
  ["is dropped", then({ shop, dropped: 30 }), {}, "regressed silent count"],
  [
    "is dropped, although another host delivers it",
    then({ shop, dropped: 30 }),
    { proved: true },
    "regressed silent count",
  ],
  ["loses its name", then({ shop, "": 30 }), {}, "regressed unnamed count"],
  ["gets the SDK's default name", then({ shop, "unknown_service:java": 30 }), {}, "regressed unnamed count"],
  ["is renamed", then({ shop, other: 30 }), {}, "unconfirmed unnamed silence"],
  [
    "has the SDK's default name, and is dropped",
    then({ shop, dropped: 30 }, { shop, unknown_service: 30 }),
    {},
    "regressed",
  ],
  ["gets its first real name", then(USUAL, { shop, unknown_service: 30 }), {}, "passed delivered"],
  [
    "ends some time after the change",
    (ms) => (ms > MINUTE ? THINNED : then({ ...THINNED, audit: 18 })(ms)),
    TOTAL,
    "passed delivered",
  ],
  [
    "is a scrape job that keeps only its five status series",
    then({ shop, audit: 5 }, { shop, audit: 9 }),
    { isScraped: true },
    "unconfirmed fell silence",
  ],
  ["is an unchanged job of an edited scraper", then(USUAL), { isScraped: true }, "passed delivered"],
  ["stops without a drop", then({ shop }), {}, "unconfirmed silent silence"],
  ["stops where another host delivers it", then({ shop }), { proved: true }, "passed unknown"],
  [
    "may be filtered where another host delivers it",
    then(THINNED),
    { ...TOTAL, proved: true },
    "unconfirmed silent host",
  ],
  ["stops on unchanged hosts too", then({ shop }), { other: then({ shop }) }, "passed ended"],
  [
    "stops on unchanged hosts after the hold",
    then({ shop }),
    { other: (ms) => then({ shop })(ms - MINUTE) },
    "unconfirmed silent silence",
  ],
  ["moves to another host", then({ shop }), { other: then(USUAL, { shop }) }, "passed moved"],
  ["returns", (ms) => (ms > 0 && ms < 2 * MINUTE ? { shop } : USUAL), {}, "passed delivered"],
  ["was a short job", (ms) => (ms > -3 * MINUTE && ms <= 0 ? USUAL : { shop }), {}, "passed unknown"],
  ["began lately, and hides in a declared total", since(7, THINNED), TOTAL, "unconfirmed silent silence"],
  ["began lately, and is dropped", since(7, { shop, dropped: 30 }), {}, "unconfirmed silent silence"],
  ["had only just begun", since(1, THINNED), TOTAL, "passed unknown"],
  ["had only just moved here, and is gone", since(1, { shop }), { hasMoved: true }, "unconfirmed silent silence"],
  [
    "had moved here, has paused since, and is gone",
    (ms) => (ms > -3 * MINUTE && ms < -MINUTE ? { shop } : since(4, THINNED)(ms)),
    { ...TOTAL, hasMoved: true },
    "unconfirmed silent silence",
  ],
  ["had stopped before", (ms) => (ms < -2 * MINUTE ? USUAL : { shop }), {}, "passed unknown"],
  ["is replaced just after the change", (ms) => (ms > TICK_MS ? { shop, next: 30 } : USUAL), {}, "passed delivered"],
  ["is rare", every(40), {}, "passed unknown"],
  ["is slow, and not due", every(5), {}, "checking awaited"],
  ["is slow, and not due in an overridden wave", every(5), { isWaived: true }, "checking awaited"],
  ["is slow, and dropped", every(5), { minutes: 21 }, "unconfirmed silent silence"],
  ["hides in a declared total", then(THINNED), TOTAL, "unconfirmed silent silence"],
  ["hides in an overridden wave", then(THINNED), { ...TOTAL, isWaived: true }, "unconfirmed silent silence"],
  ["loses the declared share", then({ ...THINNED, audit: 18 }), TOTAL, "passed delivered"],
  ["loses far more", then({ ...THINNED, audit: 2 }), TOTAL, "unconfirmed fell silence"],
  [
    "loses as much as its own entry says",
    then({ ...THINNED, audit: 2 }),
    { expected: [...TOTAL.expected, { service: "audit", drop: "93%" }] },
    "passed delivered",
  ],
  [
    "ends, and its entry is partial",
    then(THINNED),
    { expected: [...TOTAL.expected, { service: "audit", drop: "90%" }] },
    "unconfirmed silent silence",
  ],
  [
    "is large, and only its name is declared",
    then({ shop, dropped: shop }, { shop, audit: shop }),
    { expected: [{ service: "audit", drop: "100%" }] },
    "passed accepted",
  ],
  [
    "reaches one of two exporters",
    then({ shop, dropped: 30, ...COPIED }, { ...USUAL, ...COPIED }),
    {},
    "unconfirmed silent silence",
  ],
  ["is routed to another exporter", then({ shop, dropped: 30, "audit@kafka": 30 }), {}, "passed delivered"],
  ["is no longer counted", then(USUAL), { after: { services: undefined } }, "passed unknown"],
  [
    "has counts that get lost",
    then(USUAL),
    { after: { services: { attributes: [], groups: [] } } },
    "unconfirmed unknown",
  ],
])("a service that %s", (_, traffic, options, expected) => {
  expect(outcome(traffic, options)).toBe(expected);
});

const [DROPPED, GAINED] = [
  { shop, dropped: 30 },
  { shop, audit: 60 },
];
test.each<[string, Record<string, number>, Traffic, string]>([
  ["gains that service", THINNED, then(GAINED), "moved"],
  ["gains all that this one lost", { shop: 0.2 * shop, dropped: 30 }, then({ shop: 1.8 * shop, audit: 60 }), "moved"],
  ["has a gain within chance", DROPPED, then({ shop, audit: 3_030 }, { shop, audit: 3_000 }), "silent"],
  ["gets more of every service", DROPPED, then({ shop: 1.6 * shop, audit: 48 }), "silent"],
  [
    "has more of it only in its first report",
    DROPPED,
    (ms) => (ms === TICK_MS ? { unreported: 1 } : ms === 2 * TICK_MS ? { shop, audit: 48 } : USUAL),
    "silent",
  ],
])("a service is missing behind a load balancer, and another host %s", (_, after, other, state) => {
  expect(outcome(then(after, { ...USUAL, remote: 9 }), { other }).split(" ")[1]).toBe(state);
});

const LOCAL = { shop, audit: 300 };
/** The same rate on average, in minutes with and without items. */
const bursty = (count: number, atMs: number) => (Math.floor((atMs - 1) / MINUTE) % 2 === 0 ? 2 * count : 0);
const burstyOther: Traffic = (ms) => (ms > 0 ? { shop, audit: 900 } : { shop, cart: 300, audit: bursty(300, ms) });
test.each<[string, Record<string, number>, Traffic, Options, string]>([
  [
    "is swapped for another service",
    { shop, cart: 300 },
    then({ shop, audit: 600 }, { ...LOCAL, cart: 300 }),
    {},
    "passed moved",
  ],
  ["is swapped for more of a service", { shop: shop + 300 }, then({ shop, audit: 600 }, LOCAL), {}, "passed moved"],
  [
    "is swapped behind a declared drop",
    { ...THINNED, cart: 300 },
    then({ shop, audit: 600 }, { ...LOCAL, cart: 300 }),
    TOTAL,
    "passed moved",
  ],
  ["is swapped, and is bursty on the other host", { shop, cart: 300 }, burstyOther, {}, "passed moved"],
  [
    "is dropped, while a bursty one has a busy time on the other host",
    { ...THINNED, cart: 300 },
    burstyOther,
    TOTAL,
    "unconfirmed silent silence",
  ],
  [
    "is dropped, while the other host gains far more than that",
    THINNED,
    then({ shop, audit: 6_000 }, { shop, audit: 3_000 }),
    TOTAL,
    "unconfirmed silent silence",
  ],
  [
    "is renamed, while a bursty one has a busy time on the other host",
    { shop, other: 300 },
    burstyOther,
    {},
    "unconfirmed unnamed silence",
  ],
  [
    "stops, while another host's service arrives",
    { shop, cart: 300 },
    then(LOCAL, { ...LOCAL, cart: 300 }),
    {},
    "unconfirmed silent silence",
  ],
])("behind a local proxy, a service that %s", (_, after, other, options, expected) => {
  expect(outcome(then(after, LOCAL), { ...options, other })).toBe(expected);
});

test("a service that has moved away is delivered as soon as it returns", () => {
  const isAway = (ms: number) => ms > 0 && ms <= 10 * MINUTE;
  const traffic: Traffic = (ms) => (ms <= 0 ? LOCAL : isAway(ms) ? THINNED : { ...THINNED, audit: 180 });
  const other: Traffic = (ms) => (isAway(ms) ? LOCAL : { shop });
  expect(outcome(traffic, { ...TOTAL, other, minutes: 11 })).toBe("passed delivered");
});

test("missing counts are no lower rate", () => {
  const counts = Object.entries(USUAL).map(([name, count]) => ({ name, count: count / 3, pauseMs: 0 }));
  const services = { attributes: [], groups: [{ signal, exporters: ["otlp_http"], counts, unnamed: 0, rest: 0 }] };
  const audit = checkOf(then(USUAL), { after: { services } }).services?.find(({ name }) => name === "audit");
  expect([audit?.state, audit?.after, audit?.isLess]).toEqual(["delivered", 2, undefined]);
});

test("senders that have moved cause no revert when their new host stops reporting", () => {
  const other: Traffic = (ms) => (ms > 2.5 * MINUTE ? { unreported: 1 } : { shop: (ms > 0 ? 2 : 1) * shop });
  expect(checkOf(then({}, { shop }), { other, minutes: 9 }).state).toBe("unconfirmed");
});

test("a loss that may be a move is stated only for its host", () => {
  const { findings } = checkOf(then({ ...THINNED, cart: 0.3 * shop }, LOCAL), { ...TOTAL, other: burstyOther });
  expect(findings?.find(({ rule }) => rule === "service_silent")?.details?.because).toBe("shifted");
});

test("a fleet's rates count an item once, however many exporters get it", () => {
  const windows = samplesOf(() => ({ audit: 30, "audit@kafka": 30, "": 15 }), 0, false).slice(0, 2);
  expect(serviceRates(windows).map(({ name, hosts, logs }) => [name, hosts, logs])).toEqual([
    ["audit", 2, 4],
    [null, 2, 2],
  ]);
});

test.each([
  [false, 5 * MINUTE],
  [true, undefined],
])("a slow service keeps its habit through a recent change (may have ended: %s)", (mayHaveEnded, pauseMs) => {
  const all = samplesOf(every(5), 0, false);
  const [earlier, own] = [servicesBaseline(all), servicesBaseline(all.slice(-9, -1))];
  const merged = own && earlier && withEarlierHabits(own, earlier, 2 * MINUTE, mayHaveEnded);
  expect(merged?.groups.map((it) => it.services.find(({ name }) => name === "audit")?.pauseMs)).toEqual([pauseMs]);
});

test.each([TICK_MS, 3 * MINUTE])(
  "a burst of drops at %d ms is accepted with its share of the whole time",
  (burstMs) => {
    const check = checkOf((ms) => ({ ...USUAL, dropped: ms === burstMs ? 0.16 * shop : 0 }), { minutes: 3.25 });
    expect(check).toMatchObject({ state: "unconfirmed", allowances: [{ drop: expect.closeTo(0.016, 2) }] });
  },
);

test.each<[string, Traffic, true | undefined]>([
  ["sends half", then({ shop, audit: 15 }), true],
  ["has its next burst still to come", (ms) => ({ shop, audit: ms % (4 * MINUTE) === 0 ? 300 : 0 }), undefined],
])("only a real fall is listed as one: a service that %s", (_, traffic, isLess) => {
  const audit = checkOf(traffic, { minutes: 7 }).services?.find(({ name }) => name === "audit");
  expect([audit?.state, audit?.isLess]).toEqual(["delivered", isLess]);
});

const FAILED_SCRAPE = { kind: "receiver", id: "otlp", type: "log", key: "a", count: 1 } as const;
const FAILS: Options = { jobs: ["shop", "audit"], after: { complaints: { isFromStart: true, rows: [FAILED_SCRAPE] } } };
const ONLY_UP = then({ shop, audit: 5 }, { shop, audit: 45 });

function shownFor(traffic: Traffic, options: Options): { message: string; labels: string[] } {
  const { services = [], findings = [] } = checkOf(traffic, options);
  const rows = serviceRows(
    services.map((it) => ({ ...it, offeredMs: 0 })),
    [],
  );
  const labels = rows.flatMap(({ name, label }) => (name === "audit" ? label : []));
  return { message: describeImpact(rows, { counted: 1, checked: 1, findings }), labels };
}

test.each<[string, Traffic, string]>([
  ["keeps only its status series", ONLY_UP, "unconfirmed fell silence"],
  [
    "was uneven",
    (ms) => (ms < -20 * MINUTE && ms > -30 * MINUTE ? { shop, audit: 5 } : ONLY_UP(ms)),
    "unconfirmed fell silence",
  ],
  ["had arrived in full", (ms) => ONLY_UP(ms - 3 * MINUTE), "unconfirmed fell silence"],
  ["is not the one that fails", then({ shop, audit: 45 }, { shop, audit: 45 }), "unconfirmed delivered"],
])("at an unedited scraper that complains, a job that %s", (_, traffic, expected) => {
  expect(outcome(traffic, FAILS)).toBe(expected);
  expect(shownFor(traffic, FAILS).message).not.toContain("Every service");
});

test("a service that falls is not called seen, even if the gate does not blame the change", () => {
  expect(outcome(ONLY_UP, {})).toBe("passed delivered");
  expect(shownFor(ONLY_UP, {})).toEqual({ message: "Sending less: audit (logs −89%).", labels: ["Sending less"] });
  expect(shownFor(then(USUAL), {}).message).toContain("Every service");
});

test("a hold keeps the scraper's error after its job counts as lost", () => {
  const rows = [{ ...FAILED_SCRAPE, error: "Failed to scrape (job audit): connection refused" }];
  const { findings = [], error } = checkOf(ONLY_UP, { ...FAILS, after: { complaints: { isFromStart: true, rows } } });
  expect(findings[0]?.details?.services?.names).toEqual(["audit"]);
  expect(error).toBe("otlp: Failed to scrape (job audit): connection refused");
});
