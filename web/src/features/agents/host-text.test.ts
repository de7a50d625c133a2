import { expect, it } from "vitest";
import { commandBlocker, filterQuery, nameOfAgent, stateOfHost, stateOfUpdater } from "./host-text.ts";
import { hostOf } from "./host.ts";
import type { AgentDetail } from "../../api/api-types.ts";

const LINKED = { state: "linked", reason: "", uid: "x" } as const;
const INSTALLING = { state: "installing" } as AgentDetail["firstInstall"];
const agent = (fields: Partial<AgentDetail> = {}): AgentDetail =>
  ({
    uid: fields.kind ?? "collector",
    kind: "collector",
    connected: true,
    health: { ok: true, because: "" },
    link: { state: "none", reason: "", uid: null },
    firstInstall: null,
    phase: null,
    offered: null,
    ...fields,
  }) as AgentDetail;

it.each([
  ["view=drifted&fleet=edge&tab=x&host=&connected=false", "view=drifted&fleet=edge&connected=false"],
  ["kind=updater", "kind=updater"],
  ["host=web", "host=web&perHost=true"],
])("the URL query %s asks the API for %s", (url, query) => expect(filterQuery(new URLSearchParams(url))).toBe(query));

it.each<[Partial<AgentDetail>, string, string]>([
  [{}, "healthy", "none"],
  [{ notConfigured: true }, "warning", "none"],
  [{ notConfigured: true, starting: true }, "running", "none"],
  [{ connected: false, link: { ...LINKED, updaterConnected: true } }, "offline", "ok"],
  [{ health: { ok: false, because: "x" }, link: { ...LINKED, updaterConnected: false } }, "unhealthy", "offline"],
  [{ kind: "updater", firstInstall: INSTALLING }, "installing", "ok"],
  [{ kind: "updater", link: { ...LINKED, state: "mismatch" } }, "warning", "mismatch"],
])("an agent with %j has the host state %s and the updater state %s", (fields, host, updater) => {
  expect([stateOfHost(agent(fields)).state, stateOfUpdater(agent(fields)).state]).toEqual([host, updater]);
});

it.each<[Partial<AgentDetail>, boolean]>([
  [{}, true],
  [{ phase: "pending" }, true],
  [{ phase: "installing" }, false],
  [{ connected: false }, false],
  [{ offered: { kind: "config", version: null, openedAt: "", sentAt: null } }, false],
])("commands to an agent with %j are allowed: %s", (fields, isPossible) =>
  expect(commandBlocker(agent(fields)) === null).toBe(isPossible),
);

it.each<[Partial<AgentDetail>, Partial<AgentDetail>, string]>([
  [{}, {}, "collector"],
  [{ connected: false }, {}, "collector"],
  [{}, { firstInstall: INSTALLING }, "collector"],
  [{ connected: false }, { firstInstall: INSTALLING }, "updater"],
])("with collector %j and updater %j, the %s gives the host's state, whichever was opened", (first, second, main) => {
  const [collector, updater] = [agent(first), agent({ kind: "updater", ...second })];
  expect(hostOf(collector, updater)).toEqual(hostOf(updater, collector));
  expect(hostOf(collector, updater).main.uid).toBe(main);
});

it("names a host without a host name by its UID", () => expect(nameOfAgent({ hostName: "", uid: "u" })).toBe("u"));
