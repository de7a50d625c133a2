import { expect, it } from "vitest";
import type { Fleet } from "../../api/api-types.ts";
import { rankFleets, setupOf } from "./overview-model.ts";

const fleet = (name: string, state = "ok"): Fleet => ({ name, status: { state } }) as Fleet;

it.each([
  [{}, 0, { hasHost: false, hasFleet: false }],
  [{ updaters: 1 }, 0, { hasHost: true, hasFleet: false }],
  [{}, 1, { hasHost: false, hasFleet: true }],
  [{ collectors: 2, unassigned: 2 }, 1, { hasHost: true, hasFleet: true }],
  [{ collectors: 2, unassigned: 1 }, 1, null],
])("the setup steps with the agents %j and %i fleets are %j", (agents, fleets, setup) => {
  const counts = {
    collectors: 0,
    updaters: 0,
    unknown: 0,
    watched: 0,
    connected: 0,
    watchedOffline: 0,
    healthyCollectors: 0,
    unassigned: 0,
    ...agents,
  };
  expect(setupOf({ counts, fleets })).toEqual(setup);
});

it("ranks fleets by their problems, and filters them by name", () => {
  const fleets = [fleet("a"), fleet("b"), fleet("c-running", "running"), fleet("d")];
  const problems = [{ fleets: ["d"] }, { fleets: ["b", "d"] }];
  expect(rankFleets(fleets, "", problems).map(({ name }) => name[0])).toEqual(["d", "b", "c", "a"]);
  expect(rankFleets(fleets, " RUN", []).map(({ name }) => name)).toEqual(["c-running"]);
});
