/**
 * A stand-in for the OpAMP supervisor: `node supervisor.ts --config FILE`. SIGINT stops the collector and the
 * connection cleanly. As in the real supervisor, SIGTERM ends only this process, and the orphaned collector keeps its
 * ports.
 */
import { parseArgs } from "node:util";
import { readSupervisorConfig } from "./supervisor-config.ts";
import { Supervisor } from "./supervisor-core.ts";

function line(level: string) {
  return (fields: object, message: string) => {
    console.log(JSON.stringify({ level, time: new Date().toISOString(), msg: message, ...fields }));
  };
}
const log = { info: line("info"), warn: line("warn") };

async function main(): Promise<void> {
  const { values } = parseArgs({ options: { config: { type: "string" } } });
  if (values.config === undefined) throw new Error("--config is required");
  const started = Supervisor.start(await readSupervisorConfig(values.config), log);
  process.once("SIGINT", () => {
    started.then((supervisor) => supervisor.stop()).catch(fail);
  });
  await started;
}

function fail(error: unknown): never {
  console.error(error instanceof Error ? error.message : String(error));
  process.exit(1);
}

main().catch(fail);
