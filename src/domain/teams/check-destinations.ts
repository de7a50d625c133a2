/** Finds destinations that a team may not use, and the lines that set them. Rendering refuses those that this misses. */
import { assignAgents, identifier, type FleetAgent, type Identity } from "../fleet/assign.ts";
import { recipeOf } from "../fleet/blueprint.ts";
import { desiredVersion } from "../fleet/desired-version.ts";
import { isAllowed, refusalText, type Destination } from "../fleet/destinations.ts";
import { renderText, type RenderedText } from "../fleet/render.ts";
import { matches } from "../fleet/selector.ts";
import type { Fleet } from "../gitops/kinds.ts";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { findObject, fleets, inventories, type Objects } from "../gitops/snapshot.ts";
import { originOf } from "../lint/config-origin.ts";
import type { Violation } from "./violation.ts";

type Host = { agent: FleetAgent; identity: Identity };
type Hosts = { agents: readonly FleetAgent[]; samples: readonly FleetAgent[] };

/** Bounds the time for a fleet in which every host has its own configuration. */
const MAX_RENDERINGS = 200;
const BLANK_AGENT: FleetAgent = {
  uid: "",
  hostName: "",
  os: "linux",
  arch: "amd64",
  serviceName: "",
  version: "",
  credential: "",
  credentialLabels: {},
  attributes: {},
};

/** Checks the fleets that have `destinations`. */
export function checkDestinations(snapshot: Objects, hosts: Hosts, ownerOf: (fleet: Fleet) => string): Violation[] {
  const limited = fleets(snapshot).filter(({ destinations }) => destinations !== undefined);
  if (limited.length === 0) return [];
  const hostsOf = groupHosts(snapshot, hosts);
  const found = new Map<string, Violation>();
  for (const fleet of limited) {
    const seen = new Set<RenderedText>();
    for (const { agent, identity } of hostsOf(fleet)) {
      const outcome = renderText(snapshot, fleet, agent, desiredVersion(fleet)?.version ?? agent.version, identity);
      if (seen.has(outcome) || "problems" in outcome) continue;
      for (const refused of (outcome.destinations ?? []).filter((it) => !isAllowed(it, fleet.destinations ?? []))) {
        const place = placeOf(snapshot, fleet, identity, refused);
        const violation = {
          rule: "destinations",
          owner: ownerOf(fleet),
          ...place,
          ...explain(fleet, refused),
        } as const;
        const key = JSON.stringify([fleet.name, place.object.name, place.path]);
        if (!found.has(key)) found.set(key, violation);
      }
      if (seen.add(outcome).size >= MAX_RENDERINGS) break;
    }
  }
  return [...found.values()];
}

/** A fleet without hosts and samples is rendered for a host without attributes. */
function groupHosts(snapshot: Objects, { agents, samples }: Hosts): (fleet: Fleet) => Host[] {
  const [assigned, identify] = [assignAgents(snapshot, agents), identifier(snapshot, agents)];
  const members = Map.groupBy(agents, ({ uid }) => assigned.get(uid)?.fleet);
  const alone = (agent: FleetAgent): Host => ({ agent, identity: identifier(snapshot, [agent])(agent) });
  const examples = samples.map(alone);
  return (fleet) => {
    const own = (members.get(fleet.name) ?? []).map((agent) => ({ agent, identity: identify(agent) }));
    const hosts = [
      ...own.filter(({ identity }) => identity.entry !== undefined),
      ...examples.filter(({ identity }) => matches(fleet.spec.selector, identity.labels)),
      ...own.filter(({ identity }) => identity.entry === undefined),
    ];
    return hosts.length > 0 ? hosts : [alone(BLANK_AGENT)];
  };
}

const explain = (fleet: Fleet, refused: Destination): Pick<Violation, "message" | "hint"> => ({
  message: `in the fleet ${fleet.name}, ${refusalText(refused)}`,
  hint: `the team's destinations are: ${fleet.destinations?.join(", ") || "none"}; only the server's configuration can add one`,
});

/** Where to report a refused destination: at the parameter that supplies it, or else at the exporter's setting. */
function placeOf(
  snapshot: Objects,
  fleet: Fleet,
  { entry }: Identity,
  { path, text }: Destination,
): Pick<Violation, "object" | "path"> {
  const blueprints = recipeOf(snapshot, fleet.spec.blueprint)?.blueprints ?? [];
  const origin = originOf(blueprints, path, text);
  const blueprint = findObject(snapshot, "Blueprint", origin.blueprint) ?? fleet;
  const sourceIn = (parameters: PlainMap): string | undefined =>
    Object.keys(parameters).find((name) =>
      [parameters[name]].flat().some((value) => typeof value === "string" && value.length > 3 && text.includes(value)),
    );
  const inventory = entry && inventories(snapshot).find(({ spec }) => spec.entries.includes(entry));
  const [ofEntry, ofFleet] = [entry && sourceIn(entry.parameters), sourceIn(fleet.spec.parameters)];
  if (entry !== undefined && inventory !== undefined && ofEntry !== undefined)
    return {
      object: inventory,
      path: ["spec", "entries", inventory.spec.entries.indexOf(entry), "parameters", ofEntry],
    };
  if (ofFleet !== undefined) return { object: fleet, path: ["spec", "parameters", ofFleet] };
  return { object: blueprint, path: origin.path };
}
