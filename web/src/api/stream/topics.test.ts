import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { atMostOncePer, readsOf, type Key } from "./topics.ts";

describe("the queries that an event invalidates", () => {
  it.each([
    [
      "rollout:edge-us/9",
      [
        ["rollouts"],
        ["rollout", "edge-us", 9],
        ["rows", "edge-us", 9],
        ["targets", "edge-us", 9],
        ["failures", "edge-us", 9],
        ["log", "edge-us", 9],
        ["target", "edge-us", 9],
        ["fleets"],
        ["agents"],
        ["overview"],
      ],
    ],
    ["agents", [["agents"], ["fleets"], ["system"], ["watched"], ["overview"]]],
    ["gitops", [["gitops"], ["system"], ["fleets"], ["overview"]]],
    ["something new", []],
  ])("the topic '%s' invalidates its query keys", (topic, keys) => expect(readsOf(topic)).toEqual(keys));
  it("refetches a fleet's versions when a release is revoked", () =>
    expect(readsOf("depots")).toContainEqual(["fleets"]));
});

describe("throttling", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());
  it("fires at once, then once for all events in the interval, and loses none", async () => {
    const acted: Key[] = [];
    const ask = atMostOncePer(
      () => 1_000,
      (key) => void acted.push(key),
    );
    for (let k = 0; k < 1_000; k += 1) ask(["rollouts"]);
    ask(["fleets"]);
    expect(acted).toEqual([["rollouts"], ["fleets"]]);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(acted).toEqual([["rollouts"], ["fleets"], ["rollouts"]]);
    await vi.advanceTimersByTimeAsync(5_000);
    expect(acted).toHaveLength(3);
  });
});
