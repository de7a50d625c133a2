/**
 * The releases APIs of GitHub and GitLab: their addresses, paging and rate limits. Both are recognized by the URL's
 * path, so self-hosted instances need no further setting.
 */

const GITHUB_API = /^(\/api\/v3)?\/(repos\/[^/]+\/[^/]+|repositories\/\d+)\/releases$/;
const GITLAB_API = /\/api\/v4\/projects\/[^/]+\/releases$/;

export function isReleaseApi(url: string): boolean {
  const { pathname } = new URL(url);
  return GITHUB_API.test(pathname) || GITLAB_API.test(pathname);
}

/**
 * The API that lists the releases below a download URL. GitHub Enterprise Server is not guessed: mirrors and other
 * hosting services have the same download paths.
 */
export function releaseApiOf(sourceBaseUrl: string): string | undefined {
  const { origin, host, protocol, pathname } = new URL(sourceBaseUrl.replace(/\/+$/, ""));
  if (protocol === "file:") return undefined;
  const repository = /^\/([^/]+\/[^/]+)\/releases\/download$/.exec(pathname)?.[1];
  if (repository !== undefined && (host === "github.com" || host.endsWith(".ghe.com")))
    return `https://api.${host}/repos/${repository}/releases`;
  const project = /^\/(.+)\/-\/releases$/.exec(pathname)?.[1];
  if (project !== undefined) return `${origin}/api/v4/projects/${project.replaceAll("/", "%2F")}/releases`;
  const registry = /^(.*\/api\/v4\/projects\/[^/]+)\/packages\/generic\/[^/]+$/.exec(pathname)?.[1];
  return registry && `${origin}${registry}/releases`;
}

/** A response header by its lowercase name. */
export type HeaderOf = (name: string) => string | null;

/** The target of `rel="next"` in the `Link` header. */
export function nextPageOf(header: HeaderOf, page: string): URL | undefined {
  const target = /<([^<>]*)>\s*;\s*rel="?next"?\s*(?:[,;]|$)/i.exec(header("link") ?? "")?.[1];
  return (target === undefined ? null : URL.parse(target, page)) ?? undefined;
}

/**
 * Bounds for a rate-limit wait. GitHub recommends one minute if the response gives no time. The upper bound keeps a bad
 * header from stopping discovery forever.
 */
export const MIN_LIMIT_MS = 60_000;
const MAX_LIMIT_MS = 24 * 3_600_000;

/** How long the headers forbid another request; undefined if they do not. GitLab's headers have no `x-` prefix. */
export function rateLimitMs(header: HeaderOf, nowMs: number): number | undefined {
  const limit = (name: string): string | null => header(`x-ratelimit-${name}`) ?? header(`ratelimit-${name}`);
  const retryAfter = header("retry-after");
  if (retryAfter === null && limit("remaining") !== "0") return undefined;
  const waitMs = retryAfter === null ? Number(limit("reset")) * 1_000 - nowMs : Number(retryAfter) * 1_000;
  return Math.min(Math.max(Number.isNaN(waitMs) ? 0 : waitMs, MIN_LIMIT_MS), MAX_LIMIT_MS);
}
