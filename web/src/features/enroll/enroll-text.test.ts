import { expect, it } from "vitest";
import { DEFAULT_DISTRIBUTION as SERVER_DEFAULT } from "../../../../src/domain/artifact/asset.ts";
import { newEnrollmentToken } from "../../../../src/domain/access/token.ts";
import { enrollCommand } from "./enroll-command.ts";
import { DEFAULT_DISTRIBUTION, defaultTokenName, labelLines, parseLabels } from "./enroll-text.ts";

const START = "myriarch-updater enroll --server https://fleet.example.com --token-file -";

it.each([
  [[], false, false, ""],
  [[], true, true, " --ca-file ca.pem --adopt"],
  [
    ["--identity-regexp", "^https://a\\.b/'$(x)'$"],
    false,
    false,
    ` --identity-regexp '^https://a\\.b/'\\''$(x)'\\''$'`,
  ],
])("the command with the options %j is quoted for a shell (%#)", (options, hasPrivateCa, adopts, rest) =>
  expect(enrollCommand({ server: "https://fleet.example.com", options }, { hasPrivateCa, adopts })).toBe(START + rest),
);

it("assumes the server's default distribution", () => expect(DEFAULT_DISTRIBUTION).toBe(SERVER_DEFAULT));

it.each(["", "edge", "a".repeat(63)])("the default token name for the fleet %j is valid", (fleet) => {
  const name = defaultTokenName(fleet, Date.parse("2026-11-29T02:14:07Z"));
  expect(name).toMatch(/-20261129-021407$/);
  expect(newEnrollmentToken.safeParse({ name }).success).toBe(true);
});

it("parses one label per line, and names an invalid line in its error", () => {
  const labels = parseLabels("site=fra\r\n\n  tier = a=b \n");
  expect(labels).toEqual({ site: "fra", tier: "a=b" });
  expect(labelLines(labels)).toEqual(["site=fra", "tier=a=b"]);
  expect(parseLabels("")).toEqual({});
  expect(() => parseLabels("a=b\nsite")).toThrow(/"site".*key=value/);
});
