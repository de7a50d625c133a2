/** Kills the quickstart's server while its singleton workflows are parked. An orderly stop would wake them. */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { Client, Connection } from "@temporalio/client";
import type { Stage } from "../../../src/demo/stage/stage.ts";
import { recordHistory } from "../../../src/demo/tour/record.ts";
import { findProcesses, signalProcess } from "../../../src/embedded/processes.ts";
import { openPool } from "../../../src/store/database.ts";
import { eventually } from "../../support/eventually.ts";
import { PARKED } from "../support/installation.ts";
import { release, ROOT, withClosers } from "./recording.ts";

export const killWhileParked = (stage: Stage): Promise<void> =>
  withClosers(async (onEnd) => {
    const connection = await Connection.connect({ address: stage.services.temporalAddress });
    onEnd(() => connection.close());
    const { workflow } = new Client({ connection });
    const pool = openPool(stage.services.databaseUrl, () => undefined);
    onEnd(() => pool.end());
    /** The lengths of the histories, or undefined unless every workflow sleeps and has a stored wait. */
    const parked = async (): Promise<number[] | undefined> => {
      const { rowCount } = await pool.query("select from parked_waits where input is not null");
      const runs = await Promise.all(PARKED.map((id) => workflow.getHandle(id).describe()));
      const isBusy = runs.some(({ raw }) => raw.pendingWorkflowTask ?? (raw.pendingActivities ?? []).length > 0);
      return rowCount === PARKED.length && !isBusy ? runs.map(({ historyLength }) => historyLength) : undefined;
    };
    await eventually("the singletons to stay parked", async () => {
      const before = await parked();
      await delay(3_000);
      return before !== undefined && isDeepStrictEqual(before, await parked());
    });
    await killServer(stage);
    if ((await parked()) === undefined) throw new Error("A workflow woke before the kill. Record again.");
    for (const id of PARKED)
      await recordHistory(
        join(ROOT, "test/histories", release),
        `${id}-parked`,
        await workflow.getHandle(id).fetchHistory(),
      );
  });

/** Kills the parent process first, so that it cannot restart a child. */
async function killServer({ programs, server }: Stage): Promise<void> {
  const running = () => findProcesses((args) => args.includes(server.configFile));
  const all = running();
  programs.get("myriarchd")?.signal("SIGKILL");
  for (const { pid } of all) signalProcess(pid, "SIGKILL");
  await eventually("the server to die", () => running().length === 0);
}
