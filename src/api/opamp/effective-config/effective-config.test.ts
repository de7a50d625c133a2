import { describe, expect, it } from "vitest";
import { compareConfig } from "../../../domain/agents/config-compare.ts";
import { readEffective, readMap } from "./effective-config.ts";
import { createConfigCipher } from "./encryption.ts";
import { createSectionReader } from "./section-reader.ts";

const seal = createConfigCipher([Buffer.alloc(32, 1)]);
const sealed = (...files: [string, string][]): Buffer =>
  seal.seal(Buffer.from(JSON.stringify(files.map(([name, body]) => ({ name, contentType: "", body })))));

describe("an effective configuration", () => {
  it("of several files is merged, with the unnamed file last", () => {
    const read = readEffective(seal, sealed(["", "a: {x: 2}"], ["b.yaml", "a: {x: 1, y: 1}\nl: [1]"]));
    expect(read?.merged).toEqual({ a: { x: 2, y: 1 }, l: [1] });
    expect(read?.files.map(({ name }) => name)).toEqual(["b.yaml", ""]);
  });
  it.each([
    ["not a map", "[1, 2]"],
    ["broken", "a: [1"],
    ["nested without end", `a: ${"[".repeat(50_000)}`],
    ["nested deeply", `a: ${"[".repeat(300)}${"]".repeat(300)}`],
    ["a list of lists of lists", `a:\n ${"- ".repeat(50_000)}x`],
    [
      "a bomb of aliases",
      `a: &a [x,x,x,x,x,x,x,x,x]\n${"bcdefghi".split("").reduce((text, key, i) => `${text}${key}: &${key} [${Array(9).fill(`*${"abcdefghi"[i]}`).join(",")}]\n`, "")}`,
    ],
    ["too large", `a: "${"x".repeat(600_000)}"`],
  ])("that is %s is treated as unreadable", (_, body) => {
    const read = readEffective(seal, sealed(["", body]));
    expect(read?.merged).toBeUndefined();
    expect(read?.files).toEqual([{ name: "", data: undefined }]);
  });
  it.each([
    "receivers:\n  a: [1]\n\nservice:\n  b: |+\n    x\n\nexporters: {}\n",
    "a: &x [1]\nb: *x\n",
    "a: 1\nb: 2\na: 3\n",
    'a: "x\nb: y"\n',
    "a: [1,\nb: 2]\n",
    "a: 1\n---\nb: 2\n",
    "{a: 1}\nb: 2\n",
    "  a: 1\nb: 2\n",
    "a: 1\nb:c\n",
    "a:\n- 1\nb: 2\n",
    "",
  ])("%j is parsed the same by sections as in one piece", (body) => {
    expect(createSectionReader(readMap)(body)).toEqual(readMap(body));
  });
  it("shares the parsed sections that two hosts have in common", () => {
    const read = createSectionReader(readMap);
    const [one, other] = ["h1", "h2"].map((host) => read(`receivers:\n  otlp: {}\nservice:\n  host: ${host}\n`));
    expect(other).toEqual({ receivers: { otlp: {} }, service: { host: "h2" } });
    expect(other?.["receivers"]).toBe(one?.["receivers"]);
  });
  it("encrypted with another key is unreadable", () => {
    expect(readEffective(createConfigCipher([Buffer.alloc(32, 2)]), sealed(["", "a: 1"]))).toBeUndefined();
  });

  it("keeps every digit of a large integer, and does not report it as drift", () => {
    const { merged } = readEffective(seal, sealed(["", "a: [1, 9223372036854775807]"])) ?? {};
    expect(merged).toEqual({ a: [1, 9223372036854775807n] });
    expect(compareConfig({ a: [1, 2 ** 63] }, merged).differences).toEqual([]);
  });
});
