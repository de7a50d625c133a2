/** The dependencies of the replication activities. */
import type { Logger } from "pino";
import type { Client } from "@temporalio/client";
import type { Staging } from "../artifact/artifact-staging.ts";
import type { WatchDeps } from "./watch-replication.ts";

export type ReplicationDeps = WatchDeps & {
  client: Client;
  staging: Staging;
  log: Pick<Logger, "info" | "warn" | "error">;
};
