/** How an attempt ended, why, and what happens to the host next. */
import { isBaseConfig } from "../agents/base-config.ts";
import {
  isTargetCode,
  retryOrCommit,
  textOfCode,
  toDoFor,
  toDoForReferences,
  toDoWithoutHandover,
} from "./explain-advice.ts";
import {
  configBeforeText,
  flowNote,
  goalText,
  wantedVersion,
  type Explained,
  type Situation,
} from "./explain-situation.ts";
import { lengthText } from "./explain-time.ts";
import { isHeld } from "../rollout/holds.ts";
import { isFinalState } from "../rollout/phases.ts";

/** Only for an attempt in a final phase. */
export function describeEnd(at: Situation): Explained {
  const { phase } = at.attempt;
  if (phase === "succeeded") return describeSuccess(at);
  if (phase === "cancelled") return describeCancelled(at);
  return describeFailure(at);
}

function describeSuccess(at: Situation): Explained {
  const { attempt, rollout, host } = at;
  if (attempt.failureClass === "regressed")
    return {
      what: `the host was updated to ${goalText(at)} but became unhealthy later; it counts as a failure and keeps the update`,
      next: null,
      waitsFor: "person",
      todo: todoOf(at),
    };
  const reached =
    attempt.direction === "back" ? `the host rolled back to ${goalText(at)}` : `the collector reports ${goalText(at)}`;
  const now = host === null ? "; its agent has since been deleted" : drifted(at);
  return {
    what: `${reached} and stayed healthy for ${lengthText(rollout.healthWaitMs)}${flowNote(at)}${now}`,
    next: null,
    waitsFor: "nobody",
    todo: null,
  };
}

/** The host may have changed since the attempt succeeded. */
function drifted(at: Situation): string {
  const { host } = at;
  const reached = wantedVersion(at);
  if (host === null || reached === null || host.version === reached) return "";
  return `; it now reports ${host.version || "no version"}`;
}

function describeFailure(at: Situation): Explained {
  const { attempt } = at;
  const cause = textOf(at);
  // Release 0.1.0 also stored a failed rollback as `rolled_back`.
  const outcome =
    attempt.phase === "rolled_back" && attempt.direction === "forward"
      ? `the update failed and the host rolled back to ${revertedText(at)}: ${cause}`
      : attempt.failureClass === "rollback_failed" && attempt.direction === "forward"
        ? `the update failed, and so did the rollback: ${cause}`
        : `${failureText(at)}: ${cause}`;
  const isUndone = attempt.direction === "forward" && at.rollout.ending === "rollback";
  const undoing = isFinalState(at.rollout.state) ? "has been" : "is being";
  const what = isUndone ? `${outcome}; the rollout ${undoing} rolled back` : outcome;
  const { code, failureClass, error } = attempt;
  if (failureClass === "unresolved_reference") return { what, ...afterUnresolved(at) };
  if (attempt.awaitsRepair === true) {
    const next = automaticRetry(at, "that its disk has room");
    return { what, next, waitsFor: "person", todo: toDoFor("disk_full", () => false) };
  }
  if (!isTargetCode(code) || failureClass !== null)
    return { what, next: null, waitsFor: "person", todo: todoOf(at) + repeatOf(at) };
  const { next, waitsFor, todo } = textOfCode(code, error, at.rollout.may);
  return { what, next, waitsFor, todo };
}

/**
 * Uses a placeholder unless the host name is shell-safe, because hosts report their own names and operators paste the
 * advice into a shell.
 */
const hostArgument = ({ hostName = "" }: Situation["target"]): string =>
  /^\w[\w.-]*$/.test(hostName) ? hostName : "HOST";

function automaticRetry({ rollout }: Situation, report: string): Explained["next"] {
  const resumed = isHeld(rollout.holds) ? " and the catch-up is no longer paused" : "";
  return { what: `catch-up tries again once the host reports ${report}${resumed}`, atMs: null };
}

function afterUnresolved(at: Situation): Omit<Explained, "what"> {
  const { attempt, rollout, target } = at;
  const isAutomatic = attempt.awaitsRepair === true;
  return {
    next: isAutomatic ? automaticRetry(at, "the references resolved") : null,
    waitsFor: "person",
    todo: toDoForReferences(
      attempt.error,
      hostArgument(target),
      isAutomatic || !rollout.may("retry") ? null : `${rollout.fleet}/${rollout.n}`,
    ),
  };
}

function revertedText(at: Situation): string {
  const { target, attempt } = at;
  if (target.toVersion === null || target.fromVersion === null) return configBeforeText(at);
  // After other failures the updater's own rollback has restored whatever was there.
  const isAtBase = isBaseConfig(attempt.fallbackConfig) && attempt.failureClass === "configuration";
  return isAtBase ? `${target.fromVersion} with ${configBeforeText(at)}` : target.fromVersion;
}

function failureText({ attempt, host }: Situation): string {
  if (attempt.direction === "back") return "the rollback failed";
  return host?.healthy === false
    ? "the update failed, and the collector is now down or unhealthy"
    : "the update failed, and the host stays as it is";
}

/** An error from a host already starts with its class. */
function textOf({ attempt: { error, failureClass, code } }: Situation): string {
  if (error === "")
    return failureClass ?? (isTargetCode(code) ? textOfCode(code, error).says : (code ?? "no cause was recorded"));
  return failureClass === null || error.includes(`${failureClass}:`) ? error : `${failureClass}: ${error}`;
}

const repeatOf = ({ attempt, rollout }: Situation): string =>
  attempt.direction === "back" && rollout.may("rollback")
    ? `; after a repair, repeat the rollback with \`myrctl rollback ${rollout.fleet}/${rollout.n} --reason TEXT\``
    : "";

function todoOf({ attempt: { failureClass, paired, direction }, rollout, target }: Situation): string {
  if (failureClass === null)
    return `read the host's and the server's logs${rollout.may("retry") ? `, then retry ${rollout.fleet}/${rollout.n}` : ""}`;
  const changesBoth = target.toVersion !== null && target.toConfig !== null;
  return failureClass === "preflight" && changesBoth && paired !== true
    ? toDoWithoutHandover(rollout.may)
    : toDoFor(failureClass, rollout.may, direction === "back").replace("HOST", hostArgument(target));
}

function describeCancelled(at: Situation): Explained {
  const { attempt, rollout } = at;
  const { code, failureClass, error } = attempt;
  if (isTargetCode(code)) {
    const { says, next, waitsFor, todo } = textOfCode(code, error, rollout.may);
    const what = error === "" ? says : error;
    return { what: `skipped: ${what} (${code})`, next, waitsFor, todo };
  }
  if (failureClass !== null)
    return {
      what: `cancelled: ${textOf(at)}`,
      next: null,
      waitsFor: "person",
      todo: toDoFor(failureClass, rollout.may),
    };
  const why =
    error ||
    code ||
    (isFinalState(rollout.state) ? `the rollout has ended (${rollout.state})` : "no cause was recorded");
  const named = code === null ? "" : `; see ${code} in docs/reference/errors.md`;
  return {
    what: `cancelled: ${why}`,
    next: null,
    waitsFor: "person",
    todo: `${retryOrCommit("retry the rollout")(rollout.may)}${named}`,
  };
}
