/** Explains the state of a host that has an updater but no collector. */
import { BRAND } from "../brand.ts";
import type { HostExplained } from "../explain/host-verdict.ts";
import { instantText } from "../explain/explain-time.ts";
import { WAITING_FOR_COLLECTOR } from "./decide.ts";
import type { FirstInstallState, InstallFailure, Status } from "./state.ts";

export type FirstInstall = Status & { version: string | null; sinceMs: number; failure: InstallFailure | null };

/** The status of an updater for which no first install has been decided. */
export function undecidedStatus(attributes: Record<string, unknown>): Status {
  const installed = attributes[BRAND.attributes.collectorInstalled];
  if (installed === "true") return WAITING_FOR_COLLECTOR;
  if (installed === "false")
    return { state: "pending", message: "The server has not matched the host to a fleet yet." };
  return {
    state: "unsupported",
    message: "This updater is too old to report whether a collector is installed, so it is offered nothing.",
  };
}

type Advice = Pick<HostExplained, "verdict" | "waitsFor" | "todo"> & { next: string | null };

const ADVICE: Record<FirstInstallState, Advice> = {
  pending: { verdict: "unplanned", waitsFor: "server", next: "a worker decides within seconds", todo: null },
  no_fleet: {
    verdict: "unassigned",
    waitsFor: "person",
    next: null,
    todo: "Make a fleet select the host by its name, platform, token labels or inventory labels. Attributes that only a collector reports are not known yet.",
  },
  ambiguous: {
    verdict: "unassigned",
    waitsFor: "person",
    next: null,
    todo: "Give each host its own name, or pin the inventory entry to one credential.",
  },
  no_version: {
    verdict: "unmanageable",
    waitsFor: "person",
    next: null,
    todo: "Set spec.version in the fleet, or install a collector on the host yourself.",
  },
  unsupported: {
    verdict: "unmanageable",
    waitsFor: "person",
    next: null,
    todo: "Fix the cause, or install a collector on the host yourself.",
  },
  blocked: {
    verdict: "held",
    waitsFor: "person",
    next: null,
    todo: "Resume, approve or retry the stopped rollout, or commit another version.",
  },
  waiting_for_archive: {
    verdict: "waiting",
    waitsFor: "server",
    next: "the version is offered when the depots have the archive",
    todo: null,
  },
  archive_failed: {
    verdict: "failed",
    waitsFor: "person",
    next: "the server tries the fetch again every five minutes",
    todo: "Check the fleet's version and the release source, or upload the release.",
  },
  waiting_for_window: {
    verdict: "waiting",
    waitsFor: "server",
    next: "the version is offered in the next maintenance window",
    todo: null,
  },
  frozen: { verdict: "held", waitsFor: "person", next: "the version is offered when the freeze ends", todo: null },
  queued: { verdict: "waiting", waitsFor: "server", next: "the version is offered", todo: null },
  installing: {
    verdict: "in_progress",
    waitsFor: "host",
    next: "the collector connects and gets its configuration",
    todo: null,
  },
  failed: {
    verdict: "failed",
    waitsFor: "person",
    next: "the version is offered again",
    todo: "Run `myrctl logs HOST`, or `myriarch-updater status` on the host.",
  },
  waiting_for_collector: {
    verdict: "waiting",
    waitsFor: "host",
    next: "the collector connects and gets its configuration",
    todo: "If this lasts, run `myrctl logs HOST`, or read the supervisor's log on the host.",
  },
};

/** What an operator must do in this state. Null if no action is needed. */
export const requiredAction = (state: FirstInstallState): string | null =>
  ADVICE[state].waitsFor === "person" ? ADVICE[state].todo : null;

/** Every commit makes each fleet `pending` until it is planned. That must not hide a problem, or reset its age. */
export const keepsShownStatus = (shown: Status | null, next: Status): boolean =>
  next.state === "pending" && shown !== null && ["failed", "archive_failed", "blocked", "frozen"].includes(shown.state);

/** When a failed install is offered again; null in every other state. */
export const retryAtOf = ({ state, failure }: FirstInstall): number | null =>
  state === "failed" ? (failure?.retryAtMs ?? null) : null;

export type Presence = { hostName: string; connected: boolean; lastSeenMs: number };

export function explainFirstInstall(install: FirstInstall, host: Presence): HostExplained {
  const { next, ...advice } = ADVICE[install.state];
  const says = `First install on ${host.hostName}: ${install.message}`;
  if (host.connected || install.state === "failed")
    return { ...advice, says, next: next === null ? null : { what: next, atMs: retryAtOf(install) } };
  return {
    verdict: "offline",
    says: `${says} Its updater has been offline since ${instantText(host.lastSeenMs)}.`,
    next: null,
    waitsFor: "host",
    todo: "Start myriarch-updater on the host, or delete the agent if the host is gone.",
  };
}
