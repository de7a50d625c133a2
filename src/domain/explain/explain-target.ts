/**
 * Explains a target. Every unfinished target shows its state, the cause, what happens next and when, and what it waits
 * for. There is one rule per phase.
 */
import { describeHolds } from "../rollout/blockers.ts";
import { isUndecided } from "../data-flow/gate/flow-check.ts";
import { describeEnd } from "./explain-end.ts";
import { explainPending, ofAdmission } from "./explain-pending.ts";
import {
  configBeforeText,
  flowNote,
  goalText,
  wantedVersion,
  type Explained,
  type Situation,
} from "./explain-situation.ts";
import { instantText, lengthText } from "./explain-time.ts";
import { isHeld } from "../rollout/holds.ts";
import { isFinalState, type Phase } from "../rollout/phases.ts";

/** Explains what the attempt is waiting for, or how it ended. */
export const explainTarget = (at: Situation): Explained => EXPLAIN[at.attempt.phase](at);

/** Workers poll every few seconds, so a deadline this old means that none is running. */
const OVERDUE_MS = 60_000;

const EXPLAIN: Record<Phase, (at: Situation) => Explained> = {
  pending: explainPending,
  offered: (at) =>
    ofAdmission(at) ??
    (at.attempt.part === "config"
      ? flight(
          at,
          offerText(at, "config", "the collector has not responded yet"),
          "the collector applies the configuration",
        )
      : (handedOver(at) ??
        flight(
          at,
          offerText(at, "package", "the host's updater has not started yet"),
          "the updater starts the download",
        ))),
  downloading: (at) =>
    flight(at, `the host is downloading ${goalText(at, "package")}`, "the host verifies the archive"),
  verifying: (at) =>
    flight(
      at,
      `the host is verifying the checksum, signature and version of ${goalText(at, "package")}`,
      "the host stops the supervisor and installs the new version",
    ),
  installing: (at) =>
    flight(
      at,
      `the host has stopped the supervisor and is installing ${goalText(at, "package")}`,
      "the host restarts the supervisor",
    ),
  restarting: (at) =>
    flight(
      at,
      `the host is restarting the supervisor with ${goalText(at, "package")}`,
      "the host checks the collector's health",
    ),
  health_check: (at) =>
    flight(
      at,
      `the host is checking the health of ${goalText(at, "package")}`,
      "the collector reports the version, or the host rolls back automatically",
    ),
  rolling_back: explainRollingBack,
  applying: (at) =>
    flight(at, `the collector is applying ${goalText(at, "config")}`, "the collector reports the result"),
  health_wait: explainHealthWait,
  succeeded: describeEnd,
  failed: describeEnd,
  rolled_back: describeEnd,
  cancelled: describeEnd,
};

/** An offer can wait unsent, for a connection or for the host's check of its references and its disk. */
const offerText = (at: Situation, part: "config" | "package", afterSending: string): string =>
  at.admission === undefined
    ? `${goalText(at, part)} was offered; ${afterSending}`
    : `the offer of ${goalText(at, part)} has not been sent yet`;

/** Explains an attempt that uses an external executor. Only the collector's own report confirms the install. */
function handedOver(at: Situation): Explained | undefined {
  const handover = at.attempt.handover ?? null;
  if (handover === null) return undefined;
  const { executor, job, status, state, error } = handover;
  const goal = goalText(at, "package");
  const trouble = error === "" ? "" : `; ${error}`;
  if (state === "waiting") {
    const doing = `${goal} is waiting to be sent to executor ${executor}${trouble}`;
    return {
      ...flight(at, doing, "the executor receives the request", "otherwise the attempt fails (executor)"),
      waitsFor: "server",
    };
  }
  const by = job === null ? `executor ${executor} accepted the request` : `job ${job} of ${executor} was launched`;
  const doing = `${by}${status === null ? "" : `, last status ${status}`}${trouble}; the collector does not report ${goal} yet`;
  return flight(at, doing, `the collector reports ${goal}`, "otherwise the attempt times out");
}

/** Explains an attempt in progress. `then` is the normal next step, and `late` is what happens at the deadline. */
function flight(
  at: Situation,
  doing: string,
  then: string,
  late = "without progress, the attempt times out",
): Explained {
  const { deadlineMs } = at.attempt;
  const what = `${doing}${notesOf(at)}`;
  if (deadlineMs !== null && at.nowMs > deadlineMs + OVERDUE_MS) return overdue(what, deadlineMs);
  const next = deadlineMs === null ? then : `${then}; ${late}`;
  return { what, next: { what: next, atMs: deadlineMs }, waitsFor: "host", todo: null };
}

const overdue = (what: string, deadlineMs: number): Explained => ({
  what: `${what}; the deadline passed at ${instantText(deadlineMs)}, but no worker has processed it`,
  next: { what: "a worker processes the attempt as soon as one is running", atMs: null },
  waitsFor: "server",
  todo: "check that a worker is running and can reach Temporal and the database",
});

/** Extra clauses for an attempt in progress, such as an offline collector or a paused rollout. */
function notesOf({ host, rollout, attempt }: Situation): string {
  const notes = [
    host === null
      ? "the agent was deleted"
      : host.connected
        ? ""
        : `the collector has been offline since ${instantText(host.lastSeenMs)}`,
    attempt.code === "moved" ? "the host left the fleet" : "",
    isFinalState(rollout.state)
      ? `the rollout has ended (${rollout.state}), but this attempt is tracked until it finishes`
      : isHeld(rollout.holds)
        ? `the rollout is paused (${describeHolds(rollout.holds)}), but this attempt continues`
        : "",
  ].filter((note) => note !== "");
  return notes.length === 0 ? "" : `; ${notes.join("; ")}`;
}

/** With a failure class, the server is reverting the change. Without one, the updater is rolling back. */
function explainRollingBack(at: Situation): Explained {
  const { attempt, target } = at;
  if (attempt.failureClass === null)
    return flight(
      at,
      `the host is rolling back automatically to ${target.fromVersion ?? "its previous version"}`,
      "the host reports the cause",
    );
  if (attempt.direction === "back")
    return flight(
      at,
      `the rollback failed (${attempt.error || attempt.failureClass}), and the server is putting the host back on what it ran`,
      "the collector reports that state and is healthy",
      "otherwise the attempt fails (rollback_failed)",
    );
  const version = `${target.fromVersion ?? "the previous version"}${attempt.paired === true ? ` with ${configBeforeText(at)}` : ""}`;
  const what = attempt.part === "package" ? version : configBeforeText(at);
  const doing = `the update failed (${attempt.error || attempt.failureClass}), and the server is reverting the host to ${what}`;
  return flight(
    at,
    doing,
    "the collector reports its previous state and is healthy",
    "otherwise the attempt fails (rollback_failed)",
  );
}

/** To succeed, the collector itself must report the new state and stay healthy without interruption. */
function explainHealthWait(at: Situation): Explained {
  const { attempt, host, rollout, nowMs } = at;
  const goal = goalText(at);
  if (host === null || !host.connected) {
    const shown = `the host has ${goal}, but the collector is not reporting, so the health wait is suspended`;
    return flight(at, shown, "the collector reports again", "otherwise the attempt fails (no_data)");
  }
  const version = wantedVersion(at);
  if (version !== null && host.version !== version)
    return flight(
      at,
      `the host installed ${version}, but the collector still reports ${host.version || "no version"}`,
      `the collector reports ${version}`,
    );
  if (attempt.healthFromMs === null)
    return flight(
      at,
      `the collector reports ${goal} but is not healthy yet`,
      `the collector stays healthy for ${lengthText(rollout.healthWaitMs)}`,
      "otherwise the attempt fails (health)",
    );
  const doneMs = attempt.healthFromMs + rollout.healthWaitMs;
  const what = `the collector reports ${goal} and has been healthy since ${instantText(attempt.healthFromMs)}${flowNote(at)}${notesOf(at)}`;
  if (at.attempt.direction === "forward" && at.target.flow != null && isUndecided(at.target.flow.state)) {
    const then = `the attempt succeeds once the collector has been healthy for ${lengthText(rollout.healthWaitMs)} and its data flow is checked`;
    return { what, next: { what: then, atMs: doneMs > nowMs ? doneMs : null }, waitsFor: "host", todo: null };
  }
  if (nowMs > doneMs + OVERDUE_MS) return overdue(what, doneMs);
  return {
    what,
    next: {
      what: `the attempt succeeds once the collector has been healthy for ${lengthText(rollout.healthWaitMs)}`,
      atMs: doneMs,
    },
    waitsFor: "host",
    todo: null,
  };
}
