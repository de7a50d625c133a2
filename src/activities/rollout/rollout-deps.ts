/** What the activities of rollouts need. */
import { ApplicationFailure } from "@temporalio/common";
import type { Client } from "@temporalio/client";
import type { Logger } from "pino";
import type { Listener } from "../../store/listen.ts";
import type { EffectiveReader } from "../../store/data-flow/checked-restarts.ts";
import type { Pool } from "../../store/database.ts";
import type { RolloutView } from "../../store/rollout/rollout-state.ts";
import type { QueryProvider } from "../analysis/query-provider.ts";
import { NO_SECRETS_ALLOWED, type ExecutorCheck } from "../executor/executor-check.ts";
import type { Timings } from "./timings.ts";
import type { DirectControls } from "../../domain/rollout/control-order.ts";
import type { Ownership } from "../../domain/teams/ownership.ts";

export type RolloutDeps = {
  pool: Pool;
  listener: Listener;
  client: Client;
  now: () => Date;
  log: Pick<Logger, "info" | "warn" | "error">;
  /** Copies that an artifact needs before a wave starts. If absent, the default of `artifactReadiness` applies. */
  minCopies?: number;
  /** Set it only where a worker runs the artifact activities. */
  fetchesRollbackArchives?: boolean;
  /** Which executors can be used; the updater alone when absent. */
  executors?: ExecutorCheck;
  /** Absent: no analysis provider is configured. */
  queryProvider?: QueryProvider;
  /** If absent, the queues of a host with its own configuration are unknown. */
  readEffective?: EffectiveReader | undefined;
  timings?: Timings;
  /** Default: `stop`. */
  directControls?: DirectControls;
  ownership?: Ownership | undefined;
  /** Waves that wait for this long are parked. Set it only in a process that runs `keepWakingWaves`. */
  parkAfterMs?: number;
  /** The base URL of links in workflow histories. If absent, links are relative. */
  publicUrl?: string | undefined;
};

/** Returns a check that reports why an executor is unusable, or null if it is usable. */
export const whyUnusable: (deps: Pick<RolloutDeps, "executors">) => ExecutorCheck["whyUnusable"] = ({
  executors = NO_SECRETS_ALLOWED,
}) => executors.whyUnusable;

/**
 * Throws a non-retryable failure if the rollout's row is missing. The row is written before the workflow starts, so a
 * retry cannot help.
 */
export function mustView(view: RolloutView | undefined, fleet: string, n: number): RolloutView {
  if (view !== undefined) return view;
  throw ApplicationFailure.create({
    type: "not_found",
    message: `rollout ${fleet}/${n} does not exist`,
    nonRetryable: true,
  });
}
