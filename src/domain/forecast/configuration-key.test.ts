import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { SPECS, type Fleet, type GitObject } from "../gitops/kinds.ts";
import { configurationKey } from "./configuration-key.ts";

type Edit = { base?: object; child?: object; fleet?: object; metadata?: object };
const FRAGMENT = { name: "a", config: { processors: { batch: {} } } };

function keyOf({ base, child, fleet, metadata }: Edit): string {
  const object = (kind: "Blueprint" | "Fleet", name: string, spec: object) =>
    ({ kind, name, metadata: { name, ...metadata }, spec: SPECS[kind].parse(spec) }) as GitObject;
  const own = object("Fleet", "shop", { selector: {}, blueprint: "child", ...fleet }) as Fleet;
  const objects = [
    object("Blueprint", "base", {
      parameters: { a: { type: "integer", default: 1 } },
      config: { a: 1, b: 2 },
      ...base,
    }),
    object("Blueprint", "child", { extends: "base", fragments: [FRAGMENT], ...child }),
    own,
  ];
  return configurationKey(objects, own, (bytes) => hash("sha256", bytes, "buffer"));
}

test("the key is the same as in earlier releases, because repositories store it", () => {
  expect(keyOf({})).toMatchInlineSnapshot(`"a26d8df19974"`);
});

test.each<[Edit, boolean]>([
  [{ base: { config: { b: 2, a: 1 } } }, true],
  [{ base: { parameters: { a: { type: "integer", default: 1, description: "A" } } } }, true],
  [{ child: { fragments: [{ ...FRAGMENT, name: "b" }] } }, true],
  [{ fleet: { rolloutPolicy: "other", version: { target: "0.161.0" }, priority: 1 } }, true],
  [{ metadata: { description: "The shop" } }, true],
  [{ base: { config: { a: 1 } } }, false],
  [{ base: { parameters: { a: { type: "integer", default: 2 } } } }, false],
  [{ child: { fragments: [{ ...FRAGMENT, when: "true" }] } }, false],
  [{ fleet: { parameters: { a: 2 } } }, false],
  [{ metadata: { labels: { team: "a" } } }, false],
])("the edit %j keeps the key: %s", (edit, isSame) => {
  expect(keyOf(edit) === keyOf({})).toBe(isSame);
});
