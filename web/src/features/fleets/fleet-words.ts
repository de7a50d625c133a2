/** What the page of a fleet says in its first sentence, and shares of its hosts. Pure. */
import type { Fleet } from "../../api/api-types.ts";
import { isFinal, number, plural } from "../../format/counts.ts";

/** The worst that is so of the fleet, as a state of `status.ts`, and the sentence that says it. */
export function fleetState(it: Fleet): { state: string; sentence: string } {
  const { held, rollout, wants, agents, onWanted, configPending, renderErrors } = it;
  if (held !== null) return { state: "held", sentence: `${held.sentence}.` };
  if (rollout !== null && !isFinal(rollout))
    return {
      state: rollout.state,
      sentence: `${it.name} #${rollout.n}: ${rollout.reason || "no reason recorded"}.`,
    };
  if (it.source === null)
    return {
      state: "warning",
      sentence: `Git has no fleet ${it.name} any more; ${plural(agents, "collector")} still belong to it.`,
    };
  if (agents === 0) return { state: "none", sentence: "No collector belongs to it: its selector matches none." };
  if (renderErrors > 0)
    return {
      state: "error",
      sentence: `The configuration does not render for ${plural(renderErrors, "collector")}; they keep what they have.`,
    };
  const versions =
    wants === null ? "" : `${number(onWanted)} of ${plural(agents, "collector")} report ${wants.version} themselves`;
  const configs =
    configPending === 0
      ? "all have reported the wanted configuration as applied"
      : `${number(configPending)} of ${number(agents)} have not reported the wanted configuration as applied`;
  const done = (wants === null || onWanted === agents) && configPending === 0 && it.drift === 0;
  const drift = it.drift === 0 ? "" : `; ${number(it.drift)} run something else than they were sent`;
  return {
    state: done ? "ok" : "pending",
    sentence: `${[versions, configs].filter((text) => text !== "").join("; ")}${drift}.`,
  };
}

/** `8.4 %`: beside the count, never alone; little is not nothing, and much is not all. */
export function share(part: number, all: number): string {
  if (all === 0) return "–";
  const percent = (100 * part) / all;
  if (part > 0 && percent < 0.1) return "< 0.1 %";
  if (part < all && percent > 99.9) return "> 99.9 %";
  return `${Number(percent.toFixed(1))} %`;
}

/** A link to exactly the collectors that a number counts. */
export const agentsLink = (filter: Record<string, string>): string => `/agents?${new URLSearchParams(filter)}`;

/** The sentence over all fleets. */
export function fleetsSentence(items: readonly Fleet[]): string {
  const agents = items.reduce((sum, it) => sum + it.agents, 0);
  const held = items.filter((it) => it.held !== null).length;
  const running = items.filter(({ rollout }) => rollout !== null && !isFinal(rollout)).length;
  return `${plural(items.length, "fleet")} with ${plural(agents, "collector")}. ${held === 0 ? "None is held" : `${number(held)} held`}; ${running === 0 ? "no rollout runs" : `${plural(running, "rollout")} not ended`}.`;
}
