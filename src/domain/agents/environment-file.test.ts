import fc from "fast-check";
import { expect, it } from "vitest";
import { editEnvironmentFile, parseEnvironmentFile, readVariables } from "./environment-file.ts";

it("reads quotes, escapes and continued lines as systemd does", () => {
  const text = `# A=0\n;B=0\n A = 1 \r\nB="x \\" \\n"\nC='one\nD=two'\nE=a\\\nb\nF=it's\nexport G=1\nH=`;
  expect(parseEnvironmentFile(text)).toEqual({ A: "1", B: 'x " \\n', C: "one\nD=two", E: "ab", F: "it's", H: "" });
});

it("any written value is parsed back unchanged, and repeating an edit changes nothing", () => {
  const values = fc.string({ unit: fc.constantFrom("a", "é", " ", "\n", "\r", "'", '"', "\\", "$", "#", "=", "B=") });
  fc.assert(
    fc.property(values, values, (A, C) => {
      const changes = new Map(Object.entries({ A, C }));
      const text = editEnvironmentFile("A='old\nvalue'\nB=kept", changes);
      expect(parseEnvironmentFile(text)).toEqual({ A, B: "kept", C });
      expect(readVariables(text).problems).toEqual([]);
      expect(editEnvironmentFile(text, changes)).toBe(text);
    }),
  );
});

it("removes every assignment of a variable, and keeps the other lines as they are", () => {
  const changes = new Map(Object.entries({ A: undefined, B: "2", C: undefined }));
  expect(editEnvironmentFile('A=1\n# why\nB="2"\nA=3\n', changes)).toBe('# why\nB="2"\n');
});

it.each(["secret", "1A=secret", 'A="secret', "A=C:\\secret", "A=secret # note", "A='secret' x", "A=secret\0"])(
  "refuses %j by its line number, without the value",
  (line) => {
    const { variables, problems } = readVariables(`export OK='a\nb'\n\n${line}\n`);
    expect([...variables]).toEqual([["OK", "a\nb"]]);
    expect(problems).toEqual([expect.stringMatching(/^line 4: (?!.*secret)/)]);
  },
);
