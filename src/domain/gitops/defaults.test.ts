/** The protections that need no setting survive ordinary edits, and a mistyped opt-out names its fix. */
import { expect, test } from "vitest";
import { DEFAULT_LIMITS } from "./repository-files.ts";
import { DEFAULT_POLICY, findObject } from "./snapshot.ts";
import { validateRevision } from "./validate.ts";

function validate(kind: string, spec: string) {
  const bytes = Buffer.from(
    `apiVersion: myriarch.dev/v1alpha1\nkind: ${kind}\nmetadata: {name: default}\nspec: ${spec}\n`,
  );
  return validateRevision([{ path: "object.yaml", mode: "100644", size: bytes.length, bytes }], DEFAULT_LIMITS);
}
const wavesOf = (spec: string) => findObject(validate("RolloutPolicy", spec), "RolloutPolicy", "default")?.spec.waves;

test("a policy named default keeps the built-in canary unless it sets its waves", () => {
  expect(DEFAULT_POLICY.waves).toMatchObject([{ upTo: 1, bake: "15m" }]);
  expect(wavesOf('{dataFlow: {expected: [{service: audit, drop: "100%"}]}}')).toEqual(DEFAULT_POLICY.waves);
  expect(wavesOf("{waves: []}")).toEqual([]);
});

test.each([
  ["RolloutPolicy", "{dataFlow: off}", "false"],
  ["RolloutPolicy", "{dataFlow: }", "false"],
  ["RolloutPolicy", "{dataFlow: {retrunAfter: 1h}}", "returnAfter"],
  ["RolloutPolicy", "{countServices: false}", "Fleet"],
  ["Fleet", "{selector: {}, blueprint: b, dataFlow: false}", "RolloutPolicy"],
  ["Fleet", '{selector: {}, blueprint: b, countServices: "false"}', "false"],
])("a %s with %s is refused with a hint that names %s", (kind, spec, fix) => {
  expect(validate(kind, spec).issues.filter(({ severity }) => severity === "error")).toMatchObject([
    { hint: expect.stringContaining(fix) },
  ]);
});
