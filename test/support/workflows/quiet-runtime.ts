import { DefaultLogger, Runtime, type LogLevel } from "@temporalio/worker";

let isInstalled = false;

/**
 * Sets the Temporal runtime's log level to `WORKER_LOG`, or to ERROR by default. Call it before the first worker or
 * server.
 */
export function quietRuntime(): void {
  if (isInstalled) return;
  isInstalled = true;
  const level = (process.env["WORKER_LOG"] ?? "ERROR") as LogLevel;
  Runtime.install({ logger: new DefaultLogger(level), telemetryOptions: { logging: { forward: {}, filter: level } } });
}
