/** The next step of one first install: what becomes of its open offer, whether one is opened, and what users see. */
import { notBefore } from "../rollout/attempt/evaluate-attempt.ts";
import type { Goal } from "./goal.ts";
import type { InstallFailure, Status } from "./state.ts";
import { backoffDelayMs } from "../backoff.ts";

export type HostFacts = {
  connected: boolean;
  lastSeenMs: number;
  /** True if the updater reports an active version. This includes a failed install that could not be undone. */
  isInstalled: boolean;
  collector: "none" | "offline" | "connected";
  /** The updater's package status. */
  report: { allPackagesHash: string; status: string; offeredVersion: string; error: string } | null;
  offer: { version: string; packagesHash: string; openedMs: number; sentMs: number | null } | null;
  failure: InstallFailure | null;
};
export type Step = {
  /** Null once the collector has connected, when rollouts and catch-up take over. */
  status: Status | null;
  failure: InstallFailure | null;
  /** Why the open offer is closed. */
  close?: "installed" | "failed" | "withdrawn";
  /** Set if a new offer should be opened now. */
  open?: true;
};

/** An offer fails when the updater has not begun it, or has been offline, for this long. */
export const SILENCE_MS = 10 * 60_000;
const FIRST_RETRY_MS = 60_000;
const LONGEST_RETRY_MS = 60 * 60_000;

/** `hasSlot` is true if the fleet may begin another first install. */
export function decideStep(host: HostFacts, goal: Goal, hasSlot: boolean, nowMs: number): Step {
  if (host.offer !== null) return followOffer(host, host.offer, goal, nowMs);
  const { report, collector, isInstalled } = host;
  // The collector of an install that was undone may still count as connected for a moment.
  const isUndone = !isInstalled && host.failure !== null && nowMs < host.failure.retryAtMs;
  if (collector === "connected" && !isUndone) return { status: null, failure: null };
  // The offer no longer exists, for example after a restore, but the updater is still installing.
  if (report !== null && isWorking(report)) return { status: installing(report.offeredVersion), failure: host.failure };
  if (!isInstalled || host.failure !== null) return begin(host, goal, hasSlot, nowMs);
  if (collector === "offline") return { status: null, failure: null };
  if (report?.status === "install_failed") return fail(null, report.offeredVersion, report.error, nowMs);
  return { status: WAITING_FOR_COLLECTOR, failure: null };
}

export const WAITING_FOR_COLLECTOR: Status = {
  state: "waiting_for_collector",
  message: "A collector is installed, but it has not connected.",
};

const isWorking = ({ status }: { status: string }): boolean =>
  status === "downloading" || status === "installing" || status === "install_pending";

const installing = (version: string): Status => ({
  state: "installing",
  message: `The updater is installing ${version}.`,
});
const offered = (version: string): Status => ({
  state: "installing",
  message: `Version ${version} is offered to the updater.`,
});

function followOffer(host: HostFacts, offer: NonNullable<HostFacts["offer"]>, goal: Goal, nowMs: number): Step {
  const { failure, connected } = host;
  const { version, sentMs } = offer;
  const report = sentMs !== null && host.report?.allPackagesHash === offer.packagesHash ? host.report : null;
  const failed = (error: string): Step => ({ ...fail(failure, version, error, nowMs), close: "failed" });
  if (report?.status === "install_failed") return failed(report.error);
  if (report?.status === "installed" && host.isInstalled)
    return { status: host.collector === "connected" ? null : WAITING_FOR_COLLECTOR, failure: null, close: "installed" };
  // As in a paused rollout, a host finishes what it has begun.
  if (report !== null && isWorking(report))
    return connected || nowMs - host.lastSeenMs < SILENCE_MS
      ? { status: installing(version), failure }
      : failed("the updater went offline during the install");
  // A connected updater may have begun without reporting it yet. Closing the offer would break its download.
  if ((sentMs === null || !connected) && !isStillWanted(version, goal))
    return { status: goal.stop ?? QUEUED, failure, close: "withdrawn" };
  if (nowMs - (sentMs ?? offer.openedMs) >= SILENCE_MS) return failed("the updater did not answer the offer");
  return { status: offered(version), failure };
}

const isStillWanted = (version: string, { release, stop }: Goal): boolean =>
  stop === undefined && release?.version === version;

const QUEUED: Status = {
  state: "queued",
  message: "The host is waiting for other first installs in its fleet to finish.",
};

function begin({ failure, connected, collector }: HostFacts, goal: Goal, hasSlot: boolean, nowMs: number): Step {
  if (goal.release === null) return { status: goal.stop, failure };
  if (goal.stop !== undefined) return { status: goal.stop, failure };
  const { version } = goal.release;
  if (failure?.version === version && (nowMs < failure.retryAtMs || !connected))
    return { status: failedStatus(failure), failure };
  if (!connected)
    return { status: { state: "queued", message: `Version ${version} is ready to be offered.` }, failure };
  return hasSlot && collector !== "connected"
    ? { status: offered(version), failure, open: true }
    : { status: QUEUED, failure };
}

const failedStatus = ({ version, error }: InstallFailure): Status => ({
  state: "failed",
  message: `The install of ${version} failed: ${error || "the updater gave no reason"}`,
});

/**
 * The delay doubles with each failure. A refusal during the updater's own backoff does not count as a failure, and its
 * error text gives the retry time.
 */
function fail(before: InstallFailure | null, version: string, error: string, nowMs: number): Step {
  const earlier = before?.version === version ? before.count : 0;
  const namedMs = notBefore(error);
  const count = namedMs === undefined ? earlier + 1 : Math.max(1, earlier);
  const delayMs = namedMs === undefined ? backoffDelayMs(earlier, { firstMs: FIRST_RETRY_MS }) : namedMs - nowMs;
  const retryAtMs = nowMs + Math.min(LONGEST_RETRY_MS, Math.max(FIRST_RETRY_MS, delayMs));
  const failure = { version, count, error, retryAtMs };
  return { status: failedStatus(failure), failure };
}
