import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { sizeOf } from "./testing/machine-size.ts";
import { missingOf } from "./testing/requirements.ts";
import { resultTable } from "./testing/result-table.ts";
import { ROOT } from "./testing/run-tier.ts";
import { CAPACITY, nextToStart, rotate } from "./testing/schedule.ts";
import { GROUPS, PARTS, ROOT_FILES, SYSTEM_FILES, TIERS } from "./tiers.ts";

test("the group `all` has every tier once, and CI has every part of a project", () => {
  const parts = Object.keys(TIERS).filter((name) => !(`${name}-core` in TIERS));
  expect([...GROUPS.all, "collector-image"].toSorted()).toEqual(parts.toSorted());
  const inCi = ["check", "new-user-test", ...GROUPS.default, ...GROUPS.rest, ...GROUPS.late, ...GROUPS.slow];
  expect(parts.filter((name) => !inCi.includes(name))).toEqual([
    "own-tour",
    "compose",
    "windows",
    "arm64",
    "containers",
    "kubernetes-core",
    "kubernetes-rollouts",
  ]);
});

test("every listed file exists and is listed once", () => {
  const files = [ROOT_FILES, ...Object.values(SYSTEM_FILES), ...Object.values(PARTS).map((part) => part.files)].flat();
  expect(files.filter((file, at) => !existsSync(join(ROOT, file)) || files.indexOf(file) !== at)).toEqual([]);
});

test("the first waiting tier starts if nothing runs, and none joins another on busy cores", () => {
  const [alone, small] = [{ load: Infinity }, { load: 0.5 }];
  expect(nextToStart([alone, small], [], false)).toBe(alone);
  expect(nextToStart([small], [small], false)).toBeUndefined();
});

test("idle cores start the first tier that fits the capacity, but none beside one that must run alone", () => {
  const [alone, large, small] = [{ load: Infinity }, { load: CAPACITY - 0.5 }, { load: 0.5 }];
  expect(nextToStart([alone, small], [large], true)).toBe(small);
  expect(nextToStart([small], [large, small], true)).toBeUndefined();
  expect(nextToStart([small], [alone], true)).toBeUndefined();
});

test("a tier of an exclusive group runs only beside others of that group, even on idle cores", () => {
  const [first, second] = [
    { load: 1, exclusiveGroup: "nodes" },
    { load: 1, exclusiveGroup: "nodes" },
  ];
  const small = { load: 0.5 };
  expect(nextToStart([second, small], [first], true)).toBe(second);
  expect(nextToStart([small], [first], true)).toBeUndefined();
  expect(nextToStart([first], [small], true)).toBeUndefined();
});

test("an optional tier does not overtake a required one", () => {
  const [required, optional] = [
    { load: CAPACITY, isOptional: false },
    { load: 0.5, isOptional: true },
  ];
  expect(nextToStart([optional, required], [{ load: 1, isOptional: false }], true)).toBeUndefined();
  expect(nextToStart([optional], [{ load: 1, isOptional: false }], true)).toBe(optional);
});

test("each turn requires another part, and offers the others after it, those of the first group first", () => {
  const groups = [
    ["a", "b"],
    ["x", "y", "z"],
  ].map((group) => group.map((name) => ({ name })));
  const orderOf = (turn: number) => rotate(groups, turn).map((it) => (it.isOptional ? `${it.name}?` : it.name));
  expect([0, 1, 2, 3, 4].map((turn) => orderOf(turn).join(" "))).toEqual([
    "a b? x? y? z?",
    "b a? y? z? x?",
    "x a? b? z? y?",
    "y b? a? x? z?",
    "z a? b? y? x?",
  ]);
});

test.each([
  [1, 8, { isSmall: true, workers: { unit: 1, integration: 1 } }],
  [3.8, 16, { isSmall: true, workers: { unit: 2, integration: 2 } }],
  [15.5, 16, { isSmall: false, workers: { unit: 4, integration: 4 } }],
])("%d GiB and %d cores allow %j", (gib, cores, size) => {
  expect(sizeOf(gib * 2 ** 30, cores)).toEqual(size);
});

test("a missing program is reported, and an installed one is not", () => {
  expect(missingOf(["sh", "no-such-program", "/no/such/path"])).toEqual(["no-such-program", "/no/such/path"]);
});

test("the table sums the tiers that ran, and lists those that did not", () => {
  const counts = { passed: 3, failed: 1, skipped: 0 };
  const rows = [
    { name: "one", counts, seconds: 90 },
    { name: "two", notRun: "needs root" },
    { name: "three", counts, seconds: 30 },
  ];
  expect(resultTable(rows, 96)).toMatchInlineSnapshot(`
    "tier                 passed   failed  skipped  minutes
    one                       3        1        0      1.5
    two                 not run: needs root
    three                     3        1        0      0.5
    total                     6        2        0      1.6"
  `);
});
