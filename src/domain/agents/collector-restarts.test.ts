import { expect, it } from "vitest";
import { BRAND } from "../brand.ts";
import { readRestarts } from "./collector-restarts.ts";

const NOW_MS = 1_800_000_000_000;
const LEAF = { status: "", statusTimeUnixNano: 0n, componentHealthMap: new Map<string, never>() };
const around = <T>(name: string, child: T) => ({ ...LEAF, componentHealthMap: new Map([[name, child]]) });

it.each([
  ["3", NOW_MS - 1_000, { count: 3, lastAtMs: NOW_MS - 1_000 }],
  ["3", NOW_MS - 3_600_001, { count: 0, lastAtMs: null }],
  ["3", 0, { count: 3, lastAtMs: null }],
  ["0", NOW_MS, { count: 0, lastAtMs: null }],
  ["-1", NOW_MS, null],
  ["", NOW_MS, null],
])("a restart count of %j at %i is read as %j", (status, atMs, expected) => {
  const restarts = { ...LEAF, status, statusTimeUnixNano: BigInt(atMs) * 1_000_000n };
  const health = around(BRAND.collectorComponent, around(BRAND.restartsChild, restarts));
  expect(readRestarts(health, NOW_MS)).toEqual(expected);
});

it("an updater that reports no restart count has none, not zero", () => {
  expect(readRestarts(LEAF, NOW_MS)).toBeNull();
});
