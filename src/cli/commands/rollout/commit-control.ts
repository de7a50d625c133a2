/** `myrctl pause|abort|rollback --commit SHA`. */
import { answered, given } from "../../../client/client.ts";
import { COMMIT_ID, type CommitControl } from "../../../domain/commit/commit-state.ts";
import type { Context } from "../../command.ts";
import { describeCommitControl } from "../../output/commit-text.ts";
import { plain } from "../../output/print.ts";
import { UsageError } from "../../usage-error.ts";
import { withKey, type ControlOptions } from "./send-control.ts";

export const COMMIT_OPTION = ["--commit <sha>", "Act on every fleet that this commit changes, started or not"] as const;

export function commitId(text: string, flag = "--commit"): string {
  if (COMMIT_ID.test(text)) return text;
  throw new UsageError(
    `invalid ${flag} "${plain(text)}": use at least 7 characters of the ID that git rev-parse prints`,
  );
}

export async function sendCommitControl(
  context: Context,
  control: CommitControl,
  name: string | undefined,
  { commit, reason, dryRun, idempotencyKey }: ControlOptions & { commit?: string; dryRun?: boolean },
): Promise<void> {
  if (commit === undefined)
    throw new UsageError(
      `missing required argument '${control === "rollback" ? "fleet-or-rollout" : "rollout"}', or --commit SHA`,
    );
  if (name !== undefined) throw new UsageError(`use either ${plain(name)} or --commit, not both`);
  const path = { commit: commitId(commit), control };
  const api = await context.api();
  const answer = await withKey(context, idempotencyKey, (header) =>
    answered(
      api.POST("/api/v1/commits/{commit}/{control}", { params: { path, header }, body: given({ reason, dryRun }) }),
    ),
  );
  context.show(answer, () => describeCommitControl(answer, dryRun === true));
  if (!answer.complete) context.exitCode(1);
}
