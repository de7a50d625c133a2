import { expect, test } from "vitest";
import { linkOf } from "./search-links.ts";

test.each([
  ["fleet", "edge-us", "/fleets/edge-us"],
  ["rollout", "edge-us/9", "/rollouts/edge-us/9"],
  ["host", "0190a000", "/agents/0190a000"],
  ["release", "otelcol-contrib/0.162.0", "/artifacts/otelcol-contrib/0.162.0"],
  ["depot", "a b", "/depots/a%20b"],
  ["commit", "c1", "/git/history"],
] as const)("a search result for the %s %s links to %s", (kind, id, link) => expect(linkOf({ kind, id })).toBe(link));
