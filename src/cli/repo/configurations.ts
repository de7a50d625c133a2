/** Renders fleet configurations for sample agents, byte for byte as the server would. Pure. */
import { createHash } from "node:crypto";
import { assignAgents, identifier } from "../../domain/fleet/assign.ts";
import { asNewHost } from "../../domain/fleet/count-services.ts";
import { desiredVersion } from "../../domain/fleet/desired-version.ts";
import { renderConfig } from "../../domain/fleet/render.ts";
import { matches } from "../../domain/fleet/selector.ts";
import type { Fleet, GitObject } from "../../domain/gitops/kinds.ts";
import type { Sample } from "../../domain/gitops/parse/read-sample.ts";

export type Configuration = {
  fleet: string;
  sample: string;
  host: string;
  /** The version that templates saw, without `v`; empty if neither the fleet nor the sample sets one. */
  version: string;
  /** The hash of `text` in hex, as the web UI shows it. */
  sha256: string;
  text: string;
  /** Set if another fleet takes precedence and would get this agent. */
  belongsTo?: string;
};
/** A sample whose configuration failed to render. This never happens to a valid revision's own samples. */
export type Unrendered = { fleet: string; sample: string; message: string };
export type Rendering = { configurations: Configuration[]; unrendered: Unrendered[] };

/**
 * The configurations that `fleet` gives to the samples that its selector matches, in their order. `withCounting` adds
 * the counting by service that hosts get by default.
 */
export function renderFleet(
  objects: readonly GitObject[],
  fleet: Fleet,
  samples: readonly Sample[],
  version?: string,
  withCounting = false,
): Rendering {
  const snapshot = { objects: [...objects] };
  const rendering: Rendering = { configurations: [], unrendered: [] };
  for (const { name, agent } of samples) {
    // Identify each sample separately, so that samples can share a host name.
    const identity = identifier(snapshot, [agent])(agent);
    if (!matches(fleet.spec.selector, identity.labels)) continue;
    const used = version ?? desiredVersion(fleet)?.version ?? agent.version;
    const host = withCounting ? asNewHost(fleet, agent, used) : agent;
    const rendered = renderConfig(snapshot, fleet, host, used, sha256, identity);
    const which = { fleet: fleet.name, sample: name };
    if (!rendered.ok) {
      rendering.unrendered.push({ ...which, message: rendered.message });
      continue;
    }
    const owner = assignAgents(snapshot, [agent]).get(agent.uid)?.fleet ?? undefined;
    rendering.configurations.push({
      ...which,
      host: agent.hostName,
      version: used,
      sha256: Buffer.from(rendered.hash).toString("hex"),
      text: new TextDecoder().decode(rendered.bytes),
      ...(owner !== undefined && owner !== fleet.name && { belongsTo: owner }),
    });
  }
  return rendering;
}

export const sha256 = (bytes: Uint8Array): Uint8Array => createHash("sha256").update(bytes).digest();
