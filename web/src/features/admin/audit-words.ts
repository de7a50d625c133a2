/** The audit log in words: filters as the address and the API have them, where a row's object has its page, its details. Pure. */
import type { AuditRow } from "./reads-admin.ts";
import { agentLink } from "../agents/agent-words.ts";
import { depotPath, fleetPath, releasePath } from "../overview/needs.ts";

/** Names of the address and the API, with what pages call them. `row` is the page's own: that row and older ones. */
const FILTERS = {
  principal: "who",
  action: "action",
  object: "object",
  outcome: "outcome",
  from: "from",
  to: "before",
  row: "row up to",
} as const;
export type AuditFilter = keyof typeof FILTERS;
const NAMES = Object.keys(FILTERS) as AuditFilter[];

/** What the API is asked. An unknown value is left to the API, which refuses it: shown, not dropped. */
export function auditQuery(params: URLSearchParams): string {
  const query = new URLSearchParams();
  for (const name of NAMES) {
    const value = params.get(name) ?? "";
    if (value === "") continue;
    // the API's cursor is the row that was shown last
    if (name === "row") query.set("cursor", /^\d{1,17}$/.test(value) ? String(BigInt(value) + 1n) : value);
    else query.set(name, value);
  }
  return query.toString();
}

/** `who "ana" and outcome refused`, for sentences. */
export const auditWords = (params: URLSearchParams): string =>
  NAMES.flatMap((name) => {
    const value = params.get(name) ?? "";
    return value === "" ? [] : [`${FILTERS[name]} ${name === "outcome" ? value : `"${value}"`}`];
  }).join(" and ");

/** `2026-11-29 02:14:07Z`: audit has one zone, whatever the reader chose. */
export const stamp = (at: string): string => `${at.slice(0, 19).replace("T", " ")}Z`;
/** Of a field for a moment, which has no zone: it is UTC here. Nothing for what is no moment. */
export const ofField = (text: string): string => (text === "" ? "" : `${text.slice(0, 16)}:00Z`);
export const toField = (text: string): string => {
  const at = Date.parse(text);
  return Number.isNaN(at) ? "" : new Date(at).toISOString().slice(0, 16);
};

/** A principal has no page of its own: what it did is here. */
export const principalPath = (name: string): string => `/audit?${new URLSearchParams({ principal: name })}`;

type Named = Pick<AuditRow, "action" | "object" | "detail">;

/** The page of what a row is about; null: it has none. Names are somebody's text: they are only ever parts of a path. */
export function objectLink({ action, object, detail }: Named): string | null {
  if (object.startsWith("/")) return requestLink(object);
  if (action === "artifact.verify") return releaseOf(detail["distribution"], detail["version"]);
  if (object.startsWith("commit:") || object === "gitops") return "/git";
  if (object === "agents") return "/agents";
  const [kind = "", ...names] = object.split("/");
  if (names.length === 0) return bareLink(action, object);
  return linkOf(kind, names);
}

/** Depots and agents stand without their kind where the action says it. */
function bareLink(action: string, name: string): string | null {
  if (action.startsWith("depot.")) return depotPath(name);
  return /^agents?\./.test(action) ? agentLink(name) : null;
}

const releaseOf = (distribution: unknown, version: unknown): string | null =>
  typeof distribution === "string" && typeof version === "string" ? releasePath({ distribution, version }) : null;

function linkOf(kind: string, [first = "", second]: string[]): string | null {
  if (first === "") return null;
  switch (kind) {
    case "rollout":
      return second === undefined ? null : `${fleetPath(first).replace("/fleets/", "/rollouts/")}/${Number(second)}`;
    case "fleet":
      return fleetPath(first);
    case "agent":
      return agentLink(first);
    case "depot":
      return depotPath(first);
    case "release":
      return releaseOf(first, second);
    case "notice":
      return "/notices?state=all";
    case "api":
      return "/tokens";
    case "enrollment":
      return "/tokens/enrollment";
    case "session":
      return "/tokens/sessions";
    case "certificate":
      return "/tokens/certificates";
    default:
      return null;
  }
}

const API = "/api/v1/";
const OF_API: Readonly<Record<string, string>> = {
  rollouts: "rollout",
  fleets: "fleet",
  agents: "agent",
  depots: "depot",
  releases: "release",
  notices: "notice",
  sessions: "session",
};

/** A refused request has its address as object: the thing that it was about is in it. */
function requestLink(path: string): string | null {
  if (!path.startsWith(API)) return null;
  const [collection = "", ...rest] = path.slice(API.length).split("/");
  if (collection === "gitops") return "/git";
  if (collection === "tokens") return linkOf(rest[0] === "certificates" ? "certificate" : (rest[0] ?? ""), ["any"]);
  try {
    return linkOf(OF_API[collection] ?? "", rest.map(decodeURIComponent));
  } catch {
    return null; // somebody sent an address that is none
  }
}

/** What people said of it comes first, as they said it; then the rest by name, short ones before long lists and hashes. */
const SAID = ["reason", "comment", "message", "because"];
export function detailInWords(detail: AuditRow["detail"]): {
  said: string[];
  facts: { name: string; value: string }[];
} {
  const all = Object.entries(detail);
  return {
    said: SAID.flatMap((name) => (typeof detail[name] === "string" && detail[name] !== "" ? [detail[name]] : [])),
    facts: all
      .filter(([name, value]) => !SAID.includes(name) || (typeof value !== "string" && value !== null))
      .map(([name, value]) => ({ name, value: inWords(value) }))
      .toSorted((a, b) => a.value.length - b.value.length),
  };
}

function inWords(value: unknown): string {
  if (value === null || value === "") return "none";
  if (typeof value === "string") return value;
  if (typeof value !== "object") return JSON.stringify(value);
  if (!Array.isArray(value)) return flat(Object.entries(value).map(([name, it]) => `${name} ${inWords(it)}`));
  return flat(value.map(inWords));
}
const flat = (parts: string[]): string => (parts.length === 0 ? "none" : parts.join(", "));
