/** The size of the Temporal workflow histories of the benchmark's rollout and its waves. */
import { Client, Connection } from "@temporalio/client";
import type { Stage } from "../../src/demo/stage/stage.ts";
import { atMost, type Figure } from "../report.ts";

const print = (figure: Figure): void => console.log(JSON.stringify(figure));

/** Returns the number of events in the longest history. */
export async function reportHistories(at: Stage, what: string): Promise<number> {
  const connection = await Connection.connect({ address: at.services.temporalAddress });
  const client = new Client({ connection });
  let [events, bytes] = [0, 0];
  for await (const { workflowId } of client.workflow.list({ query: 'WorkflowId STARTS_WITH "rollout/demo/1"' })) {
    const { historyLength, raw } = await client.workflow.getHandle(workflowId).describe();
    const size = Number(raw.workflowExecutionInfo?.historySizeBytes ?? 0);
    console.log(`${workflowId}: ${historyLength} events, ${(size / 1024).toFixed(1)} KiB`);
    events = Math.max(events, historyLength);
    bytes = Math.max(bytes, size);
  }
  await connection.close();
  print(atMost(`${what}: longest history`, events, 4_000, "events"));
  print(atMost(`${what}: largest history`, bytes / 1024 ** 2, 4, "MB"));
  return events;
}
