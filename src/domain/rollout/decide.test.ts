import { describe, expect, test } from "vitest";
import { decide, type DecideView } from "./decide.ts";
import { FINAL_STATES } from "./phases.ts";

const wave = (
  k: number,
  state: DecideView["waves"][number]["state"],
  approval: "none" | "required" | "two_person" = "none",
) => ({
  k,
  name: `w${k}`,
  approval,
  state,
  bakeMs: 0,
});
const view = (change: Partial<DecideView> = {}): DecideView => ({
  state: "running",
  holds: {},
  ending: null,
  prepared: true,
  waves: [wave(0, "pending"), wave(1, "pending")],
  approvals: {},
  inFlight: 0,
  succeeded: 0,
  approvalDeadlineMs: null,
  windowOpensMs: null,
  ...change,
});
const hold = { at: "", by: "ada", reason: "" };
const entry = (principal: string) => ({ principal, at: "", reason: "" });

describe("the next action of a rollout", () => {
  test.each([
    ["artifacts are prepared first", { prepared: false }, { do: "prepare" }],
    ["artifacts are prepared even under a hold", { prepared: false, holds: { operator: hold } }, { do: "prepare" }],
    ["the first wave opens once the artifacts are ready", {}, { do: "open_wave", k: 0 }],
    ["a wave that runs is watched", { waves: [wave(0, "running")] }, { do: "run_wave", k: 0 }],
    [
      "a running wave is watched even under a hold, so that hosts in flight finish",
      { waves: [wave(0, "running")], holds: { threshold: hold } },
      { do: "run_wave", k: 0 },
    ],
    ["under a hold no wave starts", { holds: { operator: hold } }, { do: "wait", for: "hold" }],
    ["a wave that bakes is watched", { waves: [wave(0, "baking")] }, { do: "run_wave", k: 0 }],
    [
      "the wave after a skipped one opens",
      { waves: [wave(0, "skipped"), wave(1, "pending")] },
      { do: "open_wave", k: 1 },
    ],
    [
      "an approval is waited for",
      { waves: [wave(0, "waiting_approval", "required")] },
      { do: "wait", for: "approval" },
    ],
    [
      "one approval is enough for required",
      { waves: [wave(0, "waiting_approval", "required")], approvals: { 0: [entry("a")] } },
      { do: "open_wave", k: 0 },
    ],
    [
      "two_person needs two approvals",
      { waves: [wave(0, "waiting_approval", "two_person")], approvals: { 0: [entry("a")] } },
      { do: "wait", for: "approval" },
    ],
    ["an approved wave waits for its window", { windowOpensMs: 5 }, { do: "wait", for: "window", untilMs: 5 }],
    [
      "it succeeds if all waves have ended and a host succeeded",
      { waves: [wave(0, "ended")], succeeded: 1 },
      { do: "end", outcome: "succeeded" },
    ],
    ["it fails if no host succeeded", { waves: [wave(0, "ended")] }, { do: "end", outcome: "failed" }],
    [
      "it waits for an operator if all waves have ended and the threshold is exceeded",
      { waves: [wave(0, "ended")], succeeded: 1, holds: { threshold: hold } },
      { do: "wait", for: "hold" },
    ],
    [
      "it fails despite the threshold hold if no host succeeded",
      { waves: [wave(0, "ended")], holds: { threshold: hold } },
      { do: "end", outcome: "failed" },
    ],
    [
      "it does not end while paused, because a success would release the change to catch-up",
      { waves: [wave(0, "ended")], succeeded: 1, holds: { operator: hold } },
      { do: "wait", for: "hold" },
    ],
    [
      "it succeeds if every target was only offline",
      { waves: [wave(0, "ended")], counts: { pending: 3 } },
      { do: "end", outcome: "succeeded" },
    ],
    [
      "an abort takes precedence over everything else",
      { ending: "abort", waves: [wave(0, "running")], inFlight: 3, prepared: false },
      { do: "end", outcome: "aborted" },
    ],
    [
      "an abort ends a paused rollout",
      { ending: "abort", holds: { operator: hold } },
      { do: "end", outcome: "aborted" },
    ],
    ["a requested rollback starts", { ending: "rollback" }, { do: "roll_back" }],
    ["a newer change waits for hosts in flight", { ending: "supersede", inFlight: 1 }, { do: "drain" }],
    ["it ends as superseded once no host is in flight", { ending: "supersede" }, { do: "end", outcome: "superseded" }],
  ] as const)("%s", (_name, change, next) => {
    expect(decide(view(change as Partial<DecideView>))).toMatchObject(next);
  });

  test.each(FINAL_STATES)("a rollout that is %s has ended", (state) => {
    expect(decide(view({ state, ending: "abort" }))).toEqual({ do: "ended", outcome: state });
  });
});
