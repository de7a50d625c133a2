/** Sends a control with an idempotency key, and prints the answer. */
import { randomUUID } from "node:crypto";
import { answered, ApiProblem, NoAnswer, type Schemas } from "../../../client/client.ts";
import type { ControlName } from "../../../domain/api-schemas/rollout.ts";
import type { Context } from "../../command.ts";
import { describeSiblings } from "../../output/commit-text.ts";
import { plain, sections } from "../../output/print.ts";
import { rolloutPath } from "../../rollout-name.ts";
import { FINAL_STATES } from "../../../domain/rollout/phases.ts";

export type ControlOptions = {
  reason?: string;
  wave?: string;
  reapply?: boolean;
  acceptLoss?: string[];
  idempotencyKey?: string;
};

export async function sendControl(
  context: Context,
  control: ControlName,
  name: string,
  options: ControlOptions,
): Promise<void> {
  const { idempotencyKey, ...body } = options;
  const path = { ...rolloutPath(name), control };
  const api = await context.api();
  const answer = await withKey(context, idempotencyKey, (header) =>
    answered(api.POST("/api/v1/rollouts/{fleet}/{n}/{control}", { params: { path, header }, body })),
  );
  context.show(answer, () => describeAnswer(name, answer, control));
}

/** Sets exit code 3 if the control is recorded but waits, because a script must not take that for a success. */
export async function withKey<T extends object>(
  context: Context,
  given: string | undefined,
  send: (header: { "idempotency-key": string }) => Promise<T>,
): Promise<T> {
  const key = given ?? randomUUID();
  const answer = await send({ "idempotency-key": key }).catch((error: unknown) => {
    if (isUncertain(error))
      context.io.err(`The request may have taken effect. To retry it safely, add: --idempotency-key ${key}`);
    throw error;
  });
  if ("waiting" in answer) {
    context.io.err(
      `Check Temporal and the workers. The request need not be repeated; to do so safely, add: --idempotency-key ${key}`,
    );
    context.exitCode(3);
  }
  return answer;
}

export function describeAnswer(name: string, answer: Schemas["ControlAnswer"], control?: ControlName): string {
  if (answer.waiting !== undefined)
    return sections(`${name} is waiting.\n  ${plain(answer.waiting)}`, describeSiblings(answer.siblings));
  // A rollout keeps its former state until the abort completes.
  const isAborting = control === "abort" && !FINAL_STATES.some((it) => it === answer.state);
  const state = isAborting ? "being aborted" : answer.state;
  const outcome = answer.changed ? `${name} is now ${state}.` : `Nothing changed. ${name} is ${state}.`;
  const pending =
    answer.pending === true ? ["The stop is already in effect; the workflow has not confirmed it yet."] : [];
  const text = [outcome, ...[plain(answer.message), ...pending].map((line) => `  ${line}`)].join("\n");
  return sections(text, describeSiblings(answer.siblings));
}

/** The server did not refuse the request, so it may have taken effect. */
const isUncertain = (error: unknown): boolean =>
  error instanceof NoAnswer || (error instanceof ApiProblem && error.problem.status >= 500);
