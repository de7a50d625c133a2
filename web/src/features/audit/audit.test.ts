import { describe, expect, it, test } from "vitest";
import { detailOf } from "./audit-detail.ts";
import { auditQuery, filterText, fromField, timestamp, toField } from "./audit-filters.ts";
import { objectLink } from "./audit-links.ts";

describe("filters", () => {
  it("turns the URL into an API query, and an entry number into a cursor", () => {
    const params = new URLSearchParams("principal=ana&outcome=refused&tab=x&action=&row=41");
    expect(auditQuery(params)).toBe("principal=ana&outcome=refused&cursor=42");
    expect(filterText(params)).toMatch(/"ana".*"refused".*"41"/);
  });
  it("passes an invalid entry number on", () => expect(auditQuery(new URLSearchParams("row=x"))).toBe("cursor=x"));
  it("uses UTC", () => {
    expect(timestamp("2026-11-29T02:14:07.123Z")).toBe("2026-11-29 02:14:07Z");
    expect(fromField("2026-11-29T02:14")).toBe("2026-11-29T02:14:00Z");
    expect(toField("2026-11-29T03:14:00+01:00")).toBe("2026-11-29T02:14");
    expect([fromField(""), toField("yesterday")]).toEqual(["", ""]);
  });
});

describe("object links", () => {
  test.each([
    ["rollout.pause", "rollout/edge-us/9", "/rollouts/edge-us/9"],
    ["fleet.version.choose", "fleet/edge-us", "/fleets/edge-us"],
    ["release.revoke", "release/otelcol-contrib/0.162.0", "/artifacts/otelcol-contrib/0.162.0"],
    ["depot.drain", "depot-1", "/depots/depot-1"],
    ["agents.delete", "0190a000", "/agents/0190a000"],
    ["agent.credential", "agent/0190a000", "/agents/0190a000"],
    ["agents.forget", "agents", "/agents"],
    ["gitops.apply", "commit:91d07aa", "/git"],
    ["gitops.sync", "gitops", "/git"],
    ["tokens.create", "api/ci", "/tokens"],
    ["tokens.rotate", "enrollment/edge", "/tokens/enrollment"],
    ["tokens.deny", "certificate/CN=a/b", "/tokens/certificates"],
    ["session.end", "session/0190a000", "/tokens/sessions"],
    ["notice.acknowledge", "notice/4", "/notices?state=all"],
    ["session.login", "oidc", null],
    ["notification.test", "notification-target/chat", null],
    ["POST /api/v1/rollouts/:fleet/:n/:control", "/api/v1/rollouts/edge-us/9/pause", "/rollouts/edge-us/9"],
    ["POST /api/v1/depots", "/api/v1/depots", null],
    ["POST /api/v1/tokens/api", "/api/v1/tokens/api", "/tokens"],
    ["POST /api/v1/tokens/certificates", "/api/v1/tokens/certificates", "/tokens/certificates"],
    ["DELETE /api/v1/agents/:uid", "/api/v1/agents/%zz", null],
    ["unknown", "/metrics", null],
    // a name stays one path segment
    ["depot.drain", "x?y#z", "/depots/x%3Fy%23z"],
  ])("the action %s on the object %s gets the expected link", (action, object, link) =>
    expect(objectLink({ action, object, detail: {} })).toBe(link),
  );
  it("links an artifact to its release", () => {
    const detail = { distribution: "otelcol-contrib", version: "0.162.0" };
    expect(objectLink({ action: "artifact.verify", object: "0190a000", detail })).toBe(
      "/artifacts/otelcol-contrib/0.162.0",
    );
    expect(objectLink({ action: "artifact.verify", object: "0190a000", detail: {} })).toBeNull();
  });
});

it("separates free text from the other details", () => {
  const detail = {
    address: "127.0.0.1",
    reason: "db on fire",
    expiresAt: null,
    counts: { added: 1, removed: 0 },
    hosts: ["a", "b"],
    none: [],
  };
  expect(detailOf(detail)).toEqual({
    quotes: ["db on fire"],
    fields: [
      { name: "expiresAt", value: "none" },
      { name: "hosts", value: "a, b" },
      { name: "none", value: "none" },
      { name: "address", value: "127.0.0.1" },
      { name: "counts", value: "added 1, removed 0" },
    ],
  });
  expect(detailOf({ reason: null, comment: "" })).toEqual({ quotes: [], fields: [] });
});
