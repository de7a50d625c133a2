/** Checks Temporal's namespace, its retention and its search attributes. */
import { Connection } from "@temporalio/client";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { failed, ok, warning, type Outcome } from "../../domain/doctor/findings.ts";
import { retentionCommands, searchAttributeCommands, type AdminCommands } from "../../domain/temporal-commands.ts";
import { findMissingSearchAttributes } from "../../temporal/namespace.ts";
import { readTemporalAccess } from "../tls-files.ts";
import type { Check } from "./check.ts";

type Settings = ServerSettings["temporal"];
/** The gRPC status code. */
const NOT_FOUND = 5;
const DAY_S = 86_400;
const FIX = "Check temporal.address, temporal.namespace, the TLS settings and the API key, and that Temporal runs.";

const check = (name: string, settings: Settings, ask: (connection: Connection) => Promise<Outcome>): Check => ({
  name,
  fix: FIX,
  async run(signal) {
    // without the client's retries, an unreachable server is reported with its cause
    const connection = Connection.lazy({ ...(await readTemporalAccess(settings)), interceptors: [] });
    try {
      return await connection.withAbortSignal(signal, () => ask(connection));
    } finally {
      await connection.close();
    }
  },
});

const byWorkerOr = ({ selfHosted, cloud }: AdminCommands): string =>
  `A worker does this when it starts, if its account may. Otherwise run:\n${selfHosted}\nor on Temporal Cloud:\n${cloud}`;

export const namespaceCheck = ({ temporal }: ServerSettings): Check =>
  check("temporal", temporal, async ({ workflowService }) => {
    const { address, namespace, retentionMs } = temporal;
    const days = Math.ceil(retentionMs / 1000 / DAY_S);
    const described = await workflowService.describeNamespace({ namespace }).catch((error: { code?: number }) => {
      if (error.code !== NOT_FOUND) throw error as Error;
    });
    if (described === undefined)
      return failed(
        `${address} has no namespace ${namespace}`,
        `Correct temporal.namespace, or run:\n${retentionCommands(namespace, days).selfHosted.replace(" update ", " create ")}`,
      );
    const keptS = Number(described.config?.workflowExecutionRetentionTtl?.seconds ?? 0);
    const detail = `the namespace ${namespace} at ${address} keeps histories for ${Math.round(keptS / 3600)} h`;
    if (keptS * 1000 >= retentionMs) return ok(detail);
    return warning(`${detail}, less than temporal.retention`, byWorkerOr(retentionCommands(namespace, days)));
  });

export const searchAttributesCheck = ({ temporal }: ServerSettings): Check =>
  check("search-attributes", temporal, async (connection) => {
    const missing = await findMissingSearchAttributes(connection, temporal.namespace);
    if (missing.length === 0) return ok("all are registered");
    return warning(
      `${missing.length} are not registered; rollouts work, but cannot be searched in Temporal`,
      byWorkerOr(searchAttributeCommands(temporal.namespace, missing)),
    );
  });
