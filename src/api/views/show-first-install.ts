/** The first install of a host, from its updater's row. */
import type { z } from "zod";
import { retryAtOf, undecidedStatus, type FirstInstall } from "../../domain/first-install/explain.ts";
import type { agent } from "../../domain/api-schemas/agent.ts";
import type { AgentView } from "../../store/agent/agent-list.ts";

/** Null unless the agent is the updater of a host that has no collector yet. */
export function firstInstallOf(it: AgentView): FirstInstall | null {
  if (!it.lacksCollector) return null;
  const sinceMs = it.firstSeenAt.getTime();
  return it.firstInstall ?? { ...undecidedStatus(it.updaterAttributes ?? {}), version: null, sinceMs, failure: null };
}

export function showFirstInstall(it: AgentView): z.output<typeof agent>["firstInstall"] {
  const install = firstInstallOf(it);
  if (install === null) return null;
  const { state, message, version, sinceMs, failure } = install;
  const retryAtMs = retryAtOf(install);
  return {
    state,
    message,
    version,
    since: new Date(sinceMs).toISOString(),
    failures: failure?.count ?? 0,
    lastError: failure?.error ?? "",
    retryAt: retryAtMs === null ? null : new Date(retryAtMs).toISOString(),
  };
}
