import { expect, test } from "vitest";
import { createLogOutput } from "./log-output.ts";

test("a full log drops only complete lines, then finishes the partial line and reports the number dropped", () => {
  let [room, text] = [3, ""];
  const output = createLogOutput((bytes) => {
    if (room === 0) throw new Error("ENOSPC");
    const taken = Buffer.from(bytes.subarray(0, room));
    room -= taken.length;
    text += taken.toString();
    return taken.length;
  }, 8);
  for (const line of ["first", "second", "third", "fourth"]) output.write(`${line}\n`);
  expect(text).toBe("fir");
  room = 1_000;
  expect(output.flush()).toBe(true);
  output.write("fifth\n");
  expect(text.split("\n")).toEqual(["first", "second", expect.stringContaining('"dropped":2'), "fifth", ""]);
});
