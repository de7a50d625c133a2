/** Where a host may download from. The URL is checked as it was sent, because URL parsers silently resolve `..`. */
import { CONTRACT_DEFAULTS } from "../brand.ts";
import type { Verdict } from "./downgrade.ts";

const ARTIFACT_PATH = "/api/v1/artifacts/";
const PORT_OF: Record<string, string> = { "http:": "80", "ws:": "80", "https:": "443", "wss:": "443" };

/** Checks a download URL against the allowed prefixes: same scheme, host and port, and a path prefix of whole segments. */
export function validateUrl(text: string, prefixes: readonly string[]): Verdict {
  const url = parse(text);
  if (url === undefined) return refuse("the download URL is not an http or https URL");
  if (url.username !== "" || url.password !== "") return refuse("the download URL contains credentials");
  if (climbs(text)) return refuse("the download URL's path contains . or ..");
  if (prefixes.some((prefix) => isBelow(url, prefix))) return { allowed: true };
  return refuse(`the download URL on ${url.origin} does not match any allowed URL prefix`);
}

/** Checks hop number `hop` (1-based) of a redirect. */
export function checkRedirect(from: string, to: string, hop: number, prefixes: readonly string[]): Verdict {
  if (hop > CONTRACT_DEFAULTS.maxRedirects) return refuse(`more than ${CONTRACT_DEFAULTS.maxRedirects} redirects`);
  if (parse(from)?.protocol === "https:" && parse(to)?.protocol === "http:")
    return refuse("redirects from https to http are not allowed");
  const verdict = validateUrl(to, prefixes);
  return verdict.allowed ? verdict : refuse(`redirect: ${verdict.because}`);
}

/** A prefix must be an http or https URL without credentials, query, fragment or path traversal. */
export function checkPrefix(prefix: string): Verdict {
  const url = parse(prefix);
  if (url === undefined) return refuse("must be an http or https URL");
  if (url.username !== "" || url.password !== "") return refuse("must not contain credentials");
  if (/[?#]/.test(prefix)) return refuse("must not have a query or fragment");
  return climbs(prefix) ? refuse("must not have . or .. in its path") : { allowed: true };
}

/** What is allowed when nothing is configured: the artifact path on the host of the OpAMP endpoint. */
export function defaultPrefixes(opampEndpoint: string): string[] {
  const url = new URL(opampEndpoint);
  const secure = url.protocol === "wss:" || url.protocol === "https:";
  return [`${secure ? "https" : "http"}://${url.host}${ARTIFACT_PATH}`];
}

/** `scheme://host:port` of the OpAMP endpoint: no path, no credentials, the port always explicit. */
export function serverEndpointAttribute(opampEndpoint: string): string {
  const url = new URL(opampEndpoint);
  return `${url.protocol}//${url.hostname}:${url.port === "" ? (PORT_OF[url.protocol] ?? "") : url.port}`;
}

const refuse = (because: string): Verdict => ({ allowed: false, because });

function parse(text: string): URL | undefined {
  // The URL parser drops white space and control characters, so the checked URL would differ from the one sent.
  if (/[\s\p{Cc}]/u.test(text) || !URL.canParse(text)) return undefined;
  const url = new URL(text);
  return url.protocol === "http:" || url.protocol === "https:" ? url : undefined;
}

/** Whether the path, read as loosely as any server might, contains a `.` or `..` element. */
function climbs(text: string): boolean {
  const path = text.replace(/^[a-z]+:\/\/[^/\\?#]*/i, "").replace(/[?#].*$/, "");
  const loose = path.replace(/%2e/gi, ".").replace(/%2f|%5c|\\/gi, "/");
  return loose.split("/").some((element) => element === ".." || element === ".");
}

function isBelow(url: URL, prefix: string): boolean {
  const allowed = parse(prefix);
  if (allowed === undefined || allowed.origin !== url.origin) return false;
  const base = allowed.pathname.endsWith("/") ? allowed.pathname : `${allowed.pathname}/`;
  return url.pathname.startsWith(base) && url.pathname.length > base.length;
}
