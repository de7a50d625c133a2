/** `myrctl approve|pause|resume|retry|rollback|abort`, and the same below `rollouts`. */
import { randomUUID } from "node:crypto";
import type { Command } from "commander";
import { answered, ApiProblem, NoAnswer } from "../../client/client.ts";
import { CONTROL_NAMES, type ControlName } from "../../domain/rest/rollout.ts";
import type { Context } from "../command.ts";
import { rolloutPath } from "../rollout-name.ts";

/** Adds each control to `parent`. */
export function addControls(parent: Command, context: Context): void {
  for (const control of CONTROL_NAMES)
    parent
      .command(control)
      .argument("<rollout>", "FLEET/N")
      .description(HELP[control])
      .option(
        "--reason <text>",
        "why; required for abort, rollback, and resume after a threshold or a wave without a healthy host",
      )
      .option("--wave <name>", "only if this wave waits (approve)")
      .option("--idempotency-key <key>", "sending it again with the same key does nothing new")
      .action(async (name: string, options: ControlOptions) => send(context, control, name, options));
}

type ControlOptions = { reason?: string; wave?: string; idempotencyKey?: string };

const HELP: Record<ControlName, string> = {
  approve: "let the waiting wave start",
  pause: "no new offers; what a host has begun it finishes",
  resume: "clear the holds and go on",
  retry: "offer the targets that did not succeed again",
  rollback: "return changed hosts to the last known good state, newest wave first",
  abort: "end it: withdraw what can be taken back, hold the change",
};

async function send(context: Context, control: ControlName, name: string, options: ControlOptions): Promise<void> {
  const { idempotencyKey = randomUUID(), ...body } = options;
  const params = { path: { ...rolloutPath(name), control }, header: { "idempotency-key": idempotencyKey } };
  const api = await context.api();
  const answer = await answered(api.POST("/api/v1/rollouts/{fleet}/{n}/{control}", { params, body })).catch(
    (error: unknown) => {
      if (isUncertain(error))
        context.io.err(`it may have been done; sending it again with --idempotency-key ${idempotencyKey} does it once`);
      throw error;
    },
  );
  context.show(answer, () => {
    const pending = answer.pending === true ? " (held already; the workflow follows when it answers)" : "";
    return `${name}: ${answer.changed ? "" : "nothing changed: "}${answer.message}; now ${answer.state}${pending}`;
  });
}

/** Nobody said that it was refused. */
const isUncertain = (error: unknown): boolean =>
  error instanceof NoAnswer || (error instanceof ApiProblem && error.problem.status >= 500);
