import { describe, expect, test } from "vitest";
import { isRedefined } from "../commit/fleet-inputs.ts";
import { planHost, planInput } from "../../../test/support/rows/planning.ts";
import { DEFAULT_LIMITS } from "../gitops/repository-files.ts";
import { fleets } from "../gitops/snapshot.ts";
import { isBlocking, validateRevision } from "../gitops/validate.ts";
import { planFleet } from "../rollout/plan/plan.ts";
import type { PlanInput } from "../rollout/plan/plan-input.ts";
import { placeInChain } from "./follows.ts";

const object = (kind: string, name: string, spec: string): string =>
  `apiVersion: myriarch.dev/v1alpha1\nkind: ${kind}\nmetadata: {name: ${name}}\nspec:\n${spec}\n`;

function validate(leaders: Record<string, string | null>, debug = "{}") {
  const config = `{receivers: {otlp: {}}, exporters: {debug: ${debug}}, service: {pipelines: {logs: {receivers: [otlp], exporters: [debug]}}}}`;
  const texts = Object.entries(leaders).map(([name, leader]) => {
    const follows = leader === null ? "" : `\n  follows:\n    fleet: ${leader}\n    soak: 1h`;
    return [`${name}.yaml`, object("Fleet", name, `  selector: {}\n  blueprint: base${follows}`)] as const;
  });
  const files = [...texts, ["base.yaml", object("Blueprint", "base", `  config: ${config}`)] as const].map(
    ([path, text]) => {
      const bytes = new TextEncoder().encode(text);
      return { path, mode: "100644", size: bytes.length, bytes };
    },
  );
  return validateRevision(files, DEFAULT_LIMITS);
}

test.each<[string, Record<string, string | null>, string[]]>([
  ["a chain", { a: null, b: "a", c: "b", d: "b" }, []],
  ["an unknown fleet", { a: "z" }, ["unknown_reference a.yaml:8"]],
  ["the fleet itself", { a: "a" }, ["follows_cycle a.yaml:8"]],
  ["a cycle, reported once and not at its follower", { a: "b", b: "c", c: "d", d: "b" }, ["follows_cycle b.yaml:8"]],
])("validation gives the expected errors for follows that names %s", (_name, leaders, errors) => {
  const found = validate(leaders).issues.filter(isBlocking);
  expect(found.map(({ code, file, line }) => `${code} ${file}:${line}`)).toEqual(errors);
});

test("placeInChain returns a fleet's leader, upstream fleets and followers", () => {
  expect(placeInChain(fleets(validate({ a: null, b: "a", c: "b", d: "c", e: "c" })), "c")).toEqual({
    follows: { fleet: "b", soakMs: 3_600_000 },
    upstream: ["a", "b"],
    followers: ["d", "e"],
  });
});

test("a change to its blueprint redefines a fleet, but a new follower does not", () => {
  const before = validate({ a: null });
  expect(isRedefined(before, validate({ a: null, b: "a" }), "a")).toBe(false);
  expect(isRedefined(before, validate({ a: null }, "{verbosity: detailed}"), "a")).toBe(true);
});

describe("the plan of a follower", () => {
  const follows = { fleet: "staging", soakMs: 1, at: "now" };
  const plan = (change: Partial<PlanInput>) => planFleet(planInput({ follows, ...change }));
  const waits = { do: "create", holds: { promotion: expect.anything() } };
  const want = { version: "0.161.0", config: "new" };
  const bare = planHost("bare", { want, before: null, is: { version: "0.161.0", config: null, hasConfig: false } });
  const superseded = { wantedKey: "k0", state: "superseded" };

  test("a change waits, and a new host gets the last known good configuration", () => {
    const planned = plan({ hosts: [planHost("a", { want }), bare] });
    expect(planned).toMatchObject({ action: waits, good: null, catchUp: [{ host: "bare", toConfig: "bb" }] });
  });

  test.each([null, superseded])("without a known good configuration, a new host gets none", (newest) => {
    const state = { changeKey: null, plannedKey: null, seenCommit: null };
    expect(plan({ hosts: [bare], proven: null, state, newest })).toMatchObject({
      action: waits,
      good: null,
      catchUp: [],
    });
  });

  test("a fleet without hosts waits for promotion only if the commit changes its definition", () => {
    expect(plan({ hosts: [], follows, isRedefined: true, newest: superseded })).toMatchObject({
      action: waits,
      good: null,
    });
    expect(plan({ hosts: [] }).action.do).toBe("nothing");
  });

  test("a revert does not wait for promotion", () => {
    const good = { version: "0.161.0", config: "bb" };
    const is = { version: "0.161.0", config: "new", hasConfig: true };
    const changed = planHost("a", {
      want: good,
      before: want,
      is,
      origin: { ...good, wasChanged: true, brought: ["new"] },
    });
    const { action } = plan({ hosts: [changed], newest: superseded });
    expect(action).toEqual(expect.objectContaining({ do: "create", isRevert: true, holds: {} }));
  });
});
