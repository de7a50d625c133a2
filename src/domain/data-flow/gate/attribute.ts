/** Decides what the gate does about some trouble, by whether the change is its cause. */
import type { Caveat, Poll } from "../finding.ts";
import type { HostScene } from "../rules/scene.ts";
import { isError } from "../rules/table.ts";
import type { Outcome, Probe } from "../rules/tests.ts";
import { isShared } from "./comparison-hosts.ts";
import { isInOutage, type GateFinding } from "./flow-check.ts";
import { verdictWaitMs, volumeWindowMs } from "./timing.ts";

export type Trouble = { probe: Probe; outcome: Outcome; earlier: GateFinding | undefined; poll: () => Poll };
type Attribution = Pick<GateFinding, "action" | "caveat" | "others" | "askedMs">;

const excuses = (caveat: Caveat | undefined): boolean =>
  caveat === "traffic" || caveat === "failed_before" || caveat === "partly_moved";

/** Whether the host has had trouble for too long without a firm result. */
export const isOverdue = (host: HostScene): boolean =>
  host.nowMs - Math.max(host.check.suspectMs ?? host.nowMs, host.check.waitsFromMs ?? -Infinity) >= verdictWaitMs(host);

/** Undefined if the trouble comes from the senders, because unchanged hosts have it too. */
export function attribute(trouble: Trouble, host: HostScene): Attribution | undefined {
  const { probe, outcome } = trouble;
  const { is, caveat } = outcome;
  const isDue = is === "firm" || isOverdue(host);
  if (probe.effect === "hold" && probe.over !== "long") {
    const others = trouble.poll();
    return isShared(others) && others.among === "unchanged" ? undefined : { action: isDue ? "hold" : "suspect" };
  }
  if (is !== "firm" && excuses(caveat) && host.check.state === "no_evidence") return { action: "excuse", caveat };
  if (!isDue || caveat === "ordered") return { action: isDue ? "hold" : "suspect", caveat };
  const others = trouble.poll();
  // Traffic may end for the night on all hosts.
  const isQuiet = host.check.isLate === true && !isError(probe.rule) && others.among === "unchanged";
  if (isShared(others)) return { action: isQuiet ? "excuse" : "outage", others };
  if (is !== "firm") return { action: excuses(caveat) ? "excuse" : "hold", caveat: caveat ?? "uncertain" };
  return awaitOthers(trouble, others, host) ?? blameChange(trouble, others, host);
}

function awaitOthers({ outcome: { total }, earlier }: Trouble, others: Poll, host: HostScene): Attribution | undefined {
  const { askedMs = host.nowMs } = earlier ?? {};
  if (isInOutage(host.check)) {
    const outage = { action: "outage", others: earlier?.others } as const;
    // Exporters retry with a delay, so after an outage the host gets a whole new window.
    return others.unaffected === 0 ? outage : total.endMs - total.ms < askedMs ? { ...outage, askedMs } : undefined;
  }
  const isAnswered = (others.affected + others.unaffected) * 2 >= others.asked || earlier?.action === "hold";
  return isAnswered || host.nowMs - askedMs >= volumeWindowMs(host.policy) ? undefined : { action: "compare", askedMs };
}

function blameChange({ probe, outcome }: Trouble, others: Poll, host: HostScene): Attribution {
  const [{ isLate = false, delivered = [] }, { kind, signal }] = [host.check, probe.site];
  const caveat = probe.reconsider === undefined ? outcome.caveat : probe.reconsider(outcome, others, host);
  if (caveat !== undefined) return { action: excuses(caveat) ? "excuse" : "hold", caveat, others };
  // A host that was idle until now has never shown that the change works.
  const hasNeverWorked = kind === "exporter" && !delivered.some((key) => key.startsWith(`out ${signal} `));
  const isUncertain = probe.effect === "hold" || (isLate && others.unaffected === 0 && !hasNeverWorked);
  return isUncertain ? { action: "hold", caveat: "uncertain", others } : { action: "revert", others };
}
