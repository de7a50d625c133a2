import fc from "fast-check";
import { expect, it } from "vitest";
import { jsonb } from "./jsonb.ts";

it.each([
  ["a\0b", "a\uFFFDb"],
  ["half \ud83d", "half \uFFFD"],
  ["\ude00 half", "\uFFFD half"],
  ["whole \u{1F600}", "whole \u{1F600}"],
  [String.raw`a path C:\ud800 and \u0000`, String.raw`a path C:\ud800 and \u0000`],
  ["\\\0", "\\\uFFFD"],
  ["line\nbreak\t\u0001", "line\nbreak\t\u0001"],
])("replaces only the characters that jsonb rejects in %j", (text, stored) => {
  expect(JSON.parse(jsonb({ [text]: [text] }))).toEqual({ [stored]: [stored] });
});

it("replaces NUL and unpaired surrogates in any string, and keeps all other characters", () => {
  const part = fc.constantFrom("\0", "\\", "u0000", "ud800", "\ud83d", "\ude00", "\u{1F600}", '"', "x");
  fc.assert(
    fc.property(fc.array(part), (parts) => {
      const text = parts.join("");
      expect(JSON.parse(jsonb(text))).toBe(text.replaceAll("\0", "\uFFFD").toWellFormed());
    }),
  );
});
