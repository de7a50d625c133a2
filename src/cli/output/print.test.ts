import fc from "fast-check";
import { expect, test } from "vitest";
import { cut, table, type Column } from "./print.ts";
import { widthOf } from "./terminal.ts";

type Row = { name: string; version: string; why: string };
const COLUMNS: Column<Row>[] = [
  ["HOST", (it) => it.name],
  ["VERSION", (it) => it.version],
  ["WHY", (it) => it.why],
];
const ROWS: Row[] = [
  {
    name: "edge-frankfurt-rack-12-node-001",
    version: "0.162.0",
    why: "wave rest waits for an approval of one operator",
  },
  { name: "edge-frankfurt-rack-12-node-002", version: "0.161.0", why: "succeeded" },
];

test("a table is not truncated without a terminal", () => {
  expect(table(ROWS, COLUMNS, "none")).toBe(
    [
      "HOST                             VERSION  WHY",
      "edge-frankfurt-rack-12-node-001  0.162.0  wave rest waits for an approval of one operator",
      "edge-frankfurt-rack-12-node-002  0.161.0  succeeded",
    ].join("\n"),
  );
});

test("the widest columns shrink first; names are cut in the middle, sentences at the end", () => {
  expect(table(ROWS, COLUMNS, "none", 60)).toBe(
    [
      "HOST                      VERSION  WHY",
      "edge-frankfu…12-node-001  0.162.0  wave rest waits for an a…",
      "edge-frankfu…12-node-002  0.161.0  succeeded",
    ].join("\n"),
  );
});

test("a terminal that is too narrow for the table gets one line for each cell", () => {
  expect(table(ROWS.slice(0, 1), COLUMNS, "none", 24)).toBe(
    ["HOST     edge-fr…ode-001", "VERSION  0.162.0", "WHY      wave rest wait…"].join("\n"),
  );
});

test("truncation counts a wide character as two columns", () => {
  expect(cut("東京リージョン", 7)).toBe("東…ン");
  expect(cut("東京リージョン", 14)).toBe("東京リージョン");
});

test("no line is wider than the terminal, and every row is there", () => {
  const text = fc.string({ unit: "grapheme", maxLength: 60 });
  const row = fc.record({ name: text, version: text, why: text });
  fc.assert(
    fc.property(fc.array(row, { minLength: 1, maxLength: 5 }), fc.integer({ min: 24, max: 120 }), (rows, fit) => {
      const lines = table(rows, COLUMNS, "none", fit).split("\n");
      for (const line of lines) expect(widthOf(line)).toBeLessThanOrEqual(fit);
      expect(lines.length).toBeGreaterThanOrEqual(rows.length);
    }),
  );
});
