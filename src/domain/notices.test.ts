import { describe, expect, test } from "vitest";
import { evaluateNotice, noticeState, NOTICE_KINDS, type NoticeFacts } from "./notices.ts";

const NEW = { distribution: "otelcol-contrib", version: "0.163.0" };
const use = (fleet: string, version: string, distribution = NEW.distribution) => ({ fleet, distribution, version });
const NOW_MS = 1_800_000_000_000;
const nothing: NoticeFacts = {
  nowMs: NOW_MS,
  uses: [],
  runs: [],
  revoked: [],
  incomplete: [],
  certificates: [],
  tokens: [],
};
const bad = { ...NEW, by: "ada", reason: "eats disks" };

describe("release_available", () => {
  test("lists the fleets with their versions", () => {
    const uses = [
      use("web", "0.161.0"),
      use("edge", "0.161.0"),
      use("core", "0.160.0"),
      use("new", "0.163.0"),
      use("other", "0.1.0", "otelcol"),
    ];
    expect(evaluateNotice("release_available", NEW, { ...nothing, uses })).toMatchObject({
      text: expect.stringMatching(/otelcol-contrib 0\.163\.0.*edge, web.*0\.161\.0.*core.*0\.160\.0/) as string,
      settled: null,
      fleets: [use("web", "0.161.0"), use("edge", "0.161.0"), use("core", "0.160.0")],
    });
  });
  test("resolves when no fleet is on an older version, or when the release is revoked", () => {
    expect(evaluateNotice("release_available", NEW, { ...nothing, uses: [use("web", "0.163.0")] })).toMatchObject({
      text: expect.stringMatching(/^(?!.*web).*otelcol-contrib 0\.163\.0/) as string,
      settled: expect.stringMatching(/otelcol-contrib/) as string,
    });
    const uses = [use("web", "0.161.0")];
    expect(evaluateNotice("release_available", NEW, { ...nothing, uses, revoked: [bad] }).settled).toContain(
      "eats disks",
    );
  });
});

describe("release_revoked", () => {
  const runs = [
    { ...NEW, fleet: "edge", hosts: 10 },
    { ...NEW, fleet: null, hosts: 2 },
    { ...NEW, version: "0.162.0", fleet: "edge", hosts: 99 },
  ];
  test("reports the hosts that run the release, and the fleets that still desire it", () => {
    const facts = { ...nothing, runs, revoked: [bad], uses: [use("edge", "0.163.0")] };
    expect(evaluateNotice("release_revoked", NEW, facts)).toMatchObject({
      text: expect.stringMatching(
        /otelcol-contrib 0\.163\.0.*ada.*eats disks.*12.*edge 10, unassigned 2.*edge/,
      ) as string,
      settled: null,
      hosts: [
        { fleet: "edge", hosts: 10 },
        { fleet: null, hosts: 2 },
      ],
    });
  });
  test("stays open even if no host runs the release, and resolves when the revocation is lifted", () => {
    expect(evaluateNotice("release_revoked", NEW, { ...nothing, revoked: [bad] })).toMatchObject({
      text: expect.stringMatching(/otelcol-contrib 0\.163\.0.*ada.*eats disks\D*$/) as string,
      settled: null,
    });
    expect(evaluateNotice("release_revoked", NEW, { ...nothing, runs }).settled).toMatchInlineSnapshot(
      `"the revocation was lifted"`,
    );
  });
});

describe("release_too_old", () => {
  const incomplete = [{ ...NEW, message: "release too old or incomplete: .sigstore.json does not exist" }];
  test("names the missing file and the fleets that need the release", () => {
    expect(
      evaluateNotice("release_too_old", NEW, { ...nothing, incomplete, uses: [use("edge", "0.163.0")] }),
    ).toMatchObject({
      text: expect.stringMatching(/otelcol-contrib 0\.163\.0.*\.sigstore\.json.*edge/) as string,
      settled: null,
    });
  });
  test("resolves once it is fetched or no longer needed, but not during a retry", () => {
    const uses = [use("edge", "0.163.0")];
    expect(evaluateNotice("release_too_old", NEW, { ...nothing, uses }).settled).toMatchInlineSnapshot(
      `"the release is now complete"`,
    );
    expect(evaluateNotice("release_too_old", NEW, { ...nothing, incomplete }).settled).toMatchInlineSnapshot(
      `"no fleet needs the release any more"`,
    );
    const trying = [{ ...NEW, message: "" }];
    expect(evaluateNotice("release_too_old", NEW, { ...nothing, uses, incomplete: trying })).toMatchObject({
      text: expect.stringMatching(/otelcol-contrib 0\.163\.0[^:]*edge/) as string,
      settled: null,
    });
  });
});

test("a notice names five fleets and counts the rest", () => {
  const uses = Array.from({ length: 12 }, (_, i) => use(`f${String(i).padStart(2, "0")}`, "0.161.0"));
  expect(evaluateNotice("release_available", NEW, { ...nothing, uses }).text).toMatch(
    /otelcol-contrib 0\.163\.0.*f00, f01, f02, f03, f04\D+7\D+0\.161\.0/,
  );
});

test("a resolved notice shows as resolved even if it was acknowledged", () => {
  const states = [false, true].flatMap((superseded) =>
    [false, true].flatMap((acknowledged) =>
      [null, "over"].map((settled) => noticeState({ superseded, acknowledged }, { settled })),
    ),
  );
  expect(states).toEqual([
    "open",
    "settled",
    "acknowledged",
    "settled",
    "superseded",
    "superseded",
    "superseded",
    "superseded",
  ]);
  expect(
    NOTICE_KINDS.filter(
      (kind) => evaluateNotice(kind, { ...NEW, expiresAt: "2026-12-01T00:00:00.000Z" }, nothing).settled === null,
    ),
  ).toEqual([]);
});
