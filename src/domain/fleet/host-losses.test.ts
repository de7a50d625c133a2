import { expect, test } from "vitest";
import { describeNotification } from "../notify/describe.ts";
import { dueLosses, lossesByFleet, SETTLE_MS, type PendingGroup } from "./host-losses.ts";

const AT = "2026-11-29T02:00:00.000Z";
const AT_MS = Date.parse(AT);
const group = (changes: Partial<PendingGroup>): PendingGroup => ({
  fleet: "web",
  remaining: 3,
  to: "db",
  cause: "host",
  fromCommit: null,
  toCommit: null,
  history: null,
  followsWithheld: false,
  hosts: 1,
  names: ["one"],
  uids: ["1"],
  firstAt: AT,
  lastAt: AT,
  firstMs: AT_MS,
  ...changes,
});
const byCommit = (parents: string[] | null, changes: Partial<PendingGroup> = {}): PendingGroup =>
  group({
    cause: "commit",
    fromCommit: "old",
    toCommit: "new",
    history: parents && { parents, author: "Ada" },
    ...changes,
  });

test.each<[string, string[] | null, boolean]>([
  ["the next commit", ["old"], true],
  ["a merge", ["old", "branch"], true],
  ["the last of several commits", ["between"], false],
  ["a commit of unknown parents", null, false],
])("%s is named as the cause only if no other commit can be", (_what, parents, isNamed) => {
  expect(lossesByFleet([byCommit(parents)])[0]?.losses).toMatchObject([
    isNamed
      ? { commit: "new", author: "Ada", range: null }
      : { commit: null, author: null, range: { from: "old", to: "new" } },
  ]);
});

test("a fleet sums up its losses by cause, the largest first", () => {
  const [web, ...others] = lossesByFleet([
    group({}),
    byCommit(["old"], { to: null, hosts: 2, names: ["b", "d"] }),
    byCommit(["old"], { hosts: 9, names: ["a", "c", "e", "f", "g"] }),
    byCommit(["old"], { fleet: "old-name", cause: "renamed" }),
  ]);
  expect(others).toEqual([]);
  expect(web).toMatchObject({ hosts: 12, losses: [{ cause: "commit", hosts: 11 }, { cause: "host" }] });
  expect(web?.losses[0]).toMatchObject({
    hostNames: ["a", "b", "c", "d", "e"],
    to: [
      { fleet: "db", hosts: 9 },
      { fleet: null, hosts: 2 },
    ],
  });
});

test("a loss is notified after a minute, or at once if its commit's history is known", () => {
  const pending = [group({}), byCommit(null, { fleet: "a" }), byCommit(["old"], { fleet: "b" })];
  const due = (ms: number): string[] => dueLosses(pending, AT_MS + ms).map(({ data }) => data.fleet);
  expect(due(SETTLE_MS - 1)).toEqual(["b"]);
  expect(due(SETTLE_MS)).toEqual(["web", "a", "b"]);
});

test("losses without a commit share a key for an hour, unless the fleet is emptied", () => {
  const keyOf = (minutes: number, changes: Partial<PendingGroup> = {}): string | undefined =>
    dueLosses([group(changes)], AT_MS + minutes * 60_000)[0]?.key;
  expect(keyOf(59, { uids: ["2"], to: null, remaining: 1 })).toBe(keyOf(1));
  const others = [keyOf(60), keyOf(2, { remaining: 0 }), keyOf(2, { cause: "conflict" }), keyOf(2, { fleet: "a" })];
  expect(new Set([keyOf(1), ...others]).size).toBe(5);
});

test("the notification for a renamed fleet does not report lost hosts", () => {
  const told = (["commit", "renamed"] as const).flatMap((cause) =>
    dueLosses([byCommit(["old"], { cause, remaining: 0 })], AT_MS).map(({ data }) =>
      describeNotification("hosts_lost", data),
    ),
  );
  expect(told).toMatchInlineSnapshot(`
    [
      {
        "path": "/#/fleets/web",
        "title": "Fleet web lost 1 host and has none left: 1 host moved to fleet db because of commit new by Ada",
        "todo": "If this was not intended, revert the change in Git. Hosts: one.",
      },
      {
        "path": "/#/fleets",
        "title": "Fleet web is now fleet db, with its 1 host, after commit new by Ada",
        "todo": "No action is needed, unless fleet roles or enrollment tokens use the old name. Hosts: one.",
      },
    ]
  `);
});
