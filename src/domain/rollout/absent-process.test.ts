import { expect, test } from "vitest";
import { evaluateAbsence, RETURN_MS, type AbsentProcess } from "./absent-process.ts";

const NO_EVIDENCE = { mark: undefined, hadStop: false, isWitnessed: false, isPredecessor: false };

test.each<[string, Partial<AbsentProcess>, string]>([
  ["a reboot", { isPredecessor: true, mark: "clear" }, "no_stop no_stop no_stop"],
  ["a restart with a stop", { isPredecessor: true, mark: "stop" }, "lost_stop lost_stop lost_stop"],
  ["a crash beside a working database", { isWitnessed: true }, "wait no_stop no_stop"],
  ["a crash with a reported stop", { isWitnessed: true, hadStop: true }, "wait wait lost_stop"],
  ["a crash with a marked stop", { isWitnessed: true, mark: "stop" }, "wait wait lost_stop"],
  ["a neighbor that may reconnect", { mark: "clear" }, "wait wait no_stop"],
  ["a pod that left during an outage", {}, "wait wait unknown"],
  ["a pod that nobody saw leave", { isPredecessor: true }, "wait wait unknown"],
])("%s: at once, soon and finally", (_, facts, expected) => {
  const verdicts = [0, 2_000, RETURN_MS].map((absentMs) => evaluateAbsence({ ...NO_EVIDENCE, ...facts, absentMs }));
  expect(verdicts.join(" ")).toBe(expected);
});
