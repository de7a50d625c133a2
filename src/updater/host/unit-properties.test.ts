import { expect, test } from "vitest";
import { environmentFilesOf, parseUnitProperties } from "./unit-properties.ts";

test.each<[string, Record<string, string>]>([
  ["", {}],
  ["MainPID=7\nUser=\n", { MainPID: "7", User: "" }],
  ["Environment=A=1 B=2\n", { Environment: "A=1 B=2" }],
  ["ExecStart=a\nUser=u\nExecStart=b\n", { ExecStart: "a\nb", User: "u" }],
  ["Warning: the unit changed on disk\nLoadState=loaded\n", { LoadState: "loaded" }],
])("the systemctl show output %j is parsed into properties", (output, properties) =>
  expect(Object.fromEntries(parseUnitProperties(output))).toEqual(properties),
);

test("environment files keep their order and say whether they may be missing", () => {
  const output = "EnvironmentFiles=/etc/a b (ignore_errors=yes)\nEnvironmentFiles=/etc/c (ignore_errors=no)\n";
  expect(environmentFilesOf(parseUnitProperties(output))).toEqual([
    { file: "/etc/a b", isOptional: true },
    { file: "/etc/c", isOptional: false },
  ]);
  expect(environmentFilesOf(new Map())).toEqual([]);
});
