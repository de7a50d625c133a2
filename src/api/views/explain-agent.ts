/** The facts about an agent, each with its reason: kind, fleet, configuration, version, offer, attempt and updater. */
import { silenceText, stallText } from "../../domain/data-flow/describe/delivery.ts";
import { SEE_HOST_LOG } from "../../domain/agents/agent-error.ts";
import { readRestarts, type CollectorRestarts } from "../../domain/agents/collector-restarts.ts";
import { configState, type ConfigState } from "../../domain/agents/config-state.ts";
import { evaluateHealth, type HealthVerdict } from "../../domain/agents/evaluate-health.ts";
import { shortList } from "../../domain/plural.ts";
import { refusalText, unresponsiveText } from "../../domain/explain/explain-outage.ts";
import { instantText } from "../../domain/explain/explain-time.ts";
import { decodeReport } from "../../domain/data-flow/wire.ts";
import { formatTime } from "../../domain/format-time.ts";
import { decodeHealth } from "../../protocol/codec.ts";
import type { AgentDetailView, AgentView } from "../../store/agent/agent-list.ts";
import { firstInstallOf } from "./show-first-install.ts";

export type Because = { what: string; why: string };

export const stateOf = (agent: AgentView, now: Date): ConfigState =>
  configState(
    {
      receivedHash: agent.configHash,
      status: agent.configStatus,
      error: agent.configError,
      sentHash: agent.sentHash,
      sentAtMs: agent.sentAt?.getTime() ?? null,
      sentBy: agent.sentBy,
      failedHash: agent.failedHash,
      failedError: agent.failedError,
      effectiveOf: agent.drift?.length === 0 ? agent.driftOf : null,
      missing: agent.missing,
    },
    now.getTime(),
  );

/** The agent's health as the rollout engine evaluates it, unless the collector hangs, which a supervisor does not notice. */
export function healthOf(agent: AgentView): HealthVerdict {
  if (agent.kind === "watched" && !agent.reportsHealth) return { ok: true };
  if (agent.unresponsiveSince !== null)
    return { ok: false, because: unresponsiveText(agent.unresponsiveSince.getTime()) };
  const verdict = evaluateHealth({
    healthy: agent.healthy,
    pipelines: agent.kind === "collector" ? agent.pipelines : null,
    expected: agent.expectedPipelines,
    version: agent.version,
    wantedVersion: null,
  });
  if (verdict.ok || agent.healthy || agent.lastError === "") return verdict;
  return { ok: false, because: `${verdict.because}: ${agent.lastError}` };
}

/** A watched collector's delivery is unknown: it sends no counters, and reports healthy even while its exports fail. */
export const deliveryUnknown = ({ reportsHealth }: AgentView): string =>
  `delivery unknown: the collector reports ${reportsHealth ? "no fault, but that does not cover its exports" : "no health"}`;

export const stallOf = ({ report, sinceMs }: NonNullable<AgentView["stall"]>): string =>
  stallText(report === null ? undefined : decodeReport(report), sinceMs);

export const restartsOf = ({ updaterHealth }: AgentView, now: Date): CollectorRestarts | null =>
  updaterHealth === null ? null : readRestarts(decodeHealth(updaterHealth), now.getTime());

function restartsText(agent: AgentView, now: Date): string | undefined {
  const count = restartsOf(agent, now)?.count ?? 0;
  if (count === 0) return undefined;
  return `the collector restarted unexpectedly at least ${count === 1 ? "once" : `${count} times`} in the last hour`;
}

/** Lists the facts about an agent with their reasons, using only its row. */
export function explainAgent(agent: AgentDetailView, now: Date): Because[] {
  const lines: Because[] = [{ what: `Kind: ${agent.kind}`, why: agent.kindReason }];
  if (agent.kind !== "collector") {
    if (agent.kind === "updater") lines.push({ what: `Collector link: ${agent.link}`, why: agent.linkReason });
    return [...lines, ...firstInstallLines(agent)];
  }
  lines.push({
    what: agent.fleet === null ? "Fleet: none, so the host is left unchanged" : `Fleet: ${agent.fleet}`,
    why: agent.fleetReason,
  });
  if (agent.renderError !== null)
    lines.push({ what: "Rendering: failed, so the configuration is left unchanged", why: agent.renderError });
  const config = stateOf(agent, now);
  if (config.state !== "none")
    lines.push({
      what: `Configuration: ${config.state}`,
      why: config.text === config.state ? "reported by the collector" : config.text,
    });
  if (agent.drift !== null && agent.drift.length > 0)
    lines.push({
      what: "Drift: the effective configuration differs from the one sent",
      why: `differs in ${shortList(agent.drift)}`,
    });
  const health = healthOf(agent);
  if (agent.healthy && !health.ok)
    lines.push({
      what:
        agent.unresponsiveSince === null
          ? "Health: unhealthy, although the collector reports healthy"
          : "Health: not responding",
      why: health.because,
    });
  const restarts = restartsText(agent, now);
  if (restarts !== undefined) lines.push({ what: restarts, why: SEE_HOST_LOG });
  if (agent.wantedVersion !== null) lines.push(versionLine(agent, agent.wantedVersion));
  else if (agent.leftCode !== null)
    lines.push({ what: "Update: skipped", why: `${agent.leftCode}: ${agent.leftNote}` });
  if (agent.offer !== null) lines.push(offerLine(agent.offer));
  if (agent.phase !== null)
    lines.push({
      what: `Attempt: ${agent.phase}`,
      why: agent.phaseSince === null ? "just started" : `since ${instantText(agent.phaseSince.getTime())}`,
    });
  lines.push({ what: `Updater: ${agent.link}`, why: agent.linkReason });
  if (!agent.connected)
    lines.push({
      what: "Connection: offline, so these values may be out of date",
      why: `last seen ${instantText(agent.lastSeenAt.getTime())}`,
    });
  return lines;
}

function firstInstallLines(agent: AgentView): Because[] {
  const install = firstInstallOf(agent);
  if (install === null) return [];
  const { state, message, failure } = install;
  const lines: Because[] = [{ what: `First install: ${state}`, why: message }];
  if (agent.fleet !== null) lines.push({ what: `Fleet: ${agent.fleet}`, why: agent.fleetReason });
  if (failure !== null)
    lines.push({ what: `Failed installs of ${failure.version}: ${failure.count}`, why: failure.error });
  return agent.offer === null ? lines : [...lines, offerLine(agent.offer)];
}

/** Why the planner skips the host. Empty when it does not. */
const leftText = ({ leftCode, leftNote }: AgentView): string =>
  leftCode === null ? "" : `skipped: ${leftNote} (${leftCode})`;

const versionLine = (agent: AgentDetailView, wanted: string): Because =>
  agent.version === wanted
    ? { what: `Version: ${wanted}`, why: "the desired version, reported by the collector" }
    : {
        what: `Version: ${agent.version || "not reported"}, desired ${wanted}`,
        why:
          agent.offer !== null
            ? "an offer is open"
            : leftText(agent) || "not offered yet; a rollout or catch-up decides when",
      };

const offerText = ({ kind, version }: NonNullable<AgentDetailView["offer"]>): string =>
  kind === "config" ? "configuration" : `version${version === null ? "" : ` ${version}`}`;

const offerLine = (offer: NonNullable<AgentDetailView["offer"]>): Because => ({
  what: `Open offer: ${offerText(offer)}`,
  why:
    offer.sentAt === null
      ? `opened ${formatTime(offer.openedAt)}, not sent yet`
      : `opened ${formatTime(offer.openedAt)}, sent ${formatTime(offer.sentAt)}`,
});

/** One line for a list: the main reason why this agent is not in its desired state, or that it is. */
export function whyNow(agent: AgentView, now: Date): string {
  if (agent.refusal !== null) return `cannot connect: ${refusalText(agent.refusal, agent.token)}`;
  if (agent.unresponsiveSince !== null) return unresponsiveText(agent.unresponsiveSince.getTime());
  if (agent.stall !== null && agent.healthy) return stallOf(agent.stall);
  const reason = reportedReason(agent, now);
  if (agent.silence === null || !agent.healthy) return reason;
  const silence = silenceText(agent.silence);
  return agent.silence.state === "stopped" ? `${silence}; ${reason}` : `${reason}; ${silence}`;
}

function reportedReason(agent: AgentView, now: Date): string {
  if (!agent.connected) return `offline since ${instantText(agent.lastSeenAt.getTime())}; values may be out of date`;
  const install = firstInstallOf(agent);
  if (install !== null) return install.message;
  if (agent.kind === "watched" && healthOf(agent).ok) return `watched; ${deliveryUnknown(agent)}`;
  if (!agent.healthy) return agent.lastError || agent.healthStatus || "unhealthy; the agent gave no cause";
  if (agent.link === "mismatch") return `updater not linked: ${agent.linkReason}`;
  if (agent.renderError !== null) return `configuration does not render: ${agent.renderError}`;
  if (agent.kind === "updater")
    return agent.link === "linked" ? "linked to the host's collector" : `updater not linked: ${agent.linkReason}`;
  if (agent.kind !== "collector") return agent.kindReason;
  const health = healthOf(agent);
  if (!health.ok) return health.because;
  const config = stateOf(agent, now);
  if (CONFIG_TROUBLE.includes(config.state)) return `configuration ${config.state}: ${config.text}`;
  if (agent.offer !== null) return `open offer: ${offerText(agent.offer)}`;
  if (agent.leftCode === "no_way_back") return `keeps a rolled-back change: ${agent.leftNote}`;
  if (agent.wantedVersion !== null && agent.wantedVersion !== agent.version)
    return `should run ${agent.wantedVersion}; ${leftText(agent) || "not offered yet"}`;
  if (agent.wantedConfig !== null && agent.wantedConfig !== agent.configHash)
    return `configuration differs from Git; ${leftText(agent) || "not offered yet"}`;
  if (agent.drift !== null && agent.drift.length > 0) return `configuration drifted: ${shortList(agent.drift)}`;
  return restartsText(agent, now) ?? (agent.fleet === null ? `unassigned: ${agent.fleetReason}` : "up to date");
}
const CONFIG_TROUBLE: readonly ConfigState["state"][] = ["failed", "returned", "unanswered", "incompatible"];
