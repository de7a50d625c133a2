/** Tokens and sessions in words, and what a person types about them. Pure. */
import { Problem } from "../../api/api.ts";
import type { ApiToken, EnrolmentSnippet } from "./reads-admin.ts";

type Life = Pick<ApiToken, "expiresAt" | "revokedAt">;
export type TokenState = "live" | "expired" | "revoked";

export const tokenState = ({ expiresAt, revokedAt }: Life, now: number): TokenState =>
  revokedAt !== null ? "revoked" : expiresAt !== null && Date.parse(expiresAt) <= now ? "expired" : "live";

/** Those that count first, otherwise as the server has them. */
export const liveFirst = <T extends Life>(tokens: readonly T[], now: number): T[] =>
  tokens.toSorted((a, b) => Number(tokenState(a, now) !== "live") - Number(tokenState(b, now) !== "live"));

/** `site=fra`, one a line, as `myrctl` takes them. */
export function readLabels(text: string): Record<string, string> {
  const lines = text.split("\n").flatMap((line) => (line.trim() === "" ? [] : [line.trim()]));
  return Object.fromEntries(
    lines.map((line) => {
      const at = line.indexOf("=");
      if (at < 1) throw new Problem(400, { code: "not_sent", detail: `"${line}" is no label: write key=value` });
      return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
    }),
  );
}
export const labelsInWords = (labels: Record<string, string>): string =>
  Object.entries(labels)
    .map((pair) => pair.join("="))
    .join(", ") || "none";

/** What stands in the files of a host where its token belongs. */
const PLACEHOLDER = "<enrollment token>";
/** The files with the token in its places, as long as it is known here; else as the server gave them. */
export const filled = (files: EnrolmentSnippet["files"], token: string | undefined): EnrolmentSnippet["files"] =>
  token === undefined
    ? files
    : files.map((file) => ({ ...file, content: file.content.replaceAll(PLACEHOLDER, () => token) }));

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
/** `Firefox on Linux`, of what a browser calls itself; another program by its own first word. */
export function browserName(agent: string | null): string {
  if (agent === null || agent === "") return "unknown";
  const find = (names: typeof BROWSERS): string | undefined => names.find(([pattern]) => pattern.test(agent))?.[1];
  const browser = find(BROWSERS);
  const system = find(SYSTEMS);
  if (browser === undefined) return (agent.split(/[\s/]/)[0] ?? "").slice(0, 40);
  return system === undefined ? browser : `${browser} on ${system}`;
}
