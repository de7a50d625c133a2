import { expect, test } from "vitest";
import { roleFailure } from "./server-log.ts";

const restart = (fields: object): string => JSON.stringify({ level: 50, backoffMs: 250, ...fields });

test.each<[string, string[], string[]]>([
  [
    "its own error, whatever else was printed",
    ["myriarchd: listen EADDRINUSE", "webpack compiled", restart({ role: "api", code: 1, signal: null })],
    ["api", "exit code 1", "EADDRINUSE"],
  ],
  [
    "a crash",
    ["Error: Cannot find module 'x'", "    at load", restart({ role: "worker", code: 1, signal: null })],
    ["worker", "Cannot find module"],
  ],
  ["a signal", ['{"cut', restart({ role: "worker", code: null, signal: "SIGKILL" })], ["worker", "SIGKILL"]],
])("the failure message for an exited role reports %s", (_, lines, named) => {
  for (const word of named) expect(roleFailure(lines)).toContain(word);
});

test("a ready line and warnings do not count as a failure", () => {
  expect(roleFailure(['{"ready":true,"role":"api"}', '{"level":40,"msg":"slow"}', "a warning"])).toBeUndefined();
});
