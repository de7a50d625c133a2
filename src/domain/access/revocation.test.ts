import { expect, test } from "vitest";
import { planRevocation, type RevocationRequest, type Tokens } from "./revocation.ts";

type ApiToken = Tokens["api"][number];
const [EARLIER, NOW] = ["2026-01-01T00:00:00.000Z", "2026-06-01T00:00:00.000Z"];
const token = (id: string, ancestors: string[], more: Partial<ApiToken> = {}): ApiToken => ({
  id,
  name: id,
  owner: id,
  role: "operator",
  createdAt: NOW,
  createdBy: "ada",
  expiresAt: null,
  revokedAt: null,
  ancestors,
  ...more,
});
const OLD = token("old", [], { role: "admin", createdAt: EARLIER });
const [CI, OTHER_ADMIN] = [token("ci", ["old"]), token("other", [], { role: "admin" })];

function outcome(target: ApiToken, api: ApiToken[], request: Partial<RevocationRequest> = {}): unknown {
  const plan = planRevocation(target, { api: [target, ...api], enrollment: [] }, { now: NOW, ...request });
  return plan.needsChoice === undefined ? plan.alsoRevoked.map(({ id }) => id) : "asks";
}

test("revokes the valid descendants, also below a token that has expired or was deleted", () => {
  const expired = token("expired", ["old"], { expiresAt: EARLIER });
  const below = [token("a", ["expired", "old"]), token("b", ["deleted", "old"])];
  expect(outcome(OLD, [CI, expired, ...below, OTHER_ADMIN])).toEqual(["ci", "a", "b"]);
});

test.each([
  ["the installation's token", { ...OLD, createdBy: "installation" }, [OTHER_ADMIN], undefined],
  ["a token with a replacement", OLD, [token("new", [], { owner: "old", role: "admin" })], "old"],
  ["the creator of the caller's token", OLD, [token("mine", ["old"], { role: "admin" })], "mine"],
  ["the creator of all other admin tokens", OLD, [token("last", ["old"], { role: "admin" })], "old"],
])("asks before it revokes the descendants of %s", (_, target, others, caller) => {
  expect(outcome(target, [CI, ...others], { caller })).toBe("asks");
  expect(outcome(target, [CI, ...others], { caller, created: "keep" })).toEqual([]);
  expect(outcome(target, [CI, ...others], { caller, created: "revoke" })).toContain("ci");
});

test("never revokes the caller's token with its creator, or the tokens that the caller created", () => {
  const mine = [token("mine", ["old"], { role: "admin" }), token("bot", ["mine", "old"])];
  expect(outcome(OLD, mine, { caller: "mine" })).toEqual([]);
  expect(outcome(OLD, [CI, ...mine], { caller: "mine", created: "revoke" })).toEqual(["ci"]);
});

test("a repeated revocation revokes the kept tokens only on request", () => {
  const revoked = { ...OLD, revokedAt: NOW };
  expect([outcome(revoked, [CI]), outcome(revoked, [CI], { created: "revoke" })]).toEqual([[], ["ci"]]);
});
