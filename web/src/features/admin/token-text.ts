/** The state of a token, and the text of token and session lists. Pure. */
import type { Snippet } from "../enroll/enroll-queries.ts";
import { withToken } from "../enroll/enroll-text.ts";
import type { ApiToken } from "./token-queries.ts";

type Lifetime = Pick<ApiToken, "expiresAt" | "revokedAt">;
export type TokenState = "active" | "expired" | "revoked";

export const tokenState = ({ expiresAt, revokedAt }: Lifetime, now: number): TokenState =>
  revokedAt !== null ? "revoked" : expiresAt !== null && Date.parse(expiresAt) <= now ? "expired" : "active";

/** Sorts active tokens first, and otherwise keeps the server's order. */
export const activeFirst = <T extends Lifetime>(tokens: readonly T[], now: number): T[] =>
  tokens.toSorted((a, b) => Number(tokenState(a, now) !== "active") - Number(tokenState(b, now) !== "active"));

/** Replaces the server's placeholder in a host's files, if the token is known. */
export const filesWithToken = (files: Snippet["files"], token: string | undefined): Snippet["files"] =>
  token === undefined ? files : files.map((file) => ({ ...file, content: withToken(file.content, token) }));

const BROWSERS: readonly (readonly [RegExp, string])[] = [
  [/Edg\//, "Edge"],
  [/OPR\//, "Opera"],
  [/Firefox\//, "Firefox"],
  [/Chrome\//, "Chrome"],
  [/Safari\//, "Safari"],
];
const SYSTEMS: readonly (readonly [RegExp, string])[] = [
  [/Android/, "Android"],
  [/iPhone|iPad/, "iOS"],
  [/Windows/, "Windows"],
  [/Mac OS X/, "macOS"],
  [/Linux/, "Linux"],
];
/** Turns a User-Agent into `Firefox on Linux`. Any other client is named by its first word. */
export function browserName(agent: string | null): string {
  if (agent === null || agent === "") return "unknown client";
  const find = (names: typeof BROWSERS): string | undefined => names.find(([pattern]) => pattern.test(agent))?.[1];
  const browser = find(BROWSERS);
  const system = find(SYSTEMS);
  if (browser === undefined) return (agent.split(/[\s/]/)[0] ?? "").slice(0, 40);
  return system === undefined ? browser : `${browser} on ${system}`;
}
