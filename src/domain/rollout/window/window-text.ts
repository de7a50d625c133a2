/**
 * Describes maintenance windows: when the next one opens and closes in its time zone, how a clock change affects it, and
 * why no host can start now. The plan, the rollout state, the web UI and Temporal share these sentences.
 */
import { DateTime } from "luxon";
import { plural } from "../../plural.ts";
import { expectedHostMs, type Measured } from "../plan/estimate-host.ts";
import { lengthText } from "../../explain/explain-time.ts";
import { frozenText, thawText } from "../freeze.ts";
import type { Window } from "../policy.ts";
import {
  evaluateWindow,
  type ClosedGate,
  type Need,
  type WaitingGate,
  type WindowGate,
  type WindowRules,
} from "./window-gate.ts";
import { shiftText } from "./window-shift.ts";
import { spansFrom, windowDays, type Span } from "./windows.ts";

/** The window that is open, or the next one, as plan and API show it. */
export type WindowShown = {
  /** A host may begin now. */
  open: boolean;
  /** When the next host may begin. Null if the window is open now, or if no window is long enough. */
  opensMs: number | null;
  /** When that window closes. */
  closesMs: number | null;
  /** The opening and closing times as text, in the policy's time zone. */
  says: string;
  /** How a clock change affects this window or an earlier one, or null. */
  shift: string | null;
  /** With `finishInWindow`: how long a host is expected to take. */
  needMs: number | null;
};

/** Null without windows: hosts may begin at any time. */
export function showWindow(policy: WindowRules, measured: Measured, nowMs: number): WindowShown | null {
  const { windows } = policy;
  if (windows.length === 0) return null;
  const gate = evaluateWindow(policy, measured, nowMs);
  const startMs = gate.open ? nowMs : gate.opensMs;
  const span = spansFrom(windows, nowMs).find(
    ({ fromMs, toMs }) => startMs !== null && fromMs <= startMs && startMs < toMs,
  );
  return {
    open: gate.open,
    opensMs: gate.open ? null : gate.opensMs,
    closesMs: span?.toMs ?? null,
    says: gate.open ? openText(gate, windows, nowMs, span) : closedText(gate, windows, nowMs, span),
    shift: span === undefined ? null : shiftText(windows, nowMs, span),
    needMs: policy.finishInWindow === true ? expectedHostMs(policy, measured) : null,
  };
}

function openText(
  { untilMs }: Extract<WindowGate, { open: true }>,
  windows: readonly Window[],
  nowMs: number,
  span: Span | undefined,
): string {
  if (span === undefined || untilMs === null) return "open";
  const zone = zoneOf(windows, span, nowMs);
  const last = untilMs < span.toMs ? `; hosts can start until ${clockText(untilMs, zone)}` : "";
  return `open until ${clockText(span.toMs, zone)}${last}`;
}

function closedText(gate: ClosedGate, windows: readonly Window[], nowMs: number, span: Span | undefined): string {
  if (gate.why === "never_fits") return neverFitsText(gate);
  if (span === undefined) return "no window opens within two weeks";
  const zone = zoneOf(windows, span, nowMs);
  return `opens ${clockText(span.fromMs, zone)}, closes ${clockText(span.toMs, zone)}`;
}

/** Why no host can start, without the time of the next opening. `isRunning`: some hosts are in progress. */
export function closedReason(gate: WaitingGate, windows: readonly Window[], nowMs: number, isRunning: boolean): string {
  const finish = isRunning ? "; hosts in progress finish" : "";
  if (gate.why === "frozen") return `${frozenText(gate.frozen)}${finish}`;
  if (gate.why === "closed")
    return isRunning ? `the maintenance window has closed${finish}` : "outside all maintenance windows";
  const span = { fromMs: nowMs, toMs: gate.closesMs };
  const closes = clockText(gate.closesMs, zoneOf(windows, span, nowMs));
  return `the maintenance window closes ${closes} and ${needText(gate.need)}, so no host starts until the next window${finish}`;
}

/** Describes the next opening, including the effect of a clock change. */
export function openingText(gate: WaitingGate, windows: readonly Window[], nowMs: number): string {
  if (gate.why === "frozen") return thawText(gate.frozen);
  const { opensMs } = gate;
  const span = spansFrom(windows, nowMs).find(({ fromMs }) => fromMs === opensMs);
  if (span === undefined) return "the maintenance window opens in more than two weeks";
  const shift = shiftText(windows, nowMs, span);
  return `the maintenance window opens (${clockText(span.fromMs, zoneOf(windows, span, nowMs))}${shift === null ? "" : `: ${shift}`})`;
}

/** The message for when no window in the next two weeks is long enough, which needs an operator. */
export const neverFitsText = ({ need, longestMs }: Extract<ClosedGate, { why: "never_fits" }>): string =>
  `no maintenance window is long enough: ${needText(need)}, but the longest window lasts ${lengthText(longestMs)}`;

const needText = ({ ms, hosts }: Need): string =>
  `a host takes about ${lengthText(ms)} (${hosts === 0 ? "assumed; no host has finished yet" : `90th percentile of ${plural(hosts, "host")}`})`;

/** For example `2027-03-28 03:00+02:00 Europe/Berlin`. */
const clockText = (ms: number, timezone: string): string =>
  `${DateTime.fromMillis(ms, { zone: timezone, locale: "en-US" }).toFormat("yyyy-MM-dd HH:mmZZ")} ${timezone}`;

/** The time zone of the window that starts this span, or else of the one that ends it. */
function zoneOf(windows: readonly Window[], { fromMs, toMs }: Span, nowMs: number): string {
  const has = (window: Window, holds: (span: Span) => boolean): boolean =>
    windowDays(window, nowMs).some(({ spans }) => spans.some(holds));
  const found =
    windows.find((window) => has(window, (span) => span.fromMs === fromMs)) ??
    windows.find((window) => has(window, (span) => span.toMs === toMs));
  return (found ?? windows[0])?.timezone ?? "UTC";
}
