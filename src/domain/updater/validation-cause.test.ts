import { expect, it } from "vitest";
import { validationCause } from "./validation-cause.ts";

// The messages in this file use the wording of collector 0.164.1.
const UNKNOWN_TYPE = `'receivers' unknown type: "kafka" for id: "kafka/x" (valid values: [nop otlp])`;

it("names each unknown component once", () => {
  expect(validationCause(`${UNKNOWN_TYPE}\n${UNKNOWN_TYPE}`).unknown).toEqual(["receivers/kafka"]);
});

it.each([
  [
    `'receivers' error reading configuration for "otlp": 'otlpreceiver.Config' has invalid keys: SECRET`,
    /^receivers\/otlp: /,
  ],
  [`exporters::otlp_http/b: endpoint "https://u:SECRET@h" is invalid`, /^exporters\/otlp_http\/b: /],
  ["unable to read the file file:/SECRET: open /SECRET: permission denied", /no permission/],
  ["unable to read the file file:/SECRET: open /SECRET: no such file or directory", /not exist/],
  [`invalid argument "+SECRET" for "--feature-gates" flag: no such feature gate "SECRET"`, /feature gate/],
  ["unknown flag: --SECRET", /agent\.args/],
])("summarizes %s without its values", (output, summary) => {
  const cause = validationCause(output);
  expect([cause.unknown, cause.summary]).toEqual([[], expect.stringMatching(summary)]);
  expect(cause.summary).not.toContain("SECRET");
});

it("says nothing about output that it does not know", () => {
  expect(validationCause("panic: SECRET")).toEqual({ unknown: [], summary: undefined });
});
