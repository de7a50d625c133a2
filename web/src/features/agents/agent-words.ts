/** Filters of the list of agents as the address has them, and what pages say of one agent. Pure. */
import type { Agent } from "../../api/api-types.ts";
import type { Explanation } from "../fleets/reads-fleets.ts";

/** Saved views, as the API's groups. */
export const VIEWS = {
  unassigned: "unassigned",
  unmanageable: "no updater linked (unmanageable)",
  not_as_wanted: "not as wanted",
  held: "held",
  drifted: "drifted",
  no_collector: "no collector yet",
} as const;

/** Parameters that the address and the API share. */
export const AGENT_FILTERS = [
  "host",
  "view",
  "fleet",
  "kind",
  "version",
  "connected",
  "healthy",
  "unassigned",
] as const;
export type AgentFilter = (typeof AGENT_FILTERS)[number];

/** What the API is asked. An unknown value is left to the API, which refuses it: shown, not dropped. */
export function filterQuery(params: URLSearchParams): string {
  const query = new URLSearchParams();
  for (const name of AGENT_FILTERS) {
    const value = params.get(name);
    if (value !== null && value !== "") query.set(name, value);
  }
  return query.toString();
}

/** `view drifted and fleet edge`, for sentences. */
export const filterWords = (params: URLSearchParams): string =>
  AGENT_FILTERS.flatMap((name) => {
    const value = params.get(name) ?? "";
    return value === "" ? [] : [name === "host" ? `host "${value}"` : `${name} ${value}`];
  }).join(" and ");

export const nameOfAgent = ({ hostName, uid }: Pick<Agent, "hostName" | "uid">): string =>
  hostName === "" ? uid : hostName;
/** A healthy updater does not make a host without a collector healthy: its first install is the state. */
export const agentState = (it: Pick<Agent, "connected" | "health"> & Partial<Pick<Agent, "firstInstall">>): string =>
  !it.connected ? "offline" : (it.firstInstall?.state ?? (it.health.ok ? "healthy" : "unhealthy"));
export const NO_COLLECTOR = "no collector";
export const agentLink = (uid: string): string => `/agents/${encodeURIComponent(uid)}`;

/** Shape and colour of each verdict, by a state that has them. */
export const VERDICT_STATE: Record<Explanation["verdict"], string> = {
  in_sync: "ok",
  in_progress: "running",
  waiting: "waiting_window",
  paused: "paused",
  offline: "offline",
  failed: "failed",
  refused: "failed",
  held: "held",
  left: "skipped",
  not_rendered: "error",
  drifted: "warning",
  unhealthy: "unhealthy",
  unassigned: "none",
  unmanageable: "warning",
  unplanned: "pending",
};

/** Why a command to it is not possible now; null: it is. What only the server knows, it refuses itself. */
export function commandOff({
  connected,
  phase,
  offered,
  hostName,
}: Pick<Agent, "connected" | "phase" | "offered" | "hostName">): string | null {
  if (!connected) return `${hostName} is not connected`;
  if (phase !== null) return `its attempt is in ${phase}`;
  return offered === null ? null : `a ${offered.kind} offer is open`;
}
