import { describe, expect, it } from "vitest";
import { FAILURE_CLASSES, STEPS } from "../../../../src/domain/brand.ts";
import { MARKS } from "../../../../src/domain/api-schemas/rollout-pages.ts";
import { PHASES } from "../../../../src/domain/rollout/phases.ts";
import type { ShortRows } from "../../api/api-types.ts";
import { cutMiddle, filterOf, filterRows, filterText, queryOf, unpackRows, withCause } from "./targets.ts";

type Ends = { failureClass?: number; step?: number; marks?: number };
const row = (
  host: string,
  wave: number | null,
  phase: (typeof PHASES)[number],
  { failureClass, step, marks = 0 }: Ends = {},
): ShortRows["rows"][number] => [
  `uid-${host}`,
  host,
  wave,
  PHASES.indexOf(phase),
  1_000,
  failureClass ?? null,
  step ?? null,
  marks,
];
const PREFLIGHT = FAILURE_CLASSES.indexOf("preflight");
const { rows: ROWS } = unpackRows({
  phases: [...PHASES],
  classes: [...FAILURE_CLASSES],
  steps: [...STEPS],
  rows: [
    row("us-web-1", 1, "failed", { failureClass: PREFLIGHT, step: STEPS.indexOf("verifying"), marks: MARKS.failure }),
    row("us-web-2", 0, "rolled_back", { marks: MARKS.failure + MARKS.offline }),
    row("us-db-1", 1, "succeeded"),
    row("us-db-2", null, "pending", { marks: MARKS.offline }),
  ],
  back: [2],
  next: null,
  total: 4,
  matching: 4,
  facets: {} as ShortRows["facets"],
});
const filter = (query: string) => filterOf(new URLSearchParams(query));
const shown = (query: string): string[] => filterRows(ROWS, filter(query)).map(({ host }) => host);

it("unpacks indexes and marks", () => {
  expect(ROWS[0]).toEqual({
    id: "uid-us-web-1",
    host: "us-web-1",
    wave: 1,
    phase: "failed",
    direction: "forward",
    sinceMs: 1_000,
    failureClass: "preflight",
    step: "verifying",
    offline: false,
    failure: true,
  });
  expect(ROWS.map(({ offline, failure }) => [offline, failure])).toEqual([
    [false, true],
    [true, true],
    [false, false],
    [true, false],
  ]);
});

describe("filtering targets by the URL", () => {
  it.each([
    ["", ["us-web-1", "us-web-2", "us-db-1", "us-db-2"]],
    ["phase=failed", ["us-web-1"]],
    ["phase=failed,pending", ["us-web-1", "us-db-2"]],
    ["direction=back", ["us-db-1"]],
    ["direction=up", []],
    ["wave=none", ["us-db-2"]],
    ["wave=0", ["us-web-2"]],
    ["wave=1&phase=failed", ["us-web-1"]],
    ["class=preflight", ["us-web-1"]],
    ["failure=true", ["us-web-1", "us-web-2"]],
    ["host=DB", ["us-db-1", "us-db-2"]],
    ["host=uid-us-db-2", ["us-db-2"]],
    ["phase=novel", []],
    ["phase=failed,novel", []],
    ["wave=-1", []],
    ["failure=perhaps", []],
    ["cause=preflight", []],
  ])("the query '%s' selects the expected hosts", (query, hosts) => expect(shown(query)).toEqual(hosts));
  it("describes the active filters, including unknown values", () => {
    expect(filterText(filter("phase=failed&wave=2&host=us"))).toMatch(/Failed.*3.*"us"/);
    expect(filterText(filter("group=k1"), new Map([["k1", "preflight: x"]]))).toContain("preflight: x");
    expect(filterText(filter("phase=novel&wave=x"))).toMatch(/phase novel.*wave x/);
    expect(filterText(filter("other=1"))).toBe("");
  });
  it("always sends the group filter to the server, and all filters if the rollout exceeds one page", () => {
    const all = filter("phase=failed,pending&wave=2&class=health&failure=true&host=us&group=k1");
    expect(queryOf(all, false)).toBe("?group=k1");
    expect(queryOf(all, true)).toBe("?group=k1&phase=failed%2Cpending&wave=2&class=health&host=us&failure=true");
    expect([queryOf(filter("wave=1"), false), queryOf(filter(""), true)]).toEqual(["", ""]);
  });
});

describe("text of a target", () => {
  it.each([
    ["preflight", "preflight: validate ended with 1", "preflight: validate ended with 1"],
    ["timeout", "no step for 30 min", "timeout: no step for 30 min"],
    ["timeout", "", "timeout"],
    [null, "something", "something"],
  ])("the cause %s with the error '%s' is named only once: %s", (cause, error, text) =>
    expect(withCause(cause, error)).toBe(text),
  );
  it.each([
    ["us-web-017", 10, "us-web-017"],
    ["us-web-017", 9, "us-w…-017"],
    ["abcdefghijklmnopqrstuvwxyz", 11, "abcde…vwxyz"],
  ])("%s shortened to %d characters is %s", (name, most, cut) => {
    expect(cutMiddle(name, most)).toBe(cut);
    expect(cut.length).toBeLessThanOrEqual(most);
  });
});
