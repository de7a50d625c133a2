/** Text output for a rollout: state and next step, then waves, problems and controls. */
import type { Schemas } from "../../client/client.ts";
import { describeWaveFlow } from "../../domain/data-flow/gate/wave-flow.ts";
import { countHosts, describeTotal, substateSuffix, confirmedOf } from "../../domain/explain/rollout-status.ts";
import { waveStateText } from "../../domain/explain/wave-outcome.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { plural } from "../../domain/plural.ts";
import { fields, plain, sections, shortTime, suffix, table, wrap, type Field, type Fit } from "./print.ts";
import { analysisLines } from "./analysis-text.ts";
import { freezeLine } from "./freeze-text.ts";
import { windowText } from "./window-text.ts";
import { unresolvedLines } from "./reference-text.ts";
import { impactFields, rolloutServicesText } from "./service-text.ts";

type Detail = Schemas["RolloutDetail"];
type Group = Detail["groups"][number];
type Targets = readonly Schemas["Target"][];

/** Lists the targets too, if they are given. */
export function rolloutText(it: Detail, targets: Targets | undefined, fit?: Fit): string {
  const head = fields(
    [
      ["Rollout", `${it.fleet}/${it.n}`],
      ["State", `${it.state}${substateSuffix(it)}`],
      ["Reason", it.reason || null],
      ["Next", it.next && nextText(it.next)],
      ["Action", it.todo],
      lossField(it),
      ...impactFields(it),
      ["Paused", pauseLines(it)],
      ["Promoted", promotedText(it)],
      ["Frozen", it.freezes.flatMap((one) => [freezeLine(one), `To lift the freeze, ${one.lift}`])],
      [it.finishedAt === null ? "Ending" : "Ended", it.ending && it.endedBy && `${it.ending} ${byText(it.endedBy)}`],
      ["Window", it.windowSkip ? `skipped ${byText(it.windowSkip)}` : it.window && windowText(it.window)],
      ["Hosts", countsText(it)],
      ["Delivery", it.delivery?.message],
      ["Version", it.version ?? "unchanged (configuration only)"],
      ["Chosen", it.chosen && byText(it.chosen)],
      ["Commit", it.commit.slice(0, 7)],
      ["Policy", it.policy],
      ["Analysis", analysisLines(it.waves, Date.now())],
      [
        "Approved",
        it.waves.flatMap(({ name, approvals }) =>
          approvals.map((one) => `wave ${name} ${byText({ ...one, by: one.principal })}`),
        ),
      ],
      [
        "No rollback",
        it.noWayBack.map(
          ({ code, count, hosts }) =>
            `The server cannot roll back ${plural(count, "host")} (${code}): ${named(hosts, count)}`,
        ),
      ],
      ["Missing on hosts", unresolvedLines(it)],
      ["Workflow", it.temporalUrl],
    ],
    "",
    fit,
  );
  const hosts = targets === undefined ? "" : targetTable(targets, fit);
  const parts = [waveTable, forecastText, rolloutServicesText, flowText, problemsText, controlsText].map((text) =>
    text(it, fit),
  );
  return sections(head, ...parts, hosts);
}

export const lossField = ({ queueLoss }: Pick<Detail, "queueLoss">): Field => [
  "Data loss",
  queueLoss && [queueLoss.message, queueLoss.todo],
];

const byText = ({ by, at, reason }: { by: string; at: string; reason: string }): string =>
  `by ${by} at ${shortTime(at)}${suffix(reason)}`;

const promotedText = ({ promotion }: Detail): string | null =>
  promotion?.status === "promoted" || promotion?.status === "overridden" ? promotion.reason : null;

export const nextText = ({ what, at }: NonNullable<Detail["next"]>): string =>
  at === null ? what : `${what} (at ${shortTime(at)})`;

/** One line for each cause of a pause. A revoked release does not pause its rollback. */
export const pauseLines = ({ holds, ending }: Detail): string[] =>
  Object.entries(holds)
    .filter(([hold, { partOf }]) => partOf === undefined && (hold !== "revoked" || ending !== "rollback"))
    .map(([hold, { by, at, reason }]) => `by ${by} at ${shortTime(at)} (${hold})${suffix(reason)}`);

/** Computes the host counts on the client, because older servers do not send `hosts`. */
export const countsText = (it: Detail): string => describeTotal(it, isFinalState(it.state));

const waveTable = (it: Detail, fit: Fit): string =>
  table(
    it.waves,
    [
      ["WAVE", (wave) => `${wave.k + 1} ${wave.name}`],
      ["STATE", (wave) => waveStateText(wave, it.ending)],
      ["APPROVAL", approvalText],
      ["HOSTS", (wave) => wave.size],
      ["SUCCEEDED", (wave) => confirmedOf(countHosts(wave))],
      ["FAILED", (wave) => countHosts(wave).failed],
    ],
    "No waves.",
    fit,
  );

const forecastText = ({ forecasts = [] }: Detail, fit: Fit): string =>
  forecasts.length === 0
    ? ""
    : ["Forecast:", ...forecasts.map(({ message }) => wrap(plain(message), fit, "  ", "    "))].join("\n");

function flowText({ waves }: Detail, fit: Fit): string {
  const rows = waves.flatMap(({ k, name, dataFlow }) =>
    dataFlow === undefined ? [] : [[plain(`${k + 1} ${name}`), describeWaveFlow(dataFlow, Date.now())] as const],
  );
  return rows.length === 0
    ? ""
    : `Data flow (up to 5 minutes before the offer → the gate's last window):\n${fields(rows, "  ", fit)}`;
}

function approvalText({ approval, approvals, size }: Detail["waves"][number]): string | null {
  const names = approvals.map(({ principal }) => principal).join(", ");
  if (names !== "") return approval === "two_person" && approvals.length === 1 ? `${names} (1 of 2)` : `by ${names}`;
  // An empty wave has passed its approval on to the next wave.
  return size === 0 ? null : approval;
}

const WORDS: Record<Group["kind"], string> = {
  failed: "failed",
  way_back_refused: "could not be rolled back",
  cannot_be_offered: "cannot be updated",
  takes_no_part: "skipped",
};
/** Not a table: a terminal would truncate the sentences that matter most. */
function problemsText({ groups }: Detail, fit: Fit): string {
  const blocks = groups.map(({ kind, cause, count, hosts, says, todo }) => {
    const title = `${plural(count, "host")} ${WORDS[kind]} (${plain(cause)}): ${plain(named(hosts, count))}`;
    const details = fields(
      [
        ["Reason", says],
        ["Action", todo],
      ],
      "    ",
      fit,
    );
    return `${wrap(title, fit, "  ", "    ")}\n${details}`;
  });
  return blocks.length === 0 ? "" : ["Problems:", ...blocks].join("\n");
}
const MAX_NAMED = 5;
const named = (hosts: readonly string[], count: number): string => {
  const shown = hosts.slice(0, MAX_NAMED);
  return `${shown.join(", ")}${count > shown.length ? ` and ${count - shown.length} more` : ""}`;
};

function controlsText({ controls }: Detail, fit: Fit): string {
  const list = (title: string, some: Detail["controls"]): string => {
    const rows = some.map(({ name, allowed, needsReason, reason, effect }) => {
      return [name, `${reason ?? effect}${allowed && needsReason ? " Requires --reason." : ""}`] as const;
    });
    return rows.length === 0 ? "" : `${title}:\n${fields(rows, "  ", fit)}`;
  };
  const available = controls.filter(({ allowed }) => allowed);
  const unavailable = controls.filter(({ allowed }) => !allowed);
  return sections(list("Available controls", available), list("Unavailable controls", unavailable));
}

export const targetTable = (targets: Targets, fit?: Fit): string =>
  table(
    targets,
    [
      ["HOST", (it) => it.hostName],
      ["WAVE", (it) => (it.wave === null ? null : it.wave + 1)],
      ["PHASE", (it) => it.phase],
      ["SINCE", (it) => shortTime(it.since)],
      ["FROM", (it) => it.fromVersion],
      ["TO", (it) => it.toVersion],
      ["RUNNING", (it) => it.runs],
      ["REASON", (it) => it.why],
      ["NEXT", (it) => it.next && nextText(it.next)],
    ],
    "No hosts found.",
    fit,
  );
