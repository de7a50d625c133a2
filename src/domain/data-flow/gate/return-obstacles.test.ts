import { expect, test } from "vitest";
import { BASE_CONFIG } from "../../agents/base-config.ts";
import type { NoReturn } from "./flow-check.ts";
import { obstacleOnHost, type ReturnTarget } from "./return-obstacles.ts";

const HOST = { changesVersion: false, changesConfig: true, isConnected: true, wayBack: "yes", fromConfig: "ab" };

test.each<[Partial<ReturnTarget>, NoReturn | undefined]>([
  [{}, undefined],
  [{ wayBack: "no_way_back" }, undefined],
  [{ wayBack: "no_way_back", changesVersion: true }, "no_version"],
  [{ fromConfig: null }, "no_config"],
  [{ fromConfig: BASE_CONFIG.hash }, "no_config"],
  [{ fromConfig: null, changesConfig: false, changesVersion: true }, undefined],
  [{ isConnected: false }, "offline"],
])("a host with %j has the obstacle %s", (it, expected) => {
  expect(obstacleOnHost({ ...HOST, ...it }, false)).toBe(expected);
  expect(obstacleOnHost({ ...HOST, ...it }, true)).toBe("catch_up");
});
