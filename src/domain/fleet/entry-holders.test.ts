import { expect, test } from "vitest";
import { commitTo, hostWith, inFolder } from "../../../test/support/team-repository.ts";
import { identifier, type FleetAgent } from "./assign.ts";

const fleet = (team: string) =>
  inFolder(team, "Fleet", `${team}-web`, { selector: { matchLabels: { team } }, blueprint: "base" });
const objectsWith = (folder: string, pin: object = {}) => [
  inFolder("shared", "Blueprint", "base", {}),
  fleet("a"),
  fleet("b"),
  inFolder(folder, "Inventory", "hosts", { entries: [{ host: "web", parameters: { site: "fra" }, ...pin }] }),
];
const named = (uid: string, atMs: number | null, more: Partial<FleetAgent> = {}): FleetAgent => ({
  ...hostWith("web", { team: "a" }),
  uid,
  hostCredential: uid,
  namedAt: atMs === null ? null : new Date(atMs),
  lastSeenAt: new Date(100),
  ...more,
});
const holders = (agents: FleetAgent[], objects = objectsWith("shared")): string[] =>
  agents.filter((it) => identifier({ objects }, agents)(it).entry !== undefined).map(({ uid }) => uid);

const SHARES = { hostCredential: null };
const ROTATED = { ...SHARES, credential: "token:next", earlierTokens: [{ credential: "token:t", name: "t" }] };
const OFFLINE = { live: false, lastSeenAt: new Date(5) };

test.each<[string, Partial<FleetAgent>, Partial<FleetAgent>, boolean]>([
  ["has its own credential", {}, {}, false],
  ["shares the token that the first enrolled with", {}, SHARES, false],
  ["shares another token", SHARES, { ...SHARES, credential: "token:other" }, false],
  ["has the first one's credential", {}, { hostCredential: "old" }, true],
  ["shares the first one's token", SHARES, SHARES, true],
  ["shares that token's successor", SHARES, ROTATED, true],
  ["came after the first had left", OFFLINE, { credential: "token:other" }, true],
  ["came after the first had left, but may not join its fleet", OFFLINE, { credentialFleets: ["b-*"] }, false],
  ["came before the first left", { live: false }, {}, false],
  ["came while the first was silent but connected", { lastSeenAt: new Date(5) }, {}, false],
])("a second collector that %s", (_, first, second, getsEntry) => {
  expect(holders([named("new", 9, second), named("old", 1, first)])).toEqual(getsEntry ? ["new", "old"] : ["old"]);
});

test("namesakes of an earlier release keep the entry, and a later one does not get it", () => {
  expect(holders([named("a", 9), named("b", null), named("c", null)])).toEqual(["b", "c"]);
});

test("a pin to a token gives the entry to all its hosts", () => {
  expect(holders([named("a", 1), named("b", 9)], objectsWith("shared", { credential: "t" }))).toEqual(["a", "b"]);
});

test("an agent that is looked up alone is still compared with its namesakes", () => {
  const namesakes = [named("old", 1), named("new", 9)];
  expect(holders([named("new", 9, { namesakes })])).toEqual([]);
});

test("another team's host cannot keep an entry from its team by coming first", () => {
  const agents = [named("squatter", 1, { attributes: { team: "b" } }), named("own", 9)];
  const { objects, withheld } = commitTo(undefined, objectsWith("a"), agents);
  expect([withheld, holders(agents, objects)]).toEqual([[], ["own"]]);
});
