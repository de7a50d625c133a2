import { expect, test } from "vitest";
import { addressIn, usesOf } from "./server-urls.ts";

const agent = (hostName: string, header?: string, more = {}) => ({
  hostName,
  connected: true,
  address: addressIn(header),
  endpoint: null,
  ...more,
});

test("a host counts for the URL of each of its agents, also while it is offline", () => {
  const server = { publicUrl: "https://new.test", earlierUrls: ["https://old.test:8443", "https://new.test:8443"] };
  const uses = usesOf(server, [
    agent("half-moved", "NEW.test:443"),
    agent("half-moved", "old.test:8443"),
    agent("proxied", "old.test"),
    agent("upgraded", undefined, { connected: false }),
    agent("upgraded", undefined, { connected: false, endpoint: "wss://old.test:8443" }),
    agent("dropped", "older.test:1", { connected: false }),
    agent("unseen", "not a name"),
  ]);
  expect(uses).toEqual([
    { url: "https://new.test", kind: "current", hosts: ["half-moved"], offline: [] },
    {
      url: "https://old.test:8443",
      kind: "earlier",
      hosts: ["half-moved", "proxied", "upgraded"],
      offline: ["upgraded"],
    },
    { url: "https://new.test:8443", kind: "earlier", hosts: [], offline: [] },
    { url: "", kind: "unknown", hosts: ["unseen"], offline: [] },
    { url: "older.test:1", kind: "other", hosts: ["dropped"], offline: ["dropped"] },
  ]);
});
