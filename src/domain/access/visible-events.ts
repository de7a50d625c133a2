/** Decides how much of an event is visible to a reader whose role is limited to some fleets. */
import { isWithin, type FleetLimit } from "../fleet/fleet-patterns.ts";

/** These topics affect every fleet. Their details can name other fleets, so only the fact of a change is sent. */
const SHARED_TOPICS = new Set(["agents", "artifacts", "depots", "freezes", "gitops"]);

export function eventVisibility(limit: FleetLimit, topic: string): "all" | "topic" | "none" {
  const fleet = /^(?:rollout|fleet):([^/]+)/.exec(topic)?.[1] ?? null;
  if (isWithin(limit, fleet)) return "all";
  return SHARED_TOPICS.has(topic) ? "topic" : "none";
}
