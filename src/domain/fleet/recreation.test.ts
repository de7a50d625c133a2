import { expect, test } from "vitest";
import type { Objects } from "../gitops/snapshot.ts";
import { identifyFleet, type Identity } from "./recreation.ts";

const snapshot = ({ team = "shop", site = "a", size = 1 }): Objects => {
  const spec = { selector: { matchLabels: { site } }, blueprint: "base", parameters: { size } };
  return { objects: [{ kind: "Fleet", name: "edge", team, spec }] } as unknown as Objects;
};

test.each<[Parameters<typeof snapshot>[0], boolean, Identity]>([
  [{ size: 2 }, false, "same"],
  [{ size: 1 }, false, "same"],
  [{ size: 3, site: "b" }, true, "same"],
  [{ size: 3 }, false, "new_in_place"],
  [{ site: "b" }, false, "new"],
  [{ team: "payments" }, true, "new"],
])("a fleet that returns as %j (with a former host: %s) is %s", (head, hasFormerHost, identity) => {
  const earlier = [snapshot({ size: 2 }), snapshot({ size: 1 })];
  expect(identifyFleet({ name: "edge", head: snapshot(head), earlier, hasFormerHost })).toBe(identity);
});
