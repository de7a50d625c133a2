/** The one step that is advised for a rollout that waits for a user. */
import { advise, type Signs } from "../explain/advise-controls.ts";
import { plural } from "../plural.ts";
import type { FlowCause, Holds, Lack } from "../rollout/holds.ts";
import { isFinalState } from "../rollout/phases.ts";
import { advice, control, type Action, type AdvisedControl } from "./problem.ts";
import type { StoppedRollout } from "./stopped-rollout.ts";

const FOR_FLOW: Partial<Record<FlowCause, string>> = {
  outage: "check the backend and the senders; the rollout continues when data flows again",
  unconfirmed: "restart a sender, so that it connects to a changed host",
  untested: "send this traffic to a changed host, for example by restarting a sender",
  no_evidence: "send some traffic through the changed hosts, or check in your backend that their data arrives",
  blind: "check in your backend that the data arrives, and resume only if it does",
  undrained: "wait until the queue has drained; check its backend if that takes long",
  queued_data:
    "repair the backend if it is still slow or down, and wait; the rollout continues once the queue has drained",
  adoption:
    "import the host's configuration with myrctl import, or add these components to its fleet; if the loss is intended, resume with a reason",
  queue_full:
    "repair the backend if it is still slow or down, and wait; the rollout continues once the queue has room and the log receiver has retried",
  closed_endpoint: "make the next fleet receive at the new endpoint too; the rollout then continues",
};
const FOR_LACK: Record<Lack, string> = {
  connection: "start the updated machines or restore their connection; the rollout then continues",
  health: "check the updated hosts; the rollout continues when one is healthy and connected",
  hosts: "connect a host to the fleet; the rollout then continues",
  update: "connect or repair the hosts of the wave",
  attrition: "check why the updated hosts leave",
};

const BEFORE_CONTINUING = {
  failing: "do not continue the rollout until its updated hosts deliver their data",
  offline: "do not continue the rollout while all its updated hosts are offline or hang",
  vanished: "wait until that service sends again; otherwise the rollout is held within minutes",
};

const FIX = "commit a fix, or revert the commit";

/** What the hosts' failures call for. It no longer matters once a user has ended the rollout. */
function todoOf({ isDecided, notRolledBack, control: view, groups }: StoppedRollout): string | undefined {
  if (isDecided && notRolledBack === 0 && isFinalState(view.state)) return undefined;
  return groups.find(({ kind, cause }) => kind !== "takes_no_part" && cause !== "data_flow")?.todo ?? undefined;
}

export function actionOf(it: StoppedRollout, signs: Signs): Action {
  const [{ holds, updated }, { primary }, todo] = [it.control, advise(it.control, signs), todoOf(it)];
  if (signs.strands !== undefined && advise(it.control, { ...signs, strands: undefined }).primary === "rollback")
    return advice(
      `commit a fix that keeps exporter ${signs.strands} and its storage; a rollback would abandon its queue on disk`,
    );
  if (primary === null && advise(it.control, { ...signs, flow: undefined }).primary !== null)
    return advice(BEFORE_CONTINUING[signs.flow ?? "failing"], `myrctl status ${it.fleet}`);
  if (primary === null || primary === "pause" || primary === "skip-window") return advice(withoutControl(it, signs));
  if (primary === "retry" && it.isDecided) return advice(FIX);
  const afterAbort = (signs.isUnharmed ? todo : undefined) ?? "commit a fix";
  const texts: Record<AdvisedControl, string> = {
    rollback: `roll back ${updated > 1 ? `the ${plural(updated, "changed host")}` : "the change"}, then commit a fix`,
    abort: `abort, then ${holds.data_flow?.flow === "removal" ? "commit a fix, unless this is intended" : afterAbort}`,
    retry: todo ?? "remove the cause, then retry",
    approve: "review the rollout, then approve the wave",
    resume:
      holds.threshold === undefined
        ? "resume once the reason for the pause is gone"
        : "remove the cause on the hosts or in Git, then resume",
    promote: "promote the change if you trust it without the leading fleet",
  };
  return control(texts[primary], primary, it);
}

function withoutControl(it: StoppedRollout, signs: Signs): string {
  const [{ state, holds }, todo] = [it.control, todoOf(it)];
  if (isFinalState(state)) return todo ?? FIX;
  if (signs.isUnreachable) {
    const then = it.failures > 0 ? ", then retry" : holds.operator ? "" : "; the rollout then continues";
    return `start the machine or restore its connection${then}`;
  }
  return (signs.hasLoss || (it.n === 0 && signs.hasUnconfirmed) ? todo : whileHeld(holds, todo)) ?? FIX;
}

function whileHeld(
  { data_flow, no_evidence, analysis, no_rollback, promotion }: Holds,
  todo: string | undefined,
): string | undefined {
  if (data_flow !== undefined) return data_flow.flow && FOR_FLOW[data_flow.flow];
  if (no_evidence !== undefined)
    return (no_evidence.lacks === "update" && todo) || FOR_LACK[no_evidence.lacks ?? "health"];
  if (analysis !== undefined) return "check the analysis query and its server, then retry";
  if (no_rollback !== undefined) return "upload the release that the hosts run now; the rollout then continues";
  return promotion && "fix the rollout of the leading fleet";
}
