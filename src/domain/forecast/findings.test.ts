import { expect, test } from "vitest";
import { shortFormPayloads } from "../pipeline-test/payloads.ts";
import type { ShortForm } from "../pipeline-test/test-schema.ts";
import { tallyOf } from "./tally.ts";
import { findingsOf } from "./findings.ts";
import { withoutData } from "./collector-errors.ts";

type Logs = ShortForm<"logs">[];
const logs = (count: number, service?: string, attributes = {}): Logs =>
  Array.from({ length: count }, () => ({
    resource: service === undefined ? {} : { "service.name": service },
    attributes,
  }));
const tally = (all: Logs) => tallyOf(shortFormPayloads("otlp", { logs: all }, 0));

function codes(before: Logs, after: Logs, { isSampled = false, input = before } = {}): string[] {
  const tallies = { before: tally(before), after: tally(after), input: tally(input) };
  return findingsOf({ ...tallies, signal: "logs", isSampled, isVolatile: () => false }).map(({ code }) => code);
}

const [CART, CHECKOUT] = [logs(200, "cart"), logs(5, "checkout")];

test.each<[string, Logs, string[]]>([
  ["dropped", CART, ["service_lost"]],
  ["stripped of every name", logs(205), ["service_name_lost", "attribute_lost"]],
  ["stripped of one name", [...CART, ...logs(5)], ["service_name_lost", "attribute_partly_lost"]],
  ["redacted", logs(205, "****"), ["service_name_lost", "attribute_changed"]],
  ["renamed", [...CART, ...logs(5, "pay")], ["attribute_changed"]],
  ["merged into another", logs(205, "cart"), ["attribute_changed"]],
  ["partly merged", [...logs(201, "cart"), ...logs(4, "checkout")], ["attribute_changed"]],
  ["renamed, while another is dropped", logs(120, "basket"), ["service_lost", "attribute_changed"]],
  ["thinned out", [...logs(3, "cart"), ...logs(1, "checkout")], []],
  ["doubled", [...CART, ...CART, ...CHECKOUT, ...CHECKOUT], []],
])("reports the expected findings for services that are %s", (_, after, expected) => {
  expect(codes([...CART, ...CHECKOUT], after)).toEqual(expected);
});

test("a rare service that a random sampler misses is not lost, and a frequent one is", () => {
  expect(codes([...CART, ...CHECKOUT], logs(40, "cart"), { isSampled: true })).toEqual([]);
  expect(codes([...CART, ...logs(200, "checkout")], logs(40, "cart"), { isSampled: true })).toEqual(["service_lost"]);
});

test("a rare service is lost if the sampler passes only records with a trace ID, which it lacks", () => {
  const traced = CART.map((it) => ({ ...it, traceId: "1".repeat(32) }));
  expect(codes([...traced, ...CHECKOUT], traced.slice(0, 2), { isSampled: true })).toEqual(["service_lost"]);
});

test("a filter that keeps other records changes no value", () => {
  const [get, post] = [logs(2, "cart", { method: "GET" }), logs(2, "cart", { method: "POST" })];
  expect(codes(get, post, { input: [...get, ...post] })).toEqual([]);
  expect(codes(get, post)).toEqual(["attribute_changed"]);
});

test("the items without a service name count as one service", () => {
  expect(codes([...CART, ...logs(5)], CART)).toEqual(["service_lost"]);
});

test("a changed value has its share, for each service", () => {
  const [plain, other] = [{ card: "1234" }, { card: "none" }];
  const before = tally([...logs(10, "cart", plain), ...logs(90, "cart", other), ...logs(100, "audit", other)]);
  const after = tally([...logs(10, "cart", { card: "*" }), ...logs(90, "cart", other), ...logs(100, "audit", other)]);
  const measured = { before, after };
  expect(
    findingsOf({ ...measured, measured, input: before, signal: "logs", isSampled: false, isVolatile: () => false }),
  ).toEqual([{ code: "attribute_changed", message: expect.stringMatching(/card .* 5% \(cart 10%\)$/) }]);
});

test("an error loses the words of the data, and keeps those of the configuration", () => {
  const error = 'failed to parse "Kim Planted 4111" with Time(log.body): ...|lante|... 9f86d081 mismatch';
  expect(withoutData(error, "Time(log.body)", ['{"body":"kim planted 4111 failed"}'])).toBe(
    'failed to parse "…" with Time(log.body): ...|… mismatch',
  );
});

test("an attribute that went with its dropped items is told apart from one that was removed", () => {
  const before = tally([...logs(10, "cart", { db: "pg" }), ...logs(5, "cart")]);
  const messages = (after: Logs) =>
    findingsOf({
      before,
      after: tally(after),
      input: before,
      signal: "logs",
      isSampled: false,
      isVolatile: () => false,
    }).map(({ message }) => message);
  expect(messages(logs(15, "cart"))).toEqual([expect.stringContaining("db disappears")]);
  expect(messages(logs(5, "cart"))).toEqual([expect.stringContaining("db is in none of the remaining")]);
});

test.each([
  ["service.instance.id", true],
  ["server.port", false],
])("metrics that lose %s may collide in Prometheus: %s", (lost, collides) => {
  const without = (key: string) => {
    const all = Object.entries({ "service.name": "shop", "service.instance.id": "a:80", "server.port": "80" });
    const resource = Object.fromEntries(all.filter(([name]) => name !== key));
    return tallyOf(shortFormPayloads("otlp", { metrics: [{ name: "up", value: 1, resource }] }, 0));
  };
  const [before, after] = [without(""), without(lost)];
  const found = findingsOf({
    before,
    after,
    input: before,
    signal: "metrics",
    isSampled: false,
    isVolatile: () => false,
  });
  expect(found.some(({ code }) => code === "series_collide")).toBe(collides);
});
