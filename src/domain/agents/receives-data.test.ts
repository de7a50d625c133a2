import { expect, test } from "vitest";
import { BASE_CONFIG } from "./base-config.ts";
import { receivesData } from "./receives-data.ts";

const service = (receivers: string): string =>
  `receivers:\n    otlp: null\nservice:\n    pipelines:\n        logs:\n            exporters:\n                - debug\n            receivers:${receivers}`;

test.each([
  ["nothing", "", false],
  ["the base configuration", BASE_CONFIG.body, false],
  ["a block with nop", service("\n                - nop/idle\n"), false],
  ["a block with nop and another receiver", service("\n                - nop\n                - otlp"), true],
  ["a list on one line", service(' ["otlp"]\n'), true],
  ["Windows line ends", service("\n            - nop\n").replaceAll("\n", "\r\n"), false],
  ["an alias, which is not resolved", service(" *shared\n"), true],
  ["JSON", '{"service":{"pipelines":{"logs":{"receivers":["otlp"]}}}}', true],
])("receivesData tells whether a pipeline has a real receiver, given %s", (_, yaml, expected) => {
  expect(receivesData(yaml)).toBe(expected);
});
