/**
 * Describes a stalled rollout's state in the database and in Temporal. Lines are short, because the CI summary
 * truncates long ones.
 */
import type { Client } from "@temporalio/client";
import type { Installation } from "./installation.ts";

type Rollout = { state: string; holds?: unknown; next?: unknown };
type Target = { hostName: string; phase: string };

export async function describeStall({ get, temporal }: Installation, name: string): Promise<string> {
  const { state, holds, next } = await get<Rollout>(`/rollouts/${name}`);
  const { items } = await get<{ items: Target[] }>(`/rollouts/${name}/targets`);
  const lines = [JSON.stringify({ state, holds, next }), items.map((it) => `${it.hostName} ${it.phase}`).join(", ")];
  for await (const { workflowId, runId, status } of temporal.workflow.list())
    if (workflowId.startsWith(`rollout/${name}`))
      lines.push(`${workflowId} ${status.name}: ${await describeRun(temporal, workflowId, runId)}`);
  return lines.join("\n");
}

async function describeRun(temporal: Client, workflowId: string, runId: string): Promise<string> {
  const handle = temporal.workflow.getHandle(workflowId, runId);
  const { raw } = await handle.describe();
  const pending = (raw.pendingActivities ?? []).map(
    ({ activityType, attempt, lastFailure }) => `${activityType?.name} #${attempt} ${lastFailure?.message ?? ""}`,
  );
  const events = ((await handle.fetchHistory()).events ?? []).flatMap((event) => {
    const failure = event.workflowTaskFailedEventAttributes?.failure?.message;
    const kind = Object.keys(event).find((key) => key.endsWith("EventAttributes")) ?? "";
    if (failure) return [failure];
    return kind.startsWith("workflowTask") ? [] : [kind.replace("EventAttributes", "")];
  });
  return [...pending, ...events.toReversed().slice(0, 4)].join(" < ");
}
