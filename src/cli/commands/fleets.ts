import type { Command } from "commander";
import { answered, type Schemas } from "../../client/client.ts";
import type { Context } from "../command.ts";
import { table, type Column } from "../output/print.ts";
import { addVersionChoice, wantedText } from "./version-choice.ts";

const perVersion = (rows: readonly { version: string; hosts: number }[]): string =>
  rows.map(({ version, hosts }) => `${version} (${hosts})`).join(", ") || "-";

export const FLEET_COLUMNS: Column<Schemas["Fleet"]>[] = [
  ["FLEET", (it) => it.name],
  ["GIT WANTS", wantedText],
  ["OFFERED", (it) => perVersion(it.offered)],
  ["RUNS", (it) => perVersion(it.runs)],
  ["AGENTS", (it) => it.agents],
  ["CONNECTED", (it) => it.connected],
  ["ROLLOUT", (it) => it.rollout && `#${it.rollout.n} ${it.rollout.state}`],
];
export const NO_FLEETS = "no fleets yet: add fleets/NAME.yaml to the repository and push";

/** `myrctl fleets …`; list: what Git wants, what is offered, what runs, as three values. */
export function addFleets(program: Command, context: Context): void {
  const group = program.command("fleets").description("what Git wants, what is offered, what runs; version choices");
  addVersionChoice(group, context);
  group
    .command("list")
    .description("list fleets")
    .action(async () => {
      const answer = await answered((await context.api()).GET("/api/v1/fleets"));
      context.show(answer, (fit) => {
        const lines = table(answer.items, FLEET_COLUMNS, NO_FLEETS, fit);
        const held = answer.items.flatMap((it) => (it.held === null ? [] : [`${it.name} is ${it.held.sentence}`]));
        const leftOut = answer.items.flatMap((it) =>
          it.leftOut.map(
            ({ hosts, says, code, todo }) =>
              `${it.name}: ${hosts} left as they are: ${says} (${code})${todo === null ? "" : `; ${todo}`}`,
          ),
        );
        const left = answer.unassigned === 0 ? [] : [`${answer.unassigned} collectors belong to no fleet`];
        return [lines, ...held, ...leftOut, ...left].join("\n");
      });
    });
}
