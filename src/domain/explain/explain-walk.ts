/**
 * Traces what a host runs to its origin: binary → artifact → signature → release → version source → rollout and attempt →
 * commit → file, line and object, and the same for its configuration. A missing link is reported, never guessed.
 */
import type { FailureClass } from "../brand.ts";
import type { GitTrail, ObjectName } from "./explain-trail.ts";
import { instantText } from "./explain-time.ts";
import { formatTime } from "../format-time.ts";
import { isFailedPhase, isFinalState, type Direction, type Phase, type RolloutState } from "../rollout/phases.ts";

export const WALK_STEPS = [
  "running",
  "artifact",
  "signature",
  "release",
  "version_source",
  "rollout",
  "approval",
  "commit",
  "object",
  "rendered_from",
  "label",
] as const;
export type WalkStep = (typeof WALK_STEPS)[number];
export type WalkLine = { step: WalkStep; says: string };

/** One attempt of the host in any rollout, newest first in lists. */
export type HostAttempt = {
  fleet: string;
  n: number;
  kind: "change" | "catch_up";
  commit: string;
  /** The rollout's state. */
  state: RolloutState;
  attempt: number;
  direction: Direction;
  wave: number | null;
  phase: Phase;
  failureClass?: FailureClass | null;
  /** An executor was asked to install the version, instead of the updater. */
  hasExecutor?: boolean;
  fromVersion: string | null;
  toVersion: string | null;
  fromConfig: string | null;
  toConfig: string | null;
  sinceMs: number;
  offeredMs: number | null;
  finishedMs: number | null;
};
export type WalkArtifact = {
  fileName: string;
  sha256: string | null;
  sourceUrl: string;
  state: "fetching" | "verified" | "failed" | "removed";
  revokedReason: string | null;
  verification: { identity: string; issuer: string; logIndex: string; signedAt: readonly string[] } | null;
};
export type Brought = HostAttempt & {
  trail: GitTrail | null;
  approvals: readonly { principal: string; at: string; reason: string }[];
  /** The user's version choice. Null if the version comes from Git. */
  chosen?: { by: string; at: string; reason: string } | null;
};
export type WalkFacts = {
  hostName: string;
  version: string;
  distribution: string;
  /** For example `linux/amd64`. */
  platform: string;
  configHash: string | null;
  artifact: WalkArtifact | null;
  broughtVersion: Brought | null;
  /** The first install that put this version on the host, if one did. */
  firstInstalled?: { fleet: string; atMs: number } | null;
  broughtConfig: Brought | null;
};

/** The attempt that describes the host now: one in progress, else one pending in an active rollout, else a finished one. */
export function currentAttempt(attempts: readonly HostAttempt[]): HostAttempt | undefined {
  const open = attempts.filter(({ finishedMs }) => finishedMs === null);
  const live = open.find(({ phase }) => phase !== "pending") ?? open.find(({ state }) => !isFinalState(state));
  return live ?? mostTelling(attempts.toSorted((a, b) => b.sinceMs - a.sinceMs));
}

/** The most recent attempt, unless an earlier failure is what still keeps the host from its goal. */
function mostTelling(recent: readonly HostAttempt[]): HostAttempt | undefined {
  const [last, before] = recent.filter((it) => it.kind === "change" || isFailedPhase(it.phase));
  if (last?.kind !== "change" || !isFailedPhase(last.phase)) return recent[0];
  if (!isFinalState(last.state)) return last;
  const isUndone = last === recent[0] && last.state === "rolled_back" && last.direction === "forward";
  return isUndone && before === recent[1] && before?.kind === "catch_up" && before.failureClass === last.failureClass
    ? before
    : recent[0];
}

/** The latest forward attempt that updated the host to this version. Undefined if none is on record. */
export const whatBroughtVersion = (attempts: readonly HostAttempt[], version: string): HostAttempt | undefined =>
  origin(attempts.filter((it) => it.toVersion === version));
export const whatBroughtConfig = (attempts: readonly HostAttempt[], config: string | null): HostAttempt | undefined =>
  config === null ? undefined : origin(attempts.filter((it) => it.toConfig === config));

/** A rollback cancels an attempt in its health wait, and a host that cannot return keeps what that attempt brought. */
const origin = (attempts: readonly HostAttempt[]): HostAttempt | undefined =>
  attempts.find(hasReached) ??
  attempts.find((it) => it.direction === "forward" && it.phase === "cancelled" && it.offeredMs !== null);

/** Includes attempts that failed in the health wait, because the host keeps their change. */
const REACHED: readonly Phase[] = ["health_wait", "succeeded", "failed"];
const BEFORE_INSTALL: readonly unknown[] = [
  "download",
  "verification",
  "policy_refused",
  "preflight",
] satisfies FailureClass[];
const hasReached = ({ direction, phase, offeredMs, failureClass }: HostAttempt): boolean =>
  direction === "forward" && offeredMs !== null && REACHED.includes(phase) && !BEFORE_INSTALL.includes(failureClass);

const line = (step: WalkStep, says: string): WalkLine => ({ step, says });

export function walkVersion(it: WalkFacts): WalkLine[] {
  const { hostName, version, distribution, platform, artifact, broughtVersion } = it;
  if (version === "") return [line("running", `${hostName} reports no version`)];
  const running = line(
    "running",
    `${hostName} runs ${distribution} ${version} on ${platform} (reported by the collector)`,
  );
  const { firstInstalled: first = null } = it;
  const origin =
    first === null
      ? [...originLines(broughtVersion), ...versionObject(broughtVersion)]
      : [line("rollout", `first install for fleet ${first.fleet}, at ${instantText(first.atMs)}`)];
  return [running, ...artifactLines(it, artifact), ...origin];
}

/** A collector reports only its name and version, which any build can have. So only an install proves its origin. */
const isFromArchive = ({ broughtVersion, firstInstalled = null }: WalkFacts): boolean =>
  firstInstalled !== null || (broughtVersion !== null && broughtVersion.hasExecutor !== true);

function artifactLines(it: WalkFacts, artifact: WalkArtifact | null): WalkLine[] {
  const { distribution, version, platform } = it;
  if (artifact === null)
    return [
      line(
        "artifact",
        `not installed from this server: it has no signed archive of ${distribution} ${version} for ${platform}. An updater restores this binary if its own install fails, but a rollback by the server needs that archive`,
      ),
    ];
  const { fileName, sha256, state, verification, sourceUrl, revokedReason } = artifact;
  const digest = sha256 === null ? "digest not known yet" : `SHA-256 ${sha256}`;
  const signature =
    verification === null
      ? "not verified by this server"
      : verification.issuer === ""
        ? `signed by ${verification.identity}`
        : `signed by ${verification.identity} (issuer ${verification.issuer}), log index ${verification.logIndex}, at ${[...new Set(verification.signedAt.map(formatTime))].join(", ") || "an unknown time"}`;
  const revoked = revokedReason === null ? "" : `; revoked: ${revokedReason || "no reason given"}`;
  if (!isFromArchive(it))
    return [
      line("artifact", `no updater is on record as having installed this binary from the server's ${fileName}`),
      line("signature", "unknown: the binary may be another build with the same version"),
      ...(revokedReason === null ? [] : [line("release", `${distribution} ${version}${revoked}`)]),
    ];
  return [
    line("artifact", `${fileName}, ${digest}, ${STATES[state]}`),
    line("signature", signature),
    line("release", `${distribution} ${version}, from ${sourceUrl}${revoked}`),
  ];
}
const STATES: Record<WalkArtifact["state"], string> = {
  verified: "verified",
  fetching: "not verified yet",
  failed: "could not be fetched or verified",
  removed: "verified, since removed from the depots",
};

/** Rollout, attempt and approvals, then the commit. */
function originLines(brought: Brought | null): WalkLine[] {
  if (brought === null)
    return [line("rollout", "none on record; the host already had it, or it was installed outside Myriarch")];
  const { fleet, n, kind, attempt, wave, phase, finishedMs, trail, commit, approvals } = brought;
  const name = kind === "catch_up" ? `catch-up of ${fleet}` : `rollout ${fleet}/${n}`;
  const where = kind === "catch_up" || wave === null ? "" : `, wave ${wave + 1}`;
  const ended = finishedMs === null ? `currently ${phase}` : `${phase} at ${instantText(finishedMs)}`;
  const by = trail === null ? " (revision no longer stored)" : ` "${trail.subject}" by ${trail.author}`;
  return [
    line("rollout", `${name}${where}, attempt ${attempt}: ${ended}`),
    ...approvals.map(({ principal, at, reason }) =>
      line("approval", `${principal} at ${formatTime(at)}${reason === "" ? "" : `: ${reason}`}`),
    ),
    line("commit", `${commit}${by}`),
  ];
}

const objectText = ({ kind, name, at }: ObjectName): string => `${kind} ${name} at ${at}`;

function versionObject(brought: Brought | null): WalkLine[] {
  const trail = brought?.trail ?? null;
  if (trail === null) return [];
  const source = trail.version === null ? "the Fleet sets no version in that commit" : `Git: ${trail.version}`;
  const chosen = brought?.chosen ?? null;
  const by = chosen === null ? "" : `chosen by ${chosen.by} at ${formatTime(chosen.at)}: ${chosen.reason}; `;
  return [line("version_source", by + source), line("object", objectText(trail.fleet))];
}

export function walkConfig(it: WalkFacts): WalkLine[] {
  const { hostName, configHash, broughtConfig } = it;
  if (configHash === null) return [line("running", `${hostName} has no configuration from Myriarch`)];
  const running = line("running", `${hostName} has configuration ${configHash}`);
  const trail = broughtConfig?.trail ?? null;
  if (trail === null) return [running, ...originLines(broughtConfig)];
  const objects = [...trail.blueprints, trail.fleet, ...(trail.inventory === null ? [] : [trail.inventory])];
  const labels =
    trail.labels.length === 0 ? ["the fleet's selector is empty, so it matches every collector"] : trail.labels;
  return [
    running,
    ...originLines(broughtConfig),
    ...objects.map((object) => line("rendered_from", objectText(object))),
    ...labels.map((label) => line("label", label)),
  ];
}
