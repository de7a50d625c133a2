import { describe, expect, it } from "vitest";
import { explaining, linesOf, redactableSince, withinLimit } from "./log-lines.ts";
import { createRedactor, secretsOfConfig, secretsOfEnvironment } from "./redact-lines.ts";
import { decideReferences, isWorthRetrying, type ReferenceFacts } from "./reference-check.ts";
import { referencesOf } from "./references.ts";
import { LIMITS, type LogLine } from "./wire.ts";

describe("the references of a configuration", () => {
  it.each([
    ["Bearer ${env:A} ${B} ${env:A}", ["env:A", "env:B"]],
    ["${file:/etc/a b}", ["file:/etc/a b"]],
    ["${env:A:-x} ${env:B:-} ${C:-x} ${env:D:-${env:E}}", []],
    ["$${env:A} $$${env:B} $C ${1}", ["env:B"]],
    ["${file:${env:DIR}/key}", ["env:DIR"]],
    ["${https://example.com/a} ${yaml:a: b}", []],
  ])("are extracted from %s", (value, expected) => {
    expect(referencesOf({ "${env:KEY}": [{ value }, 1, null] })).toEqual(expected);
  });
});

describe("the reference check", () => {
  const report = { variables: ["A"], afterReload: ["B"], readableFiles: ["/a"], missingFiles: ["/b"] };
  const full = (blocks: "nothing" | "changes" | "rollbacks") => ({ ...report, fullDisk: { folder: "/a", blocks } });
  const [answered, silent] = [
    { ageMs: 1, isAnswered: true },
    { ageMs: 800, isAnswered: false },
  ];
  it.each<[string, Partial<ReferenceFacts>, string]>([
    ["env:A", {}, "send"],
    ["env:C", {}, "ask"],
    ["file:/a", {}, "ask"],
    ["file:/a", { request: answered }, "send"],
    ["file:/b", { request: answered }, "refuse"],
    ["env:B", { request: answered }, "refuse"],
    ["env:B", { request: answered, restarts: true }, "send"],
    ["env:C", { request: answered, report: { ...report, variables: null } }, "send"],
    ["env:C", { request: silent }, "wait"],
    ["env:C", { request: silent, isNewContainer: true }, "refuse"],
    ["env:C", { request: silent, isNewContainer: true, report: null }, "send"],
    ["env:A", { report: full("nothing") }, "ask"],
    ["env:A", { report: full("nothing"), request: answered }, "send"],
    ["env:A", { report: full("changes"), request: answered }, "refuse"],
    ["env:A", { report: full("rollbacks"), request: { ageMs: 10_000, isAnswered: false } }, "refuse"],
    ["env:C", { isStepBack: true }, "send"],
    ["env:C", { isStepBack: true, report: full("nothing"), request: answered }, "send"],
    ["env:C", { isStepBack: true, report: full("changes"), request: answered }, "refuse"],
    ["env:C", { purpose: "rollback" }, "send"],
    ["env:C", { purpose: "rollback", report: full("rollbacks") }, "ask"],
    ["env:C", { purpose: "rollback", report: full("changes"), request: answered }, "send"],
    ["env:C", { purpose: "rollback", report: full("rollbacks"), request: answered }, "refuse"],
    ["env:C", { purpose: "revert", report: full("rollbacks"), request: answered }, "send"],
  ])("for %s with the facts %j, decides to %s", (reference, facts, expected) => {
    const usual = {
      added: [reference],
      restarts: false,
      isNewContainer: false,
      isStepBack: false,
      purpose: "change" as const,
      report,
      request: null,
    };
    expect(decideReferences({ ...usual, ...facts }).do).toBe(expected);
  });

  it.each([
    ["env:A", true],
    ["env:B", false],
    ["env:C", false],
    ["file:/a", true],
    ["file:/b", false],
    ["file:/unreported", true],
  ])("a refusal for %s is retried: %s", (reference, expected) => {
    expect(isWorthRetrying(["env:A", reference], report)).toBe(expected);
  });
});

describe("the redaction of a log line", () => {
  const redact = createRedactor([
    ...secretsOfEnvironment({ A: 'two "words"', LONGER: 'two "words" more', DB_PASSWORD: "env", USER: "otelcol" }),
    ...secretsOfConfig({ exporters: { otlp: { headers: { tenant: "Bearer literally" }, endpoint: "example.com" } } }),
  ]);
  it.each([
    ['two "words" more, two "words"', "${env:LONGER}, ${env:A}"],
    ['{"error":"two \\"words\\""} /two%20%22words%22', '{"error":"${env:A}"} /${env:A}'],
    ['got env, two "words"', "got ${env:DB_PASSWORD}, ${env:A}"],
    ["got literally", "got [masked]"],
    ['{"password": "a b", "n": 1}', '{"password": [masked], "n": 1}'],
    ['"{\\"api_key\\":\\"a b\\"}"', '"{\\"api_key\\":[masked]}"'],
    ["secret=abc next", "secret=[masked] next"],
    ["dial root:hunter2@tcp(db)", "dial [masked]@tcp(db)"],
    ["https://me:pw@host/", "https://[masked]@host/"],
    ["sent Bearer abcdefgh", "sent Bearer [masked]"],
    ["got 9f8e7d6c5b4a39281706f5e4d3c2b1a0", "got [masked]"],
    ["a\u001B[2Jb\0c", "a [2Jb c"],
  ])("removes secrets and control characters from %j", (line, expected) => expect(redact(line)).toBe(expected));

  it("keeps what explains an error", () => {
    const line =
      'error internal/queue_sender.go:50 Exporting failed. {"otelcol.component.id": "otlp_http", "error": "request to https://example.com:4318/v1/logs responded with HTTP Status Code 401"}';
    expect(redact(line)).toBe(line);
  });

  it("leaves no part of a value at the end of a long line", () => {
    for (let pad = 980; pad < 1_005; pad++) {
      const shown = redact(`${"x ".repeat(pad)}two "words" 9f8e7d6c5b4a39281706f5e4d3c2b1a0`);
      expect(shown).not.toMatch(/two|9f/);
      expect(shown.length).toBeLessThanOrEqual(LIMITS.lineChars);
    }
  });
});

describe("log lines", () => {
  const line = (text: string, atMs = 10): LogLine => ({ source: "collector", atMs, text });

  it("are attributed to the collector when the supervisor passes them through", () => {
    const records = [
      { level: "info", ts: 1, logger: "supervisor.collector", msg: "2026-01-01T00:00:00.000Z\terror\tno" },
      { level: "warn", ts: 2, msg: "exited", code: 1, stacktrace: "long" },
    ].map((it) => ({ text: JSON.stringify(it) }));
    expect(linesOf([...records, { text: "" }, { text: "more" }], "supervisor")).toEqual([
      line("error\tno", 1_000),
      { source: "supervisor", atMs: 2_000, text: 'warn exited {"code":1}' },
      { source: "supervisor", atMs: 2_000, text: "more" },
    ]);
  });

  it("of a failure keep its cause among repeats and later noise", () => {
    const many = (text: (n: number) => string) => Array.from({ length: 99 }, (_, n) => line(text(n)));
    const all = [
      line("error before", 1),
      line("error 401"),
      ...many((n) => `error 503 {"items": ${n}}`),
      ...many((n) => `info ${n}`),
    ];
    const kept = explaining(all, 5).map(({ text }) => text);
    expect(kept.slice(0, 3)).toEqual(["error 401", 'error 503 {"items": 98}', "info 81"]);
    expect(kept).toHaveLength(LIMITS.keptLines);
  });

  it("are limited in total size, and the newest are kept", () => {
    const all = Array.from({ length: 500 }, (_, n) => line("x".repeat(2_000), n));
    expect(withinLimit(all)).toEqual(all.slice(-50));
  });
});

it.each([
  ["Winter p@ss$2026!", "Winter%20p@ss$2026%21"],
  ["Winter p@ss$2026!", "Winter+p%40ss%242026%21"],
  ["autumn^leaf@77", "autumn%5eleaf@77"],
  ["grün 5%@x", "gr%C3%BCn%205%25@x"],
  ["salt&pepper", "salt\\u0026pepper"],
])("the value %s is redacted where it is written %s", (A, written) => {
  expect(createRedactor(secretsOfEnvironment({ A }))(`/in/${written}/v1`)).toBe("/in/${env:A}/v1");
});

it("lines that may contain a secret that is no longer known are left out, with a warning", () => {
  const lines = [null, 1, 2].map((atMs): LogLine => ({ source: "collector", atMs, text: "" }));
  expect(redactableSince({ lines, warnings: [] }, 0)).toEqual({ lines, warnings: [] });
  expect(redactableSince({ lines, warnings: [] }, 2)).toMatchObject({ lines: [{ atMs: 2 }], warnings: { length: 1 } });
});
