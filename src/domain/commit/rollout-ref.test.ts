import { expect, test } from "vitest";
import { withRolloutRef } from "./fleet-progress.ts";

test.each([
  ["edge/12", { fleet: "edge", n: 12 }],
  ["former-name/3", { fleet: "former-name", n: 3 }],
  ["edge/0", { fleet: "edge", n: 0 }],
  [null, null],
])("the rollout name %s is parsed as %j, whatever the fleet's current name", (rollout, rolloutRef) => {
  expect(withRolloutRef({ fleet: "edge", rollout })).toEqual({ fleet: "edge", rollout, rolloutRef });
});
