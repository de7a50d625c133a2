/**
 * Decides whether hosts are ahead of the database. The server commits every offer before it sends it, so no crash can
 * leave a host with a change that the database does not know.
 */
import { plural } from "../plural.ts";

/** An agent before or after an outage. */
export type AgentState = {
  /** Before the outage, the last stored sequence number. After it, the first sequence number on the new connection. */
  sequence: number;
  healthy: boolean;
  startNanos: string;
  /** The configuration hash in hexadecimal. Null for an updater. */
  config: string | null;
  attempt: { version: string; from: string; startNanos: string } | null;
};
/**
 * The host states that the database can explain: configuration hashes, versions that an update may go to (`versions`),
 * and versions that it may start from (`origins`).
 */
export type Expected = { configs: readonly string[]; versions: readonly string[]; origins: readonly string[] };
/**
 * Evidence of a restore. `config` and `update` are strong. `restart` is weak, but is the only trace of a configuration
 * that was applied and rolled back. `gap` applies to a whole fleet; see `fleetsWithGaps`.
 */
export type Sign = { kind: "config" | "update" | "restart" | "gap"; detail: string };

/** Two configuration changes take at least this many reports. An agent sends none while it is disconnected. */
const MISSED_REPORTS = 4;

export function findSign(host: string, before: AgentState, after: AgentState, expected: Expected): Sign | undefined {
  const { attempt, config } = after;
  if (attempt !== null && BigInt(attempt.startNanos) > BigInt(before.attempt?.startNanos ?? 0)) {
    const { version, from } = attempt;
    const origins = ["", before.attempt?.from, before.attempt?.version, ...expected.origins, ...expected.versions];
    if (!expected.versions.includes(version) || !origins.includes(from))
      return { kind: "update", detail: `${host} reports an update to ${version} that the database has no record of` };
  }
  if (config === null) return undefined;
  if (config !== before.config)
    return expected.configs.includes(config)
      ? undefined
      : { kind: "config", detail: `${host} reports a configuration change that the database has no record of` };
  const missed = after.sequence - before.sequence - 1;
  const hasRestarted = before.healthy && after.healthy && BigInt(after.startNanos) > BigInt(before.startNanos);
  if (!hasRestarted || missed < MISSED_REPORTS) return undefined;
  const detail = `${host} restarted its collector and sent ${missed} reports that the database has no record of`;
  return { kind: "restart", detail };
}

/** `isLimited`: the host's enrollment token is limited to some fleets, so its reports must not affect the others. */
type Found = Sign & { fleets: readonly string[]; isLimited: boolean };
/**
 * `signs` has at most one entry per host. `groups` counts the hosts that were connected, and in `skipped` those that
 * sent messages that the database lacks.
 */
export type Findings = {
  signs: readonly Found[];
  groups: readonly { fleet: string | null; isLimited: boolean; hosts: number; skipped?: number }[];
};

const isStrong = ({ kind }: Sign): boolean => kind === "config" || kind === "update";
const count = (groups: Findings["groups"]): number => groups.reduce((sum, { hosts }) => sum + hosts, 0);
const isEnough = (signs: readonly Sign[], hosts: number, isOnlyHost: boolean): boolean =>
  signs.filter(isStrong).length >= (isOnlyHost ? 1 : 2) || signs.length >= Math.max(2, hosts / 2);

/**
 * Returns the signs of hosts without a fleet-limited token if together they make a restore likely, and otherwise none.
 */
function corroborated({ signs: all, groups }: Findings): Found[] {
  const signs = all.filter(({ isLimited, kind }) => !isLimited && kind !== "gap");
  const hosts = count(groups.filter(({ isLimited }) => !isLimited));
  return isEnough(signs, hosts, count(groups) === 1) ? signs : [];
}

/**
 * Fleets without a sign of their own that may still have lost a freeze or an abort in a restore. Signs elsewhere must
 * make a restore likely, and at least half of the fleet's hosts must have gaps in their messages, which other fleets'
 * hosts cannot fake.
 */
export function fleetsWithGaps(findings: Findings): string[] {
  if (corroborated(findings).length === 0) return [];
  const known = new Set(findings.signs.flatMap(({ fleets }) => fleets));
  return [...Map.groupBy(findings.groups, ({ fleet }) => fleet)].flatMap(([fleet, groups]) => {
    const gaps = groups.reduce((sum, { skipped = 0 }) => sum + skipped, 0);
    return fleet !== null && !known.has(fleet) && gaps >= count(groups) / 2 ? fleet : [];
  });
}

/**
 * The evidence for pausing the whole installation, or undefined if it is too weak. A host can fake a sign, so each of
 * `fleets` (the fleets that have hosts) needs a sign of its own.
 */
export function installationEvidence(findings: Findings, fleets: readonly string[]): string | undefined {
  const signs = corroborated(findings);
  const first = signs.find(isStrong) ?? signs[0];
  const ahead = new Set([...signs, ...findings.signs.filter(({ kind }) => kind === "gap")].flatMap((it) => it.fleets));
  if (first === undefined || !fleets.every((fleet) => ahead.has(fleet))) return undefined;
  return signs.length === 1 ? first.detail : `${first.detail}, like ${plural(signs.length - 1, "other host")}`;
}

/**
 * What to pause in one fleet. Where other hosts agree with the database, one that differs has drifted, and catch-up
 * repairs it. A host with a fleet-limited token pauses the catch-up too, because other fleets cannot corroborate its
 * sign.
 */
export function fleetPauseScope(findings: Findings, fleet: string): "none" | "rollouts" | "everything" {
  const isOwn = (it: Found): boolean => it.fleets.includes(fleet);
  const signs = findings.signs.filter(isOwn);
  if (signs.length === 0) return "none";
  const hosts = count(findings.groups.filter((it) => it.fleet === fleet));
  const isLikely =
    signs.some((it) => it.kind === "gap" || (it.isLimited && isStrong(it))) ||
    isEnough(signs, hosts, hosts <= 1) ||
    corroborated(findings).some(isOwn);
  return isLikely ? "everything" : "rollouts";
}
