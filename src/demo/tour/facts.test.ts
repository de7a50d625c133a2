import { expect, test } from "vitest";
import { createFacts, FactFailed } from "./facts.ts";

test("settles() polls again after a complaint or an error", async () => {
  const answers = [() => "RUNNING", () => Promise.reject(new Error("no such file")), () => ""];
  const said: string[] = [];
  await createFacts(said.push.bind(said), () => 0).settles("closed", () => answers.shift()?.());
  expect(answers).toEqual([]);
  expect(said).toEqual([expect.stringContaining("closed")]);
});

test("settles() times out with the last complaint", async () => {
  let nowMs = 0;
  const failing = createFacts(
    () => undefined,
    () => nowMs,
  ).settles("closed", () => `RUNNING at ${(nowMs += 100_000)}`);
  await expect(failing).rejects.toThrow(FactFailed);
  await expect(failing).rejects.toThrow("RUNNING at 200000");
});
