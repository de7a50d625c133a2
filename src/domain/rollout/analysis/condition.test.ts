import { expect, test } from "vitest";
import { evaluateResult } from "./condition.ts";
import { readResponse } from "./prometheus-response.ts";

const of = (values: number[]) => ({ series: values.map((value, i) => ({ labels: { host: `h${i}` }, value })) });

test.each<[string, number[], string, number | null]>([
  ["result >= 0.99", [1, 0.99], "passed", 0.99],
  ["result > 0.99", [1, 0.99], "failed", 0.99],
  ["result < 1e3", [5, 999], "passed", 999],
  ["result<=-1", [-1, 3, 7], "failed", 7],
  ["result == 1", [1, 2], "failed", 2],
  ["result != 0", [1, 0], "failed", 0],
  ["result != 0", [Number.NaN], "inconclusive", null],
  ["result > 0", [1, Infinity], "inconclusive", null],
  ["result > 0", [Number.NaN, 0], "failed", 0],
  ["result > 0", [], "inconclusive", null],
])("the condition %s with the values %j is %s", (condition, values, outcome, value) => {
  expect(evaluateResult(condition, of(values))).toMatchObject({ outcome, value });
});

test("a message names the failing series, and stays one short line whatever its labels contain", () => {
  const labels = { host: `web-1\n\u001b[2J${"x".repeat(5_000)}` };
  const { message } = evaluateResult("result > 0", { series: [{ labels, value: 0 }] });
  expect(message).toMatch(/^0 for \{host=web-1 [ -~…]{1,200}$/);
});

const vector = (result: object[], rest = {}): string =>
  JSON.stringify({ status: "success", data: { resultType: "vector", result }, ...rest });
const ONE = [{ metric: {}, value: [1, "1"] }];

test.each([
  ["a sign-in page", 200, "<html>"],
  ["a redirect", 302, vector(ONE)],
  ["an error with data", 200, vector(ONE, { status: "error", error: "x" })],
  ["a partial result", 200, vector(ONE, { isPartial: true })],
  ["a histogram", 200, vector([...ONE, { metric: {}, histogram: [1, {}] }])],
  ["an empty value", 200, vector([{ metric: {}, value: [1, ""] }])],
])("%s is inconclusive", (_name, status, body) => {
  expect(evaluateResult("result >= 0", readResponse(status, body)).outcome).toBe("inconclusive");
});

test("info annotations in a response do not make the result inconclusive", () => {
  const body = vector(ONE, { infos: ["metric might not be a counter"], warnings: [] });
  expect(evaluateResult("result >= 0", readResponse(200, body)).outcome).toBe("passed");
});
