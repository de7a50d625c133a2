import { expect, test } from "vitest";
import { describeAvailability, wantedCopies, type ArtifactAvailability } from "./describe-availability.ts";

const artifact = (change: Partial<ArtifactAvailability> = {}): ArtifactAvailability => ({
  name: "otelcol 0.162.0 linux_amd64",
  state: "verified",
  error: "",
  have: ["d1", "d2", "d3"],
  lack: [],
  silent: [],
  staged: false,
  ...change,
});
const of = (...changes: Partial<ArtifactAvailability>[]) => describeAvailability(changes.map(artifact), 3);

test("a fully replicated artifact has no message", () => {
  expect(of({}, { have: ["d1", "d2", "d3", "d4"], lack: ["d5"] })).toBeNull();
  expect(describeAvailability([], 3)).toBeNull();
});

test.each<[string, Partial<ArtifactAvailability>, number]>([
  ["minCopies copies if enough depots are reachable", { have: ["d1"], lack: ["d2", "d3", "d4"] }, 3],
  ["only as many copies as there are reachable depots", { have: ["d1"], lack: ["d2"] }, 2],
  ["no copies on unreachable depots", { have: ["d1"], silent: ["d2", "d3"] }, 1],
  ["at least one copy, even if no depot is reachable", { have: [], silent: ["d1"] }, 1],
])("a wave needs %s", (_what, change, want) => expect(wantedCopies(artifact(change), 3)).toBe(want));

test.each<[string, Partial<ArtifactAvailability>, object]>([
  [
    "not verified yet, with the last error",
    { state: "fetching", have: [], error: "502 from the mirror" },
    {
      says: "waiting for otelcol 0.162.0 linux_amd64 to be fetched and verified; last error: 502 from the mirror",
      next: "otelcol 0.162.0 linux_amd64 is verified",
      lost: false,
    },
  ],
  [
    "on too few depots, with the depots that have and lack it",
    { have: ["d1"], lack: ["d2", "d3"] },
    {
      says: "otelcol 0.162.0 linux_amd64 is on 1 of 3 required depots (d1)",
      next: "replication copies it to d2, d3",
      lost: false,
    },
  ],
  [
    "staged only",
    { have: [], lack: ["d1"], staged: true },
    {
      says: "otelcol 0.162.0 linux_amd64 is on 0 of 1 required depot",
      next: "replication copies it to d1",
      lost: false,
    },
  ],
  [
    "degraded: on all reachable depots, but fewer than minCopies",
    { have: ["d1"], silent: ["d2", "d3"] },
    {
      says: "degraded: otelcol 0.162.0 linux_amd64 is on 1 of 3 required depots (d1); d2, d3 are unreachable",
      next: "more depots become reachable or are added",
      lost: false,
    },
  ],
  [
    "lost, with the depots that lack it",
    { have: [], lack: ["d1", "d2"], error: "404" },
    {
      says: "no reachable depot has otelcol 0.162.0 linux_amd64: d1, d2 lack it; last error: 404",
      next: "the archive is fetched again; an uploaded archive must be uploaded again",
      lost: true,
    },
  ],
  [
    "only on an unreachable depot",
    { have: [], silent: ["d2"] },
    {
      says: "no reachable depot has otelcol 0.162.0 linux_amd64: no depot is reachable; d2 has it but is unreachable",
      next: "d2 becomes reachable, or the archive is fetched again",
      lost: true,
    },
  ],
])("the availability message describes an artifact that is %s", (_what, change, note) =>
  expect(of(change)).toEqual(note),
);

test("the worst of several artifacts decides the message", () => {
  const note = of({ have: ["d1"] }, { name: "b", have: [], lack: ["d1"] }, { have: ["d1"], lack: ["d2"] });
  expect(note?.lost).toBe(true);
  expect(note?.says).toMatchInlineSnapshot(`"no reachable depot has b: d1 lacks it; and 2 more"`);
});
