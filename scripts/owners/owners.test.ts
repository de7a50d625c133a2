import { describe, expect, test } from "vitest";
import { problemsOf } from "./owners.ts";
import { OWNER_RULES } from "./rules.ts";

describe.each(OWNER_RULES)("the rule on who may $what", (rule) => {
  const blamed = (text: string, ...owners: string[]) =>
    problemsOf({ ...rule, owners }, [{ file: "src/a/b.ts", text }]).map((it) => it.split(" ")[0]);

  test.each(rule.examples.refused)("leaves %j to its owners", (text) => {
    expect(blamed(text)).toEqual(["src/a/b.ts"]);
    expect(blamed(text, "src/a/")).toEqual([]);
    expect(blamed(text, "src/a/b.ts", "src/former.ts")).toEqual(["src/former.ts"]);
  });

  test.each(rule.examples.accepted)("accepts %j anywhere", (text) => expect(blamed(text)).toEqual([]));
});
