/** Reads the facts for the explanation of one agent. The domain layer writes the sentences. */
import type { z } from "zod";
import { carrierOf } from "../../domain/executor/executors.ts";
import { explainFirstInstall } from "../../domain/first-install/explain.ts";
import type { explanation } from "../../domain/api-schemas/agent.ts";
import { mayOf } from "../../domain/explain/advise-controls.ts";
import { withBrokenFleet } from "../../domain/explain/explain-broken-fleet.ts";
import { explainHost, withoutCause, type HostFacts, type HostTarget } from "../../domain/explain/explain-host.ts";
import type { HostExplained } from "../../domain/explain/host-verdict.ts";
import {
  explainDeparture,
  explainRefusal,
  doubtOf,
  refusalText,
  withDoubt,
  withSilence,
  withStall,
  withUnresponsive,
} from "../../domain/explain/explain-outage.ts";
import { explainWatched, stepsToManage } from "../../domain/explain/explain-watched.ts";
import { trailOf } from "../../domain/explain/explain-trail.ts";
import {
  currentAttempt,
  walkConfig,
  walkVersion,
  whatBroughtConfig,
  whatBroughtVersion,
  type Brought,
  type HostAttempt,
} from "../../domain/explain/explain-walk.ts";
import { holdsAgainst, intentOf } from "../../domain/rollout/blockers.ts";
import { isHeld } from "../../domain/rollout/holds.ts";
import { isFinalPhase, isFinalState } from "../../domain/rollout/phases.ts";
import { owedBy, whyNotReturned } from "../../domain/rollout/plan/host-goal.ts";
import { POD_ATTRIBUTE } from "../../domain/watch/succession.ts";
import type { AgentDetailView } from "../../store/agent/agent-list.ts";
import { isOperatorBridge } from "../../domain/agents/classify.ts";
import { readDeparture } from "../../store/agent/departures.ts";
import { artifactFor } from "../../store/artifact/artifacts.ts";
import { readChosen } from "../../store/fleet/choices-read.ts";
import { readChoices } from "../../store/fleet/choices.ts";
import type { Pool } from "../../store/database.ts";
import { readExecutor } from "../../store/offer/executor-jobs.ts";
import { readFirstInstalled } from "../../store/agent/first-installs.ts";
import { readBrokenFleetOf } from "../../store/plan/broken-fleets.ts";
import { buildText, readOfferable } from "../../store/plan/plan-read.ts";
import { readDowngrades, readOrigins } from "../../store/rollout/host-history.ts";
import { readHostAttempts, readNamesakes } from "../../store/views/host-attempts.ts";
import {
  getRollout,
  listTargets,
  readControlView,
  readFleet,
  readRollout,
  type FleetRow,
} from "../../store/rollout/rollouts.ts";
import { readHasImageVersion, readSnapshotOf } from "../../store/fleet/desired-state.ts";
import { explainAgent, healthOf, stallOf, stateOf } from "./explain-agent.ts";
import { firstInstallOf } from "./show-first-install.ts";
import { currentOf, explainRow, readExplainedRollout, showNext, withAdmissions } from "./show-target.ts";
import { showWithheld } from "../../domain/teams/issue-visibility.ts";
import { readAppliedWithheld } from "../../store/gitops/withheld.ts";
import { showHostLoss } from "./show-queue-loss.ts";

/** The summary sentence, the origins of the version and the configuration, and the individual reasons. */
export async function explainWhole(
  pool: Pool,
  agent: AgentDetailView,
  now: Date,
): Promise<z.output<typeof explanation>> {
  if (agent.kind === "watched") return explainWatchedHost(agent, now);
  const attempts = agent.kind === "collector" ? await readHostAttempts(pool, agent.uid) : [];
  const current = currentAttempt(attempts);
  const target = current === undefined ? null : await readTarget(pool, current, agent, now);
  const fleet = agent.fleet === null ? undefined : await readFleet(pool, agent.fleet);
  const chosen = agent.fleet === null ? undefined : (await readChoices(pool)).get(agent.fleet);
  const chosenBy = chosen?.version === agent.wantedVersion ? (chosen?.by ?? null) : null;
  const facts = hostFacts(agent, target, fleet?.held ?? null, now);
  const carrier = agent.fleet === null ? "updater" : carrierOf(await readExecutor(pool, agent.fleet, 0)).kind;
  const mayRetry = fleet !== undefined && (await acceptsRetry(pool, fleet, agent.leftCode, current));
  const hasImageVersion = await readHasImageVersion(pool, agent.uid);
  const install = firstInstallOf(agent);
  const departure = agent.connected || agent.refusal !== null ? undefined : await readDeparture(pool, agent.uid);
  const broken = agent.kind === "collector" ? await readBrokenFleetOf(pool, agent.uid, agent.fleet) : undefined;
  const all = { ...facts, chosenBy, carrier, hasImageVersion, mayRetry, owed: await readOwed(pool, agent) };
  const update = install === null ? explainHost(all) : explainFirstInstall(install, facts);
  const explained = departure ? explainDeparture(agent.hostName, departure) : withOutage(agent, update);
  const withheld = (await readAppliedWithheld(pool)).find((it) => it.changedFleets.includes(agent.fleet ?? ""));
  const shown = agent.stall === null && agent.connected ? withDoubt(explained, agent.hostName, target) : explained;
  const { verdict, says, next, waitsFor, todo } = broken ? withBrokenFleet(shown, broken) : shown;
  const [outcome, hasParts] = [withoutCause(all, update), !departure && !broken && !withheld && agent.refusal === null];
  return {
    uid: agent.uid,
    hostName: agent.hostName,
    verdict,
    says:
      withheld === undefined
        ? says
        : `${says}. Git has more for its fleet, but ${showWithheld(withheld, null, true).message}`,
    ...(hasParts && { update: { says: update.says, ...(outcome && { outcome }) } }),
    next: showNext(next),
    waitsFor,
    todo,
    ...(await showHostLoss(pool, agent.uid)),
    ...(await readWalks(pool, agent, attempts)),
    because: explainAgent(agent, now),
  };
}

function explainWatchedHost(agent: AgentDetailView, now: Date): z.output<typeof explanation> {
  const { uid, hostName, refusal, token, watchedGroup, attributes } = agent;
  const { next, ...explained } = explainWatched({
    ...hostFacts(agent, null, null, now),
    refusal: refusal === null ? undefined : refusalText(refusal, token),
  });
  return {
    uid,
    hostName,
    ...explained,
    next: showNext(next),
    version: [],
    configuration: [],
    steps: stepsToManage(watchedGroup, { ...agent, isPod: POD_ATTRIBUTE in attributes }),
    because: explainAgent(agent, now),
  };
}

function withOutage(
  { uid, hostName, refusal, token, stall, silence, unresponsiveSince }: AgentDetailView,
  other: HostExplained,
): HostExplained {
  if (refusal !== null) return explainRefusal(hostName, refusal, token);
  if (unresponsiveSince !== null) return withUnresponsive(other, { uid, hostName }, unresponsiveSince.getTime());
  if (stall !== null) return withStall(other, hostName, stallOf(stall));
  return silence === null ? other : withSilence(other, hostName, silence);
}

async function readOwed(
  pool: Pool,
  { uid, version, configHash, serviceName, os, arch }: AgentDetailView,
): Promise<NonNullable<HostFacts["owed"]> | null> {
  const is = { version, config: configHash, hasConfig: true };
  const owed = owedBy({ baseline: () => null }, { uid, is, origin: (await readOrigins(pool, [uid])).get(uid) ?? null });
  if (owed === null) return null;
  const offerable = await readOfferable(pool);
  const hasArchive = (of: string): boolean =>
    offerable.has(buildText({ distribution: serviceName, version: of, os, arch }));
  return {
    ...owed,
    why: whyNotReturned(owed, { stepDown: null, ...(await readDowngrades(pool, [uid])).get(uid), is, hasArchive }),
  };
}

/**
 * Whether `retry` is allowed on the rollout that keeps this host from updating: that of its last attempt, the catch-up,
 * or the one that blocks its fleet.
 */
async function acceptsRetry(
  pool: Pool,
  { name, held }: FleetRow,
  leftCode: string | null,
  last: HostAttempt | undefined,
): Promise<boolean> {
  const blocking = { fleet: name, n: leftCode === "catch_up_aborted" ? 0 : (held?.n ?? null) };
  const { fleet, n } = leftCode === "tried_before" && last !== undefined ? last : blocking;
  const row = n === null ? undefined : await readRollout(pool, fleet, n);
  return row !== undefined && mayOf(await readControlView(pool, row))("retry");
}

function hostFacts(agent: AgentDetailView, target: HostTarget | null, held: HostFacts["held"], now: Date): HostFacts {
  const left = agent.leftCode === null ? null : { code: agent.leftCode, note: agent.leftNote };
  return {
    ...agent,
    isBridge: isOperatorBridge(agent.serviceName, agent.attributes),
    lastSeenMs: agent.lastSeenAt.getTime(),
    config: stateOf(agent, now),
    left,
    health: healthOf(agent),
    target,
    held,
  };
}

async function readTarget(pool: Pool, at: HostAttempt, agent: AgentDetailView, now: Date): Promise<HostTarget | null> {
  const rollout = await getRollout(pool, at.fleet, at.n);
  if (rollout === undefined) return null;
  const [row] = await withAdmissions(pool, rollout, await listTargets(pool, at.fleet, at.n, { host: agent.uid }), now);
  if (row === undefined) return null;
  const { phase, direction, code } = currentOf(row);
  // Ignore an undone rollout: it accepts no controls, so any advice to use one would fail.
  if (rollout.control.undoneBy != null && isFinalPhase(phase)) return null;
  const isBack = direction === "back";
  const hasChange = row.toVersion === agent.version || (row.toConfig !== null && row.toConfig === agent.configHash);
  const isLeftBehind = code === "aborted" || (phase === "failed" && hasChange && rollout.ending !== "rollback");
  return {
    rollout: `${at.fleet}/${at.n}`,
    phase,
    code,
    goal: isBack
      ? { version: row.fromVersion, config: row.fromConfig }
      : { version: row.toVersion, config: row.toConfig },
    isHeld:
      isHeld(holdsAgainst(rollout, intentOf(rollout, { ...currentOf(row), part: null }))) &&
      !isFinalState(rollout.state),
    doubt: phase === "succeeded" && !isBack && rollout.state !== "succeeded" ? doubtOf(row.flow) : undefined,
    isUnreturned: isBack && isLeftBehind && rollout.control.isOvertaken !== true,
    explained: explainRow(row, await readExplainedRollout(pool, rollout, now), now),
  };
}

type Walks = Pick<z.output<typeof explanation>, "version" | "configuration">;

async function readWalks(pool: Pool, agent: AgentDetailView, attempts: readonly HostAttempt[]): Promise<Walks> {
  if (agent.kind !== "collector") return { version: [], configuration: [] };
  const { hostName, version, serviceName, os, arch, configHash } = agent;
  const ofVersion = whatBroughtVersion(attempts, version);
  const ofConfig = whatBroughtConfig(attempts, configHash);
  const broughtVersion = ofVersion === undefined ? null : await readBrought(pool, ofVersion, agent.uid);
  const broughtConfig =
    ofConfig === ofVersion ? broughtVersion : ofConfig && (await readBrought(pool, ofConfig, agent.uid));
  const facts = {
    hostName,
    version,
    distribution: serviceName,
    platform: `${os}/${arch}`,
    configHash,
    artifact: (await artifactFor(pool, serviceName, version, os, arch)) ?? null,
    broughtVersion,
    firstInstalled: broughtVersion === null ? await readFirstInstalled(pool, agent.uid, version) : null,
    broughtConfig: broughtConfig ?? null,
  };
  return { version: walkVersion(facts), configuration: walkConfig(facts) };
}

async function readBrought(pool: Pool, at: HostAttempt, uid: string): Promise<Brought> {
  const rollout = await readRollout(pool, at.fleet, at.n);
  const snapshot = await readSnapshotOf(pool, at.commit);
  const claimants = await readNamesakes(pool, uid);
  const self = claimants.find((one) => one.uid === uid);
  const peers = claimants.filter((one) => one.uid !== uid);
  const trail = snapshot === undefined || self === undefined ? undefined : trailOf(snapshot, at.fleet, self, peers);
  const chosen = await readChosen(pool, at);
  return { ...at, trail: trail ?? null, approvals: rollout?.approvals[String(at.wave)] ?? [], chosen };
}
