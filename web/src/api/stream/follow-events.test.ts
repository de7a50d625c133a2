import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { followEvents, type Following, type FollowPorts, type StreamMessage } from "./follow-events.ts";

class FakeSource extends EventTarget {
  closed = false;
  readonly url: string;
  constructor(url: string) {
    super();
    this.url = url;
  }
  close(): void {
    this.closed = true;
  }
  say(name: string, data: unknown, lastEventId = ""): void {
    this.dispatchEvent(Object.assign(new Event(name), { data: JSON.stringify(data), lastEventId }));
  }
}

let sources: FakeSource[];
let told: StreamMessage[];
let session: "in" | "out" | "away";
let following: Following;
const PORTS: FollowPorts = {
  open: (url) => {
    sources.push(new FakeSource(url));
    return newest() as unknown as EventSource;
  },
  checkSession: async () => session,
  now: () => Date.now(),
};
const newest = (): FakeSource => sources.at(-1) as FakeSource;
const kinds = (): string[] => told.map(({ kind }) => kind);

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  [sources, told, session] = [[], [], "in"];
  following = followEvents(PORTS, (message) => void told.push(message));
});
afterEach(() => {
  following.stop();
  vi.useRealTimers();
});
const ping = (): void => newest().say("ping", { at: "2026-11-29T02:14:07Z" });

describe("following the stream", () => {
  it("does not request a refetch on the first connection", () => {
    ping();
    newest().say("change", { topic: "agents" });
    expect(kinds()).toEqual(["ping", "change"]);
  });
  it("resumes after the last event, and requests one full refetch", async () => {
    ping();
    newest().say("change", { topic: "rollout:a/1" }, "7-9");
    newest().say("error", null);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(newest().url).toBe("/api/v1/events?lastEventId=7-9");
    ping();
    ping();
    expect(kinds()).toEqual(["ping", "change", "lost", "ping", "reset", "ping"]);
  });
  it("requests a full refetch even if the first connection failed", async () => {
    newest().say("error", null);
    await vi.advanceTimersByTimeAsync(1_000);
    ping();
    expect(kinds()).toEqual(["lost", "ping", "reset"]);
  });
  it("starts over if the server says that its event ID is too old", async () => {
    newest().say("change", { topic: "agents" }, "7-9");
    newest().say("reset", {});
    newest().say("error", null);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(newest().url).toBe("/api/v1/events");
  });
  it("backs off, reports the next retry time, and reconnects at once on request", async () => {
    for (const wait of [1_000, 2_000, 4_000, 8_000, 15_000, 15_000]) {
      newest().say("error", null);
      expect(told.at(-1)).toMatchObject({ kind: "lost", retryAt: Date.now() + wait });
      await vi.advanceTimersByTimeAsync(wait);
    }
    expect(sources).toHaveLength(7);
    following.now();
    expect(sources).toHaveLength(8);
    ping();
    newest().say("error", null);
    expect(told.at(-1)).toMatchObject({ retryAt: Date.now() + 1_000 });
  });
  it("refetches everything once when it takes over the stream from another tab", () => {
    following.stop();
    told = [];
    following = followEvents(PORTS, (message) => void told.push(message), "7-9", true);
    expect(newest().url).toBe("/api/v1/events?lastEventId=7-9");
    ping();
    ping();
    expect(kinds()).toEqual(["ping", "reset", "ping"]);
  });
  it("reports the stream as lost after 45 s of silence, even if the connection is open", async () => {
    ping();
    await vi.advanceTimersByTimeAsync(44_000);
    expect(kinds()).toEqual(["ping"]);
    await vi.advanceTimersByTimeAsync(6_000);
    expect(kinds()).toContain("lost");
    expect(sources[0]?.closed).toBe(true);
  });
  it("reports the stream as lost if a new connection never delivers an event", async () => {
    await vi.advanceTimersByTimeAsync(50_000);
    expect(kinds()).toEqual(["lost"]);
    expect(sources[0]?.closed).toBe(true);
  });
  it("distinguishes an expired session from an outage, and stops reconnecting", async () => {
    session = "out";
    newest().say("error", null);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(kinds()).toEqual(["lost", "signed_out"]);
    expect(sources).toHaveLength(1);
  });
});
