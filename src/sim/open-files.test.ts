import { expect, it } from "vitest";
import { checkOpenFiles, openFilesLimit } from "./open-files.ts";

const hosts = (count: number, transport: "websocket" | "http") => Array.from({ length: count }, () => ({ transport }));

it("the open file limit is checked exactly, at two connections per host", () => {
  expect(checkOpenFiles(hosts(50_000, "websocket"), 16, 100_080)).toBeUndefined();
  expect(checkOpenFiles(hosts(50_000, "websocket"), 16, 100_079)).toMatch(/50000.*100080.*100079.*ulimit -n 100080/);
});

it("a polling host needs one connection of its own", () => {
  const mixed = [...hosts(9_000, "websocket"), ...hosts(1_000, "http")];
  expect(checkOpenFiles(mixed, 16, 19_080)).toBeUndefined();
  expect(checkOpenFiles(mixed, 16, 19_079)).toBeDefined();
});

it("openFilesLimit returns a positive limit or Infinity", () => {
  expect(openFilesLimit()).toBeGreaterThan(0);
});
