import { expect, test } from "vitest";
import type { Artifact, Release } from "../../api/api-types.ts";
import { nameOf } from "../rollouts/rollout-name.ts";
import { countArchives, needParts, summarizeArchives, summarizeRelease } from "./artifact-text.ts";

const archive = (replication: Artifact["replication"], more: Partial<Artifact> = {}): Artifact =>
  ({ replication, state: "verified", staged: [], ...more }) as Artifact;
const FAILED = archive("none", { state: "failed" });

test.each([
  ["nothing", [], "none"],
  ["a removed archive", [archive("none", { state: "removed" })], "none"],
  ["replicated and removed", [archive("replicated"), archive("none", { state: "removed" })], "replicated"],
  ["only a failed fetch", [FAILED], "failed"],
  ["replicated and failed", [archive("replicated"), FAILED], "failed"],
  ["replicated and fetching", [archive("replicated"), archive("none", { state: "fetching" })], "fetching"],
  ["only in staging", [archive("none", { staged: ["worker-1"] })], "healing"],
  ["degraded before lost", [archive("degraded"), FAILED, archive("lost")], "lost"],
])("the summary of %s has the worst state", (_name, archives, state) => {
  expect(summarizeArchives(archives).state).toBe(state);
});

test("counts are worst first, without zeros", () => {
  const counts = countArchives([archive("replicated"), archive("degraded"), archive("lost"), archive("degraded")]);
  expect(counts.map(({ state, count }) => [state, count])).toEqual([
    ["lost", 1],
    ["degraded", 2],
    ["replicated", 1],
  ]);
});

test("a revocation comes first, and does not hide a lost archive", () => {
  const revoked = { revoked: { at: "t", by: "ana", reason: "CVE" } } as Release;
  const { state, text } = summarizeRelease(revoked, [archive("lost")]);
  expect(state).toBe("revoked");
  expect(text).toContain(summarizeArchives([archive("lost")]).text);
});

test.each([
  ["snapshot", "fleet a, fleet b and 3 more", ["/fleets/a", "/fleets/b"]],
  ["fleet", "fleet edge", ["/fleets/edge"]],
  ["installed", "fleet edge", []],
  ["pin", "ana: see, edge/2", []],
])("a release use of kind %s keeps its text %j and links to %j", (kind, what, links) => {
  const parts = needParts({ kind, what });
  expect(parts.map(({ text }) => text).join("")).toBe(what);
  expect(parts.flatMap(({ to }) => to ?? [])).toEqual(links);
});

test("rollouts get their usual names and links", () => {
  expect(needParts({ kind: "rollout", what: "edge-us/9, edge/0" })).toEqual([
    { text: nameOf({ kind: "change", fleet: "edge-us", n: 9 }), to: "/rollouts/edge-us/9" },
    { text: ", ", to: null },
    { text: nameOf({ kind: "catch_up", fleet: "edge", n: 0 }), to: "/rollouts/edge/0" },
  ]);
});
