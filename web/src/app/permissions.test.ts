import { expect, it } from "vitest";
import { isWithin } from "../../../src/domain/fleet/fleet-patterns.ts";
import { permissionsOf } from "../../../src/domain/access/access.ts";
import { rightsFrom } from "../../../src/domain/access/rights.ts";
import { refusalOf } from "./permissions.ts";

it.each(["web", "web-*", "*-eu", "w**b*u", "*"])("permits the same fleets as the server for %s", (pattern) => {
  const may = permissionsOf(rightsFrom("viewer", [{ role: "operator", fleets: [pattern] }]));
  for (const fleet of ["web", "web-eu", "my-web-eu-2", null]) {
    expect(refusalOf({ may }, "POST /freezes", fleet) === null).toBe(isWithin([pattern], fleet));
    expect(refusalOf({ may }, "POST /depots/{nodeId}/scrub", fleet)).toContain("globally");
  }
});

it("a refusal suggests a fleet role only if that role would permit the call", () => {
  const may = permissionsOf(rightsFrom(undefined, [{ role: "viewer", fleets: ["web"] }]));
  expect(refusalOf({ may }, "POST /freezes", "web")).toContain("operator role on web");
  expect(refusalOf({ may }, "POST /freezes", null)).toContain("globally");
  expect(refusalOf({ may }, "POST /tokens/api", "web")).toContain("admin role globally");
  expect(refusalOf({ may }, "POST /gitops/sync")).not.toContain("globally");
});
