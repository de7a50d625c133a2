import { expect, it } from "vitest";
import { colorsOf } from "./colors.ts";
import { describeSeries, isolatedPoints, stack } from "./series.ts";

it("stacks series and keeps their gaps", () => {
  const lower = [1, null, 3];
  const upper = [10, 20, null];
  expect(stack([lower, upper])).toEqual([lower, [11, 20, null]]);
});

it("finds isolated values between gaps, including zero", () => {
  expect(isolatedPoints([5, null, 1, 2, null, 0, null, 7])).toEqual([0, 5, 7]);
});

it("does not describe an old value as the latest", () => {
  const text = describeSeries({ label: "Logs", values: [4, 9, null] }, (value) => `<${value}>`);
  expect(text).toMatch(/latest no data.*<4>.*<9>/);
  expect(describeSeries({ label: "Logs", values: [null] }, String)).not.toMatch(/\d|Infinity/);
});

it("gives series colors only to items without a tone", () => {
  expect(colorsOf([{}, { tone: "ok" }, {}])).toEqual(["var(--series-1)", "var(--ok-fill)", "var(--series-2)"]);
});
