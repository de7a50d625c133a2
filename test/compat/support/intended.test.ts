import { expect, test } from "vitest";
import { answerBreaks, type Answer } from "./answers.ts";
import { AS_LISTED, differences, unchecked, unexplained, type IntendedBreak } from "./intended.ts";

const RETRY: IntendedBreak = { changelog: "Add `--again`", breaks: { commands: ["myrctl retry --force"] } };

test("a break passes only if it is listed for its check, and a listed one only while it occurs", () => {
  const found = ["myrctl retry --force"];
  expect(differences([RETRY], "commands", found)).toEqual(AS_LISTED);
  expect(differences([RETRY], "openapi", found)).toEqual({ unlisted: found, noLongerOccurring: [] });
  expect(differences([RETRY], "commands", [])).toEqual({ unlisted: [], noLongerOccurring: found });
});

test("an entry that no check can confirm is found", () => {
  expect(unchecked([RETRY], ["commands"])).toEqual([]);
  for (const breaks of [{}, { commands: [] }, { "myrctl typo": ["exit code: was 0, is 1"] }])
    expect(unchecked([{ ...RETRY, breaks }], ["commands"])).toEqual([RETRY.changelog]);
});

test("only the Unreleased section explains a break", () => {
  expect(unexplained([RETRY], "## Unreleased\n### Actions\n1. Add `--again`.\n## 0.1.0\n")).toEqual([]);
  expect(unexplained([RETRY], "## Unreleased\n\n## 0.1.0\n1. Add `--again`.\n")).toEqual([RETRY.changelog]);
  expect(unexplained([{ ...RETRY, changelog: "" }], "## Unreleased\n")).toEqual([""]);
});

test("a listed rendering does not cover its next change", () => {
  const recorded: Answer = { command: "myrctl render", exitCode: 0, output: "a" };
  const breaksOf = (now: Partial<Answer>): string[] => answerBreaks(recorded, { ...recorded, ...now });
  expect(breaksOf({})).toEqual([]);
  expect(breaksOf({ exitCode: 1 })).toEqual(["exit code: was 0, is 1"]);
  expect(new Set([...breaksOf({ output: "b" }), ...breaksOf({ output: "c" })]).size).toBe(2);
});
