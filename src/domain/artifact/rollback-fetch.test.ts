import { expect, test } from "vitest";
import { archiveOf, nextFetchStep } from "./rollback-fetch.ts";

const at = (seconds: number): Date => new Date(seconds * 1_000);

test.each([
  ["was never requested", "missing", null, null, 0, "ask"],
  ["is verified", "verified", 0, 0, 1, "none"],
  ["is revoked", "revoked", null, null, 0, "none"],
  ["was just requested", "missing", 0, 0, 9, "wait"],
  ["has a source that sends nothing", "missing", 0, 0, 10, "none"],
  ["is downloading", "missing", 0, 118, 119, "wait"],
  ["downloads for too long", "missing", 0, 119, 120, "none"],
  ["has failed", "missing", 0, null, 1, "none"],
  ["failed for an earlier rollout", "missing", -5, null, 1, "ask"],
  ["is downloading for an earlier rollout", "missing", -5, 0, 1, "wait"],
] as const)("the next fetch step is chosen for an archive that %s", (_, archive, asked, progress, now, step) => {
  const [askedAt, progressAt] = [asked === null ? null : at(asked), progress === null ? null : at(progress)];
  expect(nextFetchStep({ archive, askedAt, progressAt }, at(0), at(now))).toBe(step);
});

test("a reported build names an archive only if its version and platform are valid", () => {
  const build = { distribution: "otelcol-contrib", version: "0.160.0", os: "linux", arch: "amd64" };
  expect(archiveOf(build)).toEqual(build);
  expect(archiveOf({ ...build, version: "../0.160.0" })).toBeUndefined();
  expect(archiveOf({ ...build, os: "" })).toBeUndefined();
});
