/**
 * Validates branches and URLs before they reach git: nothing that git would read as an option, no transport that runs
 * a program, and no password in a URL. Harmless names such as `lb-auto-voc` must pass.
 */

/**
 * Returns an error message, or undefined if valid. Applies the rules of `git check-ref-format` and forbids a leading
 * dash.
 */
export function validateBranch(branch: string): string | undefined {
  if (branch === "") return "must not be empty";
  if (branch.startsWith("-")) return "must not begin with -";
  // oxlint-disable-next-line no-control-regex -- git rejects control characters
  if (/[\u0000-\u0020\u007f~^:?*[\\]/.test(branch))
    return "must not contain spaces, control characters or any of ~^:?*[\\";
  if (branch.includes("..") || branch.includes("@{") || branch.includes("//")) return "must not contain .. or @{ or //";
  if (branch === "@" || /^\/|\/$|\.$/.test(branch)) return "must not be @, begin or end with /, or end with .";
  if (branch.split("/").some((part) => part.startsWith(".") || part.endsWith(".lock"))) {
    return "must not have a segment that begins with . or ends with .lock";
  }
  return branch.length > 200 ? "must not be longer than 200 characters" : undefined;
}

/** Validates a revision such as `HEAD~2`, `v1` or a commit ID. It must not look like a git option. */
export function validateRevision(revision: string): string | undefined {
  if (revision === "") return "must not be empty";
  if (revision.startsWith("-")) return "must not begin with -";
  // oxlint-disable-next-line no-control-regex -- control characters would break the parsing of git's output
  if (/[\u0000-\u001f\u007f]/.test(revision)) return "must not contain control characters";
  return revision.length > 200 ? "must not be longer than 200 characters" : undefined;
}

const SCHEMES = new Set(["https:", "http:", "ssh:", "git:", "file:"]);
const SCP_LIKE = /^(?:[A-Za-z0-9_.-]+@)?[A-Za-z0-9][A-Za-z0-9.-]*:(?!\/\/)[^-].*$/;

/** Returns an error message, or undefined if the repository URL is valid. */
export function validateGitUrl(url: string): string | undefined {
  if (url === "") return "must not be empty";
  if (url.startsWith("-")) return "must not begin with -";
  // oxlint-disable-next-line no-control-regex -- a line break would end git's command
  if (/[\u0000-\u001f\u007f]/.test(url)) return "must not contain control characters";
  if (/^[A-Za-z0-9+.-]+::/.test(url)) return "must not use a remote helper";
  if (url.startsWith("/")) return undefined;
  if (url.includes(" ")) return "must not contain spaces";
  if (!/^[A-Za-z][A-Za-z0-9+.-]*:\/\//.test(url)) {
    return SCP_LIKE.test(url) ? undefined : "must be a URL, user@host:path or an absolute path";
  }
  const parsed = URL.parse(url);
  if (parsed === null) return "is not a valid URL";
  if (!SCHEMES.has(parsed.protocol)) return "must begin with https, http, ssh, git or file";
  if (parsed.hostname.startsWith("-")) return "must not name a host that begins with -";
  if (parsed.password !== "") return "must not contain a password: use gitops.credentials";
  return undefined;
}

/** Returns an error message, or undefined if `gitops.path` is valid. An empty path means the repository's root. */
export function validateGitPath(path: string): string | undefined {
  if (path === "") return undefined;
  if (path.startsWith("/") || path.endsWith("/")) return "must be relative, without / at either end";
  const isOdd = path.split("/").some((part) => part === "" || part === "." || part === "..");
  return isOdd || path.includes("\0") ? "must not contain empty segments, . or .." : undefined;
}

/** Removes user names, passwords, queries and the given secrets from git's output. */
export function redactGitText(text: string, secrets: readonly string[]): string {
  const hidden = secrets.filter((secret) => secret !== "").reduce((out, secret) => out.replaceAll(secret, "***"), text);
  return hidden.replace(/([a-z][a-z0-9+.-]*:\/\/)[^/\s@']*@/gi, "$1").replace(/(https?:\/\/[^\s?']*)\?[^\s']*/gi, "$1");
}
