import { expect, test } from "vitest";
import type { FlowSample } from "../summary.ts";
import { LAST_SEEN, noteHabits, noteSightings, pastsToRead, type LastSeen } from "./last-seen.ts";

const [signal, MINUTE, AUDIT] = ["logs" as const, 60_000, "service logs audit"];

const sampleOf = (minute: number, names: string[], receiver = "otlp"): FlowSample => ({
  atMs: minute * MINUTE,
  run: "one",
  uptimeMs: (minute + 100) * MINUTE,
  windowMs: MINUTE,
  receivers: [{ id: receiver, signal, accepted: 60, refused: 0 }],
  processors: [],
  exporters: [{ id: "otlp_http", signal, sent: 60, failed: 0, queueSize: 0, queueCapacity: 0 }],
  memoryBytes: null,
  restarts: 0,
  services: {
    attributes: [],
    groups: [
      {
        signal,
        exporters: ["otlp_http"],
        counts: names.map((name) => ({ name, count: 60, pauseMs: 1_000 })),
        unnamed: 0,
        rest: 0,
      },
    ],
  },
});

const note = (known: LastSeen, minute: number, hosts: Record<string, FlowSample[]>): LastSeen =>
  noteSightings(known, new Map(Object.entries(hosts)), [signal], minute * MINUTE);
const FIRST = note({}, 30, { a: [sampleOf(30, ["audit"])] });

test.each<[string, number, Record<string, FlowSample[]>, string, number]>([
  ["its host's next report is not due", 31, {}, "a", 0],
  ["its host reports without it", 31.5, { a: [sampleOf(31, [])] }, "a", 1],
  ["its host has stopped reporting", 33, {}, "a", 3],
  ["it has moved", 32, { a: [sampleOf(32, [])], b: [sampleOf(32, ["audit"])] }, "b", 0],
  ["only an earlier new report has it", 32, { b: [sampleOf(31, ["audit"]), sampleOf(32, [])] }, "b", 1],
])("the silence of a service if %s", (_, minute, hosts, host, quietMinutes) => {
  expect(note(FIRST, minute, hosts)[AUDIT]).toMatchObject({ host, quietMs: quietMinutes * MINUTE });
});

test("a service that had ended before the first update is not followed", () => {
  expect(note({}, 30, { a: [sampleOf(20, ["audit"])] })).toEqual({});
});

test("no more services are followed than the limit", () => {
  const names = Array.from({ length: LAST_SEEN.services + 9 }, (_, at) => `s${at}`);
  expect(Object.keys(note({}, 30, { a: [sampleOf(30, names)] }))).toHaveLength(LAST_SEEN.services);
});

test.each([
  ["otlp", { pauseMs: 1_000 }, []],
  ["file_log", null, ["a"]],
])("the habit of a service from %s, and whether it is read again", (receiver, habit, later) => {
  const past = Array.from({ length: 30 }, (_, at) => sampleOf(at + 1, ["audit"], receiver));
  expect(pastsToRead(FIRST, 30 * MINUTE)).toEqual(["a"]);
  const known = noteHabits(FIRST, new Map([["a", past]]), 30 * MINUTE);
  expect(known[AUDIT]).toMatchObject({ habit });
  expect([31, 41].map((minute) => pastsToRead(known, minute * MINUTE))).toEqual([[], later]);
});
