import { expect, it, vi } from "vitest";
import { createRedactor, secretsOfEnvironment } from "../../domain/diagnostics/redact-lines.ts";
import { createErrorSource, type Redaction } from "./error-source.ts";

const line = (ts: number, id: string, error: string): string =>
  JSON.stringify({ ts, msg: "Exporting failed.", "otelcol.component.id": id, "otelcol.signal": "logs", error });
const TEXT = [line(1, "old", "replaced value"), line(9, "new", "unknown tenant bluebird")].join("\n");

function sourceOf(redaction: () => Promise<Redaction | undefined>) {
  const warn = vi.fn<() => void>();
  const tails = [() => Promise.reject(new Error("denied")), async () => ({ text: TEXT, hasGap: false })];
  const clock = { nowNanos: () => 10_000_000_000n, monotonicMs: () => 3_000 };
  return { read: createErrorSource({ tails, redaction, clock, log: { warn } }), warn };
}
const redact = createRedactor(secretsOfEnvironment({ TENANT: "bluebird" }));

it("redacts the host's values, and drops older lines that may contain a value it no longer knows", async () => {
  const { read } = sourceOf(async () => ({ redact, sinceMs: 5_000 }));
  expect(await read()).toEqual([
    { atMs: 2_000, id: "new", signal: "logs", text: "unknown tenant ${env:TENANT}", isSymptom: false },
  ]);
});

it("collects the host's values only for a new error, and warns once of an unreadable log", async () => {
  const redaction = vi.fn<() => Promise<Redaction>>(async () => ({ redact, sinceMs: 0 }));
  const { read, warn } = sourceOf(redaction);
  expect([(await read()).length, (await read()).length]).toEqual([2, 2]);
  expect([redaction.mock.calls.length, warn.mock.calls.length]).toEqual([1, 1]);
});

it.each([
  ["without consent", async () => undefined],
  ["if the host's values are unreadable", () => Promise.reject(new Error("denied"))],
])("returns nothing %s", async (_, redaction) => {
  expect(await sourceOf(redaction).read()).toEqual([]);
});
