import { applyPatch } from "diff";
import { describe, expect, test } from "vitest";
import { createChangeGrouper, MAX_GROUPS, type ConfigPair, type GroupedChanges } from "./group-changes.ts";

type Host = { name: string; before: string | null; after: string };
const uidOf = (name: string): string => `uid${Buffer.from(name).toString("hex")}`;
const pairOf = ({ name, before, after }: Host): ConfigPair => ({
  from: before,
  to: after,
  hosts: 1,
  examples: [{ host: uidOf(name), hostName: name }],
});
function group(hosts: readonly Host[]): GroupedChanges {
  const grouper = createChangeGrouper((text) => text);
  for (const host of hosts) grouper.add(pairOf(host), { before: host.before ?? "", after: host.after });
  return grouper.summarize(hosts.map(pairOf));
}
const namesOf = ({ groups }: GroupedChanges): string[][] =>
  groups.map(({ examples }) => examples.map(({ hostName }) => hostName));
const batch = (...lines: string[]): string => `processors:\n  batch:\n${lines.map((it) => `    ${it}\n`).join("")}`;
const each = (names: string[], texts: (name: string) => [string | null, string]): Host[] =>
  names.map((name) => ({ name, before: texts(name)[0], after: texts(name)[1] }));

describe("hosts with the same change", () => {
  test.each<[string, (name: string) => [string | null, string], boolean]>([
    ["with their name beside the change", (it) => [batch(`a: ${it}`, "b: 1"), batch(`a: ${it}`, "b: 2")], false],
    [
      "with the change at another line",
      (it) => {
        const extra = it === "edge-1" ? ["a: 0"] : [];
        return [batch(...extra, "b: 1"), batch(...extra, "b: 2")];
      },
      false,
    ],
    ["with their name in the change", (it) => [batch("a: 1"), batch("a: 1", `b: /log/${it}.txt`)], true],
    ["with their UID in the change", (it) => [batch("a: 1"), batch("a: 1", `b: ${uidOf(it)}`)], true],
    ["when only some names need quotes", (it) => [batch("a: 1"), batch(`a: ${/^\d/.test(it) ? `"${it}"` : it}`)], true],
    ["when a name is a word of the change", (it) => [batch(`a: ${it}`), batch(`a: ${it}`, "b: debug")], false],
    ["with a secret of their own", (it) => [batch("a: 1"), batch("a: 1", `password: x${uidOf(it)}`)], true],
    ["with a first configuration", (it) => [null, batch(`a: ${it}`)], true],
  ])("form one group %s", (_, texts, varies) => {
    const names = ["debug", "edge-1", "10.0.0.1"];
    for (const order of [names, names.toReversed()])
      expect(group(each(order, texts))).toMatchObject({ groups: [{ hosts: 3, varies }], other: 0, pending: 0 });
  });
});

test.each<[string, [string | null, string], [string | null, string]]>([
  ["another new value", [batch("a: 1"), batch("a: 2")], [batch("a: 1"), batch("a: 3")]],
  ["another old value", [batch("a: 1"), batch("a: 3")], [batch("a: 2"), batch("a: 3")]],
  ["another parent", ["x:\n  a: 1\n", "x:\n  a: 2\n"], ["y:\n  a: 1\n", "y:\n  a: 2\n"]],
  [
    "another place in a list",
    [batch("- redaction", "- batch"), batch("- filter", "- redaction", "- batch")],
    [batch("- redaction", "- batch"), batch("- redaction", "- filter", "- batch")],
  ],
  ["a name inside a longer word", [batch("a: 1"), batch("a: xone")], [batch("a: 1"), batch("a: xtwo")]],
  ["the end of a very long line", ["a: 1\n", `a: ${"x ".repeat(1_500)}1\n`], ["a: 1\n", `a: ${"x ".repeat(1_500)}2\n`]],
])("changes that differ by %s are in separate groups", (_, one, two) => {
  expect(namesOf(group(each(["one", "two"], (name) => (name === "one" ? one : two))))).toEqual([["one"], ["two"]]);
});

test("changes that differ only in masked text are marked as varying", () => {
  const hosts = each(["one", "two"], (name) => [
    batch("credentials:", "  a: 1", "  b: 1"),
    batch("credentials:", ...(name === "one" ? ["  a: 2", "  b: 1"] : ["  a: 3", "  b: 1"])),
  ]);
  expect(group(hosts).groups).toMatchObject([{ hosts: 2, varies: true }]);
});

describe("the diff", () => {
  const numbered = (count: number, word: string): string =>
    Array.from({ length: count }, (_, at) => `${word}${at}: 1\n`).join("");
  const only = (before: string | null, after: string) => group([{ name: "h", before, after }]).groups[0];

  test.each<[string, string | null, string, number, number]>([
    ["several hunks", numbered(40, "a"), numbered(40, "a").replace("a3: 1\n", "").replace("a30", "b: 2\nb30"), 2, 2],
    ["a first configuration", null, numbered(5, "a"), 5, 0],
    ["a rewrite", numbered(300, "a"), numbered(400, "b"), 400, 300],
  ])("of %s turns the old text into the new one", (_, before, after, added, removed) => {
    const shown = only(before, after);
    expect(shown).toMatchObject({ added, removed, truncated: false, firstConfiguration: before === null });
    expect(applyPatch(before ?? "", shown?.diff ?? "")).toBe(after);
  });

  test.each<[string, (secret: string) => string]>([
    ["a secret key", (it) => batch(`password: ${it}`)],
    [
      "a header far below its key",
      (it) => batch("headers:", ...["a", "b", "c", "d"].map((k) => `  ${k}: x`), `  e: ${it}`),
    ],
    ["a named value", (it) => batch("actions:", "  - action: upsert", "    key: api_key", `    value: ${it}`)],
    ["a variable's default", (it) => batch(`token: "\${env:T:-${it}}"`)],
    ["a URL", (it) => batch(`endpoint: "https://u:${it}@example.com"`)],
  ])("shows that %s changed, without its values", (_, text) => {
    const shown = only(text("planted-old"), text("planted-new"));
    expect(shown).toMatchObject({ added: 1, removed: 1 });
    expect(shown?.diff).not.toContain("planted");
    expect(shown?.diff).toMatch(/^-.*\[masked\].*\n\+.*\[masked\]/m);
  });

  test("masks a named value only in its own list item", () => {
    const text = (value: string): string => batch("- key: api_key", "  value: x", "- key: site", `  value: ${value}`);
    expect(only(text("fra"), text("ams"))?.diff).toContain("+      value: ams");
  });

  test("is marked as truncated when too long, and still counts every line", () => {
    const shown = only(null, numbered(8_000, "setting"));
    expect(shown).toMatchObject({ added: 8_000, truncated: true });
    expect(shown?.diff.length).toBeLessThanOrEqual(64 * 1024);
    expect(only("a: 1\n", `a: ${"x ".repeat(1_500)}\n`)?.truncated).toBe(true);
  });
});

test("the largest groups come first, and every host is counted once", () => {
  const values = [...Array.from({ length: 130 }, (_, at) => at), 50, 50];
  const hosts = values.map((value, at): Host => {
    const name = `h${at}`;
    return { name, before: batch(`a: ${name}`), after: batch(`a: ${name}`, `b: ${value}`) };
  });
  const grouped = group(hosts);
  expect(grouped.groups).toHaveLength(MAX_GROUPS);
  expect(namesOf(grouped)[0]).toEqual(["h50", "h130", "h131"]);
  expect(grouped.other).toBe(hosts.length - (MAX_GROUPS + 2));
});

test("hosts that were not compared are in no group, and the diff's host is named first", () => {
  const hosts = each(["a1", "a2", "a3", "a4"], (it) => [batch(`a: ${it}`), batch(`a: ${it}`, "b: 1")]);
  const pairs = hosts.map(pairOf);
  const grouper = createChangeGrouper((text) => text);
  for (const host of hosts.slice(0, 2).toReversed())
    grouper.add(pairOf(host), { before: host.before ?? "", after: host.after });
  for (const pair of pairs.slice(2, 3)) grouper.add(pair, null);
  const grouped = grouper.summarize(pairs);
  expect(grouped).toMatchObject({ groups: [{ hosts: 2 }], unavailable: 1, pending: 1 });
  expect(namesOf(grouped)).toEqual([["a2", "a1"]]);
  expect(grouped.groups[0]?.diff).toContain("a: a2");
  expect([grouper.isStale(pairs), grouper.isStale(pairs.slice(1))]).toEqual([false, true]);
});
