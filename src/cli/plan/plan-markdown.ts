/** A plan as Markdown of a limited size: the effect on the data, risks, then fleets, then diffs. What does not fit is cut from the end. */
import { declarationLines, declareText, gateText } from "../../client/gate-text.ts";
import { gatesTitle, moveText } from "../../client/risk-text.ts";
import { plural } from "../../domain/plural.ts";
import { effectLines, noteLines } from "../forecast/forecast-text.ts";
import { diffBlock, inline, tableRow } from "./markdown.ts";
import {
  DISCLAIMER,
  errorLines,
  fleetFields,
  fleetTitle,
  gateNotes,
  hostList,
  planSummary,
  predictions,
  shownFleets,
  unchangedLines,
  warningLines,
  waveColumns,
  withheldLines,
  withheldTitle,
  type Fleet,
  type PlanPreview,
} from "./plan-text.ts";

export type MarkdownOptions = { name: string; all: boolean; maxBytes: number };
type DiffGroup = NonNullable<Fleet["configuration"]>["groups"][number];

const CUT = "\n**The rest does not fit into a comment.** Run `myrctl plan` and `myrctl diff` to see it.";
/** The largest share of the comment for the forecast, and also for withheld changes, so that the risks still fit. */
const FORECAST_SHARE = 0.3;
const GATE_SHARE = 0.15;
const MIN_DIFF_BYTES = 2_000;
/** Bytes reserved for each diff's title, code fences and notes. */
const DIFF_FRAME_BYTES = 1_000;

const heading = (name: string): string => `## Myriarch plan for ${inline(name)}`;
const item = (text: string): string => `- ${inline(text)}`;
const titled = (title: string, parts: readonly string[]): string[] =>
  parts.map((part, at) => (at === 0 ? `\n### ${title}\n\n${part.trimStart()}` : part));
/** Counts UTF-8 bytes, which is an upper bound however a Git host counts characters. */
const sizeOf = (parts: readonly string[]): number => parts.reduce((sum, part) => sum + Buffer.byteLength(part) + 1, 0);

function leading(parts: readonly string[], maxBytes: number): string[] {
  let room = maxBytes;
  return parts.filter((part) => (room -= sizeOf([part])) >= 0);
}

export const failureMarkdown = (name: string): string =>
  `${heading(name)}\n\n**The plan could not be computed.** See the log of the CI job, and run it again.`;

export function planMarkdown(plan: PlanPreview, { name, all, maxBytes }: MarkdownOptions): string {
  const footer = plan.valid ? [`\n${[...unchangedLines(plan, all), DISCLAIMER].join(" ")}`] : [];
  const room = maxBytes - sizeOf([CUT, ...footer]);
  const effects = [...gateParts(plan, room * GATE_SHARE), ...forecastParts(plan, room * FORECAST_SHARE)];
  if (effects.length > 0) effects.push("\n### Rollouts");
  // The text can be truncated after any part and remain valid Markdown.
  const text = plan.valid
    ? [
        heading(name),
        ...titled(withheldTitle(plan), bounded(withheldLines(plan).map(item), room * FORECAST_SHARE)),
        ...effects,
        ...riskParts(plan, room - sizeOf(effects)),
        ...shownFleets(plan, all).flatMap(fleetParts),
      ]
    : [heading(name), "\n**This revision is invalid and would not be applied.**\n", ...errorLines(plan).map(item)];
  const parts = [...text, ...diffParts(plan.fleets, room - sizeOf(text))];
  const shown = leading(parts, room);
  return [...shown, ...(shown.length < parts.length ? [CUT] : []), ...footer].join("\n");
}

/** Truncates a list to `maxBytes`, so that it leaves room for the sections after it. */
function bounded(lines: readonly string[], maxBytes: number): string[] {
  const shown = leading(lines, maxBytes);
  return shown.length === lines.length
    ? shown
    : [...shown, `- **${plural(lines.length - shown.length, "more line")}** in the output of \`myrctl plan\``];
}

function gateParts(plan: PlanPreview, maxBytes: number): string[] {
  const lines = predictions(plan).map(({ fleet, policy, gate }) => {
    const head = `- **${inline(`Fleet ${fleet}`)}:** ${inline(gateText(gate))}`;
    return gate.declarations.length === 0
      ? head
      : `${head} ${inline(declareText(policy))}\n\n${diffBlock(declarationLines(gate), "yaml")}\n`;
  });
  return titled("Prediction", bounded(lines, maxBytes));
}

/** Fleets with an effect come first. */
function forecastParts({ forecast = [] }: PlanPreview, maxBytes: number): string[] {
  const lines = forecast
    .toSorted((a, b) => Number(a.effects.length === 0) - Number(b.effects.length === 0))
    .flatMap((it) => [
      `- **${inline(`Fleet ${it.fleet}`)}**`,
      ...effectLines(it).map((line) => `  ${item(line)}`),
      ...noteLines(it).map((line) => `  - <sub>${inline(line)}</sub>`),
    ]);
  return titled("Effect on the data", bounded(lines, maxBytes));
}

function riskParts(plan: PlanPreview, room: number): string[] {
  const { gates = [], moves = [] } = plan.risks ?? {};
  const count = gates.reduce((sum, { changes }) => sum + changes.length, 0);
  const lost = moves.reduce((sum, { to, hosts }) => sum + (to === null ? hosts : 0), 0);
  const moved = moves.reduce((sum, { hosts }) => sum + hosts, 0) - lost;
  const totals = [
    ...(count > 0 ? [`${plural(count, "gate")} removed or weakened`] : []),
    ...(lost > 0 ? [`${plural(lost, "host")} left without a fleet`] : []),
    ...(moved > 0 ? [`${plural(moved, "host")} in a new fleet`] : []),
  ];
  const gateLines = gates.flatMap((group) => [
    item(gatesTitle(group)),
    ...group.changes.map(({ message }) => `  ${item(message)}`),
  ]);
  return [
    totals.length === 0 ? "\nNo gate is weakened, and no host changes fleet." : `\n**Risks: ${totals.join(", ")}.**`,
    `\n${planSummary(plan)}.`,
    ...titled("Removed or weakened gates", bounded(gateLines, room * 0.6)),
    ...titled("Hosts that change fleet", bounded(moves.map(moveText).map(item), room * 0.3)),
    ...titled("Warnings", warningLines(plan).map(item)),
  ];
}

function fleetParts(fleet: Fleet): string[] {
  const facts = [["Reason", fleet.because] as const, ...fleetFields(fleet)].flatMap(([label, value]) =>
    [value ?? []].flat().map((line, at) => (at === 0 ? `- **${label}:** ${inline(line)}` : `  ${item(line)}`)),
  );
  const columns = waveColumns(fleet);
  const table = [
    tableRow(columns.map(([title]) => title.charAt(0) + title.slice(1).toLowerCase())),
    `|${" --- |".repeat(columns.length)}`,
    ...fleet.waves.map((wave) => tableRow(columns.map(([, of]) => String(of(wave) ?? "").replace(/^-$/, "")))),
  ];
  const waves = fleet.targets === 0 ? [] : [table.join("\n"), ...gateNotes(fleet).map(inline)];
  return titled(inline(fleetTitle(fleet)), [...facts, ...waves.map((block) => `\n${block}`)]);
}

/** Divides `room` (in bytes) among the diffs, so that one large diff does not push out the others. */
function diffParts(fleets: readonly Fleet[], room: number): string[] {
  const sizes = fleets.flatMap(({ configuration }) => configuration?.groups ?? []).map(({ diff }) => sizeOf([diff]));
  let [left, each] = [room - sizes.length * DIFF_FRAME_BYTES, 0];
  for (const [at, size] of sizes.toSorted((a, b) => a - b).entries()) {
    each = left / (sizes.length - at);
    left -= Math.min(size, each);
  }
  const parts = fleets.flatMap(({ fleet, configuration }) => {
    if (configuration === undefined) return [];
    const { groups, other, pending, unavailable } = configuration;
    const hidden = other + pending + unavailable;
    return [
      ...groups.map((group) => diffPart(fleet, group, Math.max(MIN_DIFF_BYTES, each))),
      ...(hidden > 0
        ? [`\n${inline(`Fleet ${fleet}: the changes on ${plural(hidden, "more host")} are not shown.`)}`]
        : []),
    ];
  });
  return titled("Configuration changes", parts);
}

function diffPart(fleet: string, { diff, hosts, examples, varies, truncated }: DiffGroup, maxBytes: number): string {
  const lines = diff.trimEnd().split("\n");
  const shown = leading(lines, maxBytes);
  return [
    `\n${inline(`Fleet ${fleet}, ${hostList(hosts, examples)}:`)}`,
    diffBlock(shown),
    ...(varies ? ["Host names, UIDs or masked values differ; these are the lines of the first host."] : []),
    ...(truncated || shown.length < lines.length ? ["**This diff is shown only in part.**"] : []),
  ].join("\n\n");
}
