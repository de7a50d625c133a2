import { expect, test } from "vitest";
import { openRotatingSecret, secretValues } from "./rotation.ts";

test.each([
  ["one\n", ["one"]],
  ["one\r\naccept: two\r\n  accept:three\r\n", ["one", "two", "three"]],
  ["a wrapped\nkey\naccept: two", ["a wrapped\nkey", "two"]],
])("a secret file with the text %j has the values %j", (text, values) => {
  expect(secretValues(text, "file")).toEqual(values);
});

test.each(["", "accept: s3cret", "s3cret\naccept:", "old\ns3cret"])(
  "a change to %j is reported once, without the value, and the old value stays",
  async (bad) => {
    let text = "old";
    const said: unknown[][] = [];
    const secret = await openRotatingSecret(
      "file",
      async () => secretValues(text, "file"),
      (...line) => void said.push(line),
    );
    for (text of ["old", bad, bad]) await secret.reread();
    expect(secret.values()).toEqual(["old"]);
    text = "s3cret\naccept: old";
    await secret.reread();
    expect(secret.values()).toEqual(["s3cret", "old"]);
    expect(said.map(([level]) => level)).toEqual(["warn", "info"]);
    expect(JSON.stringify(said)).not.toContain("s3cret");
  },
);
