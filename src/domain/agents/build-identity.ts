/**
 * The distribution and version of a collector's binary. A collector reports them as `service.name` and `service.version`,
 * but `service.telemetry.resource` in its configuration overrides both. The supervisor then keeps reporting the override
 * until it restarts, even after the setting is removed.
 */
import { parse } from "yaml";
import { normalizeVersion } from "../updater/version.ts";
import { hasExpression, isMap, resourceAttributes } from "./config-compare.ts";

const KEYS = ["service.name", "service.version"] as const;
type Key = (typeof KEYS)[number];
export type BuildIdentity = Record<Key, string>;
/** The attributes whose reported value comes from a configuration. */
export type ConfiguredIdentity = Partial<Record<Key, { reported: string; actual: string }>>;

const MAX_CHARS = 255;

/** Normalizes the version, which drops a leading `v`, and limits the length of both values. */
export const identityOf = (name: string, version: string): BuildIdentity => ({
  "service.name": name.slice(0, MAX_CHARS),
  "service.version": (normalizeVersion(version) ?? version.replace(/^v/, "")).slice(0, MAX_CHARS),
});

/** `service.telemetry` in a rendered configuration. Parsing only this block keeps a mass reconnect cheap. */
const TELEMETRY_BLOCK = /^service:\n(?: .*\n)*?( {2}telemetry:.*\n(?: {3}.*\n|\n)*)/m;

/** The identity that a rendered configuration sets. An attribute that it does not set is an empty string. */
export function identitySetBy(config: string): BuildIdentity {
  const block: unknown = parse(TELEMETRY_BLOCK.exec(config)?.[1] ?? "", { logLevel: "silent" });
  const resource = isMap(block) && isMap(block["telemetry"]) ? block["telemetry"]["resource"] : undefined;
  const attributes = isMap(resource) ? resourceAttributes(resource) : {};
  const text = (value: unknown): string =>
    typeof value === "string" ? value : typeof value === "number" || typeof value === "boolean" ? String(value) : "";
  return identityOf(text(attributes["service.name"]), text(attributes["service.version"]));
}

export type IdentityFacts = {
  reported: BuildIdentity;
  /** The actual identity that the server had recorded before this report. */
  previous: BuildIdentity;
  configured: ConfiguredIdentity;
  /** The identity set by each configuration that the collector may be running. */
  settings: readonly BuildIdentity[];
  /** What its supervisor read from the binary before any configuration applied; null if the server missed that report. */
  startup: BuildIdentity | null;
  /** The linked updater. Updaters of 0.1.0 name no distribution, and report a version only after their first offer. */
  updater: { distribution: string | null; version: string | null } | null;
  fleetDistribution: string | null;
};

export function resolveIdentity(facts: IdentityFacts): { actual: BuildIdentity; configured: ConfiguredIdentity } {
  const actual = { ...facts.reported };
  const configured: ConfiguredIdentity = {};
  for (const key of KEYS) {
    const startup = isStartupLate(key, facts) ? null : facts.startup;
    if (!isConfigured(key, { ...facts, startup })) continue;
    actual[key] = startup?.[key] ?? bestKnown(key, facts);
    configured[key] = { reported: facts.reported[key], actual: actual[key] };
  }
  return { actual, configured };
}

/**
 * Whether the startup report only repeats the known override. That happens if the supervisor starts the collector
 * before it connects.
 */
const isStartupLate = (key: Key, { startup, configured, updater }: IdentityFacts): boolean =>
  updater !== null && startup !== null && startup[key] === configured[key]?.reported;

function isConfigured(key: Key, { reported, previous, configured, settings, startup }: IdentityFacts): boolean {
  const value = reported[key];
  if (value === "" || value === startup?.[key]) return false;
  if (value === configured[key]?.reported) return true;
  // Only the host knows what `${env:X}` expands to, so any change counts.
  const hasChanged = value !== (startup ?? previous)[key];
  return settings.some(({ [key]: set }) => (hasExpression(set) ? hasChanged : set === value));
}

function bestKnown(key: Key, { reported, previous, configured, updater, fleetDistribution }: IdentityFacts): string {
  const before = configured[key]?.actual ?? previous[key];
  if (key === "service.version") return updater?.version ?? before;
  if (updater === null) return before;
  // The true name was never seen. Assuming the fleet's is safe: an updater refuses an archive that lacks its binary.
  return updater.distribution ?? (before === reported[key] ? (fleetDistribution ?? before) : before);
}
