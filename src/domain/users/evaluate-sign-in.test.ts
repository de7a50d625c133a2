import { describe, expect, it } from "vitest";
import { evaluateSignIn } from "./evaluate-sign-in.ts";

const rules = {
  nameClaim: "email",
  roleClaim: "groups",
  roles: { viewer: ["staff"], operator: ["sre", "db"], admin: ["leads"] },
};
const claims = { email: "ana@example.com", groups: ["staff"] };

describe("a user's role at sign-in", () => {
  it.each([
    [["staff"], "viewer"],
    [["staff", "sre"], "operator"],
    [["leads", "staff"], "admin"],
    ["db", "operator"],
    [["other", 7, null, "staff"], "viewer"],
  ])("with groups %j is %s", (groups, role) => {
    expect(evaluateSignIn({ ...claims, groups }, rules)).toEqual({ do: "sign_in", name: "ana@example.com", role });
  });
  it.each([[[]], [["Staff"]], ["staff,sre"], [{ staff: true }], [undefined], [["*"]]])(
    "with groups %j is none",
    (groups) => {
      expect(evaluateSignIn({ ...claims, groups }, rules)).toMatchObject({ do: "refuse", code: "sign_in_no_role" });
    },
  );
  it("is granted to every user if it lists *", () => {
    const open = { ...rules, roles: { ...rules.roles, viewer: ["*"] } };
    expect(evaluateSignIn({ email: "bo@example.com" }, open)).toMatchObject({ do: "sign_in", role: "viewer" });
  });
  it.each([
    ["realm_access.roles", { realm_access: { roles: ["sre"] } }],
    ["https://example.com/roles", { "https://example.com/roles": ["sre"] }],
  ])("is read from %s", (roleClaim, said) => {
    expect(evaluateSignIn({ email: "ana@example.com", ...said }, { ...rules, roleClaim })).toMatchObject({
      role: "operator",
    });
  });
  it.each(["__proto__.x", "constructor.name", "email.length", "groups.0.x"])(
    "is not found at the claim path %s",
    (roleClaim) => {
      expect(evaluateSignIn(claims, { ...rules, roleClaim })).toMatchObject({ code: "sign_in_no_role" });
    },
  );
});

describe("a name is refused", () => {
  it.each([
    ["missing", {}],
    ["not a string", { email: ["ana@example.com"] }],
    ["only white space", { email: "  " }],
    ["reserved for the system", { email: "System" }],
    ["reserved for Temporal signals", { email: "temporal-signal" }],
    ["split by a line break", { email: "ana\nadmin" }],
    ["reversed by a bidirectional control", { email: "ana\u202emoc" }],
    ["too long", { email: "a".repeat(201) }],
    ["not verified", { email: "ana@example.com", email_verified: false }],
    ["not verified, with email_verified as a string", { email: "ana@example.com", email_verified: "false" }],
    ["not verified, with email_verified as a number", { email: "ana@example.com", email_verified: 0 }],
  ])("when it is %s", (_what, said) => {
    expect(evaluateSignIn({ groups: ["staff"], ...said }, rules)).toMatchObject({ code: "sign_in_name_refused" });
  });
  it("unless it comes from another claim, which needs no verified email", () => {
    const said = { preferred_username: "ana", email_verified: false, groups: "staff" };
    expect(evaluateSignIn(said, { ...rules, nameClaim: "preferred_username" })).toMatchObject({ name: "ana" });
  });
});

it.each([true, "true", "True", undefined, null])("an address with email_verified %j is accepted", (verified) => {
  expect(evaluateSignIn({ ...claims, email_verified: verified }, rules)).toMatchObject({ do: "sign_in" });
});

it("an unverified address grants no role, whichever claim names the user", () => {
  const byAddress = { nameClaim: "sub", roleClaim: "email", roles: { ...rules.roles, admin: [claims.email] } };
  expect(evaluateSignIn({ ...claims, sub: "1", email_verified: false }, byAddress)).toMatchObject({ do: "refuse" });
});

it.each([
  [{ _claim_names: { groups: "src1" } }, "sign_in_claim_omitted"],
  [{ hasgroups: true }, "sign_in_claim_omitted"],
  [{ _claim_names: { address: "src1" } }, "sign_in_no_role"],
  [{ _claim_names: null }, "sign_in_no_role"],
  [{ _claim_names: { groups: "src1" }, groups: ["sales"] }, "sign_in_no_role"],
])("a user with %j is refused with %s", (said, code) => {
  expect(evaluateSignIn({ email: claims.email, ...said }, rules)).toMatchObject({ code, claim: "groups" });
});
