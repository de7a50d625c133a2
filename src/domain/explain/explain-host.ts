/**
 * "Why is this host not updated?" in one sentence, with what happens next and what an operator can do. The first
 * cause that applies is the answer, and the last one always applies.
 */
import type { ShownCheck } from "../data-flow/gate/wave-flow.ts";
import { NEEDS_UPDATER, type CarrierKind } from "../executor/executors.ts";
import { isBaseConfig } from "../agents/base-config.ts";
import type { HealthVerdict } from "../agents/evaluate-health.ts";
import type { ConfigState } from "../agents/config-state.ts";
import type { OwedReturn } from "../rollout/plan/plan-target.ts";
import { BRING_BACK, isTargetCode, retryOrCommit, textOfCode } from "./explain-advice.ts";
import type { Explained } from "./explain-situation.ts";
import { instantText } from "./explain-time.ts";
import { explainWatched } from "./explain-watched.ts";
import { isFailedPhase, isFinalPhase, isInFlight, type Phase } from "../rollout/phases.ts";
import type { HostVerdict, HostExplained } from "./host-verdict.ts";
import { shortList } from "../plural.ts";

/** The host's open target or, if it has none, the target that ended last. */
export type HostTarget = {
  /** The rollout's name, such as `edge/7`. `edge/0` is the catch-up. */
  rollout: string;
  phase: Phase;
  code: string | null;
  /** The attempt's target state. A null part is left unchanged. */
  goal: { version: string | null; config: string | null };
  isHeld: boolean;
  /** True if the rollback was aborted before it restored this host, and can be repeated. */
  isUnreturned?: boolean;
  /** The data flow gate's finding, if the host keeps a change that it has not confirmed. */
  doubt?: Pick<ShownCheck, "state" | "says"> | undefined;
  explained: Explained;
};
export type HostFacts = {
  uid: string;
  hostName: string;
  kind: "collector" | "updater" | "watched" | "unknown";
  kindReason: string;
  /** The agent is the OpenTelemetry Operator's OpAMP bridge. */
  isBridge?: boolean;
  connected: boolean;
  lastSeenMs: number;
  fleet: string | null;
  fleetReason: string;
  /** False until a planning run has seen the host. */
  isPlanned: boolean;
  version: string;
  wantedVersion: string | null;
  wantedConfig: string | null;
  configHash: string | null;
  config: ConfigState;
  renderError: string | null;
  left: { code: string; note: string } | null;
  drift: readonly string[] | null;
  health: HealthVerdict;
  link: "none" | "linked" | "mismatch";
  linkReason: string;
  /** The kind of executor that installs versions. Default: the updater. */
  carrier?: CarrierKind;
  target: HostTarget | null;
  /** Why the fleet is blocked. `n` is null if the cause is a dropped version choice instead of a rollout. */
  held: { n: number | null; because: string } | null;
  /** True if the rollout behind `left` or `held` accepts a retry. */
  mayRetry?: boolean;
  /** The user who chose the desired version. Null if the version comes from Git. */
  chosenBy?: string | null;
  hasImageVersion?: boolean;
  /** Set while a rollback has yet to restore the host. `why` is what prevents that, if no attempt is open. */
  owed?: (OwedReturn & { why: { because: string; todo: string } | null }) | null;
};

type Cause = HostExplained | undefined;

/** Every agent gets exactly one verdict. */
export function explainHost(it: HostFacts): HostExplained {
  if (it.kind === "watched") return explainWatched(it);
  return (
    ofKind(it) ??
    ofOwed(it) ??
    ofFleet(it) ??
    ofFlight(it) ??
    (isAsWanted(it) ? ofWanted(it) : undefined) ??
    ofRendering(it) ??
    ofWaiting(it) ??
    ofEnd(it) ??
    ofLeft(it) ??
    ofHold(it) ??
    ofUpdater(it) ??
    ofNothing(it)
  );
}

function ofKind({ kind, hostName, kindReason, isBridge }: HostFacts): Cause {
  if (kind === "collector") return undefined;
  const says = `${hostName} is ${kind === "updater" ? "an updater" : "not a collector"}, so it has no desired configuration or version: ${kindReason}`;
  if (isBridge === true) {
    const todo = "manage the bridge's collectors through Kubernetes, or run them under the OpAMP Supervisor";
    return { verdict: "unmanageable", says, next: null, waitsFor: "nobody", todo };
  }
  const todo =
    kind === "updater"
      ? "run `myrctl explain agent` for the collector that this updater is linked to"
      : "if the agent is a collector, enable remote configuration in its supervisor";
  return { verdict: "unmanageable", says, next: null, waitsFor: kind === "updater" ? "nobody" : "person", todo };
}

function ofFleet({ hostName, fleet, fleetReason, isPlanned }: HostFacts): Cause {
  if (!isPlanned)
    return {
      verdict: "unplanned",
      says: `${hostName} is new and has not been matched to a fleet yet`,
      next: { what: "the next planning run matches the host to a fleet", atMs: null },
      waitsFor: "server",
      todo: null,
    };
  if (fleet !== null) return undefined;
  return {
    verdict: "unassigned",
    says: `${hostName} is not in any fleet, so it is left unchanged: ${fleetReason}`,
    next: null,
    waitsFor: "person",
    todo: "change a fleet's selector in Git to match the host's labels, or add labels with an inventory entry",
  };
}

/** Git may still specify the rolled-back change, so this comes before the comparison with Git. */
function ofOwed(it: HostFacts): Cause {
  const { owed = null, target } = it;
  if (owed === null && target?.isUnreturned === true)
    return {
      ...ofTarget(it, target, "held"),
      says: `${it.hostName} still has the change of ${target.rollout}, because its rollback was aborted`,
    };
  if (owed === null) return undefined;
  const open =
    owed.why === null || (target !== null && isInFlight(target.phase)) ? (ofFlight(it) ?? ofWaiting(it)) : undefined;
  if (open !== undefined) return open;
  if (owed.why !== null)
    return {
      next: null,
      waitsFor: "person",
      todo: owed.why.todo,
      verdict: "failed",
      says: `${gapText(it)}. It has not returned: ${owed.why.because}`,
    };
  const next = { what: "catch-up returns the host once it is connected and the rollback has ended", atMs: null };
  const says = gapText(it) + (owed.failure == null ? "" : `. Its rollback failed (${owed.failure})`);
  if (it.fleet !== null)
    return { verdict: "waiting", says, next, waitsFor: it.connected ? "server" : "host", todo: null };
  return {
    verdict: "unassigned",
    says: `${gapText(it)}. It is in no fleet, so no catch-up returns it`,
    next: null,
    waitsFor: "person",
    todo: "add the host to a fleet in Git",
  };
}

const ofFlight = (it: HostFacts): Cause =>
  it.target !== null && isInFlight(it.target.phase) ? ofTarget(it, it.target, "in_progress") : undefined;

function ofTarget(it: HostFacts, { rollout, explained }: HostTarget, verdict: HostVerdict): HostExplained {
  const { what, next, waitsFor, todo } = explained;
  return {
    verdict,
    says: `${leadOf(it, rollout)}: ${what}`,
    next,
    waitsFor,
    todo,
  };
}

const leadOf = (it: HostFacts, rollout: string): string =>
  `${gapText(it)}. ${rollout.endsWith("/0") ? "Catch-up" : "Rollout"} ${rollout}`;

const OUTCOMES: Partial<Record<HostVerdict, string>> = {
  paused: "is paused",
  failed: "failed on this host",
  in_progress: "has not finished on this host",
};

/** The host's place in its rollout, for a screen on which a problem gives the cause. */
export function withoutCause(it: HostFacts, { verdict }: HostExplained): { rollout: string; says: string } | undefined {
  const [rollout, outcome] = [it.target?.rollout, OUTCOMES[verdict]];
  if (rollout === undefined || outcome === undefined || it.owed != null) return undefined;
  return { rollout, says: `${leadOf(it, rollout)} ${outcome}` };
}

const SHORT = 12;
/** The running state, and the desired state where it differs. */
function gapText({
  hostName,
  version,
  wantedVersion,
  wantedConfig,
  configHash,
  chosenBy = null,
  owed = null,
  hasImageVersion = false,
}: HostFacts): string {
  const runs = `${hostName} runs ${version || "an unreported version"}`;
  if (owed !== null)
    return `${runs} and has a change that the rollback of ${owed.fleet}/${owed.n} undoes; it should return to ${owed.version ?? "its previous configuration"}`;
  if (wantedVersion !== null && wantedVersion !== version)
    return `${runs} but should run ${wantedVersion}${chosenBy === null ? "" : ` (chosen by ${chosenBy})`}`;
  if (wantedConfig !== null && wantedConfig !== configHash)
    return `${runs} with ${configText(configHash)} but should have configuration ${wantedConfig.slice(0, SHORT)}`;
  if (hasImageVersion) return `${runs}, which its image sets instead of the fleet, with the desired configuration`;
  return `${runs}, as desired`;
}

function configText(hash: string | null): string {
  if (hash === null) return "no configuration from Myriarch";
  return isBaseConfig(hash) ? "its base configuration" : `configuration ${hash.slice(0, SHORT)}`;
}

export const isAsWanted = (it: HostFacts): boolean =>
  (it.wantedVersion === null || it.version === it.wantedVersion) &&
  it.renderError === null &&
  (it.wantedConfig === null || (it.configHash === it.wantedConfig && it.config.state === "applied"));

/** The host has the desired state, but may be offline, unhealthy or drifted. */
function ofWanted(it: HostFacts): HostExplained {
  const { uid, hostName, connected, lastSeenMs, health, drift } = it;
  const quiet = { next: null, waitsFor: "nobody", todo: null } as const;
  if (!connected)
    return {
      verdict: "offline",
      says: `${gapText(it)}, but has been offline since ${instantText(lastSeenMs)}`,
      next: { what: "the server checks the host again when it reconnects", atMs: null },
      waitsFor: "host",
      todo: BRING_BACK,
    };
  if (!health.ok)
    return {
      verdict: "unhealthy",
      says: `${gapText(it)}, but is unhealthy: ${health.because}`,
      next: null,
      waitsFor: "person",
      todo: "read the collector's log on the host",
    };
  if (drift !== null && drift.length > 0)
    return {
      verdict: "drifted",
      says: `${hostName} has drifted from the configuration that it was sent: ${shortList(drift)}`,
      next: null,
      waitsFor: "person",
      todo: `run \`myrctl agents config ${uid} --diff\` to see the difference, or \`myrctl agents resync ${uid}\` to send the configuration again`,
    };
  return { verdict: "in_sync", says: gapText(it), ...quiet };
}

const ofRendering = (it: HostFacts): Cause =>
  it.renderError === null
    ? undefined
    : {
        verdict: "not_rendered",
        says: `${it.hostName} is left unchanged because its configuration does not render: ${it.renderError}`,
        next: { what: "the host gets its configuration once a commit fixes the error", atMs: null },
        waitsFor: "person",
        todo: textOfCode("render_failed", it.renderError).todo,
      };

function ofWaiting(it: HostFacts): Cause {
  const { target, connected } = it;
  if (target === null || isFinalPhase(target.phase)) return undefined;
  const away = target.explained.waitsFor === "host" && !connected;
  return ofTarget(it, target, target.isHeld ? "paused" : away ? "offline" : "waiting");
}

/** A finished attempt only explains the host if it aimed at the current desired state, or keeps catch-up away. */
function ofEnd(it: HostFacts): Cause {
  const { target } = it;
  if (target === null) return undefined;
  const hasFailed = isFailedPhase(target.phase);
  if (!isTowards(it, target.goal) && !(hasFailed && it.left?.code === "tried_before")) return undefined;
  if (hasFailed) return ofTarget(it, target, "failed");
  if (target.phase !== "cancelled" || (target.code !== null && ENDED_BY_OTHERS.includes(target.code))) return undefined;
  return ofTarget(it, target, "refused");
}
/**
 * These codes describe the rollout, not the host. The planner's note, or the reason why the fleet is blocked, is a
 * better explanation.
 */
const ENDED_BY_OTHERS = ["aborted", "superseded", "rolled_back", "moved", "deleted", "left"];

const isTowards = ({ wantedVersion, wantedConfig }: HostFacts, goal: HostTarget["goal"]): boolean =>
  (goal.version === null || goal.version === wantedVersion) && (goal.config === null || goal.config === wantedConfig);

function ofLeft(it: HostFacts): Cause {
  if (it.left === null) return undefined;
  // Prefer the reason why the fleet is blocked, which names the rollout and the cause.
  const held = it.left.code === "held" ? ofHold(it) : undefined;
  if (held !== undefined) return { ...held, verdict: "left" };
  const { code, note } = it.left;
  const known = isTargetCode(code) ? textOfCode(code, note, () => it.mayRetry === true) : undefined;
  if (code === "awaiting_first_host" && known !== undefined)
    return { ...known, verdict: "waiting", says: `${gapText(it)}. Waiting: ${known.says}` };
  return {
    verdict: "left",
    says: `${gapText(it)}. Skipped: ${note || known?.says || code} (${code})`,
    next: known?.next ?? null,
    waitsFor: known?.waitsFor ?? "person",
    todo: known === undefined ? `see ${code} in docs/reference/errors.md` : known.todo,
  };
}

const ofHold = (it: HostFacts): Cause =>
  it.held === null
    ? undefined
    : {
        verdict: "held",
        says: `${gapText(it)}. The change to fleet ${it.fleet ?? ""} is blocked: ${it.held.because}`,
        next: null,
        waitsFor: "person",
        todo:
          it.held.n === null
            ? `choose a version (\`myrctl fleets versions ${it.fleet ?? ""}\`), or commit another version or \`allowDowngrade\``
            : retryOrCommit(`myrctl rollouts retry ${it.fleet ?? ""}/${it.held.n}`)(() => it.mayRetry === true),
      };

/** Only a version change needs an updater. */
function ofUpdater(it: HostFacts): Cause {
  if (
    it.link === "linked" ||
    !NEEDS_UPDATER[it.carrier ?? "updater"] ||
    it.wantedVersion === null ||
    it.wantedVersion === it.version
  )
    return undefined;
  const { says, next, waitsFor, todo } = textOfCode(it.link === "none" ? "updater_missing" : "updater_mismatch", "");
  return {
    verdict: "unmanageable",
    says: `${gapText(it)}. The server cannot change its version: ${it.linkReason || says}`,
    next,
    waitsFor,
    todo,
  };
}

function ofNothing(it: HostFacts): HostExplained {
  const { connected, lastSeenMs, config } = it;
  if (!connected)
    return {
      verdict: "offline",
      says: `${gapText(it)}. The host has been offline since ${instantText(lastSeenMs)}`,
      next: { what: "the server plans the host's update when it reconnects", atMs: null },
      waitsFor: "host",
      todo: BRING_BACK,
    };
  const trouble =
    config.state === "applied" || config.state === "none" ? "" : `; configuration ${config.state}: ${config.text}`;
  return {
    verdict: "unplanned",
    says: `${gapText(it)}. No update is planned yet${trouble}`,
    next: { what: "the host joins a rollout, or catch-up updates it once no rollout is running", atMs: null },
    waitsFor: "server",
    todo: null,
  };
}
