import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { escapeMarkdown } from "../../domain/escape-markdown.ts";
import { emailText, slackBody, webhookBody } from "../../domain/notify/messages.ts";
import { safeJson } from "../../domain/text/unshown.ts";
import { safeYaml } from "./safe-yaml.ts";

const CHARS = [
  "\u001b",
  "\u007f",
  "\u0085",
  "\u009b",
  "\u202e",
  "\u2028",
  "\ufeff",
  "\r",
  "\u061c",
  "\u2067",
  "\u{e0041}",
];

test.each(CHARS.map((char) => [safeJson(char), char]))(
  "the character %s is never printed raw, and survives a round trip through YAML and JSON",
  (_, char) => {
    const text = `a\\${char}2J "b"`;
    const value = { [text]: [char, `${text} `.repeat(30), `one\n\t${text}\n`.repeat(9)] };
    expect(parse(safeYaml(value))).toEqual(value);
    expect(JSON.parse(safeJson(value, 2))).toEqual(value);
    const data = { fleet: "edge", n: 1, wave: text, by: text, reason: text, until: null, people: 1 };
    const messages = ["approval_needed", "freeze_started"].flatMap((kind) => {
      const it = { uid: "u", kind, at: "2026-01-01T00:00:00Z", data };
      const slack = JSON.parse(slackBody(it, "")) as { text: string };
      return [webhookBody(it, ""), slack.text, ...Object.values(emailText(it, ""))];
    });
    expect([safeYaml(value), safeJson(value), escapeMarkdown(text), ...messages].join("")).not.toContain(char);
  },
);

test("YAML has no surrogate pairs, which Go's parser refuses", () => {
  expect(safeYaml("\u{e0041}")).toBe(String.raw`"\U000e0041"`);
});

test("a webhook's title marks invisible characters, and its data keeps them", () => {
  const data = { fleet: "edge", n: 3, because: "a\u202eb" };
  const body = webhookBody({ uid: "u", kind: "change_held", at: "2026-01-01T00:00:00Z", data }, "");
  expect(JSON.parse(body)).toMatchObject({ title: expect.stringContaining("a\uFFFDb"), data });
});

test("YAML without control or invisible characters is unchanged", () => {
  const value = { name: "münchen 東京", lines: "a\nb\n", none: null };
  expect(`${safeYaml(value)}\n`).toBe(stringify(value));
});
