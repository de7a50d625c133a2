/**
 * The activities that put a decision into a history. The decision has taken effect already, so they do nothing else. They are
 * not local activities, because the Temporal UI's timeline does not show the summaries of those.
 */
import { ApplicationFailure, ApplicationFailureCategory } from "@temporalio/common";
import type { Line } from "../../domain/story/decisions.ts";

export const recordActivities = {
  /** Does nothing. The history records the input, which has the full text and the details. */
  decision: async (_event: Line & { at: string }): Promise<void> => undefined,

  /** Always fails, so that the timeline shows it in red. */
  failure: async ({ summary, details = [] }: Line & { at: string }): Promise<void> => {
    throw ApplicationFailure.create({
      type: "rollout_failure",
      message: [summary, ...details.filter((line) => !summary.includes(line))].join("\n"),
      nonRetryable: true,
      category: ApplicationFailureCategory.BENIGN,
    });
  },
};
