/** A host that may be losing data does not keep the change while nobody answers the hold. */
import { lengthText } from "../../explain/explain-time.ts";
import { isStop, settle, type FlowCheck, type NoReturn } from "./flow-check.ts";
import type { Allowance, FlowPolicy } from "./flow-policy.ts";
import { lostStream } from "./losses.ts";
import { plural } from "../../plural.ts";
import { printableName } from "../../explain/describe-headline.ts";

const isRise = ({ of }: Allowance): boolean => of === "growth" || of === "surge";

/** Only a hold for growth alone rules a loss out. Checks of releases up to 0.5.0 have allowances, but no findings. */
function mayLoseData({ state, cause, allowances, findings = [] }: FlowCheck): boolean {
  if (state !== "unconfirmed") return false;
  const stops = findings.filter(isStop);
  if (stops.length > 0) return stops.some(({ result, rule }) => result !== "grown" || rule === "memory_grew");
  return cause === "lost" || allowances.length === 0 || !allowances.every(isRise);
}

/** The traffic that a later host must deliver. A fix may remove a new component that complained, so that names none. */
function streamToProve({ allowances, findings = [], stream }: FlowCheck): string | undefined {
  const loss = allowances.find((it) => !isRise(it) && it.of !== "complaints" && it.of !== "next_fleet");
  if (loss !== undefined) return lostStream(loss);
  const first = findings.find(isStop);
  return first?.result === "failing" && first.site.was === undefined ? "" : stream;
}

const returned = (check: FlowCheck, when: string): FlowCheck => ({
  ...settle(check, "regressed", `${check.says}; nobody answered the hold ${when}`),
  // The error of a revert goes into the rollout's history, which must not quote a component's log.
  ...(check.findings?.some(({ rule }) => rule === "component_complains") && { error: undefined }),
  harm: "may have lost data",
  stream: streamToProve(check),
  cause: "unanswered",
  returnsMs: undefined,
  noReturn: undefined,
});

/** `heldMs`: since when the gate has held the rollout. */
type Hold = { policy: FlowPolicy; heldMs?: number | undefined; obstacle?: NoReturn | undefined; nowMs: number };

export function returnIfUnanswered(verdict: FlowCheck, { policy, heldMs, obstacle, nowMs }: Hold): FlowCheck {
  const [{ state }, { returnAfterMs }] = [verdict, policy];
  const doubtedMs = state === "unconfirmed" ? (verdict.doubtedMs ?? nowMs) : undefined;
  const check = { ...verdict, doubtedMs, returnsMs: undefined, noReturn: undefined };
  if (state === "backend") return { ...check, noReturn: "outage" };
  if (doubtedMs === undefined) return check;
  if (!mayLoseData(check)) return { ...check, noReturn: "growth" };
  if (returnAfterMs === undefined) return { ...check, noReturn: "never" };
  // A time that users have been told does not move.
  const returnsMs =
    verdict.returnsMs ?? (heldMs === undefined ? undefined : Math.max(heldMs, doubtedMs) + returnAfterMs);
  const isDue = heldMs !== undefined && obstacle === undefined && nowMs >= (returnsMs ?? Infinity);
  return isDue ? returned(check, `within ${lengthText(returnAfterMs)}`) : { ...check, returnsMs, noReturn: obstacle };
}

/** A new commit ends the check, and its own rollout may wait for days. Undefined if the host keeps the change. */
export const returnBeforeSuccessor = (check: FlowCheck, obstacle?: NoReturn): FlowCheck | undefined =>
  mayLoseData(check) && obstacle === undefined && check.noReturn !== "queue"
    ? returned(check, "before the next commit")
    : undefined;

const WHY_NOT: Readonly<Record<NoReturn, string>> = {
  never: "this rollout's policy has returnAfter turned off",
  growth: "the hold is for more data, not for a loss",
  outage: "other hosts have the same trouble, and a restart could discard queued data",
  queue: "a revert would lose the data that an exporter has queued for its backend",
  no_version: "the host cannot return to its previous version",
  no_config: "the host has no earlier configuration to return to",
  offline: "the host is offline",
  catch_up: "a catch-up applies the last known good state",
};

export const describeNoReturn = (why: NoReturn): string => `no revert is scheduled, because ${WHY_NOT[why]}`;

export type UnconfirmedHost = { hostName: string; check: FlowCheck };

/** An abort moves no host, so it must say which hosts may go on losing data. Undefined if there are none. */
export function describeAbandoned(rollout: string, hosts: readonly UnconfirmedHost[]): string | undefined {
  const [first, ...others] = hosts.filter(({ check }) => mayLoseData(check));
  if (first === undefined) return undefined;
  const more = others.length === 0 ? "" : ` and ${plural(others.length, "other host")}`;
  return `${printableName(first.hostName)}${more} kept the change and may lose data until a fix or a rollback of ${rollout} (${first.check.says})`;
}
