/** Text output for `rollouts watch`: a frame that a terminal redraws, and a line for logs. Pure. */
import type { Schemas } from "../../client/client.ts";
import { hasReports } from "../../domain/data-flow/delivery/rollout-delivery.ts";
import { describeWaveFlow, summarizeWaveFlow } from "../../domain/data-flow/gate/wave-flow.ts";
import { isFinalState, PHASES, type FinalState } from "../../domain/rollout/phases.ts";
import { countHosts, type HostCounts, confirmedOf } from "../../domain/explain/rollout-status.ts";
import { waveOutcome, waveStateText, type WaveOutcome } from "../../domain/explain/wave-outcome.ts";
import { plural } from "../../domain/plural.ts";
import { analysisLines } from "./analysis-text.ts";
import { cut, plain, shortTime } from "./print.ts";
import { countsText, nextText, pauseLines } from "./rollout-text.ts";
import { widthOf, type Paint } from "./terminal.ts";

export type Rollout = Schemas["RolloutDetail"];
type Wave = Rollout["waves"][number];

/** Whether the displayed state is current. */
export type Freshness = { is: true; at: string } | { is: false; since: string; why: string };
export type Look = { columns: number; rows: number; paint: Paint; isUnicode: boolean };

/** Each state has a symbol, so that it can be recognized without color. */
const MARKS: Readonly<Record<string, readonly [mark: string, ascii: string, style: Parameters<Paint>[0]]>> = {
  succeeded: ["✓", "+", "green"],
  running: ["►", ">", "cyan"],
  preparing: ["►", ">", "cyan"],
  baking: ["◷", "~", "cyan"],
  waiting_window: ["◷", "~", "yellow"],
  waiting_approval: ["!", "!", "yellow"],
  paused: ["■", "#", "yellow"],
  failed: ["✕", "x", "red"],
  rolling_back: ["↩", "<", "yellow"],
  rolled_back: ["↩", "<", "yellow"],
  pending: ["○", "o", "dim"],
};

/** The state whose symbol an ended wave gets. */
const MARKED_AS: Record<WaveOutcome, string> = {
  passed: "succeeded",
  partial: "waiting_approval",
  unproven: "waiting_approval",
  failed: "failed",
  rollback: "rolled_back",
};

function stateText(state: string, { paint, isUnicode }: Look): string {
  const [mark, ascii, style] = MARKS[state] ?? ["–", "-", "dim"];
  return paint(style, `${isUnicode ? mark : ascii} ${state}`);
}

const sizeOf = ({ size, counts }: Wave): number => size ?? PHASES.reduce((sum, phase) => sum + counts[phase], 0);

const BAR = 24;
/** A progress bar. Each nonzero count gets at least one cell. */
export function bar(hosts: HostCounts, all: number, isUnicode: boolean, width = BAR): string {
  const signs = isUnicode ? ["█", "▒", "✕", "·"] : ["#", "+", "x", "."];
  if (all === 0) return (signs[3] ?? "").repeat(width);
  const cells = [confirmedOf(hosts) + hosts.restored, hosts.inProgress + hosts.unconfirmed, hosts.failed].map((count) =>
    count === 0 ? 0 : Math.max(1, Math.floor((count / all) * width)),
  );
  const used = cells.reduce((sum, cell) => sum + cell, 0);
  // The minimum of one cell each can exceed the width.
  if (used > width) cells[0] = Math.max(0, (cells[0] ?? 0) - (used - width));
  const rest = Math.max(0, width - cells.reduce((sum, cell) => sum + cell, 0));
  return [...cells, rest].map((cell, i) => (signs[i] ?? "").repeat(cell)).join("");
}

const nextStep = ({ next }: Rollout): string => (next === null ? "no action pending" : nextText(next));

/** The lines to draw, limited to the terminal's width and height. */
export function frame(it: Rollout, live: Freshness, look: Look): string[] {
  const { columns, rows, paint, isUnicode } = look;
  const line = (text: string): string => cut(plain(text), columns);
  const name = `${it.fleet}/${it.n}  ${it.version ?? "configuration"}  commit ${it.commit.slice(0, 7)}`;
  const liveText = live.is
    ? paint("green", line(`${isUnicode ? "● " : ""}live ${shortTime(live.at)}`))
    : paint("yellow", line(`${isUnicode ? "○ " : ""}NOT LIVE: as of ${shortTime(live.since)}; ${live.why}`));
  const holds = pauseLines(it).map((text) => line(`Paused:    ${text}`));
  const groups = it.groups.map((group) =>
    line(
      `  ${group.cause} (${plural(group.count, "host")}): ${group.says}  ${group.hosts.slice(0, 3).join(", ")}${group.count > 3 ? ", …" : ""}`,
    ),
  );
  const possible = it.controls.filter(({ allowed }) => allowed).map((control) => control.name);
  const head = [
    paint("bold", line(name)),
    liveText,
    `${stateText(it.state, look)}${cut(plain(`  ${it.reason}`), Math.max(0, columns - it.state.length - 2))}`,
    line(`Next:      ${nextStep(it)}`),
    ...holds,
    ...analysisLines(it.waves.filter(({ k }) => k === it.wave)).map((text) => line(`Analysis:  ${text}`)),
    "",
  ];
  const tailWith = (flow: readonly string[]): string[] => [
    "",
    line(`Hosts:     ${countsText(it)}`),
    ...(it.delivery === undefined ? [] : [line(`Delivery:  ${it.delivery.message}`)]),
    ...(it.services === undefined ? [] : [line(`Services:  ${it.services.message}`)]),
    ...(it.warnings ?? []).map((text) => line(`Warning:   ${text}`)),
    ...flow.map((text, at) =>
      line(`${at === 0 ? "Data flow:" : "          "} ${isUnicode ? text : text.replaceAll("→", "->")}`),
    ),
    ...(groups.length === 0 ? [] : ["Problems:", ...groups.slice(0, MAX_GROUPS)]),
    ...(groups.length > MAX_GROUPS ? [line(`  and ${groups.length - MAX_GROUPS} more causes`)] : []),
    line(`Controls:  ${possible.join(", ") || "none available"}`),
  ];
  const detailed = tailWith(flowLines(it, describeWaveFlow));
  const isShort = head.length + it.waves.length + detailed.length >= rows;
  const tail = isShort ? tailWith(flowLines(it, summarizeWaveFlow)) : detailed;
  const room = Math.max(1, rows - head.length - tail.length - 1);
  return [...head, ...waveLines(it, room, look), ...tail].slice(0, Math.max(1, rows - 1));
}
const MAX_GROUPS = 4;

/** The data flow result of the latest checked wave. */
function flowLines({ waves }: Rollout, describe: typeof describeWaveFlow): string[] {
  const wave = waves.findLast(({ dataFlow }) => dataFlow !== undefined);
  if (wave?.dataFlow === undefined) return [];
  const [counts = "", ...figures] = describe(wave.dataFlow);
  return [`wave ${wave.name}: ${counts}`, ...figures];
}

/** All waves, or as many as there is room for with the current one among them. */
function waveLines(it: Rollout, room: number, look: Look): string[] {
  const name = Math.min(20, Math.max(...it.waves.map((wave) => wave.name.length), 4));
  // All bars get the same width, so that they can be compared.
  const tail = Math.max(0, ...it.waves.map((wave) => numbersOf(wave).length));
  const lines = it.waves.map((wave) => waveLine(wave, it.ending, name, tail, look));
  if (lines.length <= room) return lines;
  const shown = Math.max(1, room - 1);
  const from = Math.min(Math.max(0, (it.wave ?? 0) - Math.floor(shown / 2)), lines.length - shown);
  const hidden = lines.length - shown;
  return [...lines.slice(from, from + shown), `  and ${hidden} more waves`];
}

const numbersOf = (wave: Wave): string => {
  // A wave's size is unknown until it starts, and 0/0 would suggest that it is empty.
  if (wave.size === null && sizeOf(wave) === 0) return "  not started";
  const hosts = countHosts(wave);
  const { restored, failed, unconfirmed } = hosts;
  const done = restored === 0 ? `${confirmedOf(hosts)}/${sizeOf(wave)}` : `${restored}/${sizeOf(wave)} restored`;
  return `  ${done}${unconfirmed === 0 ? "" : `  ${unconfirmed} not confirmed`}${failed === 0 ? "" : `  ${failed} failed`}`;
};

/** To fit, shrinks the bar first, then the state text, then the name. Numbers and the state symbol always stay. */
function waveLine(wave: Wave, ending: Rollout["ending"], width: number, tail: number, look: Look): string {
  const { columns, isUnicode } = look;
  const outcome = waveOutcome(wave, ending);
  const [mark = "–", ascii = "-"] = MARKS[outcome === undefined ? wave.state : MARKED_AS[outcome]] ?? [];
  const front = `${isUnicode ? mark : ascii} ${String(wave.k + 1).padStart(2)} `;
  const state = columns < NARROW ? "" : `  ${waveStateText(wave, ending).padEnd(STATE_WIDTH)}`;
  const shown = Math.max(1, Math.min(width, columns - front.length - state.length - tail));
  const name = cut(plain(wave.name), shown);
  const before = `${front}${name}${" ".repeat(shown - widthOf(name))}${state}`;
  const room = Math.min(BAR, columns - widthOf(before) - tail - 2);
  const drawn = room < MIN_BAR ? "" : `  ${bar(countHosts(wave), sizeOf(wave), isUnicode, room)}`;
  return cut(`${before}${drawn}${numbersOf(wave)}`, columns);
}
const NARROW = 50;
const MIN_BAR = 6;
const STATE_WIDTH = "waiting_approval".length;

/** One line for a log. */
export function logLine(it: Rollout, at: string): string {
  const wave = it.wave === null ? undefined : it.waves[it.wave];
  const where = wave === undefined ? ":" : `  wave ${wave.k + 1} of ${it.waves.length} ${wave.name} ${wave.state}:`;
  const hosts = countHosts(it);
  const restored = hosts.restored === 0 ? "" : `${hosts.restored} restored, `;
  const doubted = hosts.unconfirmed === 0 ? "" : `${hosts.unconfirmed} not confirmed, `;
  const numbers = `${confirmedOf(hosts)} of ${it.total} succeeded, ${doubted}${restored}${hosts.inProgress} in progress, ${hosts.failed} failed`;
  const lines = flowLines(it, summarizeWaveFlow);
  const flow = lines.length === 0 ? "" : `; data flow in ${lines.join(" | ")}`;
  const delivery = hasReports(it.delivery) ? `; ${it.delivery.message}` : "";
  return plain(
    `${shortTime(at)}  ${it.state}${where} ${numbers}; ${it.reason}; next: ${nextStep(it)}${delivery}${flow}`,
  );
}

/**
 * A key that changes when the log needs another line: on a new state, wave, reason, failure or data loss, and after
 * each 10% of the hosts.
 */
export const stepOf = (it: Rollout): string =>
  JSON.stringify([
    it.state,
    it.reason,
    it.waves.map(({ state }) => state),
    countHosts(it).failed,
    it.delivery?.verdict === "losing",
    it.total === 0 ? 0 : Math.floor((it.counts.succeeded / it.total) * 10),
  ]);

/** Exit codes of `rollouts watch`. */
export const OUTCOME_EXIT: Readonly<Record<FinalState, number>> = {
  succeeded: 0,
  failed: 10,
  aborted: 11,
  rolled_back: 12,
  superseded: 13,
};

/** The last line: the outcome, with the number of failed and cancelled hosts, or of those that a rollback missed. */
export function outcomeText(it: Rollout): string {
  const { succeeded, restored: back, failed, cancelled } = countHosts(it);
  // A 0.1.0 server does not send `notRolledBack`.
  const notRolledBack = (it as Partial<Rollout>).notRolledBack ?? 0;
  const details = `. For details, run: myrctl describe rollout ${it.fleet}/${it.n}`;
  const head = `${it.fleet}/${it.n} ${it.state}`;
  if (notRolledBack > 0)
    return plain(`${head}: ${plural(notRolledBack, "host")} NOT restored, ${back || succeeded} restored${details}`);
  const missed = failed + cancelled;
  const rest = missed === 0 ? "" : `; ${failed} failed, ${cancelled} cancelled${details}`;
  const done =
    back > 0
      ? `${back} of ${plural(it.total, "host")} restored`
      : `${succeeded} of ${plural(it.total, "host")} succeeded`;
  const loss = it.delivery?.verdict === "losing" ? `. NOT DELIVERING: ${it.delivery.message}` : "";
  const queues = it.queueLoss === undefined ? "" : `. DATA LOSS: ${it.queueLoss.message}`;
  return plain(`${head}: ${done}${rest}${loss}${queues}`);
}

export const finalOf = ({ state }: Rollout): FinalState | undefined => (isFinalState(state) ? state : undefined);
