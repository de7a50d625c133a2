import { describe, expect, it } from "vitest";
import type { Rollout } from "../../../api/api-types.ts";
import { answerText, asCommand, buttonsOf, fingerprint, waveOf } from "./control-text.ts";

const rollout = (more: object = {}): Rollout =>
  ({
    state: "running",
    run: 1,
    wave: 0,
    holds: {},
    counts: {},
    failures: 0,
    waves: [
      { name: "canary", state: "ended" },
      { name: "rest", state: "waiting_approval" },
    ],
    ...more,
  }) as unknown as Rollout;

it.each([
  ["running", "pause", ["pause"]],
  ["waiting_approval", "approve", ["approve", "pause"]],
  ["paused", null, ["abort"]],
  ["paused", "abort", ["abort"]],
  ["paused", "rollback", ["rollback", "abort"]],
])("a rollout that is %s, with the advice %s, has the buttons %j", (state, primary, buttons) => {
  const controls = ["pause", "resume", "abort"].map((name) => ({ name, allowed: true }));
  expect(buttonsOf(rollout({ state, controls, advice: { primary, controls: [] } }))).toEqual(buttons);
});

describe("a control's dialog", () => {
  it("names a wave only for an approval", () => {
    expect(waveOf(rollout(), "approve")).toBe("rest");
    expect(waveOf(rollout(), "abort")).toBeUndefined();
    expect(waveOf(rollout({ waves: [] }), "approve")).toBeUndefined();
  });
  it("notices a change of state, but not the progress of hosts", () => {
    const seen = fingerprint(rollout(), "abort");
    expect(fingerprint(rollout({ counts: { succeeded: 7 }, failures: 1 }), "abort")).toBe(seen);
    for (const other of [{ state: "paused" }, { run: 2 }, { wave: 1 }, { holds: { operator: {} } }, { waves: [] }])
      expect(fingerprint(rollout(other), "abort")).not.toBe(seen);
  });
  it("notices a new failure or host before an approval, and a new stop before a promotion", () => {
    expect(fingerprint(rollout({ failures: 1 }), "approve")).not.toBe(fingerprint(rollout(), "approve"));
    expect(fingerprint(rollout({ total: 9 }), "approve")).not.toBe(fingerprint(rollout(), "approve"));
    const promotion = (status: string): string => fingerprint(rollout({ promotion: { status } }), "promote");
    expect(promotion("leader_stopped")).not.toBe(promotion("soaking"));
  });
  it.each([
    [200, true, /^accepted$/],
    [200, false, /nothing changed.*noted/],
    [202, true, /noted.*Temporal/],
  ])("describes a response with status %d and changed=%s", (status, changed, expected) =>
    expect(answerText(status, { changed, state: "paused", message: "noted" })).toMatch(expected),
  );
  it("shows only what a waiting control waits for", () =>
    expect(answerText(202, { changed: true, state: "rolling_back", message: "noted", waiting: "why" })).toBe("why"));
  it("quotes the reason for a shell", () => {
    const of = { fleet: "edge-us", n: 9 };
    expect(asCommand(of, "pause", " ")).toBe("myrctl rollouts pause edge-us/9");
    expect(asCommand(of, "approve", "it's fine; $(rm)", "rest")).toBe(
      "myrctl rollouts approve edge-us/9 --wave rest --reason 'it'\\''s fine; $(rm)'",
    );
  });
});
