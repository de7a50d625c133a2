import { expect, test } from "vitest";
import { isComparisonEnough, isContinuous } from "./continuity.ts";

test.each<[string, number, boolean, boolean | null]>([
  ["the next message", 51, true, true],
  ["a lost heartbeat", 52, true, false],
  ["a restarted agent", 0, true, null],
  ["a connection from before the outage", 50, true, null],
  ["the next message of an agent without heartbeats", 51, false, null],
  ["a lost report of an agent without heartbeats", 52, false, false],
])("isContinuous classifies %s", (_, first, sendsHeartbeats, expected) => {
  expect(isContinuous({ stored: 50, first, sendsHeartbeats })).toBe(expected);
});

test.each<[string, number, number, number, boolean]>([
  ["half have returned", 50, 50, 0, false],
  ["most have returned", 51, 51, 0, true],
  ["a crash lost some heartbeats", 72, 60, 12, true],
  ["a restore lost some seconds", 99, 80, 19, false],
  ["a restore lost minutes", 99, 0, 99, false],
  ["most have restarted", 99, 10, 0, false],
  ["all were compared", 100, 0, 100, true],
])("isComparisonEnough decides correctly for 100 agents when %s", (_, compared, continuous, skipped, expected) => {
  expect(isComparisonEnough({ agents: 100, compared, continuous, skipped })).toBe(expected);
});
