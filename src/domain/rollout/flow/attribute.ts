/** Decides whether the change caused a symptom that has lasted. */
import { plural } from "../../plural.ts";
import { isShared, pollControls, type Control, type Poll } from "./controls.ts";
import { settle, type FlowCheck, type FlowState } from "./flow-check.ts";
import type { Setting, Symptom } from "./probe.ts";

export type Context = Setting & {
  check: FlowCheck;
  controls: readonly Control[];
  /** A person has overridden this wave's hold. */
  isWaived: boolean;
  /** The host has run the change for a while. */
  isLate: boolean;
  /** Its collector has started again since, as after a reboot. */
  hasRestarted: boolean;
  nowMs: number;
};

/** Holds the rollout, unless a person has overridden that. */
export const doubt = ({ check, isWaived }: Context, says: string): FlowCheck =>
  // The text becomes the reason of a hold, so it stays as it was.
  settle(check, isWaived ? "no_evidence" : "unconfirmed", check.state === "unconfirmed" ? check.says : says);

/** The order in which the verdicts of several symptoms win. One cause, such as an outage, may give a host several. */
const PRECEDENCE: readonly FlowState[] = ["backend", "checking", "suspect", "regressed", "unconfirmed", "no_evidence"];

export function attributeAll(facts: Context, symptoms: readonly Symptom[]): FlowCheck {
  const verdicts = symptoms.map((symptom) => attribute(facts, symptom));
  const [first = facts.check] = verdicts.toSorted((a, b) => PRECEDENCE.indexOf(a.state) - PRECEDENCE.indexOf(b.state));
  if (first.state !== "regressed") return first;
  return { ...first, allowances: verdicts.flatMap(({ allowances }) => allowances) };
}

/** Controls with sparse traffic get this many windows to answer. */
const CONTROL_WINDOWS = 4;

function attribute(facts: Context, symptom: Symptom): FlowCheck {
  const { check, policy, nowMs } = facts;
  const poll = pollControls(symptom, facts.controls, facts, nowMs);
  // Traffic may end for the night on all hosts.
  if (facts.isLate && symptom.allowance !== null && isShared(poll) && poll.clearsChange)
    return settle(check, "no_evidence", `${symptom.says}; the same on unchanged hosts`);
  if (isShared(poll)) return blameBackend(facts, symptom, poll);
  const sustainedMs = check.sustainedMs ?? nowMs;
  const isAnswered = (poll.affected + poll.unaffected) * 2 >= poll.asked;
  if (check.state === "backend") {
    if (poll.unaffected === 0) return check;
    // The outage is over. Exporters retry with a delay, so the host gets a whole new window.
    if (check.sustainedMs === null) return { ...check, fromMs: nowMs, waitsFromMs: nowMs, sustainedMs };
  } else if (!isAnswered && check.state !== "unconfirmed" && nowMs - sustainedMs < CONTROL_WINDOWS * policy.windowMs) {
    const state = check.state === "passed" ? "suspect" : check.state;
    return { ...check, state, says: symptom.says, waitsFromMs: check.waitsFromMs ?? nowMs, sustainedMs };
  }
  return blameChange(facts, symptom, poll);
}

function blameChange(facts: Context, { probe, says, harm, isUnsure, allowance }: Symptom, poll: Poll): FlowCheck {
  const { check, baseline, change, policy } = facts;
  if (probe.wasFailing) return settle(check, "no_evidence", `${says}; it was failing before the change`);
  const lostRate = (baseline.signals.find(({ signal }) => signal === probe.signal)?.rate ?? 0) * policy.maxRateDrop;
  const isChanged = change.inputs.some((it) => it.signal === probe.signal && it.isChanged);
  // A load balancer also moves the load away from a broken receiver, until no host is left.
  if (probe.of === "rate" && poll.gainedRate >= lostRate / 2 && poll.gainedRate > 0) {
    const moved = `${says}; its load moved to other hosts`;
    return isChanged || allowance?.drop === 1 ? doubt(facts, moved) : settle(check, "no_evidence", moved);
  }
  const others =
    poll.unaffected === 0 ? "no other host to compare with" : `${plural(poll.unaffected, "other host")} unaffected`;
  // Senders come and go, and start late after a reboot.
  const mayBeSenders = probe.of === "rate" && (facts.isLate || (facts.hasRestarted && check.state !== "checking"));
  if (isUnsure || mayBeSenders || (facts.isLate && poll.unaffected === 0)) return doubt(facts, `${says} (${others})`);
  return {
    ...settle(check, "regressed", `${says} (${others})`),
    harm,
    allowances: allowance === null ? [] : [allowance],
  };
}

export function blameBackend({ check, isWaived }: Context, { says, probe }: Symptom, poll: Poll): FlowCheck {
  // The text becomes the reason of a hold, so it stays as it was.
  if (check.state === "backend") return settle(check, "backend", check.says);
  const cause = probe.of === "rate" ? "the source of the data" : "the backend";
  const share = `${poll.affected} of ${poll.affected + poll.unaffected}`;
  const why = poll.clearsChange
    ? `the same on unchanged hosts (${share}), so ${cause} is the likely cause`
    : `the same on hosts that were updated earlier (${share}), so ${cause} or the change may be the cause`;
  return settle(check, isWaived ? "no_evidence" : "backend", `${says}; ${why}`);
}
