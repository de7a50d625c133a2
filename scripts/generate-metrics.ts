/**
 * Writes docs/reference/metrics.md from the registries of server and depot and from the alerts that use them. Run
 * `node scripts/generate-metrics.ts` after adding a metric or an alert.
 */
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import type { Registry } from "prom-client";
import { parse } from "yaml";
import { z } from "zod";
import { databaseMetrics } from "../src/api/observe/metrics.ts";
import { createProcessMetrics } from "../src/api/observe/process-metrics.ts";
import { nodeMetrics } from "../src/depot/metrics.ts";
import { createWorkerMetrics } from "../src/telemetry/worker-metrics.ts";
import { createTestNode } from "../test/support/worlds/depot.ts";

const ROOT = new URL("../", import.meta.url);
export const METRICS_PAGE = fileURLToPath(new URL("docs/reference/metrics.md", ROOT));

const rules = z.object({
  groups: z.array(
    z.object({
      rules: z.array(
        z.object({
          alert: z.string(),
          expr: z.string(),
          for: z.string().optional(),
          labels: z.object({ severity: z.enum(["warning", "critical"]) }),
          annotations: z.strictObject({ summary: z.string(), description: z.string(), page: z.string() }),
        }),
      ),
    }),
  ),
});
export const readAlerts = () =>
  rules
    .parse(parse(readFileSync(new URL("deploy/observability/alerts.yaml", ROOT), "utf8")))
    .groups.flatMap((group) => group.rules);

/** The metrics that an expression uses. A histogram's series count as the histogram. */
export const metricsIn = (text: string): string[] =>
  Array.from(text.matchAll(/\b(?:myriarch|depot)_\w+/g), ([name]) =>
    name.replace(/(?<=_seconds)_(bucket|sum|count)$/, ""),
  );

/** prom-client's default metrics, which vary by platform. */
const OF_ANY_PROCESS = /^myriarch_(process|nodejs)_/;

function tableOf(registry: Registry): string {
  const alerts = readAlerts();
  const rows = registry.getMetricsAsArray().flatMap((metric) => {
    const { name, type, help, labelNames } = metric as typeof metric & { labelNames: readonly string[] };
    if (OF_ANY_PROCESS.test(name)) return [];
    const used = alerts.filter(({ expr }) => metricsIn(expr).includes(name)).map(({ alert }) => alert);
    const labels = labelNames.map((label) => `\`${label}\``).join(", ");
    return [`| \`${name}\` | ${String(type)} | ${labels} | ${help.replaceAll("|", "\\|")} | ${used.join(", ")} |`];
  });
  return `| metric | type | labels | meaning | alerts |\n|---|---|---|---|---|\n${rows.join("\n")}\n`;
}

const alertTable = (): string =>
  `| alert | severity | what to do |\n|---|---|---|\n${readAlerts()
    .map(({ alert, labels, annotations: { description, page } }) => {
      const [file = "", anchor = ""] = page.replace("docs/", "../").split("#");
      return `| ${alert} | ${labels.severity} | ${description} [More](${file}#${anchor}) |`;
    })
    .join("\n")}\n`;

export async function metricsPage(): Promise<string> {
  const messages = { plain: 0, full: 0 };
  const stats = () => ({ connections: 0, connected: 0, refused: 0, messages });
  const ofProcess = createProcessMetrics({
    version: "",
    temporal: { reachable: async () => true },
    opamp: { stats },
  });
  const depot = await createTestNode();
  const ofDepot = await nodeMetrics(depot.node);
  await depot.remove();
  return `# Metrics and alerts

Myriarch serves Prometheus metrics at \`/metrics\`. For traces and logs, see [Monitoring](../operate/server.md#metrics).

| process | listen address |
|---|---|
| API | \`telemetry.metricsListen\` (default \`127.0.0.1:9464\`) |
| worker | \`telemetry.workerMetricsListen\` (off unless set) |
| depot | \`metrics.listen\` |

These endpoints have no authentication, so keep them on an internal network. Metrics contain fleet and depot names, but no host names, addresses, secrets or artifact digests.

\`deploy/observability/\` has files to start from:

| file | content |
|---|---|
| \`prometheus.yaml\` | Scrape configuration for the services in \`docker-compose.yml\` |
| \`alerts.yaml\` | The alerts below |
| \`dashboard.json\` | Grafana dashboard. Import it with *Dashboards*, *New*, *Import*, then select the data source at the top |

This page is generated from the programs' metric registries by \`node scripts/generate-metrics.ts\`.

## Alerts
${alertTable()}
## Database metrics
Every API replica reports the same values, so aggregate with \`max by (…)\` and never sum over replicas. Timestamps are Unix times: \`time() - myriarch_git_fetched_timestamp_seconds\` is the age of the last fetch. While the database is unavailable, only \`myriarch_database_up\` is reported.

${tableOf(databaseMetrics(undefined))}
## API process metrics
${tableOf(ofProcess.registry)}
\`myriarch_process_…\` and \`myriarch_nodejs_…\` are the standard process metrics: CPU time, memory, open files, event loop delay and garbage collection.

## Worker metrics
A series appears with its first measurement. Workers also report the standard process metrics.

${tableOf(createWorkerMetrics().registry)}
## Depot metrics
See also [Depots](../operate/depots.md#metrics).

${tableOf(ofDepot)}`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await writeFile(METRICS_PAGE, await metricsPage());
