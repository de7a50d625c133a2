/** The Git sync workflow, and a fake planner workflow that records the cause of each wake signal. */
import { condition, defineQuery, setHandler } from "@temporalio/workflow";
import { poke } from "../../../src/temporal/messages.ts";

export { gitSync } from "../../../src/workflows/git-sync.ts";

export const causes = defineQuery<string[]>("causes");

export async function listeningPlanner(): Promise<void> {
  const heard: string[] = [];
  setHandler(causes, () => heard);
  setHandler(poke, ({ cause }) => void heard.push(cause));
  await condition(() => false);
}
