import { expect, test } from "vitest";
import { readControlRequest, recordedName } from "./read-control-request.ts";

test.each<[string, unknown, object]>([
  ["no content", undefined, {}],
  ["null", null, {}],
  ["all fields", { by: "a", reason: "b", wave: "c", request: "d" }, { by: "a", reason: "b", wave: "c", request: "d" }],
  [
    "an extra field, keeping its name but not its value",
    { by: "a", token: "s3cret" },
    { by: "a", extraKeys: ["token"] },
  ],
  ["a field named like a property of every object", { constructor: 1 }, { extraKeys: ["constructor"] }],
  ["null in a field", { wave: null }, {}],
  ["inherited fields", Object.create({ wave: "rest" }), {}],
])("reads a payload with %s", (_what, sent, read) => expect(readControlRequest(sent)).toEqual(read));

test.each<[string, unknown, string]>([
  ["a text", "approve it", "an object"],
  ["a list", ["rest"], "an object"],
  ["a number for a wave", { wave: 2 }, "wave must be a string"],
  ["an object for a name", { by: { name: "ada" } }, "by must be a string"],
  ["a reason that is too long", { reason: "x".repeat(2_001) }, "reason must be a string of at most 2000"],
])("refuses %s, and says why", (_what, sent, why) => expect(readControlRequest(sent).unreadable).toContain(why));

test("at most 20 extra keys are listed, and the rest is counted", () => {
  const sent = Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`k${i}`, i]));
  expect(readControlRequest(sent).extraKeys).toEqual([...Object.keys(sent).slice(0, 20), "(480 more)"]);
});

test.each([
  ["Pause ", "Pause "],
  ["k8s.cluster-name_2", "k8s.cluster-name_2"],
  [`myr_api_${"x".repeat(43)}`, "(hidden)"],
  ["0123456789abcdef0123456789abcdef", "(hidden)"],
  ["https://ada:pw@example.com", "(hidden)"],
  ["two\nlines", "(hidden)"],
  ["", "(hidden)"],
])("the name %j is recorded as %j", (name, recorded) => expect(recordedName(name)).toBe(recorded));
