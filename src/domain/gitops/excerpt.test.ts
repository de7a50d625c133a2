import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { cpuMsOf } from "../../../test/support/cpu-time.ts";
import { excerptOf as excerptFrom, readableLines } from "./excerpt.ts";

const excerptOf = (text: string, line: number) => excerptFrom(readableLines(text), line);

const FILE = "one\ntwo\nthree\nfour\nfive\nsix\n";

describe("an excerpt", () => {
  it.each([
    [4, 2, ["two", "three", "four", "five", "six"]],
    [1, 1, ["one", "two", "three"]],
    [6, 4, ["four", "five", "six"]],
  ])("around line %i begins at line %i", (line, first, lines) => {
    expect(excerptOf(FILE, line)).toEqual({ first, lines });
  });
  it.each([0, 7, -1, 1e9])("is undefined for line %i, which the file does not have", (line) => {
    expect(excerptOf(FILE, line)).toBeUndefined();
  });
  it("handles CRLF line endings and truncates long lines", () => {
    expect(excerptOf(`a\r\n${"x".repeat(5_000)}`, 1)?.lines).toEqual(["a", `${"x".repeat(300)} …`]);
  });
});

const SECRET = "planted-s3cret";
describe("secrets around an issue are masked", () => {
  it.each([
    `password: ${SECRET}`,
    `  - api_key: "${SECRET}"`,
    `"client-secret" : '${SECRET}'`,
    `clientSecret: ${SECRET}`,
    `headers: {authorization: "Bearer ${SECRET}", x: 1}`,
    `headers: {x: 1, api-key: ${SECRET}}`,
    `headers: {x: 1, x-honeycomb-team: ${SECRET}}`,
    `headers:\n  x-honeycomb-team: ${SECRET}\n  x-other: >\n    ${SECRET}`,
    `headers:\n  - name: x-honeycomb-team\n    value: ${SECRET}`,
    `endpoint: https://ana:${SECRET}@example.com/`,
    `token: |\n  ${SECRET}\n  ${SECRET}`,
    `token:\n  - ${SECRET}`,
    `extensions:\n  bearertokenauth:\n    token: ${SECRET}\n    tokens:\n      - ${SECRET}`,
    `extensions:\n  bearertokenauth: ${SECRET}`,
    `parameters:\n  extensions:\n    token:\n      - ${SECRET}`,
    `cert: -----BEGIN A----- -----END A----- -----BEGIN B-----\n${SECRET}`,
    `cert: |\n  -----BEGIN PRIVATE KEY-----\n  ${SECRET}\n  -----END PRIVATE KEY-----`,
  ])("in the text %s", (text) => {
    for (const around of [text, `a: 1\nb: 2\n${text}`, `${text}\nc: 3`])
      for (let line = 1; line <= around.split("\n").length; line++)
        expect(JSON.stringify(excerptOf(around, line))).not.toContain(SECRET);
  });
  it.each([
    "password: ${env:TOKEN}",
    "headers: {authorization: ${env:TOKEN}}",
    "headers: {x-team: ${env:TEAM}}",
    "token_file: /etc/x",
    "prioritty: 5",
  ])("but the harmless line %s is not", (line) => {
    expect(excerptOf(line, 1)?.lines).toEqual([line]);
  });
  it("and the lines after a secret stay visible", () => {
    expect(excerptOf("a:\n  token: x\n  prioritty: 5", 3)?.lines).toEqual([
      "a:",
      "  token: [masked]",
      "  prioritty: 5",
    ]);
  });
  it("and the line after a long single-line PEM stays visible", () => {
    const pem = `ca: "-----BEGIN CERTIFICATE-----${"A".repeat(3_000)}-----END CERTIFICATE-----"`;
    expect(readableLines(`${pem}\ninsecure: true`)).toEqual(["ca: [masked]", "insecure: true"]);
  });
  it.each([
    "processors:\n  batch: {}\n  transform/redact_tokens:\n    error_mode: ignore",
    "spec:\n  config:\n    processors:\n      attributes/drop_headers:\n        include: all",
    "service:\n  pipelines:\n    logs/secrets:\n      exporters:\n        - debug",
  ])("but not the body of a component or pipeline whose ID sounds secret: %j", (text) => {
    expect(readableLines(text)).toEqual(text.split("\n"));
  });
  it("in linear time, whatever the file contains", () => {
    const parts = ["a", " ", "- ", "a: ", "{", ":", "token: "];
    for (const part of parts) {
      const cpuMs = cpuMsOf(() => {
        excerptOf(`${part.repeat(4 * 1024 ** 2)}\n`, 1);
        excerptOf(`${part.repeat(500)}\n`.repeat(2_000), 2_000);
      });
      expect(cpuMs, JSON.stringify(part)).toBeLessThan(10_000);
    }
  });
  it("for any file and line the excerpt has at most five lines, and the line is among them", () => {
    fc.assert(
      fc.property(fc.string({ unit: "binary" }), fc.nat(20), (text, line) => {
        const found = excerptOf(text, line);
        if (found === undefined) return;
        expect(found.lines.length).toBeLessThanOrEqual(5);
        expect(line - found.first).toBeGreaterThanOrEqual(0);
        expect(line - found.first).toBeLessThan(found.lines.length);
      }),
    );
  });
});
