import { createTwoFilesPatch } from "diff";
import { expect, it } from "vitest";
import { changed, diffRows } from "./diff-lines.ts";

const FROM = "a\nb\nc\nd\n---\ne\nf\ng\nh\nz\n";
const TO = "a\nB\nc\nd\n---\ne\nf\ng\nh\nz\n++ x\n";

it("numbers the lines of both sides, including lines that look like a file header", () => {
  const rows = diffRows(createTwoFilesPatch("sent", "effective", FROM, TO, "", "", { context: 1 }));
  expect(rows).toEqual([
    { kind: "gap", text: "@@ -1,3 +1,3 @@" },
    { kind: "same", from: 1, to: 1, text: "a" },
    { kind: "removed", from: 2, to: null, text: "b" },
    { kind: "added", from: null, to: 2, text: "B" },
    { kind: "same", from: 3, to: 3, text: "c" },
    { kind: "gap", text: "@@ -10,1 +10,2 @@" },
    { kind: "same", from: 10, to: 10, text: "z" },
    { kind: "added", from: null, to: 11, text: "++ x" },
  ]);
  expect(changed(rows)).toBe("+2 −1");
});
it("has no rows for an empty diff", () => expect(diffRows("")).toEqual([]));
