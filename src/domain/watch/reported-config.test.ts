import { expect, it } from "vitest";
import { maskFiles } from "../agents/mask-report.ts";

it.each([
  ["REDACTED", "REDACTED"],
  ["redacted9f8e7d", "[masked]"],
])("stores a scrubbing rule that writes Bearer %s with %s", (written, stored) => {
  const files = (word: string) => {
    const log_statements = [`replace_pattern(log.body, "Bearer [a-z]+", "Bearer ${word}")`];
    return [{ name: "raw", data: { processors: { transform: { log_statements } } } }];
  };
  expect(maskFiles(files(written))).toEqual(files(stored));
});
