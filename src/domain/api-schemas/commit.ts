/** A commit's status across fleets, and the controls that take a commit. */
import { z } from "zod";
import { COMMIT_CONTROLS, COMMIT_ID, COMMIT_STATES } from "../commit/commit-state.ts";
import { reason } from "./common.ts";

export const commitParams = z.object({
  commit: z.string().regex(COMMIT_ID).describe("A commit ID, or at least its first 7 characters."),
});

export const commitQuery = z.object({
  since: z
    .string()
    .regex(COMMIT_ID)
    .optional()
    .describe("Cover all changes after this commit, such as those of a whole push. Default: the commit's own change."),
});

const state = z.enum(COMMIT_STATES);
const hosts = z
  .object({
    total: z.int(),
    updated: z.int(),
    pending: z.int(),
    offline: z.int().describe("Not updated, and not connected."),
    failed: z.int().describe("The update failed, or the host was left out."),
  })
  .describe("The hosts that the commit changes.");
const rollout = z.string().nullable().describe("The rollout that carries the change, as FLEET/N.");
const rolloutRef = z
  .object({ fleet: z.string().describe("The fleet's former name, if it was renamed after this rollout."), n: z.int() })
  .nullable()
  .describe("`rollout` as fields: the path parameters of `/rollouts/{fleet}/{n}`.");
export type RolloutRef = z.output<typeof rolloutRef>;
const hiddenFleets = z.int().describe("Affected fleets that the caller has no right to see.");

const commitFleet = z.object({ fleet: z.string(), state, message: z.string(), rollout, rolloutRef, hosts });
export type CommitFleet = z.output<typeof commitFleet>;

export const commitStatus = z.object({
  commit: z.string().describe("The full ID, if the server knows the commit."),
  author: z.string().nullable(),
  subject: z.string().nullable(),
  state: state.describe("Across all fleets. Only `rolled_out` and `no_change` are successes."),
  done: z.boolean().describe("True if a wait should end. A later control or commit can still change the state."),
  message: z.string(),
  appliedAs: z.string().nullable().describe("The first applied commit that contains this one: itself or a successor."),
  fleets: z.array(commitFleet).describe("The fleets that the commit changes."),
  hiddenFleets,
});
export type CommitStatus = z.output<typeof commitStatus>;

export const commitControlParams = commitParams.extend({ control: z.enum(COMMIT_CONTROLS) });
export const commitControlBody = z.strictObject({
  reason: reason.optional().describe("Required for `abort` and `rollback`."),
  dryRun: z.boolean().optional().describe("Report what would happen, and change nothing."),
});
const controlOutcome = z.object({
  fleet: z.string(),
  rollout,
  action: z
    .enum([...COMMIT_CONTROLS, "hold", "none", "refused"])
    .describe("`hold`: the fleet has no rollout of the change yet, and that rollout will start paused."),
  message: z.string(),
});
export const commitControlAnswer = z.object({
  commit: z.string(),
  complete: z
    .boolean()
    .describe(
      "False if a fleet refused the control, the caller has no right to it, or the commit changes nothing but rollouts show its ID.",
    ),
  message: z.string(),
  waiting: z
    .literal(true)
    .exactOptional()
    .describe("Set if a rollback is recorded, but waits for Temporal or a worker."),
  fleets: z.array(controlOutcome.extend({ rolloutRef })),
  hiddenFleets,
});
/** Without `rolloutRef`, which the route adds. */
export type CommitControlAnswer = Omit<z.output<typeof commitControlAnswer>, "fleets"> & {
  fleets: z.output<typeof controlOutcome>[];
};

export const siblingFleets = z
  .array(z.object({ commit: z.string(), fleet: z.string(), state, rollout, rolloutRef }))
  .exactOptional()
  .describe("Of a rollback: other fleets that have or will get the same commit. The rollback does not cover them.");
export type SiblingFleet = NonNullable<z.output<typeof siblingFleets>>[number];
