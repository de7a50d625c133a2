import { describe, expect, test } from "vitest";
import { droppedPins, pinsAfter, newestPins, NO_PINS, type DeclaredPins } from "./pins.ts";

const at4 = { generation: 4, held: ["a", "b"] };
const said = (generation: number, artifacts: string, more: Partial<DeclaredPins> = {}): DeclaredPins => ({
  generation,
  artifacts: new Set(artifacts),
  ...more,
});

describe("droppedPins", () => {
  test.each<[string, DeclaredPins, string[]]>([
    ["keeps all pinned artifacts", said(5, "abc"), []],
    ["drops one", said(5, "bc"), ["a"]],
    ["drops both", said(5, "c"), ["a", "b"]],
    ["drops one on purpose", said(5, "bc", { released: ["a"] }), []],
    ["releases one artifact and drops another", said(5, "bc", { released: ["b"] }), ["a"]],
    ["unpins and drops an artifact in one step", said(5, "bc", { held: ["b"] }), ["a"]],
  ])("lists the unreleased pins that are lost when a configuration %s", (_, next, dropped) =>
    expect(droppedPins(at4, next)).toEqual(dropped),
  );
});

describe("the resulting pins", () => {
  test.each<[string, DeclaredPins, string[]]>([
    ["are unchanged if the configuration lists no pins", said(5, "abc"), ["a", "b"]],
    ["include a newly pinned artifact", said(5, "abc", { held: ["a", "b", "c"] }), ["a", "b", "c"]],
    ["can shrink at a higher generation", said(5, "abc", { held: ["b"] }), ["b"]],
    ["can only grow at the same generation", said(4, "abc", { held: ["c"] }), ["a", "b", "c"]],
    ["exclude an artifact that is released and dropped", said(5, "bc", { released: ["a"] }), ["b"]],
  ])("%s", (_, next, held) => expect(pinsAfter(at4, next)).toEqual({ generation: next.generation, held }));
});

test("pins are merged from the disks with the newest generation", () => {
  expect(newestPins([])).toEqual(NO_PINS);
  expect(newestPins([{ generation: 2, held: ["z"] }, at4, { generation: 4, held: ["c", "a"] }])).toEqual({
    generation: 4,
    held: ["a", "b", "c"],
  });
});
