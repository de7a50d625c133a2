/** The distinct pairs of configurations that two revisions give to a fleet's sample agents. */
import { renderConfig } from "../../domain/fleet/render.ts";
import type { Pair } from "../../domain/forecast/compare-stream.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import { canonicalJson, type PlainMap } from "../../domain/gitops/parse/plain-json.ts";
import { readBack } from "../../domain/gitops/parse/yaml-source.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import { mapAt } from "../../domain/pipeline-test/otlp.ts";
import { releaseOf } from "../collectors/release.ts";
import type { Release } from "../collectors/options.ts";
import { renderFleet, sha256 } from "../repo/configurations.ts";
import { ANY_HOST } from "../../domain/gitops/parse/read-sample.ts";
import { uncounted } from "../../domain/fleet/count-services.ts";

export type ConfigPair = { agents: string[]; configs: Pair<PlainMap>; releases: Pair<Release> };

/** Both sides use the newer revision's sample agents. Empty if no agent's configuration renders in both revisions. */
export function configPairs(verdicts: Pair<Verdict>, fleet: Pair<Fleet>): ConfigPair[] {
  const { objects, samples } = verdicts.after;
  const matching = new Set(renderFleet(objects, fleet.after, samples).configurations.map(({ sample }) => sample));
  const own = samples.filter(({ name }) => matching.has(name));
  const pairs = new Map<string, ConfigPair>();
  for (const { name, agent } of own.length > 0 ? own : [ANY_HOST]) {
    const releases = { before: releaseOf(fleet.before, agent), after: releaseOf(fleet.after, agent) };
    const [before, after] = (["before", "after"] as const).map((side) => {
      const rendered = renderConfig(verdicts[side], uncounted(fleet[side]), agent, releases[side].version, sha256);
      return rendered.ok ? mapAt(readBack(new TextDecoder().decode(rendered.bytes), "1.2")) : undefined;
    });
    if (before === undefined || after === undefined) continue;
    // Configurations that differ only in the host's own name treat data alike.
    const key = canonicalJson([before, after, releases]).replaceAll(JSON.stringify(agent.hostName), "");
    const pair = pairs.get(key) ?? { agents: [], configs: { before, after }, releases };
    pairs.set(key, { ...pair, agents: [...pair.agents, name] });
  }
  return [...pairs.values()];
}
