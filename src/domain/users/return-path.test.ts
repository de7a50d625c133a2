import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { isLocalPath } from "./return-path.ts";

describe("isLocalPath", () => {
  it.each(["/", "/rollouts/edge/9?tab=log#x", "/agents?q=a%20b", "/apis", "/login-help", "/@user", "/a//b"])(
    "accepts %s",
    (path) => {
      expect(isLocalPath(path)).toBe(true);
    },
  );
  it.each([
    "",
    "x",
    "//evil",
    "/\\evil",
    "/../..//evil",
    "/.//evil",
    "/a b",
    "/ä",
    "/\n/evil",
    "/login",
    "/api/v1/me",
    "/x/../api/v1",
    `/${"a".repeat(2_000)}`,
  ])("rejects %j", (path) => {
    expect(isLocalPath(path)).toBe(false);
  });
  it("accepts no path that leads to another host [P3]", () => {
    const piece = fc.constantFrom("/", "\\", ".", "..", "evil.example", ":", "@", "%2f", "?", "#", "\t", "a");
    fc.assert(
      fc.property(fc.array(piece, { maxLength: 8 }), (pieces) => {
        const path = pieces.join("");
        if (isLocalPath(path)) expect(new URL(path, "https://fleet.example.com").host).toBe("fleet.example.com");
      }),
    );
  });
});
