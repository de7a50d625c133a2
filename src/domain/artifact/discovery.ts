/**
 * Parses a source's list of releases and compares it with the fleets' versions. Supported sources: a hosting service's
 * Atom feed or release JSON, and a mirror's directory listing in HTML or JSON (nginx, Apache, Caddy and others). Only
 * version names are taken from the list; archives are verified when they are fetched. Drafts and pre-releases are
 * ignored.
 */
import { compareVersions, normalizeVersion } from "../updater/version.ts";

/** A fleet whose collector version is managed in Git. */
export type FleetUse = { fleet: string; distribution: string; version: string };
/** Possible new releases of one distribution, newest first. */
export type Candidates = { distribution: string; versions: string[] };

/** The maximum number of releases kept from an index, newest first. */
export const MAX_RELEASES = 1_000;
/** Several releases per distribution are checked, because the newest may not have its archives yet. */
const MAX_CANDIDATES = 5;
const ENOUGH_VERSIONS = 10;

/** The versions in an index, newest first. Undefined if the text is not in a supported format. */
export function readReleaseIndex(text: string, bareVersions = false): string[] | undefined {
  const start = text.replace(/^\uFEFF/, "").trimStart();
  const names = start.startsWith("[") ? jsonNames(start) : start.startsWith("<") ? markupNames(start) : undefined;
  return names && newestFirst(names, bareVersions);
}

/**
 * The versions among names like `v0.162.0` or `v0.162.0/`, and with `bareVersions` also `0.162.0`. Nightly tags and
 * the tags of other tools, such as `cmd/builder/v0.162.0`, do not match.
 */
export function newestFirst(names: readonly string[], bareVersions = false): string[] {
  const versions = names.flatMap((name) => {
    const [, prefix, version = ""] = /^(v?)(\d{1,6}\.\d{1,6}\.\d{1,6})\/?$/.exec(name) ?? [];
    return prefix === "v" || bareVersions ? (normalizeVersion(version) ?? []) : [];
  });
  return sorted(versions);
}

const sorted = (versions: readonly string[]): string[] =>
  Array.from(new Set(versions))
    .toSorted((a, b) => compareVersions(b, a))
    .slice(0, MAX_RELEASES);

/** What a read covered: every release, the first pages of a longer list, or a feed's few recent entries. */
export type Coverage = "all" | "newest" | "recent";

/** The versions to keep after a read. A known version is forgotten only if the read shows that it was removed. */
export function rememberVersions(known: readonly string[], listed: readonly string[], coverage: Coverage): string[] {
  if (coverage === "all") return sorted(listed);
  const newest = coverage === "newest" ? sorted(listed)[0] : undefined;
  return sorted([...listed, ...known.filter((it) => newest === undefined || compareVersions(it, newest) < 0)]);
}

/** Paging ends at the newest known version, or when there are enough versions to announce and to choose from. */
export const hasReadEnough = (known: readonly string[], listed: readonly string[]): boolean =>
  listed.length >= ENOUGH_VERSIONS || listed.some((version) => version === known[0]);

/** Reads `tag_name` from GitHub, GitLab and Gitea releases, or `name` from an nginx or Caddy directory listing. */
function jsonNames(text: string): string[] | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined; // the caller reports the unsupported format
  }
  if (!Array.isArray(parsed)) return undefined;
  return parsed.flatMap((entry: unknown) => {
    if (typeof entry !== "object" || entry === null) return [];
    const it = entry as Record<string, unknown>;
    if (it["draft"] === true || it["prerelease"] === true || it["upcoming_release"] === true) return [];
    const name = it["tag_name"] ?? it["name"];
    return typeof name === "string" ? [name] : [];
  });
}

export const isFeed = (text: string): boolean => /^\s*</.test(text) && /<feed[\s>]/.test(text.slice(0, 4_096));

const LINK = /<(?:a|link)\s[^<>]{0,2000}?href\s*=\s*(?:"([^"]{1,500})"|'([^']{1,500})')/gi;
/** The page of a release: `…/releases/tag/v1.2.3` (GitHub, Gitea), `…/-/releases/v1.2.3` (GitLab). */
const RELEASE_PAGE = /\/releases\/(?:tag\/)?(v?\d[^/?#]*)$/;
/** A version's folder in a directory listing: `v1.2.3/`, `./v1.2.3/`, `/mirror/v1.2.3/`. */
const FOLDER = /(?:^|\/)(v?\d[^/?#]*)\/$/;

/** Atom has one link per release, a listing one per folder. */
function markupNames(text: string): string[] | undefined {
  const pattern = isFeed(text) ? RELEASE_PAGE : FOLDER;
  const isIndex = pattern === RELEASE_PAGE || /<(?:!doctype html|html|pre|table|a)[\s>]/i.test(text);
  if (!isIndex) return undefined;
  return Array.from(text.matchAll(LINK)).flatMap(([, double, single]) => {
    const name = pattern.exec(decoded(double ?? single ?? ""))?.[1];
    return name ?? [];
  });
}

const decoded = (href: string): string => {
  try {
    return decodeURIComponent(href);
  } catch {
    return href; // invalid percent-encoding; the link is matched undecoded
  }
};

/** For each distribution in use, up to five releases that are newer than some fleet's version, newest first. */
export function candidatesOf(versions: readonly string[], uses: readonly FleetUse[]): Candidates[] {
  const distributions = Array.from(new Set(uses.map(({ distribution }) => distribution))).toSorted();
  return distributions.flatMap((distribution) => {
    const newer = versions.filter((version) => fleetsBehind({ distribution, version }, uses).length > 0);
    const newest = newer.toSorted((a, b) => compareVersions(b, a)).slice(0, MAX_CANDIDATES);
    return newest.length === 0 ? [] : [{ distribution, versions: newest }];
  });
}

/** The fleets of a distribution that are at an older version. */
export const fleetsBehind = (
  { distribution, version }: Omit<FleetUse, "fleet">,
  uses: readonly FleetUse[],
): FleetUse[] => uses.filter((use) => use.distribution === distribution && compareVersions(use.version, version) < 0);

/** The delay until the next poll. A failure shortens a long interval. 0 means that polls happen only on request. */
export const nextLookMs = (everyMs: number, failed: boolean): number =>
  failed ? Math.min(everyMs, RETRY_MS) : everyMs;
const RETRY_MS = 15 * 60_000;
