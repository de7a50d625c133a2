import { describe, expect, test } from "vitest";
import { findSuccessors, type Presence } from "./successors.ts";

const at = (minute: number): Date => new Date(Date.UTC(2026, 10, 30, 9, minute));
const agent = (uid: string, change: Partial<Presence> = {}): Presence => ({
  uid,
  hostName: "web-1",
  serviceName: "otelcol-contrib",
  credential: "token:t",
  live: true,
  firstSeenAt: at(0),
  lastSeenAt: at(5),
  ...change,
});
const old = agent("old", { live: false });

describe("a host that returned with a new UID", () => {
  test("is recognized by its case-insensitive name, credential and service", () => {
    const next = agent("new", { hostName: "WEB-1", firstSeenAt: at(6) });
    expect(findSuccessors([old, next])).toEqual(new Map([["old", "new"]]));
  });
  test.each([
    ["the new agent appeared before the old one went offline", { firstSeenAt: at(4) }],
    ["the new agent is offline too", { firstSeenAt: at(6), live: false }],
    ["another credential", { firstSeenAt: at(6), credential: "token:u" }],
    ["another service", { firstSeenAt: at(6), serviceName: "otelcol-k8s" }],
    ["another name", { firstSeenAt: at(6), hostName: "web-2" }],
    ["no name at all", { firstSeenAt: at(6), hostName: "" }],
  ])("is not recognized in this case: %s", (_name, change) => {
    expect(findSuccessors([old, agent("new", change)]).size).toBe(0);
  });
  test("is recognized with a successor of its token, but not with a predecessor", () => {
    const rotated = { credential: "token:u", earlierTokens: [{ credential: "token:t", name: "web" }] };
    const later = { firstSeenAt: at(6) };
    expect(findSuccessors([old, agent("new", { ...later, ...rotated })])).toEqual(new Map([["old", "new"]]));
    expect(findSuccessors([{ ...old, ...rotated }, agent("new", later)]).size).toBe(0);
  });
  test("a connected agent has no successor", () => {
    expect(findSuccessors([agent("old"), agent("new", { firstSeenAt: at(6) })]).size).toBe(0);
  });
});
