/** `myriarch-updater wait-healthy`: the health check of an update, for scripts that have restarted the collector. */
import { pino } from "pino";
import { StepError } from "../domain/updater/step-error.ts";
import type { UpdaterSettings } from "./config.ts";
import { systemPorts } from "./host-ports.ts";
import { waitHealthy } from "./install/health.ts";
import { wireUpdater } from "./wiring.ts";

/** Why the host did not become healthy within `update.healthTimeout`; undefined if it did. */
export async function healthProblem(settings: UpdaterSettings): Promise<string | undefined> {
  const { health } = wireUpdater(settings, pino({ enabled: false }), systemPorts).host;
  // Repairs are left to the running updater, which may also be rolling back a crash loop.
  const { mending: _, ...deps } = health.deps;
  try {
    await waitHealthy({ ...health.settings, successes: 3, intervalMs: 1_000 }, deps, { patient: true });
    return undefined;
  } catch (error) {
    if (error instanceof StepError) return error.message;
    throw error;
  }
}
