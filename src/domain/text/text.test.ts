import { createHash } from "node:crypto";
import { describe, expect, it } from "vitest";
import { tokenValues } from "../config/rotation.ts";
import { durationMs } from "../config/units.ts";
import { readYaml } from "../gitops/parse/yaml-source.ts";
import { duration } from "../gitops/kinds/fields.ts";
import { agentQuery } from "../api-schemas/agent.ts";
import { decodePem, decodeText, isIntact } from "./decode.ts";
import { decodeKey, decodeSecret, headerProblem, tokenProblem } from "./secret-text.ts";
import { misplacedSpace } from "./yaml-spaces.ts";

const utf32 = (text: string) => Buffer.from(Uint32Array.from(text, (it) => it.codePointAt(0) ?? 0).buffer);
const ENCODINGS: Record<string, (text: string) => Buffer> = {
  "UTF-8": (text) => Buffer.from(text),
  "UTF-16LE": (text) => Buffer.from(text, "utf16le"),
  "UTF-16BE": (text) => Buffer.from(text, "utf16le").swap16(),
  "UTF-32LE": utf32,
  "UTF-32BE": (text) => utf32(text).swap32(),
};

describe.each(Object.entries(ENCODINGS))("a file in %s", (name, encode) => {
  const forms = (text: string) =>
    ["", "\uFEFF"].flatMap((mark) => ["\n", "\r\n", "\r"].map((end) => encode(mark + text.replaceAll("\n", end))));

  it("gives the same text, token and PEM with or without a byte order mark, and with any line end", () => {
    for (const bytes of forms("a: é😀\nb: 2\n"))
      expect([decodeText(bytes), isIntact(bytes)]).toEqual(["a: é😀\nb: 2\n", true]);
    for (const bytes of forms(" token-1\u00a0\n\n")) expect(decodeSecret(bytes)).toBe("token-1");
    for (const bytes of forms("old\naccept: new\n"))
      expect(tokenValues(decodeSecret(bytes), "f")).toEqual(["old", "new"]);
    for (const bytes of forms("  -----BEGIN\u00a0X-----\n  QQ==\n"))
      expect(decodePem(bytes)).toBe("-----BEGIN X-----\nQQ==\n");
  });

  it("is accepted in Git only if it is UTF-8", () => {
    for (const bytes of forms("# note\na: |\n  b\n")) {
      const { documents, problems } = readYaml(bytes);
      expect([documents[0]?.data, problems.length]).toEqual(name === "UTF-8" ? [{ a: "b\n" }, 0] : [undefined, 1]);
    }
  });

  it("is read as UTF-8 if it is the server's key", () => {
    for (const bytes of forms("first\nsecond\n")) expect(decodeKey(bytes)).toBe(bytes.toString("utf8").trim());
  });
});

it("reads random bytes and inner line ends of a secret as 0.1.0 did", () => {
  const starts = ["", "fffe", "feff", "fffe0000", "41004200", "efbbbf"];
  const random = starts.map((start) => Buffer.from(start + createHash("sha256").update(start).digest("hex"), "hex"));
  for (const bytes of [...random, Buffer.from("a\r\nb\r\n"), Buffer.from("caf\xe9", "latin1"), Buffer.from("ключ")])
    expect([decodeSecret(bytes), decodeKey(bytes)]).toEqual(Array(2).fill(bytes.toString("utf8").trim()));
});

it.each([
  ["planted", true, true],
  ["planted words", true, false],
  ["planted\u00a0words", true, false],
  ["planted\n# note", false, false],
  ["planted\rplanted", false, false],
  ["planted\u200b", false, false],
  ["planted\0", false, false],
])("checks the value %j (valid in a header: %s, valid as a token: %s)", (value, fits, isToken) => {
  const problems = [headerProblem(value), tokenProblem(value)];
  expect(problems.map((problem) => problem === undefined)).toEqual([fits, isToken]);
  expect(problems.join()).not.toContain("planted");
});

it.each([
  ["a:\n~~b: 1\n", 3, 3],
  ["a:~1\n", 2, 2],
  ["a:\n  -~b\n", 6, 6],
  ["a: |\n  ~b\nc:~d\n", 12, 12],
  ["a: b~\n", undefined, 4],
  ["a: 10~km # c:~d\n", undefined, undefined],
  ['a: "b\n  ~c"\n', undefined, undefined],
  ["a: > # c\n  ~b\n  c:~d\n", undefined, undefined],
])("finds the misplaced no-break space (~) in %j", (text, asSyntax, inValues) => {
  const yaml = text.replaceAll("~", "\u00a0");
  expect([misplacedSpace(yaml), misplacedSpace(yaml, true)]).toEqual([asSyntax, inValues]);
  expect(readYaml(Buffer.from(yaml)).problems).toHaveLength(asSyntax === undefined ? 0 : 1);
});

it.each(["1d", "1.5d", "1d12h", "90s", "0", "1w", "1 d", "-1d"])(
  "Git and the server's configuration agree on whether %s is a duration",
  (text) => expect(duration.safeParse(text).success).toBe(durationMs.safeParse(text).success),
);

it("strips a leading v from the version in an agent query", () =>
  expect(agentQuery.parse({ version: "v0.161.0" }).version).toBe("0.161.0"));
