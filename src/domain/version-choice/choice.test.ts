import { describe, expect, test } from "vitest";
import { SPECS, type Fleet } from "../gitops/kinds.ts";
import { desiredVersion } from "../fleet/desired-version.ts";
import { refuseChoice, whyNotAllowed, type Choice } from "./choice.ts";
import { dropText, markDrops, planDrops } from "./plan-drops.ts";

const fleet = (name: string, version?: object): Fleet => ({
  kind: "Fleet",
  name,
  metadata: { name },
  source: { file: `fleets/${name}.yaml`, line: 3 },
  spec: SPECS.Fleet.parse({ selector: {}, blueprint: "base", ...(version !== undefined && { version }) }),
});
const RANGE = { choice: { range: ">=0.160.0 <0.163.0", default: "0.161.0" } };
const LIST = { choice: { list: ["0.161.0", "0.162.0-rc.1"], default: "0.161.0" } };
const choice = (change: Partial<Choice> = {}): Choice => ({
  id: "7",
  fleet: "edge",
  distribution: "otelcol-contrib",
  version: "0.162.0",
  by: "kim",
  reason: "CVE fix",
  at: "2026-11-27T10:00:00.000Z",
  defaultThen: "0.161.0",
  ...change,
});
const choices = (...all: Choice[]) => new Map(all.map((it) => [it.fleet, it]));

describe("a fleet's desired version is", () => {
  test.each([
    ["the default without a choice", RANGE, undefined, "0.161.0"],
    ["the chosen version, if it is inside the range", RANGE, choice(), "0.162.0"],
    ["the chosen version, if it is in the list", LIST, choice({ version: "0.162.0-rc.1" }), "0.162.0-rc.1"],
    ["the default when the choice lies outside of the range", RANGE, choice({ version: "0.163.0" }), "0.161.0"],
    ["the default when the choice is no longer in the list", LIST, choice(), "0.161.0"],
    ["the target, whatever was chosen", { target: "0.160.0" }, choice(), "0.160.0"],
    ["the default for another distribution", RANGE, choice({ distribution: "otelcol" }), "0.161.0"],
    ["the default when the choice is another fleet's", RANGE, choice({ fleet: "core" }), "0.161.0"],
  ])("%s", (_, version, chosen, expected) => {
    expect(desiredVersion(fleet("edge", version), chosen)?.version).toBe(expected);
  });
  test("undefined when Git manages the configuration only", () => {
    expect(desiredVersion(fleet("edge"), choice())).toBeUndefined();
  });
});

describe("whether a version may be chosen", () => {
  const code = (it: Fleet, version: string) => refuseChoice(it, version)?.code;
  test("a version in the range or list is accepted", () => {
    expect(code(fleet("edge", RANGE), "0.162.3")).toBeUndefined();
    expect(code(fleet("edge", LIST), "0.162.0-rc.1")).toBeUndefined();
  });
  test("another version is refused with a message that says what is allowed", () => {
    const refused = refuseChoice(fleet("edge", RANGE), "0.163.0");
    expect(refused).toMatchObject({ code: "version_not_allowed", status: 422 });
    expect(refused?.message).toMatch(/0\.163\.0.*edge.*>=0\.160\.0 <0\.163\.0/);
    expect(refuseChoice(fleet("edge", LIST), "0.162.0")?.message).toContain("0.161.0, 0.162.0-rc.1");
    expect(code(fleet("edge", RANGE), "0.162.0-rc.1")).toBe("version_not_allowed");
  });
  test("any version is refused if Git allows no choice, with a message that names the file and line", () => {
    expect(refuseChoice(fleet("edge", { target: "0.162.0" }), "0.162.0")).toMatchObject({ code: "no_version_choice" });
    expect(refuseChoice(fleet("edge", { target: "0.162.0" }), "0.162.0")?.message).toContain("fleets/edge.yaml:3");
    expect(code(fleet("edge"), "0.162.0")).toBe("no_version_choice");
  });
});

describe("version choices after a new revision", () => {
  const dropsOf = (...objects: Fleet[]) => planDrops(choices(choice()), { objects });
  test("a choice that is still allowed is kept, even if the default changes", () => {
    expect(dropsOf(fleet("edge", RANGE))).toEqual([]);
    expect(dropsOf(fleet("edge", { choice: { range: ">=0.162.0", default: "0.164.0" } }))).toEqual([]);
  });
  test.each([
    ["a range that excludes it", [fleet("edge", { choice: { range: "<0.162.0", default: "0.161.0" } })], "only <"],
    ["a list without it", [fleet("edge", LIST)], "only one of 0.161.0"],
    ["a target", [fleet("edge", { target: "0.162.0" })], "sets the version of edge to 0.162.0"],
    ["another distribution", [fleet("edge", { distribution: "otelcol", ...RANGE })], "to otelcol"],
    ["no version at all", [fleet("edge")], "no longer sets a version"],
    ["another name", [fleet("edge-eu", RANGE)], "no longer in Git"],
  ])("the choice is dropped if the fleet gets %s [G48]", (_, objects, because) => {
    const [drop, ...more] = dropsOf(...objects);
    expect(more).toEqual([]);
    expect(drop?.because).toContain(because);
    expect(whyNotAllowed(choice(), objects[0])).not.toBeNull();
    expect(drop && dropText(drop)).toMatch(/0\.162\.0.*kim/);
  });

  test("a dropped choice belongs to its fleet, or after a rename to the new fleet, never to an existing one", () => {
    const before = { objects: [fleet("edge", RANGE), fleet("rest", RANGE)] };
    const gone = planDrops(choices(choice()), { objects: [fleet("edge-eu", RANGE), fleet("rest", RANGE)] });
    const moves = ["edge-eu", "edge-eu", "rest"].map((to) => ({ from: "edge", to }));
    expect(markDrops(gone, before, moves).map((mark) => mark.fleet)).toEqual(["edge-eu"]);
    expect(markDrops(gone, before, [{ from: "core", to: "edge-eu" }])).toEqual([]);
    const narrowed = planDrops(choices(choice()), { objects: [fleet("edge", LIST)] });
    expect(markDrops(narrowed, before, []).map((mark) => mark.fleet)).toEqual(["edge"]);
  });
});
