import { describe, expect, it } from "vitest";
import { NEED_KINDS } from "../../../../src/domain/overview.ts";
import type { Fleets, Overview } from "../../api/api-types.ts";
import { needsOf, overviewSentence, remarksOf } from "./needs.ts";
import { statusOf } from "../../format/status.ts";

type ServerNeed = Overview["needs"][number];
const need = (kind: ServerNeed["kind"], subject: string, more: Partial<ServerNeed> = {}): ServerNeed => ({
  kind,
  subject,
  fleet: null,
  n: null,
  says: `says ${kind}`,
  since: "2026-11-29T02:00:00Z",
  todo: "do it",
  ...more,
});
const overview = (more: Partial<Overview> = {}): Overview =>
  ({
    needsTotal: 0,
    activeTotal: 1,
    counts: { healthyCollectors: 9_812, collectors: 10_034 },
    git: { appliedCommit: "91d07aa1" },
    ...more,
  }) as Overview;

describe("what needs a person", () => {
  it("leads to where it is mended, in the server's order and words", () => {
    const needs = needsOf([
      need("artifact_lost", "otelcol-contrib 0.162.0 linux_arm64"),
      need("rollout_paused", "edge/9", { fleet: "edge", n: 9 }),
      need("git_error", "git"),
      need("held", "dmz", { fleet: "dmz", n: 7 }),
      need("depot_silent", "depot 3"),
    ]);
    expect(needs.map(({ state, name, to }) => [state, name, to])).toEqual([
      ["lost", "otelcol-contrib 0.162.0 linux_arm64", "/artifacts/otelcol-contrib/0.162.0"],
      ["paused", "edge #9", "/rollouts/edge/9"],
      ["error", "Git", "/git"],
      ["held", "dmz", "/fleets/dmz"],
      ["silent", "depot 3", "/depots/depot%203"],
    ]);
    expect(needs[0]).toMatchObject({ what: "says artifact_lost", todo: "do it", at: "2026-11-29T02:00:00Z" });
  });
  it.each(NEED_KINDS)("%s has a shape of its own", (kind) => {
    const [it] = needsOf([need(kind, "a b c", { fleet: "a", n: 1 })]);
    expect(statusOf(it?.state ?? "").shape).not.toBe("unknown");
  });
  it("names what fleets leave as it is, once, when somebody can do something", () => {
    const fleet = {
      name: "dmz",
      renderErrors: 2,
      leftOut: [
        { code: "held", hosts: 5, says: "", todo: "x" },
        { code: "no_updater", hosts: 1, says: "no updater", todo: "install one" },
        { code: "as_wanted_soon", hosts: 1, says: "", todo: null },
      ],
    } as unknown as Fleets["items"][number];
    expect(remarksOf(fleet).map(({ state, what, todo }) => [state, what, todo])).toMatchInlineSnapshot(`
      [
        [
          "error",
          "the configuration does not render for 2 hosts; they keep what they have",
          "mend the blueprint or the parameters in Git",
        ],
        [
          "warning",
          "1 host left as they are: no updater (no_updater)",
          "install one",
        ],
      ]
    `);
  });
});

it("says the state of everything in one sentence", () => {
  expect(overviewSentence(overview())).toMatchInlineSnapshot(
    `"Nothing needs a person. 9,812 of 10,034 collectors connected and healthy. 1 rollout runs. In force: commit 91d07aa."`,
  );
  expect(overviewSentence(overview({ needsTotal: 2, activeTotal: 0 }))).toMatchInlineSnapshot(
    `"2 things need a person. 9,812 of 10,034 collectors connected and healthy. No rollout runs. In force: commit 91d07aa."`,
  );
});
