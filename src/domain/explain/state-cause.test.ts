import { describe, expect, it } from "vitest";
import { broughtBy, waitsForOf } from "./state-cause.ts";
import { ROLLOUT_STATES } from "../rollout/phases.ts";

const hold = (by: string, at: string) => ({ by, at, reason: "" });

describe("the cause of a rollout's state", () => {
  it("waits for a user only in the states waiting_approval and paused", () => {
    expect(ROLLOUT_STATES.filter((state) => waitsForOf(state) === "person")).toEqual(["waiting_approval", "paused"]);
  });
  it("names who set the first of its holds", () => {
    const holds = { operator: hold("ana", "2026-11-29T02:10:00Z"), threshold: hold("system", "2026-11-29T02:08:01Z") };
    expect(broughtBy({ state: "paused", holds, endedBy: null })).toBe("system");
  });
  it("names the user who ended it, and none for an automatic end", () => {
    const endedBy = hold("kim", "2026-11-29T02:10:00Z");
    expect(broughtBy({ state: "aborted", holds: {}, endedBy })).toBe("kim");
    expect(broughtBy({ state: "running", holds: {}, endedBy: null })).toBeNull();
  });
});
