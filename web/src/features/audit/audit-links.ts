/** The page that belongs to an audit entry's principal or object. */
import type { AuditRow } from "./audit-reads.ts";

const pathOf = (...segments: string[]): string => `/${segments.map(encodeURIComponent).join("/")}`;

/** A principal has no page of its own, so this lists its entries. */
export const principalPath = (name: string): string => `/audit?${new URLSearchParams({ principal: name })}`;

export const tokenPath = (name: string): string => `/audit?${new URLSearchParams({ token: name })}`;

type Named = Pick<AuditRow, "action" | "object" | "detail">;

/** Null if the object has no page. Names are user input, so they only ever become path segments. */
export function objectLink({ action, object, detail }: Named): string | null {
  if (object.startsWith("/")) return requestLink(object);
  if (action === "artifact.verify") return releaseOf(detail["distribution"], detail["version"]);
  if (object.startsWith("commit:") || object === "gitops") return "/git";
  if (object === "agents") return "/agents";
  const [kind = "", ...names] = object.split("/");
  if (names.length === 0) return bareLink(action, object);
  return linkOf(kind, names);
}

/** Links an object without a `kind/` prefix. The action shows whether it is a depot or an agent. */
function bareLink(action: string, name: string): string | null {
  if (action.startsWith("depot.")) return pathOf("depots", name);
  return /^agents?\./.test(action) ? pathOf("agents", name) : null;
}

const releaseOf = (distribution: unknown, version: unknown): string | null =>
  typeof distribution === "string" && typeof version === "string" ? pathOf("artifacts", distribution, version) : null;

function linkOf(kind: string, [first = "", second]: string[]): string | null {
  if (first === "") return null;
  switch (kind) {
    case "rollout":
      return second === undefined ? null : pathOf("rollouts", first, second);
    case "fleet":
      return pathOf("fleets", first);
    case "agent":
      return pathOf("agents", first);
    case "depot":
      return pathOf("depots", first);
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
const KIND_OF_COLLECTION: Readonly<Record<string, string>> = {
  rollouts: "rollout",
  fleets: "fleet",
  agents: "agent",
  depots: "depot",
  releases: "release",
  notices: "notice",
  sessions: "session",
};

/** The object of a refused request is its URL path. */
function requestLink(path: string): string | null {
  if (!path.startsWith(API)) return null;
  const [collection = "", ...rest] = path.slice(API.length).split("/");
  if (collection === "gitops") return "/git";
  if (collection === "tokens") return linkOf(rest[0] === "certificates" ? "certificate" : (rest[0] ?? ""), ["any"]);
  try {
    return linkOf(KIND_OF_COLLECTION[collection] ?? "", rest.map(decodeURIComponent));
  } catch {
    return null; // invalid percent-encoding
  }
}
