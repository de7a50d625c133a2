/**
 * The only place that decides whether a host gets an offer (docs/adr/0024). It is called when an offer is opened, again
 * when it is sent, and by `explain`. The table in docs/reference/blockers.md is tested against `WAITS`.
 */
import { allows, blocking, describeBlockers, type Blocker, type Intent, CHECKED_INTENTS } from "../blockers.ts";
import type { GateVerdict } from "../verdict.ts";
import { baselineDueMs, type BaselineFacts } from "../data-flow-gate/await-baseline.ts";
import { NEW_HOST_INTENTS, type Slots } from "../offer-queues.ts";
import type { PlannedOffer, Refusal } from "./plan-offer.ts";

export type HostReadiness = {
  host?: string;
  isConnected: boolean;
  wave: number | null;
  notBeforeMs: number | null;
  /** The host has another open offer, or another attempt in flight. */
  isBusy: boolean;
  /** The host's first install is still in the health check, which a configuration would disturb. */
  isInstalling: boolean;
  /** No reachable depot has the archive that the host needs. */
  isArchiveLost: boolean;
  /** Set if the fleet's catch-up still has to offer this host a first configuration or a late rollback. */
  dueFirst: Intent | null;
  /** Null if the policy names no failure domain. */
  failureDomain: string | null;
  /** The host already receives data with its own configuration, and is about to get its first one from Myriarch. */
  isAdopted: boolean;
  /**
   * The host's updater is needed for a check, because the policy checks data flow or the configuration has references.
   */
  needsUpdater: boolean;
  isUpdaterConnected: boolean;
  connectedMs: number;
  /** Null if the host's data flow is not checked, or its updater reports none. */
  flow: BaselineFacts | null;
};

/** Facts about the other hosts of the rollout and the fleet that can delay the next offer. */
export type QueueFacts = {
  slots: Slots;
  /** When the policy's `spacing` allows the next offer. */
  spacedMs: number;
  /** The failure domains with an attempt in flight. */
  busyDomains: readonly string[];
  /** The gates' verdict on the hosts that already have the change. */
  evidence: GateVerdict;
  catchUpBlockers: readonly Blocker[];
  /** One host is trying the fleet's first configuration, and the others must wait for it. */
  hasFirstTrial: boolean;
  /** The change removes something with traffic, and no user has confirmed that. */
  awaitsConfirmation?: boolean;
  /** Hosts that keep the old state until a changed host has delivered their traffic. */
  kept?: readonly string[];
  /** In a rollback, the latest wave with a host that is rolling back or is ready to. */
  returningWave: number | null;
};

/**
 * Callers pass only the groups of facts that apply. For example, an open offer already has its slot and needs no
 * `queue`.
 */
export type AdmissionFacts = {
  intent: Intent;
  blockers: readonly Blocker[];
  nowMs: number;
  /** The offer completes or reverts an update that has begun. No blocker stops such an offer. */
  isUnderWay?: boolean;
  host?: HostReadiness;
  queue?: QueueFacts;
  offer?: PlannedOffer;
  sending?: { awaitsRestoreCheck: boolean; isExcludedByToken: boolean };
};

export type Wait = { is: "waits"; code: WaitCode; message: string; untilMs: number | null };
export type Admission = { is: "admitted" } | Wait | ({ is: "refused" } & Refusal);

type Rule = {
  message: string;
  /** Returns whether the host must wait, or a timestamp in milliseconds until which it must wait. */
  applies: (facts: AdmissionFacts) => boolean | number;
  /** If set, the hosts later in the queue wait too. */
  stopsQueue?: true;
};

/** `enroll --adopt` starts the updater after the collector has become healthy, which may take a minute. */
const UPDATER_START_MS = 90_000;

const takesSlot = ({ intent }: AdmissionFacts): boolean => !NEW_HOST_INTENTS.includes(intent);

/** The reasons for which a host can wait, in the order in which they are checked. */
export const WAITS = {
  token_scope: {
    message: "the host's enrollment token or client certificate does not allow this fleet",
    applies: ({ sending }) => sending?.isExcludedByToken === true,
  },
  restore_check: {
    message: "after an outage of the server, hosts are first compared with the database",
    applies: ({ sending }) => sending?.awaitsRestoreCheck === true,
  },
  blocked: {
    message: "a blocker stops the offer",
    applies: ({ isUnderWay, blockers, intent }) => isUnderWay !== true && !allows(blockers, intent),
  },
  offline: { message: "the host is offline", applies: ({ host }) => host?.isConnected === false },
  backoff: { message: "the offer was postponed", applies: ({ host }) => host?.notBeforeMs ?? false },
  archive_lost: {
    message: "no reachable depot has the archive",
    applies: ({ host }) => host?.isArchiveLost === true,
  },
  busy: { message: "the host is busy with another update", applies: ({ host }) => host?.isBusy === true },
  first_install: {
    message: "the host's first install is still in its health check",
    applies: ({ host }) => host?.isInstalling === true,
  },
  // A canary's new version must be tested with a configuration, so the first configuration goes first.
  first_config: {
    message: "the fleet's catch-up first configures or returns this host",
    applies: ({ host, queue }) => host?.dueFirst != null && allows(queue?.catchUpBlockers ?? [], host.dueFirst),
  },
  first_trial: {
    message: "another host is trying the fleet's first configuration",
    applies: ({ intent, queue }) =>
      queue !== undefined &&
      (intent === "first_trial"
        ? queue.slots.trials > 0
        : queue.hasFirstTrial && allows(queue.catchUpBlockers, "first_trial")),
    stopsQueue: true,
  },
  updated_hosts: {
    message: "hosts that have the change already must first pass their checks",
    applies: ({ intent, queue }) => CHECKED_INTENTS.includes(intent) && (queue?.evidence.is ?? "pass") !== "pass",
    stopsQueue: true,
  },
  removal: {
    message: "the change removes a receiver, exporter or connector that has traffic, which a user must confirm",
    applies: ({ intent, queue }) => CHECKED_INTENTS.includes(intent) && queue?.awaitsConfirmation === true,
    stopsQueue: true,
  },
  last_delivering: {
    message: "the host keeps the old state until a changed host has delivered the same traffic",
    applies: ({ intent, host, queue }) =>
      CHECKED_INTENTS.includes(intent) && queue?.kept?.includes(host?.host ?? "") === true,
  },
  updater_start: {
    message: "the host carries traffic, so its updater must connect before the first configuration can be checked",
    applies: ({ host }) =>
      host?.isAdopted === true && host.needsUpdater && !host.isUpdaterConnected && host.connectedMs + UPDATER_START_MS,
  },
  baseline: {
    message: "the host has just connected, and its data flow is being measured before the change",
    applies: ({ intent, host, nowMs }) =>
      CHECKED_INTENTS.includes(intent) && host?.flow != null && baselineDueMs(host.flow, host.connectedMs, nowMs),
  },
  newer_wave: {
    message: "hosts of later waves roll back first",
    applies: ({ host, queue }) => (host?.wave ?? -1) < (queue?.returningWave ?? -1),
    stopsQueue: true,
  },
  failure_domain: {
    message: "hosts of another failure domain are being updated",
    applies: (it) =>
      takesSlot(it) &&
      it.host?.failureDomain != null &&
      it.queue?.busyDomains.some((domain) => domain !== it.host?.failureDomain) === true,
    stopsQueue: true,
  },
  slot: {
    message: "the host is waiting for a free slot (see maxConcurrent in the policy)",
    applies: (it) => takesSlot(it) && it.queue !== undefined && it.queue.slots.inFlight >= it.queue.slots.cap,
    stopsQueue: true,
  },
  spacing: {
    message: "the policy's spacing delays the next offer",
    applies: (it) => takesSlot(it) && (it.queue?.spacedMs ?? false),
    stopsQueue: true,
  },
  not_ready: {
    message: "the archive is not ready, the host's updater is not connected, or the executor cannot be used",
    applies: ({ offer }) => offer?.isReady === false && offer.refusal === undefined,
  },
} as const satisfies Record<string, Rule>;
export type WaitCode = keyof typeof WAITS;

const RULES = Object.entries(WAITS) as [WaitCode, Rule][];

export function admit(facts: AdmissionFacts): Admission {
  for (const [code, { message, applies }] of RULES) {
    const answer = applies(facts);
    if (answer === false || (answer !== true && answer <= facts.nowMs)) continue;
    const why = code === "blocked" ? describeBlockers(blocking(facts.blockers, facts.intent)) : message;
    return { is: "waits", code, message: why, untilMs: answer === true ? null : answer };
  }
  const refusal = facts.offer?.refusal;
  return refusal === undefined ? { is: "admitted" } : { is: "refused", ...refusal };
}

export const stopsQueue = ({ code }: Wait): boolean => "stopsQueue" in WAITS[code];

/** An adopted host already carries traffic, so its first configuration is an ordinary catch-up, with all its waits. */
export const intentFor = (planned: Intent, { isAdopted }: Pick<HostReadiness, "isAdopted">): Intent =>
  isAdopted && NEW_HOST_INTENTS.includes(planned) ? "catch_up" : planned;

/** The queue after this host has got its offer. */
export function afterOffer(queue: QueueFacts, facts: AdmissionFacts, spacingMs: number): QueueFacts {
  const { slots, busyDomains } = queue;
  if (!takesSlot(facts))
    return { ...queue, slots: { ...slots, trials: slots.trials + Number(facts.intent === "first_trial") } };
  const domain = facts.host?.failureDomain ?? null;
  return {
    ...queue,
    slots: { ...slots, inFlight: slots.inFlight + 1 },
    spacedMs: facts.nowMs + spacingMs,
    busyDomains: domain === null || busyDomains.includes(domain) ? busyDomains : [...busyDomains, domain],
  };
}
