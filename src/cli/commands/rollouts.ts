import type { Command } from "commander";
import { answered, everyPage, given, type Api, type Schemas } from "../../client/client.ts";
import { PHASES, type Phase } from "../../domain/rollout/phases.ts";
import { limitOf, type Context } from "../command.ts";
import { addControls } from "./controls.ts";
import { UsageError } from "../usage-error.ts";
import { addWatch } from "./watch.ts";
import { rolloutPath } from "../rollout-name.ts";
import { shortTime, table, type Column } from "../output/print.ts";
import { rolloutText, targetTable } from "../output/rollout-text.ts";
import { targetText } from "../output/target-text.ts";

/** `myrctl rollouts list|show|targets` and every control. */
export function addRollouts(program: Command, context: Context): void {
  const rollouts = program.command("rollouts").description("rollouts and their controls");
  rollouts
    .command("list")
    .description("list rollouts, newest first")
    .option("--fleet <name>", "of this fleet")
    .option("--limit <n>", "at most so many", "20")
    .action(async ({ fleet, limit }: { fleet?: string; limit: string }) => list(context, fleet, limit));
  rollouts
    .command("show")
    .argument("<rollout>", "FLEET/N")
    .description("state and why, what comes next, waves, what did not arrive by cause, and which control is possible")
    .option("--targets", "its hosts too: phase, since, why")
    .action(async (name: string, { targets }: { targets?: boolean }) => showRollout(context, name, targets === true));
  rollouts
    .command("targets")
    .argument("<rollout>", "FLEET/N")
    .argument("[host]", "UID or host name: everything about this one, with every attempt and offer")
    .description("the hosts of a rollout: phase, since, why; of one also what happens next, or whom it waits for")
    .option("--phase <phase>", "in this phase")
    .action(async (name: string, host: string | undefined, { phase }: { phase?: string }) =>
      host === undefined ? targets(context, name, phase) : oneTarget(context, name, host),
    );
  addControls(rollouts, context);
  addWatch(rollouts, program, context);
}

/** Newest first; at most `max`. */
export function readRollouts(api: Api, fleet: string | undefined, max: number): Promise<Schemas["RolloutSummary"][]> {
  const limit = Math.min(max, 200);
  return everyPage(
    (cursor) => answered(api.GET("/api/v1/rollouts", { params: { query: { ...given({ fleet, cursor }), limit } } })),
    max,
  );
}

async function list(context: Context, fleet: string | undefined, limit: string): Promise<void> {
  const rows = await readRollouts(await context.api(), fleet, limitOf(limit, 100_000));
  context.show(rows, (fit) => table(rows, ROLLOUT_COLUMNS, NO_ROLLOUTS, fit));
}

export const ROLLOUT_COLUMNS: Column<Schemas["RolloutSummary"]>[] = [
  ["ROLLOUT", (it) => `${it.fleet}/${it.n}`],
  ["KIND", (it) => it.kind],
  ["VERSION", (it) => it.version ?? "configuration"],
  ["COMMIT", (it) => it.commit.slice(0, 7)],
  ["STATE", (it) => it.state],
  ["OK", (it) => it.counts.succeeded],
  ["FAILED", (it) => it.counts.failed + it.counts.rolled_back],
  ["ALL", (it) => it.total],
  ["CREATED", (it) => shortTime(it.createdAt)],
  ["WHY", (it) => it.reason],
];
export const NO_ROLLOUTS = "no rollouts yet";

async function targets(context: Context, name: string, phase: string | undefined): Promise<void> {
  if (phase !== undefined && !(PHASES as readonly string[]).includes(phase))
    throw new UsageError(`--phase takes one of ${PHASES.join(", ")}`);
  const rows = await targetsOf(await context.api(), name, phase as Phase | undefined);
  context.show(rows, (fit) => targetTable(rows, fit));
}

export async function oneTarget(context: Context, name: string, host: string): Promise<void> {
  const path = { ...rolloutPath(name), host };
  const api = await context.api();
  const it = await answered(api.GET("/api/v1/rollouts/{fleet}/{n}/targets/{host}", { params: { path } }));
  context.show(it, (fit) => targetText(name, it, fit));
}

export async function showRollout(context: Context, name: string, withTargets: boolean): Promise<void> {
  const api = await context.api();
  const detail = await answered(api.GET("/api/v1/rollouts/{fleet}/{n}", { params: { path: rolloutPath(name) } }));
  const targets = withTargets ? await targetsOf(api, name) : undefined;
  context.show({ ...detail, ...(targets && { targets }) }, (fit) => rolloutText(detail, targets, fit));
}

function targetsOf(api: Api, name: string, phase?: Phase): Promise<Schemas["Target"][]> {
  const path = rolloutPath(name);
  return everyPage((cursor) => {
    const query = { ...given({ phase, cursor }), limit: 1_000 };
    return answered(api.GET("/api/v1/rollouts/{fleet}/{n}/targets", { params: { path, query } }));
  }, 1_000_000);
}
