import { expect, test } from "vitest";
import { validateOidc } from "./oidc.ts";

test.each([
  [false, []],
  [true, [{ path: ["auth", "oidc", "requiredForTwoPerson"], severity: "error" }]],
])("requiredForTwoPerson: %s without an identity provider", (requiredForTwoPerson, issues) => {
  const roles = { viewer: [], operator: [], admin: [] };
  const oidc = { scopes: ["openid"], nameClaim: "email", roleClaim: "groups", roles, requiredForTwoPerson };
  expect(validateOidc({ mode: "production", auth: { apiTokens: true, oidc } })).toMatchObject(issues);
});
