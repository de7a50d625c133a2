/** Why an attempt has not started: the first obstacle, in the order in which the engine checks them. */
import { HOW_TO_DRAIN } from "../collector/stored-state.ts";
import { DURING_OUTAGE } from "./explain-outage.ts";
import { allows, describeHolds, freezeBlockers, holdsAgainst, intentOf, kindOfHold } from "../rollout/blockers.ts";
import { needsReason, type ControlName } from "../rollout/check-control.ts";
import { NEW_HOST_INTENTS } from "../rollout/offer-queues.ts";
import { BRING_BACK, retryOrCommit } from "./explain-advice.ts";
import { goalText, type Explained, type ExplainRollout, type Situation } from "./explain-situation.ts";
import { instantText } from "./explain-time.ts";
import { formatTime } from "../format-time.ts";
import { frozenText, liftAllText } from "../rollout/freeze.ts";
import { nextOfWait, promotionWait } from "../promotion/promotion.ts";
import { heldBy, type Hold } from "../rollout/holds.ts";
import { isFinalState, isOver, type WaveState } from "../rollout/phases.ts";
import { restoreAdvice } from "../restore/notice.ts";

type Cause = Explained | undefined;

/** The last cause always applies. */
export function explainPending(at: Situation): Explained {
  return (
    ofGone(at) ??
    ofEnd(at) ??
    ofEnding(at) ??
    ofHold(at) ??
    ofOneWay(at) ??
    ofFreeze(at) ??
    (isUrgent(at) ? undefined : ofWave(at)) ??
    ofOffline(at) ??
    ofUpdater(at) ??
    ofBackoff(at) ??
    ofArtifact(at) ??
    ofAdmission(at) ??
    ofNewHost(at) ??
    ofSlot(at)
  );
}

/** Urgent attempts wait for neither a wave nor a window. */
const isUrgent = ({ rollout, attempt }: Situation): boolean =>
  allows([{ kind: "window" }, { kind: "wave" }], intentOf(rollout, attempt));

const ofGone = ({ host }: Situation): Cause =>
  host === null
    ? {
        what: "the agent was deleted",
        next: { what: "the next planning run cancels this target", atMs: null },
        waitsFor: "server",
        todo: null,
      }
    : undefined;

/** The rollout ended without this host. If the rollout succeeded, catch-up updates the host. */
function ofEnd({ rollout: { state, may }, host }: Situation): Cause {
  if (!isFinalState(state)) return undefined;
  const away = host !== null && !host.connected;
  const what = `the rollout ended (${state}) before it updated this host${away ? `; the host has been offline since ${instantText(host.lastSeenMs)}` : ""}`;
  if (state !== "succeeded")
    return { what, next: null, waitsFor: "person", todo: retryOrCommit("retry the rollout")(may) };
  const next = away ? "catch-up updates the host when it reconnects" : "catch-up updates the host";
  return { what, next: { what: next, atMs: null }, waitsFor: away ? "host" : "server", todo: away ? BRING_BACK : null };
}

function ofEnding({ rollout: { ending }, attempt: { direction } }: Situation): Cause {
  if (ending === null || direction === "back") return undefined;
  const what = {
    abort: "the rollout is being aborted",
    supersede: "a newer change is waiting, so this rollout makes no more offers",
    rollback: "the rollout is rolling back and updates no more hosts",
  }[ending];
  return {
    what,
    next: { what: "this target is cancelled when the rollout ends", atMs: null },
    waitsFor: "server",
    todo: null,
  };
}

function ofHold({ rollout, attempt, ...at }: Situation): Cause {
  const shown = holdsAgainst(rollout, intentOf(rollout, attempt));
  const holds = heldBy(shown);
  if (holds.length === 0) return undefined;
  const since = holds.map((hold) => rollout.holds[hold]?.at ?? "").toSorted()[0] ?? "";
  const what = `the rollout has been paused since ${formatTime(since)} (${describeHolds(shown)})${awayNote(at.host)}`;
  const wait = promotionWait(shown);
  if (wait !== undefined)
    return {
      what,
      next: nextOfWait(wait),
      waitsFor: wait.waitsFor === "person" ? "person" : "server",
      todo: !rollout.may("promote")
        ? null
        : `to skip the wait, myrctl rollouts promote ${rollout.fleet}/${rollout.n} --reason TEXT`,
    };
  const flow = holds.length === 1 ? shown.data_flow?.flow : undefined;
  if (flow === "outage") return { what, ...DURING_OUTAGE };
  if (flow === "adoption")
    return {
      what,
      ...ADOPTION,
      todo: `${KEEP_COMPONENTS}; to accept the loss, myrctl rollouts resume ${rollout.fleet}/${rollout.n} --reason TEXT`,
    };
  if (flow === "undrained" || flow === "queue_full" || flow === "queued_data") {
    const todo = `repair the backend if it is still slow or down, and wait; to give up the data, myrctl rollouts resume ${rollout.fleet}/${rollout.n} --reason TEXT`;
    return { what, ...{ undrained: STRANDED_QUEUE, queue_full: FULL_QUEUE, queued_data: QUEUED_DATA }[flow], todo };
  }
  if (flow === "closed_endpoint") {
    const todo = `open the endpoint in the next fleet, which lifts the hold; to send there anyway, myrctl rollouts resume ${rollout.fleet}/${rollout.n} --reason TEXT`;
    return { what, next: null, waitsFor: "person", todo };
  }
  if (holds.join() === "no_rollback") return { what, next: null, waitsFor: "person", todo: uploadOrResume(rollout) };
  const lifting = liftingOf(holds, rollout);
  return {
    what,
    next: null,
    waitsFor: "person",
    todo:
      shown.operator !== undefined && kindOfHold(rollout, "operator") === "restore"
        ? restoreAdvice(shown.operator, lifting)
        : lifting || null,
  };
}

const uploadOrResume = ({ fleet, n }: ExplainRollout): string =>
  `upload the missing release, which lifts the hold; to update without a rollback, myrctl rollouts resume ${fleet}/${n} --reason TEXT`;

/** The commands or actions that clear these holds. */
function liftingOf(holds: readonly Hold[], { fleet, n, advised, ...rollout }: ExplainRollout): string {
  if (holds.includes("revoked"))
    return "choose another version in Git, or unrevoke the release; resume alone does not help";
  const name = `${fleet}/${n}`;
  const all: Partial<Record<ControlName, string>> = {
    retry: `myrctl rollouts retry ${name}`,
    resume: `myrctl rollouts resume ${name}${needsReason("resume", rollout.holds) ? " --reason TEXT" : ""}`,
    abort: `myrctl rollouts abort ${name} --reason TEXT`,
    rollback: `myrctl rollouts rollback ${name} --reason TEXT`,
    promote: `myrctl rollouts promote ${name} --reason TEXT`,
  };
  const commands = advised.flatMap((control) => all[control] ?? []);
  const again = holds.includes("approval_timeout") && advised.includes("resume");
  return `${commands.join(", or ")}${again ? "; resume asks for the approval again" : ""}`;
}

/** This hold of a catch-up stops only the hosts that could not be rolled back. */
const ofOneWay = ({ rollout, admission }: Situation): Cause =>
  rollout.holds.no_rollback !== undefined && admission?.is === "waits" && admission.code === "no_rollback"
    ? { what: admission.message, next: null, waitsFor: "person", todo: uploadOrResume(rollout) }
    : undefined;

function ofFreeze({ rollout: { frozen = null, ...rollout }, attempt, host }: Situation): Cause {
  if (frozen === null || allows(freezeBlockers(frozen), intentOf(rollout, attempt))) return undefined;
  const { endsMs } = frozen;
  return {
    what: `${frozenText(frozen)}${awayNote(host)}`,
    next: endsMs === null ? null : { what: "the freeze ends", atMs: endsMs },
    waitsFor: endsMs === null ? "person" : "server",
    todo: `to lift the freeze, ${liftAllText(frozen)}`,
  };
}

/** The host is waiting for preparation, an approval, a maintenance window or earlier waves. */
function ofWave(at: Situation): Cause {
  const { rollout, attempt } = at;
  if (rollout.state === "preparing") return waiting(at, rollout.reason || "the artifacts are being prepared", "server");
  const own = rollout.waves.find(({ k }) => k === attempt.wave);
  if (own !== undefined && hasBegun(own.state))
    return rollout.state === "waiting_window" ? waiting(at, rollout.reason, "server") : undefined;
  if (rollout.kind === "catch_up" && rollout.state !== "waiting_window") return undefined;
  const { said, next } = turnOf(at);
  const shown = next === undefined ? at : { ...at, rollout: { ...rollout, next: { what: next, atMs: null } } };
  return waiting(
    shown,
    `the host's wave has not started: ${said}`,
    rollout.state === "waiting_approval" ? "person" : "server",
  );
}

/**
 * What the rollout is doing while the host waits for its wave. `next` is set only if it is more specific than
 * `rollout.next`.
 */
function turnOf({ rollout: { state, reason, waves } }: Situation): { said: string; next?: string } {
  if (state === "waiting_window") return { said: reason };
  const current = waves.find((wave) => !isOver(wave.state));
  if (current === undefined)
    return { said: "all waves have ended, and none included this host", next: "the rollout ends" };
  const { name } = current;
  if (state === "waiting_approval") return { said: `wave ${name} is waiting for approval` };
  if (state === "baking") return { said: `wave ${name} is baking` };
  if (!hasBegun(current.state)) return { said: `wave ${name} is about to start`, next: `wave ${name} starts` };
  return { said: `wave ${name} is still running`, next: `wave ${name} ends` };
}

const hasBegun = (state: WaveState): boolean => state === "running" || state === "baking" || state === "ended";

function waiting({ rollout, host }: Situation, what: string, waitsFor: "person" | "server"): Explained {
  const next = rollout.next ?? { what: "the rollout continues", atMs: null };
  const name = `${rollout.fleet}/${rollout.n}`;
  const skip =
    rollout.state === "waiting_window" && rollout.may("skip-window")
      ? `if the change cannot wait, myrctl rollouts skip-window ${name} --reason TEXT`
      : null;
  const todo =
    waitsFor === "person" && rollout.may("approve")
      ? `if status lists no problem, approve the wave: myrctl rollouts approve ${name}`
      : skip;
  return { what: `${what}${awayNote(host)}`, next, waitsFor, todo };
}

const awayNote = (host: Situation["host"]): string =>
  host === null || host.connected ? "" : `; the host has also been offline since ${instantText(host.lastSeenMs)}`;

/** If the offline host's wave has already ended, catch-up updates the host after this rollout. */
function ofOffline({ host, attempt, rollout }: Situation): Cause {
  if (host === null || host.connected) return undefined;
  const own = rollout.waves.find(({ k }) => k === attempt.wave);
  const isLeft = attempt.direction === "forward" && own?.state === "ended";
  const what = `the host has been offline since ${instantText(host.lastSeenMs)}${isLeft ? `; wave ${own.name} ended without it` : ""}`;
  const next = isLeft
    ? "catch-up updates the host after this rollout, once the host reconnects"
    : "the host gets the offer when it reconnects";
  return { what, next: { what: next, atMs: null }, waitsFor: "host", todo: BRING_BACK };
}

/** Applies only once the server has postponed the offer (`notBeforeMs`), which shows that it is the host's turn. */
function ofUpdater({ target, attempt, rollout }: Situation): Cause {
  if (
    target.isUpdaterOffline !== true ||
    target.toVersion === null ||
    attempt.notBeforeMs === null ||
    target.awaitsBake === true
  )
    return undefined;
  const isLeft =
    attempt.direction === "forward" && rollout.waves.find(({ k }) => k === attempt.wave)?.state === "ended";
  const next = isLeft
    ? "catch-up updates the host after this rollout, once its updater reconnects"
    : "the host gets the offer after its updater reconnects";
  return {
    what: "the host's updater is offline",
    next: { what: next, atMs: null },
    waitsFor: "host",
    todo: "start myriarch-updater on the host; `myriarch-updater status` there shows whether it runs and is connected",
  };
}

/**
 * With an error text, the host itself is in backoff. Without one, the server is waiting for an artifact or the updater.
 */
function ofBackoff({ attempt: { notBeforeMs, error }, target, nowMs }: Situation): Cause {
  if (notBeforeMs === null || notBeforeMs <= nowMs) return undefined;
  if (target.awaitsBake === true)
    return {
      what: "the previous rollout had not finished baking this change",
      next: { what: "the bake ends", atMs: notBeforeMs },
      waitsFor: "server",
      todo: null,
    };
  const what =
    error === ""
      ? "the artifact is not ready, or the host's updater is not connected"
      : `the host is backing off after a failure: ${error}`;
  return {
    what,
    next: { what: "the server tries the offer again", atMs: notBeforeMs },
    waitsFor: error === "" ? "server" : "host",
    todo: null,
  };
}

/** The archive became unavailable during the wave. A host is never offered what it cannot download. */
function ofArtifact({ host, rollout: { artifacts = null } }: Situation): Cause {
  if (host?.isArtifactLost !== true) return undefined;
  const note = artifacts?.lost === true ? artifacts : null;
  return {
    what: `the archive is unavailable: ${note?.says ?? "no reachable depot has it"}`,
    next: { what: note?.next ?? "the archive becomes available on a depot", atMs: null },
    waitsFor: "server",
    todo: "run `myrctl depots status` to find unreachable depots; if the release was uploaded, upload it again",
  };
}

const QUEUED_DATA: Omit<Explained, "what"> = {
  next: { what: "the host gets the offer once its queue has drained", atMs: null },
  waitsFor: "host",
  todo: "check why the backend is slow or down; a rollback, or a commit that changes the exporter's destination or credentials, does not wait; within 30 minutes, a rollout with only such hosts left is held, and resume with a reason gives up the data",
};

const KEEP_COMPONENTS = "import the host's configuration with myrctl import, or add these components to its fleet";
const ADOPTION: Omit<Explained, "what"> = {
  next: null,
  waitsFor: "person",
  todo: `${KEEP_COMPONENTS}; once only such hosts are left, the rollout is held, and resume with a reason accepts the loss`,
};

const STRANDED_QUEUE: Omit<Explained, "what"> = {
  next: { what: "the host gets the offer once its queue has no input and is reported as empty", atMs: null },
  waitsFor: "host",
  todo: `${HOW_TO_DRAIN}; a write-ahead log must keep its directory instead; once only such hosts are left, the rollout is held, and resume with a reason gives up the data`,
};

const FULL_QUEUE: Omit<Explained, "what"> = {
  next: { what: "the host gets the offer once its updater reports that the queue has taken the lines", atMs: null },
  waitsFor: "host",
  todo: "repair the backend if it is still slow or down, and wait; once only such hosts are left, the rollout is held, and resume with a reason restarts them anyway",
};

/** The waits that the causes above do not describe in more detail. */
export function ofAdmission({ admission }: Situation): Cause {
  if (admission?.is !== "waits" || admission.code === "slot") return undefined;
  if (admission.code === "queued_data") return { what: admission.message, ...QUEUED_DATA };
  if (admission.code === "adoption") return { what: admission.message, ...ADOPTION };
  if (admission.code === "full_queue") return { what: admission.message, ...FULL_QUEUE };
  if (admission.code === "stranded_queue") return { what: admission.message, ...STRANDED_QUEUE };
  return {
    what: admission.message,
    next: {
      what: admission.untilMs === null ? "the host gets the offer after that" : "the server checks the host again",
      atMs: admission.untilMs,
    },
    waitsFor: "server",
    todo: null,
  };
}

function ofNewHost({ attempt: { intent = null } }: Situation): Cause {
  if (intent === null || !NEW_HOST_INTENTS.includes(intent)) return undefined;
  const what = `the host is about to get its first configuration${intent === "first_trial" ? ", which one host tries at a time" : ""}`;
  return { what, next: { what: "the host gets the offer", atMs: null }, waitsFor: "server", todo: null };
}

const ofSlot = (at: Situation): Explained => ({
  what:
    at.attempt.direction === "back"
      ? `the host is waiting to roll back to ${goalText(at)}; later waves roll back first, and it needs a free slot`
      : "the wave has started and the host is waiting for a free slot (see maxConcurrent, failureDomain and spacing in the policy)",
  next: { what: "the host gets the offer when an earlier host finishes", atMs: null },
  waitsFor: "server",
  todo: null,
});
