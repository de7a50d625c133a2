import type { Command } from "commander";
import { answered, given } from "../../../client/client.ts";
import { describeNode } from "../../../domain/depot/node-status.ts";
import { historyText } from "../../output/artifact-text.ts";
import { wholeNumber, type Context } from "../../command.ts";
import { UsageError } from "../../usage-error.ts";
import { depotsText, explanationText } from "../../output/depot-text.ts";

const of = (nodeId: string) => ({ path: { nodeId } });

/** `myrctl depots status|show|explain|history|scrub|adopt|drain|undrain|remove`. */
export function addDepots(program: Command, context: Context): void {
  const depots = program.command("depots").description("artifact store nodes");
  depots
    .command("status")
    .description("which nodes answer, what each has, and what is being copied")
    .action(async () => {
      const answer = await answered((await context.api()).GET("/api/v1/depots"));
      context.show(answer, (fit) => depotsText(answer, fit));
    });
  depots
    .command("explain")
    .argument("<node>")
    .description("why copies are missing on a node, what happens next and when, and what removing it would cost")
    .action(async (node: string) => {
      const answer = await answered((await context.api()).GET("/api/v1/depots/{nodeId}/explain", { params: of(node) }));
      context.show(answer, () => explanationText(answer));
    });
  depots
    .command("history")
    .argument("[node]", "of one node only")
    .option("--limit <n>", "at most so many", "50")
    .description("what became of copies and nodes, newest first")
    .action(async (node: string | undefined, { limit }: { limit: string }) => {
      const max = wholeNumber(limit, 1, 500);
      if (max === undefined) throw new UsageError("--limit takes a number from 1 to 500");
      const query = { ...given({ node }), limit: max };
      const { items } = await answered((await context.api()).GET("/api/v1/replication/history", { params: { query } }));
      context.show(items, () => historyText(items));
    });
  addCalls(depots, context);
  addLife(depots, context);
}

/** What is asked of one node itself. */
function addCalls(depots: Command, context: Context): void {
  depots
    .command("show")
    .argument("<node>")
    .description("ask one node: its configuration, disks, transfers and scrub")
    .action(async (node: string) => {
      const answer = await answered((await context.api()).GET("/api/v1/depots/{nodeId}/status", { params: of(node) }));
      context.show(answer, () => describeNode(answer.nodeId, answer));
    });
  depots
    .command("scrub")
    .argument("<node>")
    .option("--light", "compare sizes only, read no bytes")
    .description("have a node read all its copies again now; a wrong one is put aside and replaced")
    .action(async (node: string, { light = false }: { light?: boolean }) => {
      const kind = light ? "light" : "deep";
      const call = { params: of(node), body: { kind } } as const;
      const answer = await answered((await context.api()).POST("/api/v1/depots/{nodeId}/scrub", call));
      context.show(answer, () => describeNode(answer.nodeId, answer));
    });
  depots
    .command("adopt")
    .argument("<node>")
    .requiredOption("--reason <text>", "why its files belong to this installation")
    .description("let a node that has files but no trusted configuration delete what is not wanted")
    .action(async (node: string, { reason }: { reason: string }) => {
      const call = { params: of(node), body: { reason } };
      const answer = await answered((await context.api()).POST("/api/v1/depots/{nodeId}/adopt", call));
      context.show(answer, () => `${answer.nodeId} adopted`);
    });
}

/** How a node goes, and comes back. */
function addLife(depots: Command, context: Context): void {
  for (const [action, description] of [
    ["drain", "serve on, get nothing new, and leave when everything that it has is safe elsewhere"],
    ["undrain", "take copies again"],
  ] as const)
    depots
      .command(action)
      .argument("<node>")
      .option("--reason <text>", "for the audit log")
      .description(description)
      .action(async (node: string, body: { reason?: string }) => {
        const call = { params: of(node), body };
        const answer = await answered((await context.api()).POST(`/api/v1/depots/{nodeId}/${action}`, call));
        context.show(answer, () => {
          const what = answer.changed ? answer.state : `was ${answer.state} already`;
          return `${answer.nodeId}: ${what}; ${answer.note}`;
        });
      });
  depots
    .command("remove")
    .argument("<node>")
    .requiredOption("--reason <text>", "for the audit log, and for whoever wonders why")
    .option("--force", "also when it does not answer, or something would be lost")
    .description("forget a node now; its files stay where they are")
    .action(async (node: string, body: { reason: string; force?: boolean }) => {
      const answer = await answered(
        (await context.api()).DELETE("/api/v1/depots/{nodeId}", { params: of(node), body }),
      );
      context.show(answer, () => {
        const { lost, rare } = answer;
        return [
          `${answer.nodeId} removed; ${lost.length === 0 ? "nothing is lost" : "LOST unless it comes back:"}`,
          ...lost.map((name) => `  ${name}`),
          ...(rare.length === 0 ? [] : [`on too few nodes now, copied again: ${rare.join(", ")}`]),
        ].join("\n");
      });
    });
}
