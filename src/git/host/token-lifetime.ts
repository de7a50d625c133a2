/** Asks the Git host when a token expires. */
import type { GitHostApi } from "../../domain/config/git-host.ts";
import { repositoryUrl } from "../../domain/git-host/status-request.ts";
import type { Lifetime } from "../../domain/notices.ts";
import { askGitHost, callGitHost } from "./http.ts";

const DAY_MS = 86_400_000;

/** Throws `GitHostError`. */
export async function readTokenLifetime(api: GitHostApi, secret: string, now: () => Date): Promise<Lifetime> {
  if (api.kind === "gitea") return "unlimited";
  const call = { token: secret.replace(/^Bearer +/, ""), now };
  if (api.kind === "gitlab") {
    const it: { created_at?: unknown; expires_at?: unknown } = await callGitHost({
      ...call,
      url: `${api.url}/personal_access_tokens/self`,
    });
    if (it.expires_at === null) return "unlimited";
    const toMs = timeOf(it.expires_at);
    return toMs === 0 ? "unknown" : { fromMs: timeOf(it.created_at), toMs };
  }
  const expiry = (await askGitHost({ ...call, url: repositoryUrl(api) })).header(
    "github-authentication-token-expiration",
  );
  if (expiry === undefined) return "unlimited";
  // GitHub has sent the current time for fine-grained tokens, and tokens that last only hours are rotated by a program.
  return timeOf(expiry) - now().getTime() < DAY_MS ? "unknown" : { fromMs: 0, toMs: timeOf(expiry) };
}

const timeOf = (text: unknown): number => (typeof text === "string" ? Date.parse(text) || 0 : 0);
