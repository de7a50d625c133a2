import { expect, it, test } from "vitest";
import { agentState, commandOff, filterQuery, filterWords, nameOfAgent } from "./agent-words.ts";

it("asks the API what the address says, and only that", () => {
  const params = new URLSearchParams("view=drifted&fleet=edge&tab=x&host=&connected=false");
  expect(filterQuery(params)).toBe("view=drifted&fleet=edge&connected=false");
  expect(filterWords(new URLSearchParams("host=web&view=novel"))).toMatchInlineSnapshot(`"host "web" and view novel"`);
});
test.each([
  [{ connected: false, health: { ok: true, because: "" } }, "offline"],
  [{ connected: true, health: { ok: true, because: "" } }, "healthy"],
  [{ connected: true, health: { ok: false, because: "x" } }, "unhealthy"],
])("of %j", (agent, state) => expect(agentState(agent)).toBe(state));
test.each([
  [{ connected: false, phase: null, offered: null }, "edge-1 is not connected"],
  [{ connected: true, phase: "installing", offered: null }, "its attempt is in installing"],
  [
    { connected: true, phase: null, offered: { kind: "config" as const, version: null, openedAt: "", sentAt: null } },
    "a config offer is open",
  ],
  [{ connected: true, phase: null, offered: null }, null],
])("a command to %j", (agent, off) => expect(commandOff({ hostName: "edge-1", ...agent })).toBe(off));
it("has a name without a host name", () => expect(nameOfAgent({ hostName: "", uid: "u" })).toBe("u"));
