/** Activities that apply a control with the same transaction as the API, and return the updated rollout. */
import { isStop, whyNotDirect } from "../../domain/rollout/control-order.ts";
import { mayTakeEffect } from "../../domain/rollout/trace-signals.ts";
import {
  applyMessage,
  auditUnknownSignal,
  recallRequest,
  type UnknownSignal,
} from "../../store/rollout/control-messages.ts";
import type { Applied } from "../../store/rollout/controls.ts";
import { identify, type SentControl } from "../../store/rollout/rollout-requests.ts";
import { wasCancelled } from "./lost-stops.ts";
import { createOriginFinder, type Message } from "./message-origins.ts";
import { loadRollout, type Loaded, type RolloutRef } from "./read-story.ts";
import type { RolloutDeps } from "./rollout-deps.ts";

export type ControlOutcome = { applied: Applied; view: Loaded };
type FromRun = Pick<Message, "originalRun">;

const SENT_BEFORE_RESET = "the request was sent before the workflow was reset; send a new one if you still want it";

export function createControlActivities(deps: RolloutDeps) {
  const { pool, client, now, log, directControls = "stop" } = deps;
  const findOrigin = createOriginFinder(client);
  const applyOnce = async ({ originalRun, ...sent }: SentControl & FromRun): Promise<Applied> => {
    const identified = await identify(pool, sent);
    // A stored request has its own time.
    const needsTime = identified.via !== "api";
    const { arrival, ...origin } = await findOrigin({ key: sent.key, via: sent.via, originalRun, needsTime });
    // In doubt, a stop counts as the later control.
    const sentMs = isStop(sent.control) ? origin.sent?.toMs : origin.sent?.fromMs;
    const call = needsTime ? { ...identified, key: origin.key, sentMs } : identified;
    if (arrival !== "new" && sent.request !== undefined) {
      const answered = await recallRequest(pool, call, sent.request);
      if (answered !== undefined) return answered;
    }
    const unauthorized = call.via === "api" ? undefined : whyNotDirect(call.control, directControls);
    const refusal = unauthorized ?? (mayTakeEffect(call.control, arrival) ? undefined : SENT_BEFORE_RESET);
    return applyMessage(pool, refusal === undefined ? call : { ...call, unreadable: refusal }, now());
  };
  return {
    /**
     * Checks, applies and audits one control. A message takes effect once, also when a reset delivers it again. A
     * refusal is a result. The caller's identity is read from the row that the API wrote, never taken from `sent`.
     */
    async applyControl(sent: SentControl & FromRun & RolloutRef): Promise<ControlOutcome> {
      const applied = await applyOnce(sent);
      const { fleet, n, control, via } = sent;
      log.info({ fleet, n, control, via, outcome: applied.outcome }, "control");
      return { applied, view: await loadRollout(deps, sent) };
    },

    wasCancelled: (workflowId: string, name: RolloutRef): Promise<boolean> => wasCancelled(deps, workflowId, name),

    /** Audits a signal with an unknown name as refused. */
    async refuseSignal({ originalRun, ...signal }: UnknownSignal & FromRun): Promise<void> {
      const { key } = await findOrigin({ key: signal.key, via: "signal", originalRun });
      await auditUnknownSignal(pool, { ...signal, key }, now());
    },
  };
}
