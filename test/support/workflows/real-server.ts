/** A real Temporal server for the workflow tests that the time-skipping one cannot run. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TestWorkflowEnvironment } from "@temporalio/testing";
import { openDataFolder } from "../../../src/embedded/data-folder.ts";
import { startTemporal } from "../../../src/embedded/temporal.ts";
import { quietRuntime } from "./quiet-runtime.ts";

/** `teardown()` stops the server and removes its data. */
export async function createRealEnvironment(): Promise<TestWorkflowEnvironment> {
  quietRuntime();
  const dataDir = await mkdtemp(join(tmpdir(), "myriarch-temporal-"));
  const log = (line: string): void => console.error(line);
  const folder = await openDataFolder(dataDir, log);
  const temporal = await startTemporal({ dataDir, ports: folder.ports, log, headless: true });
  const environment = await TestWorkflowEnvironment.createFromExistingServer({ address: temporal.address });
  const teardown = environment.teardown.bind(environment);
  environment.teardown = async () => {
    await teardown();
    await temporal.stop();
    folder.release();
    await rm(dataDir, { recursive: true });
  };
  return environment;
}
