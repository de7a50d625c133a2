import type { Command } from "commander";
import { answered, type Schemas } from "../../client/client.ts";
import type { Context } from "../command.ts";
import { plain, plural, shortTime, table, type Column } from "../output/print.ts";

type Fleet = Schemas["Fleet"];
type View = Schemas["VersionChoice"];
type Change = Schemas["ChoiceChange"];

const REASON = ["--reason <text>", "for the audit log, and for whoever wonders why"] as const;

/** `myrctl fleets show|versions|choose|unchoose`. */
export function addVersionChoice(fleets: Command, context: Context): void {
  fleets
    .command("show")
    .argument("<fleet>", "its name in Git")
    .description("one fleet: what it should run and who says so, what runs, what is held or left as it is")
    .action(async (name: string) => {
      const answer = await answered((await context.api()).GET("/api/v1/fleets/{name}", { params: { path: { name } } }));
      context.show(answer, () => fleetText(answer));
    });
  fleets
    .command("versions")
    .argument("<fleet>", "its name in Git")
    .description("what may be chosen for it, what is there of each version, what is revoked")
    .action(async (name: string) => {
      const call = { params: { path: { name } } };
      const answer = await answered((await context.api()).GET("/api/v1/fleets/{name}/versions", call));
      context.show(answer, () => versionsText(answer));
    });
  fleets
    .command("choose")
    .argument("<fleet>", "its name in Git")
    .argument("<version>", "for example 0.162.0; Git says which ones may be chosen")
    .requiredOption(...REASON)
    .description("choose its version inside what Git allows; the same version with another reason lifts a hold")
    .action(async (name: string, version: string, { reason }: { reason: string }) => {
      const call = { params: { path: { name } }, body: { version, reason } };
      const answer = await answered((await context.api()).PUT("/api/v1/fleets/{name}/version", call));
      context.show(answer, () => chosenText(answer));
    });
  fleets
    .command("unchoose")
    .argument("<fleet>", "its name in Git")
    .requiredOption(...REASON)
    .description("take the choice back: it should run what Git says")
    .action(async (name: string, { reason }: { reason: string }) => {
      const call = { params: { path: { name } }, body: { reason } };
      const answer = await answered((await context.api()).DELETE("/api/v1/fleets/{name}/version", call));
      const done = answer.changed ? "its choice is taken back" : "it had no choice";
      context.show(
        answer,
        () => plain(`${answer.fleet}: ${done}; Git says ${answer.version || "no version"}`) + later(answer),
      );
    });
}

const later = ({ woken }: Change): string =>
  woken ? "" : "\nnobody plans at the moment: it is planned when Temporal answers again";

function chosenText(it: Change): string {
  const by = it.choice === null ? "" : `by ${it.choice.by} at ${shortTime(it.choice.at)}: ${it.choice.reason}`;
  const what = it.changed
    ? [`${it.fleet} should run ${it.version}, chosen ${by}`]
    : [`${it.fleet}: ${it.version} was chosen already ${by}`, "another --reason chooses it anew, which lifts a hold"];
  return what.map(plain).join("\n") + later(it);
}

/** Who says which version, and what Git says of it. */
export function choiceLines({ frame, chosen, dropped }: View): string[] {
  const allows = frame === null ? [] : [`allowed  ${frame.range ?? (frame.list ?? []).join(", ")}`];
  const moved =
    frame === null || chosen === null || frame.default === chosen.defaultThen
      ? ""
      : `; Git's default was ${chosen.defaultThen} then, and is ${frame.default} now`;
  return [
    ...allows,
    ...(chosen === null
      ? []
      : [`chosen   ${chosen.version} by ${chosen.by} at ${shortTime(chosen.at)}: ${chosen.reason}${moved}`]),
    ...(dropped === null
      ? []
      : [
          `dropped  ${dropped.version}, chosen by ${dropped.by} (${dropped.reason}), at ${shortTime(dropped.droppedAt)} by commit ${dropped.commit.slice(0, 7)}: ${dropped.because}`,
        ]),
  ];
}

export const wantedText = ({ wants, choice: { chosen } }: Fleet): string =>
  wants === null ? "configuration only" : chosen === null ? wants.version : `${wants.version} (chosen by ${chosen.by})`;

/** One fleet: what it should run and who says so, what runs, what is held. */
export function fleetText(it: Fleet): string {
  const counts = (rows: Fleet["runs"]): string =>
    rows.map(({ version, hosts }) => `${version} (${hosts})`).join(", ") || "nothing";
  return [
    `${it.name}  ${it.source === null ? "not in Git any more" : `${it.source.file}:${it.source.line}`}  policy ${it.policy ?? "-"}`,
    `wanted   ${wantedText(it)}`,
    ...choiceLines(it.choice),
    `runs     ${counts(it.runs)}; ${it.onWanted} of ${plural(it.agents, "agent")} as wanted, ${it.connected} connected`,
    ...(it.offered.length === 0 ? [] : [`offered  ${counts(it.offered)}`]),
    `proven   ${it.proven.version ?? "nothing yet"}`,
    ...(it.rollout === null ? [] : [`rollout  #${it.rollout.n} ${it.rollout.state}: ${it.rollout.reason}`]),
    ...(it.held === null ? [] : [it.held.sentence]),
    ...it.leftOut.map(
      ({ hosts, says, code, todo }) => `left     ${hosts}: ${says} (${code})${todo === null ? "" : `; ${todo}`}`,
    ),
  ]
    .map(plain)
    .join("\n");
}

const COLUMNS: Column<Schemas["Choosable"]>[] = [
  ["VERSION", (it) => it.version],
  ["IS", (it) => [it.isChosen ? "chosen" : "", it.isDefault ? "default" : ""].filter(Boolean).join(", ") || "-"],
  ["HOSTS", (it) => it.hosts],
  ["THERE", (it) => it.platforms.join(", ") || "fetched when needed"],
  [
    "REVOKED",
    ({ revoked }) => (revoked === null ? "no" : `${shortTime(revoked.at)} by ${revoked.by}: ${revoked.reason}`),
  ],
];

function versionsText(it: Schemas["ChoosableList"]): string {
  const head = [it.says, ...choiceLines(it)].map(plain).join("\n");
  return it.items.length === 0 ? head : `${head}\n\n${table(it.items, COLUMNS, "")}`;
}
