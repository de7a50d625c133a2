import { DefaultLogger, Runtime, type LogLevel } from "@temporalio/worker";

let isInstalled = false;

/** Has Temporal's runtime log errors only, or from the level in `WORKER_LOG`. Call it before the first worker or server. */
export function quietRuntime(): void {
  if (isInstalled) return;
  isInstalled = true;
  const level = (process.env["WORKER_LOG"] ?? "ERROR") as LogLevel;
  Runtime.install({ logger: new DefaultLogger(level), telemetryOptions: { logging: { forward: {}, filter: level } } });
}
