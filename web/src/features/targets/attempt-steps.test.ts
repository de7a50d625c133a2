import { describe, expect, it } from "vitest";
import { STEPS } from "../../../../src/domain/brand.ts";
import type { Attempt, Offer } from "../../api/api-types.ts";
import { stepsOf } from "./attempt-steps.ts";

const T0 = Date.parse("2026-11-29T02:05:40Z");
const iso = (s: number): string => new Date(T0 + s * 1_000).toISOString();
const nanos = (s: number): string => `${BigInt(T0 + s * 1_000) * 1_000_000n}`;
const step = (name: string, status: string, from: number, to: number, error = "") => ({
  step: name,
  status,
  startNanos: nanos(from),
  statusNanos: nanos(to),
  error,
});
const attempt = (phase: string, steps: object[], more: object = {}): Attempt =>
  ({
    attempt: 1,
    direction: "forward",
    phase,
    since: iso(100),
    offeredAt: iso(0),
    finishedAt: null,
    steps,
    ...more,
  }) as unknown as Attempt;
const OFFER = { attempt: 1, kind: "package", version: "0.162.0", openedAt: iso(0), sentAt: iso(2) } as Offer;
const CONFIG = { ...OFFER, kind: "config", version: null } as Offer;
const rows = (it: Attempt, offers: Offer[] = [OFFER]) =>
  stepsOf(it, offers, T0 + 130_000).map(({ name, status, tookMs }) => [name, status, tookMs]);

describe("the steps of an attempt", () => {
  it("follow the updater contract's order, and include a rollback only if it was reported", () => {
    const names = stepsOf(attempt("offered", []), [OFFER], T0).map(({ name }) => name);
    expect(names).toEqual(["offered", ...STEPS.filter((it) => it !== "rolling_back"), "health_wait"]);
  });
  it("show the running step with its duration, and later steps as pending", () => {
    expect(rows(attempt("downloading", [step("downloading", "running", 10, 60)]))).toEqual([
      ["offered", "done", 2_000],
      ["downloading", "running", 120_000],
      ["verifying", "pending", null],
      ["installing", "pending", null],
      ["restarting", "pending", null],
      ["health_check", "pending", null],
      ["health_wait", "pending", null],
    ]);
  });
  it("show the failed step, the rollback and the skipped health wait", () => {
    const failed = attempt(
      "rolled_back",
      [
        step("downloading", "done", 2, 72),
        step("verifying", "done", 72, 80),
        step("installing", "done", 80, 81),
        step("restarting", "done", 81, 84),
        step("health_check", "failed", 84, 120, "health: down"),
        step("rolling_back", "done", 120, 125),
      ],
      { finishedAt: iso(125) },
    );
    expect(rows(failed).slice(4)).toEqual([
      ["restarting", "done", 3_000],
      ["health_check", "failed", 36_000],
      ["rolling_back", "done", 5_000],
      ["health_wait", "skipped", null],
    ]);
  });
  it("include only server steps for a configuration change", () => {
    expect(rows(attempt("applying", []), [CONFIG])).toEqual([
      ["offered", "done", 2_000],
      ["applying", "running", 30_000],
      ["health_wait", "pending", null],
    ]);
    expect(rows(attempt("health_wait", []), [CONFIG]).at(-1)).toEqual(["health_wait", "running", 30_000]);
    expect(rows(attempt("succeeded", [], { finishedAt: iso(130) }), [CONFIG]).at(-1)).toEqual([
      "health_wait",
      "done",
      null,
    ]);
  });
  it("show an offer that is not yet opened or not yet sent", () => {
    expect(rows(attempt("pending", [], { offeredAt: null }), [])).toEqual([
      ["offered", "pending", null],
      ["health_wait", "pending", null],
    ]);
    const [first] = stepsOf(attempt("offered", []), [{ ...OFFER, sentAt: null }], T0);
    expect(first).toMatchObject({ status: "running", detail: expect.stringContaining("0.162.0") });
  });
});
