/** Golden files for `myrctl explain agent`. The input comes from the same domain code that the server uses. */
import { expect, test } from "vitest";
import type { z } from "zod";
import type { FleetAgent } from "../../../domain/fleet/agent.ts";
import type { GitObject, Kind, ObjectOf } from "../../../domain/gitops/kinds.ts";
import { SPECS } from "../../../domain/gitops/kinds.ts";
import type { Snapshot } from "../../../domain/gitops/snapshot.ts";
import type { explanation } from "../../../domain/api-schemas/agent.ts";
import { trailOf } from "../../../domain/explain/explain-trail.ts";
import {
  currentAttempt,
  walkConfig,
  walkVersion,
  whatBroughtConfig,
  whatBroughtVersion,
  type HostAttempt,
  type WalkFacts,
} from "../../../domain/explain/explain-walk.ts";
import { explanationText } from "./explain.ts";

const golden = (name: string, text: string) => expect(`${text}\n`).toMatchFileSnapshot(`../../golden/${name}.txt`);
const object = <K extends Kind>(kind: K, name: string, file: string, line: number, spec: unknown): ObjectOf<K> =>
  ({ kind, name, metadata: { name }, spec: SPECS[kind].parse(spec), source: { file, line } }) as unknown as ObjectOf<K>;

const AGENT: FleetAgent = {
  uid: "0190a000-0000-7000-8000-000000000007",
  hostName: "edge-7",
  os: "linux",
  arch: "amd64",
  serviceName: "otelcol-contrib",
  version: "0.162.0",
  credential: "token:1",
  credentialLabels: { tier: "edge" },
  attributes: { site: "fra", "deploy.token": "planted-secret" },
};
const SELECTOR = {
  matchLabels: { tier: "edge", rack: "r1" },
  matchExpressions: [
    { key: "site", operator: "In", values: ["fra", "ams"] },
    { key: "deploy.token", operator: "Exists" },
    { key: "retired", operator: "DoesNotExist" },
  ],
};
const VERSION = { choice: { range: ">=0.160.0 <0.170.0", default: "0.162.0" } };
const objects: GitObject[] = [
  object("Blueprint", "base", "blueprints/base.yaml", 1, { config: {} }),
  object("Blueprint", "edge", "blueprints/edge.yaml", 4, { extends: "base" }),
  object("Fleet", "edge", "fleets/edge.yaml", 3, { selector: SELECTOR, blueprint: "edge", version: VERSION }),
  object("Inventory", "racks", "inventory/racks.yaml", 1, { entries: [{ host: "EDGE-7", labels: { rack: "r1" } }] }),
];
const SNAPSHOT: Snapshot = {
  commit: "9fceb02d0ae598e95dc970b74767f19372d61af8",
  generation: 9,
  author: "kim",
  subject: "edge to 0.162.0",
  objects,
};

const ATTEMPT: HostAttempt = {
  fleet: "edge",
  n: 7,
  kind: "change",
  commit: SNAPSHOT.commit,
  state: "succeeded",
  attempt: 2,
  direction: "forward",
  wave: 1,
  phase: "succeeded",
  fromVersion: "0.161.0",
  toVersion: "0.162.0",
  fromConfig: "ab".repeat(32),
  toConfig: "cd".repeat(32),
  sinceMs: Date.parse("2026-11-29T02:14:07Z"),
  offeredMs: Date.parse("2026-11-29T02:10:00Z"),
  finishedMs: Date.parse("2026-11-29T02:14:07Z"),
};
const brought = {
  ...ATTEMPT,
  trail: trailOf(SNAPSHOT, "edge", AGENT, []) ?? null,
  approvals: [{ principal: "ada", at: "2026-11-29T02:09:00Z", reason: "canary is fine" }],
};
const FACTS: WalkFacts = {
  hostName: "edge-7",
  version: "0.162.0",
  distribution: "otelcol-contrib",
  platform: "linux/amd64",
  configHash: "cd".repeat(32),
  artifact: {
    fileName: "otelcol-contrib_0.162.0_linux_amd64.tar.gz",
    sha256: "3b".repeat(32),
    sourceUrl: "https://example.com/releases/v0.162.0/",
    state: "verified",
    revokedReason: null,
    verification: {
      identity: "https://github.com/example/releases/.github/workflows/release.yaml@refs/tags/v0.162.0",
      issuer: "https://token.actions.githubusercontent.com",
      logIndex: "123456789",
      signedAt: ["2026-11-20T10:00:00Z"],
    },
  },
  broughtVersion: brought,
  broughtConfig: brought,
};
const ANSWER: z.output<typeof explanation> = {
  uid: AGENT.uid,
  hostName: "edge-7",
  verdict: "in_sync",
  says: "edge-7 runs 0.162.0, as desired",
  next: null,
  waitsFor: "nobody",
  todo: null,
  version: walkVersion(FACTS),
  configuration: walkConfig(FACTS),
  because: [{ what: "Kind: collector", why: "it accepts remote configuration" }],
};

test("explain agent traces the running version to its artifact, signer, rollout, commit and Git object", () =>
  golden("explain-whole", explanationText(ANSWER)));

test("explain agent reports a state that Myriarch did not install", () => {
  const facts: WalkFacts = { ...FACTS, artifact: null, broughtVersion: null, broughtConfig: null, configHash: null };
  const answer: typeof ANSWER = {
    ...ANSWER,
    verdict: "waiting",
    says: "edge-7 runs 0.161.0 but should run 0.162.0. Rollout edge/7: wave canary is waiting for approval",
    next: { what: "an operator approves wave canary; otherwise the rollout pauses", at: "2026-11-29T03:30:00.000Z" },
    waitsFor: "person",
    todo: "approve the wave: myrctl rollouts approve edge/7",
    version: walkVersion({ ...facts, version: "0.161.0" }),
    configuration: walkConfig(facts),
  };
  return golden("explain-foreign", explanationText(answer));
});

test.each<[string, Partial<WalkFacts>, boolean]>([
  ["a rollout", {}, true],
  ["a first install", { broughtVersion: null, firstInstalled: { fleet: "edge", atMs: 0 } }, true],
  ["an adoption", { broughtVersion: null }, false],
  ["an executor", { broughtVersion: { ...brought, hasExecutor: true } }, false],
])("explain agent shows the archive's digest and signer for a binary from %s: %j, %s", (_origin, facts, isShown) => {
  const text = JSON.stringify(walkVersion({ ...FACTS, ...facts }));
  const proofs = [FACTS.artifact?.sha256, FACTS.artifact?.verification?.identity];
  expect(proofs.map((proof) => text.includes(String(proof)))).toEqual([isShown, isShown]);
});

test("an attempt whose archive was refused is not the origin of the version that the host runs", () => {
  const origin = (failureClass: "verification" | "health") =>
    whatBroughtVersion([{ ...ATTEMPT, phase: "failed", failureClass }], "0.162.0")?.n;
  expect([origin("verification"), origin("health")]).toEqual([undefined, 7]);
});

test("explain agent reports an unverified archive, a revoked release and a pruned revision", () => {
  const artifact = {
    ...FACTS.artifact,
    fileName: "a.tar.gz",
    sourceUrl: "upload:",
    sha256: null,
    state: "fetching",
    revokedReason: "bad build",
    verification: null,
  } as const;
  const lines = walkVersion({
    ...FACTS,
    artifact,
    broughtVersion: {
      ...brought,
      kind: "catch_up",
      n: 0,
      trail: null,
      approvals: [],
      finishedMs: null,
      phase: "health_wait",
    },
  });
  expect(lines.map(({ step, says }) => `${step}: ${says}`)).toMatchInlineSnapshot(`
    [
      "running: edge-7 runs otelcol-contrib 0.162.0 on linux/amd64 (reported by the collector)",
      "artifact: a.tar.gz, digest not known yet, not verified yet",
      "signature: not verified by this server",
      "release: otelcol-contrib 0.162.0, from upload:; revoked: bad build",
      "rollout: catch-up of edge, attempt 2: currently health_wait",
      "commit: 9fceb02d0ae598e95dc970b74767f19372d61af8 (revision no longer stored)",
    ]
  `);
});

test("a host name that two agents claim keeps its inventory entry, and a secret label is masked", () => {
  const clone = { ...AGENT, uid: "0190a000-0000-7000-8000-000000000008" };
  const trail = trailOf(SNAPSHOT, "edge", AGENT, [clone]);
  expect(trail?.inventory).toEqual(trailOf(SNAPSHOT, "edge", AGENT, [])?.inventory ?? expect.fail());
  expect(trail?.labels).toContainEqual(expect.stringMatching(/^rack = r1: .*rack/));
  expect(JSON.stringify(trail)).not.toContain("planted-secret");
  expect(trailOf(SNAPSHOT, "elsewhere", AGENT, [])).toBeUndefined();
});

test("control characters in text from a host never reach the terminal", () => {
  const says = "edge-7 failed: \u001b[2Jgone";
  expect(
    explanationText({ ...ANSWER, says, version: [{ step: "running", says }], because: [{ what: says, why: says }] }),
  ).not.toContain("\u001b");
});

test.each<[string, HostAttempt[], number | undefined]>([
  [
    "an attempt in flight wins over a pending one",
    [
      { ...ATTEMPT, n: 8, phase: "pending", finishedMs: null, state: "running" },
      { ...ATTEMPT, n: 6, phase: "offered", finishedMs: null },
    ],
    6,
  ],
  [
    "a pending attempt of an unfinished rollout wins over a newer finished attempt",
    [{ ...ATTEMPT, n: 8, phase: "pending", finishedMs: null, state: "paused", sinceMs: 0 }, ATTEMPT],
    8,
  ],
  [
    "a pending attempt of a finished rollout wins over an older finished attempt",
    [{ ...ATTEMPT, n: 8, phase: "pending", finishedMs: null, sinceMs: ATTEMPT.sinceMs + 1 }, ATTEMPT],
    8,
  ],
  [
    "a finished attempt wins over an older pending attempt of a finished rollout",
    [{ ...ATTEMPT, n: 6, phase: "pending", finishedMs: null, sinceMs: 0 }, ATTEMPT],
    7,
  ],
  ["there is none without attempts", [], undefined],
])("the current attempt: %s", (_, attempts, n) => expect(currentAttempt(attempts)?.n).toBe(n));

test("a state is attributed to the newest attempt that reached it, never a reverted or unoffered one", () => {
  const taken: HostAttempt = { ...ATTEMPT, n: 9, phase: "rolled_back" };
  const never: HostAttempt = { ...ATTEMPT, n: 8, phase: "failed", offeredMs: null };
  const back: HostAttempt = { ...ATTEMPT, n: 10, direction: "back" };
  expect(whatBroughtVersion([back, taken, never, ATTEMPT, { ...ATTEMPT, n: 5 }], "0.162.0")?.n).toBe(7);
  expect(whatBroughtConfig([back, taken, never, ATTEMPT], ATTEMPT.toConfig)?.n).toBe(7);
  expect(whatBroughtVersion([back, { ...ATTEMPT, phase: "cancelled" }], "0.162.0")?.n).toBe(7);
  expect(whatBroughtConfig([ATTEMPT], null)).toBeUndefined();
  expect(whatBroughtVersion([ATTEMPT], "0.161.0")).toBeUndefined();
});
