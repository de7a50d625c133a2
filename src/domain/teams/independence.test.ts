import { hash } from "node:crypto";
import fc from "fast-check";
import { expect, test } from "vitest";
import { BASE, hostWith, OWNERSHIP, stateOf, type Applied } from "../../../test/support/team-repository.ts";
import { assignAgents, identifier } from "../fleet/assign.ts";
import { DEFAULT_LIMITS, type RepositoryFile } from "../gitops/repository-files.ts";
import { validateRevision, type Verdict } from "../gitops/validate.ts";
import { admitFiles } from "./admit-files.ts";
import type { Ownership } from "./ownership.ts";

type Files = Record<string, string>;
const object = (kind: string, name: string, spec: object): string =>
  JSON.stringify({ apiVersion: "myriarch.dev/v1alpha1", kind, metadata: { name }, spec });
const fleet = (name: string, team: string, more: object = {}): string =>
  object("Fleet", name, { selector: { matchLabels: { team } }, blueprint: "base", ...more });
const declaring = (type: string) => ({
  extends: "base",
  parameters: { zone: { type, ...(type === "string" ? { default: "z" } : { default: 1 }) } },
});
const inventory = (name: string, host: string, parameters = {}): string =>
  object("Inventory", name, { entries: [{ host, parameters }] });

const [A1, B1] = [hostWith("a1", { team: "a" }), hostWith("b1", { team: "b" })];
const NAMESAKE = { ...hostWith("B1", { team: "a" }), uid: "namesake", credentialFleets: ["a-*"] };
const SHARED: Files = {
  "shared/base.yaml": object("Blueprint", "base", BASE),
  "shared/hosts.yaml": inventory("hosts", "a1", { zone: "fra" }),
  "samples/agents/a.yaml": JSON.stringify({
    name: "a",
    attributes: { team: "a", "os.type": "linux", "host.arch": "amd64", "service.name": "otelcol-contrib" },
  }),
};
const OF_A: Files = {
  "a/fleet.yaml": fleet("a-1", "a", { blueprint: "a-own" }),
  "a/own.yaml": object("Blueprint", "a-own", declaring("string")),
};
/** Each of team b's commits renames its blueprint, and changes its host's endpoint. */
const ofB = (n: number): Files => ({
  "b/own.yaml": object("Blueprint", `b-own-${n}`, { extends: "base" }),
  "b/fleet.yaml": fleet("b-1", "b", { blueprint: `b-own-${n}` }),
  "b/hosts.yaml": inventory("b-hosts", "b1", { endpoint: `b${n}.example.com:1` }),
});
const EDITS: Record<string, Files> = {
  none: {},
  valid: { "a/fleet.yaml": fleet("a-1", "a", { blueprint: "a-own", parameters: { endpoint: "new.example.com:1" } }) },
  syntax: { "a/fleet.yaml": "kind: [" },
  "broken blueprint": { "a/own.yaml": "{" },
  "misspelled field": { "a/fleet.yaml": fleet("a-1", "a", { priorty: 1 }) },
  "unknown parameter": { "a/fleet.yaml": fleet("a-1", "a", { parameters: { nothing: 1 } }) },
  "a type that the shared inventory lacks": { "a/own.yaml": object("Blueprint", "a-own", declaring("int")) },
  "b's fleet": { "a/0.yaml": fleet("b-1", "a") },
  "b's inventory": { "a/0.yaml": inventory("b-hosts", "x") },
  "b's host": { "a/0.yaml": inventory("a-hosts", "B1") },
  "a shared name": { "a/0.yaml": object("Blueprint", "base", {}) },
  "b's first blueprint": { "a/0.yaml": fleet("a-2", "c", { blueprint: "b-own-0" }) },
  "a broken default": { "a/0.yaml": object("RolloutPolicy", "default", { waves: 1 }) },
  "a large file": { "a/0.yaml": "#".repeat(DEFAULT_LIMITS.maxFileBytes + 1) },
};
const withA = (more: object): Ownership => ({
  ...OWNERSHIP,
  teams: OWNERSHIP.teams.map((it) => (it.name === "a" ? { ...it, ...more } : it)),
});
const RULES = [
  OWNERSHIP,
  withA({ destinations: [] }),
  withA({ destinations: ["otlp.example.com"] }),
  withA({ fleets: ["x"] }),
  withA({ warnOnly: ["references"] }),
];

/** The random commits repeat the same few revisions. Each caller gets a copy, as from the server's validation thread. */
const verdicts = new Map<string, Verdict>();
async function validate(files: readonly RepositoryFile[]): Promise<Verdict> {
  const key = files.map(({ path, bytes = "" }) => `${path} ${hash("sha256", bytes)}`).join();
  const verdict = verdicts.get(key) ?? validateRevision(files, DEFAULT_LIMITS);
  verdicts.set(key, verdict);
  return structuredClone(verdict);
}

async function admit(applied: Applied | undefined, texts: Files, ownership = OWNERSHIP, agents = [A1, B1]) {
  const files = Object.entries(texts).map(([path, text]) => ({
    path,
    mode: "100644",
    size: text.length,
    bytes: Buffer.from(text),
  }));
  const {
    objects,
    withheld = [],
    issues,
  } = await admitFiles(
    { files, limits: DEFAULT_LIMITS, validate, verdict: await validate(files) },
    {
      ownership,
      applied: applied ?? { commit: "", objects: [], withheld: [] },
      agents,
      rendered: agents,
      hash: (text) => hash("sha256", text),
    },
  );
  return objects && { commit: String(Number(applied?.commit ?? 0) + 1), objects, withheld, issues };
}
const START = { ...SHARED, ...OF_A, ...ofB(0) };

test("a team whose old entry names another team's host is not withheld when that team lists it, or stops to", async () => {
  const files = { ...START, "a/0.yaml": inventory("a-hosts", "b2", { zone: "a" }) };
  const b2 = hostWith("b2", { team: "b" });
  let applied = await admit(undefined, files);
  for (const zone of ["b", "b", undefined, undefined]) {
    const more = zone === undefined ? {} : { "b/more.yaml": inventory("b-more", "b2", { zone }) };
    applied = (await admit(applied, { ...files, ...more }, OWNERSHIP, [A1, B1, b2])) ?? expect.fail();
    expect(applied.withheld).toEqual([]);
    expect(applied.issues).toContainEqual(expect.objectContaining({ team: "a", severity: "warning" }));
    expect(identifier(applied, [b2])(b2).entry?.parameters["zone"]).toBe(zone);
  }
});

test(
  "whatever team a commits, and whatever its rules and hosts are, team b's commits are applied",
  { timeout: 120_000 },
  async () => {
    const step = fc.record({
      edits: fc.subarray(Object.keys(EDITS), { maxLength: 2 }),
      ownership: fc.constantFrom(...RULES),
      hasNamesake: fc.boolean(),
      // A force push, or a revert, brings back one of b's earlier states.
      n: fc.nat(3),
    });
    const first = (await admit(undefined, START)) ?? expect.fail();
    const codes = new Set<string>();
    const property = fc.asyncProperty(fc.array(step, { minLength: 1, maxLength: 4 }), async (steps) => {
      let applied = first;
      for (const { edits, ownership, hasNamesake, n } of steps) {
        const [agents, before] = [hasNamesake ? [A1, B1, NAMESAKE] : [A1, B1], stateOf(applied, A1)];
        const files = Object.assign({ ...START, ...ofB(n) }, ...edits.map((it) => EDITS[it]));
        applied = (await admit(applied, files, ownership, agents)) ?? expect.fail("the commit was rejected");
        expect(applied.withheld.filter(({ team }) => team !== "a")).toEqual([]);
        expect(stateOf(applied, B1)).toMatchObject({
          fleet: "b-1",
          rendering: expect.stringContaining(`b${n}.example.com`),
        });
        expect(assignAgents(applied, agents).get(B1.uid)?.fleet).toBe("b-1");
        expect(identifier(applied, agents)(B1).entry).toEqual(identifier(applied, [B1])(B1).entry);
        const { rendering } = stateOf(applied, A1);
        if (applied.withheld.length > 0 && ![before.rendering, rendering].includes("destination_not_allowed"))
          expect(rendering).toBe(before.rendering);
        for (const { code, team, severity } of applied.issues) if (severity === "error") codes.add(`${team} ${code}`);
      }
    });
    await fc.assert(property, { seed: 64, numRuns: 120 });
    const reached =
      "invalid_yaml unknown_field unknown_reference invalid_value duplicate_object duplicate_entry file_too_large destination_not_allowed";
    expect([...codes]).toEqual(expect.arrayContaining(reached.split(" ").map((code) => `a ${code}`)));
  },
);

test.each<[string, Files]>([
  ["an error in a shared file", { "shared/x.yaml": "{" }],
  ["an error in a file without an owner", { "x.yaml": "{" }],
  ["an unknown parameter in a shared inventory", { "shared/hosts.yaml": inventory("hosts", "a1", { nothing: 1 }) }],
  [
    "a shared blueprint that breaks an unchanged team",
    { "shared/base.yaml": object("Blueprint", "base", { ...BASE, config: { ...BASE.config, exporters: {} } }) },
  ],
])("%s rejects the commit", async (_, edit) => {
  expect(await admit(await admit(undefined, START), { ...START, ...edit })).toBeUndefined();
});

test("only the commit that made a team's files invalid is at fault", async () => {
  const broken = await admit(await admit(undefined, START), { ...START, ...EDITS["syntax"] });
  const next = await admit(broken, { ...START, ...EDITS["syntax"], ...ofB(1) });
  expect([broken?.withheld, next?.withheld]).toMatchObject([
    [{ team: "a", isChanged: true }],
    [{ team: "a", isChanged: false }],
  ]);
});
