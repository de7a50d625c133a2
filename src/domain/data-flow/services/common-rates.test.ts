import { expect, test } from "vitest";
import type { FlowSample } from "../summary.ts";
import { compareReadings, readTogether } from "./common-rates.ts";
import { serviceRows, type HostResult } from "./impact.ts";

const MINUTE = 60_000;

/** One report for each minute after `from`, with these rates of one service. */
const reports = (from: number, rates: number[], pauseMs = 1_000): FlowSample[] =>
  rates.map((rate, at) => {
    const counts = rate === 0 ? [] : [{ name: "pay", count: 60 * rate, pauseMs }];
    return {
      run: String(from),
      atMs: (from + at + 1) * MINUTE,
      uptimeMs: (at + 1) * MINUTE,
      windowMs: MINUTE,
      receivers: [],
      processors: [],
      exporters: [],
      memoryBytes: null,
      restarts: 0,
      services: { attributes: [], groups: [{ signal: "logs", exporters: ["otlp"], counts, unnamed: 0, rest: 0 }] },
    };
  });

function compare(hosts: Record<string, FlowSample[]>) {
  const all = new Map(Object.entries(hosts));
  return compareReadings(readTogether(all, 4 * MINUTE), readTogether(all, 8 * MINUTE));
}

test.each([
  [2, true],
  [4, false],
])("a sender that moves to the second gateway and back, and then has %i/s, sends less: %s", (after, isLess) => {
  const a = [...reports(0, [4, 4, 4, 4]), ...reports(4, [0, 0, after, after])];
  const b = [...reports(0, [0, 0, 0, 0, 4, 4]), ...reports(6, [0, 0])];
  expect(compare({ a, b })).toMatchObject([{ before: 4, after, isLess }]);
});

test("a service with long pauses gets no rate from a short time", () => {
  expect(compare({ a: [...reports(0, [1, 1, 1, 1], MINUTE), ...reports(6, [1, 0], MINUTE)] })).toEqual([]);
});

test("without a common time, only the hosts that were changed together are added up", () => {
  const results = [0, 1_000, MINUTE].map((offeredMs): HostResult => ({
    signal: "logs",
    name: "pay",
    state: "delivered",
    before: 2,
    after: 1,
    offeredMs,
  }));
  expect(serviceRows(results, [])).toMatchObject([{ before: 4, after: 2, hosts: 2 }]);
});

test("hosts that receive less give no common rate", () => {
  const receiving = (accepted: number, all: FlowSample[]): FlowSample[] =>
    all.map((it) => ({ ...it, receivers: [{ id: "otlp", signal: "logs", accepted, refused: 0 }] }));
  const rows = [240, 120].map((accepted) =>
    compare({ a: [...receiving(240, reports(0, [4, 4, 4, 4])), ...receiving(accepted, reports(6, [2, 2]))] }),
  );
  expect(rows.map((it) => it.length)).toEqual([1, 0]);
});

test("a host whose input is as before is shown, rather than one whose senders have left", () => {
  const steady: HostResult = {
    signal: "logs",
    name: "pay",
    state: "delivered",
    before: 2,
    after: 2,
    offeredMs: MINUTE,
  };
  const left: HostResult = { ...steady, after: 1, isLess: true, isShifted: true, offeredMs: 0 };
  expect(serviceRows([left, steady], [])).toMatchObject([{ after: 2, isLess: false }]);
});
