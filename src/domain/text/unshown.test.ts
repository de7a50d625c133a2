import fc from "fast-check";
import { expect, test } from "vitest";
import { markInvisible, safeJson, visible } from "./unshown.ts";

const ALL = Array.from({ length: 0xe_1000 }, (_, code) => String.fromCodePoint(code)).join(" ");
const BIDI = ALL.match(/\p{Bidi_Control}/gu) ?? [];
const HIDDEN = Array.from("\u00ad\u034f\u115f\u180e\u200b\u200c\u2060\u2064\u206a\u3164\ufeff\ufff9\u{e0041}\u{e007f}");
const READABLE = [
  "שָׁלוֹם עולם",
  "مرحبا بالعالم \u0600١٢",
  "می\u200cخواهم PDF\u200cها",
  "क्\u200dष ශ්\u200dරී",
  "葛\u{e0100}",
  "👩🏽\u200d💻 ❤\ufe0f\u200d🔥 1\ufe0f\u20e3 🇩🇪",
  "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}",
];

test("marks every bidirectional control, whatever stands next to it", () => {
  expect(BIDI).toHaveLength(12);
  for (const char of BIDI)
    for (const text of ["web", ...READABLE]) expect(markInvisible(text + char + text)).toBe(`${text}\uFFFD${text}`);
});

test("marks characters that make two names look the same", () => {
  for (const char of [...HIDDEN, "\u200d", "\ufe0f"]) expect(visible(`web${char}1${char}`)).toBe("web\uFFFD1\uFFFD");
  expect(visible("❤\ufe0f\ufe0f\u200d\u200d")).toBe("❤\ufe0f\uFFFD\uFFFD\uFFFD");
});

test.each(READABLE)("leaves the readable text %s unchanged", (text) => {
  expect([visible(text), markInvisible(text), safeJson(text)]).toEqual([text, text, `"${text}"`]);
});

test("only `visible` replaces line breaks and colors", () => {
  const text = "\u001b[31ma\n\tb";
  expect([markInvisible(text), visible(text)]).toEqual([text, "\uFFFD[31ma\uFFFD\uFFFDb"]);
});

test("safeJson output keeps its data when markInvisible is applied to it", () => {
  const unit = fc.constantFrom(...BIDI, ...HIDDEN, ...Array.from(READABLE.join("")), "\\", "\n");
  fc.assert(
    fc.property(fc.string({ unit }), (text) => {
      expect(JSON.parse(markInvisible(safeJson(text)))).toBe(text);
    }),
    { numRuns: 2_000 },
  );
});
