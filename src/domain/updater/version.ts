/**
 * Versions in the protocol are strict semver, with a leading `v` in packages and without it in collectors' reports.
 * Anything else, such as `0.162`, `v0.0162.0` or ` v0.162.0`, is refused as malformed.
 */
import semver from "semver";

/** The version without its `v`; undefined when the text is not exactly `vX.Y.Z` or `X.Y.Z` (with pre-release or build). */
export function normalizeVersion(text: string): string | undefined {
  const bare = text.startsWith("v") ? text.slice(1) : text;
  const parsed = semver.parse(bare);
  // semver is lenient about white space and drops build metadata from `version`; only an exact round trip counts
  if (parsed === null || `${parsed.version}${parsed.build.length > 0 ? `+${parsed.build.join(".")}` : ""}` !== bare)
    return undefined;
  return bare;
}

/**
 * Removes the `v` prefix from user input, so that `v0.162.0` and `0.162.0` are the same version. Other text stays as it
 * is.
 */
export const withoutV = (text: string): string => text.replace(/^v(?=\d)/, "");

/** Adds the `v` prefix. An empty version stays empty. */
export const withV = (version: string): string => (version === "" ? "" : `v${version}`);

/** False for what a custom build may report, such as `dev`, and for no version at all. */
export const isSemver = (text: string): boolean => normalizeVersion(text) !== undefined;

/**
 * Negative when `a` is older. A release is newer than its candidate; 0.15.2 is newer than 0.9.0. Agents report any
 * text, so this never throws: other text sorts before every version. A check that must rule out a downgrade must also
 * call `isSemver`.
 */
export function compareVersions(a: string, b: string): number {
  const [first, second] = [semver.parse(a), semver.parse(b)];
  if (first !== null && second !== null) return first.compare(second);
  if (first !== null || second !== null) return first === null ? -1 : 1;
  return a < b ? -1 : a > b ? 1 : 0;
}
