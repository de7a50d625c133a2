/** Validates the return path after sign-in, to prevent open redirects. */

const MAX_CHARS = 2_000;
/** Any host will do: what is asked is whether the path leaves it. */
const HERE = "http://here.invalid";

/**
 * Whether `path` is one of this server's pages, as every browser reads it: it begins with one slash, and no scheme, host,
 * backslash or control character leads out of it. The API and the sign-in itself are no pages.
 */
export function isLocalPath(path: string): boolean {
  // oxlint-disable-next-line no-control-regex -- browsers drop these before they read an address
  if (!path.startsWith("/") || path.length > MAX_CHARS || /[\\\u0000-\u0020\u007f-\uffff]/.test(path)) return false;
  const url = URL.parse(path, HERE);
  if (url === null || url.origin !== HERE || url.pathname.startsWith("//")) return false;
  return !/^\/(api|login)(\/|$)/.test(url.pathname);
}
