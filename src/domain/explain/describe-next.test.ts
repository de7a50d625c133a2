import { expect, test } from "vitest";
import { describeNext, type Described } from "./describe-next.ts";

const AT = "2026-11-30T13:20:05.123Z";
const rollout = (change: Partial<Described> = {}): Described => ({
  fleet: "demo",
  n: 3,
  version: "0.162.0",
  commit: "c0ffee00c0ffee00",
  run: 1,
  state: "running",
  reason: "wave canary",
  next: { what: "hosts report", at: null },
  holds: {},
  ending: null,
  approvals: {},
  counts: { succeeded: 1, health_wait: 2 },
  total: 3,
  waves: [
    { k: 0, name: "canary", approval: "none", state: "running", size: 3, counts: { succeeded: 1, health_wait: 2 } },
    { k: 1, name: "rest", approval: "two_person", state: "pending", size: null },
  ],
  readAt: AT,
  ...change,
});

test("the summary has the change, state, next step, hosts, waves and commit", () => {
  const lines = describeNext(rollout()).split("\n");
  expect(lines).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^### .*demo.*\b3\b.*0\.162\.0/),
      "**running**: wave canary",
      "**Next:** hosts report",
      "**Hosts:** 3 (1 succeeded, 2 in progress)",
      "1. canary: `running`, 3 hosts: 1 succeeded, 2 in progress",
      "2. rest: `pending`, approvals 0 of 2",
      expect.stringMatching(/`c0ffee00c0ff`.*2026-11-30 13:20:05 UTC/),
    ]),
  );
});

test("the summary shows who paused, approved and ended the rollout, why, and when the next step is due", () => {
  const shown = describeNext(
    rollout({
      next: { what: "the bake of wave canary ends", at: AT },
      holds: { operator: { at: AT, by: "ada", reason: "disk alarm" }, threshold: { at: AT, by: "system", reason: "" } },
      ending: "abort",
      endedBy: { at: AT, by: "bob", reason: "wrong release" },
      approvals: { 1: [{ principal: "cora", at: AT, reason: "looks good" }] },
    }),
  );
  for (const line of [
    "**Next:** the bake of wave canary ends, at 2026-11-30 13:20:05 UTC",
    String.raw`**Paused** (${"`operator`"}) by ada at 2026-11-30 13:20:05 UTC: disk alarm`,
    "**Paused** (`threshold`) by system at 2026-11-30 13:20:05 UTC: no reason given",
    "**End requested** (`abort`) by bob at 2026-11-30 13:20:05 UTC: wrong release",
    "**Approved** wave rest by cora at 2026-11-30 13:20:05 UTC: looks good",
    "2. rest: `pending`, approvals 1 of 2",
  ])
    expect(shown.split("\n")).toContain(line);
});

test("users' text is not interpreted as markup", () => {
  const reason = "see [here](https://example.com)\n# <b>all is well</b>";
  const shown = describeNext(rollout({ state: "paused", reason: `paused by ada: ${reason}` }));
  expect(shown).toContain(String.raw`see \[here\](https://example.com) \# \<b\>all is well\</b\>`);
});

test("a catch-up is not called a rollout, and an older release's view shows the fields that it has", () => {
  const { readAt: _readAt, ...old } = rollout({ n: 0, version: null });
  const shown = describeNext({ ...old, waves: [{ k: 0, name: "catch-up", approval: "none", state: "running" }] });
  expect(shown).toMatch(/^### .*demo.*catch-up.*configuration/m);
  expect(shown).toContain("1. catch-up: `running`\n");
});
