/** Warns of endpoints behind which the gate sees no loss, or that are closed, and of topics that lose a reader. One host stands for a fleet. */
import type { FlowPreview } from "../../domain/data-flow/gate/preview-flow.ts";
import { describeClosed, redirectionOf } from "../../domain/flow-graph/closed-endpoints.ts";
import { unreadAfter } from "../../domain/flow-graph/links.ts";
import { endpointsOf, linkWarnings } from "../../domain/flow-graph/reached-fleets.ts";
import { findObject, fleets, policyOf, type Objects } from "../../domain/gitops/snapshot.ts";
import { gateOf } from "../../domain/gitops/kinds/data-flow.ts";
import type { FleetPreview } from "../../domain/rollout/plan/preview.ts";
import type { Db } from "../../store/database.ts";
import { findAwaited } from "../../store/data-flow/closed-endpoints.ts";
import { describeFleets } from "../../store/data-flow/linked-hosts.ts";
import { readMapHosts } from "../../store/flow-graph/graph-hosts.ts";
import { wiringReader } from "../../store/flow-graph/structures.ts";
import type { Configs } from "../../store/plan/baseline-states.ts";

export async function addLinkWarnings(
  db: Db,
  previews: readonly (FleetPreview & { dataFlow?: FlowPreview })[],
  snapshot: Objects,
  configs: Configs,
): Promise<void> {
  const changing = previews.filter(({ targets, isRevert }) => targets.length > 0 && isRevert !== true);
  if (changing.length === 0 || fleets(snapshot).length < 2) return;
  const [hosts, structureOf] = [await readMapHosts(db), wiringReader(db, configs)];
  const planned = new Map(previews.flatMap(({ targets }) => targets.map((it) => [it.host, it.toConfig])));
  const declared = fleets(snapshot).map(({ name, team, spec }) => ({ ...spec, name, team }));
  const before = await describeFleets({ hosts, structureOf }, declared);
  const changed = hosts.map((it) => ({ ...it, desired: planned.get(it.host) ?? it.config }));
  const after = await describeFleets({ hosts: changed, structureOf }, declared, "desired");
  for (const preview of changing) {
    const [old, own] = [before, after].map((all) => all.find(({ name }) => name === preview.fleet));
    const fleet = findObject(snapshot, "Fleet", preview.fleet);
    if (old === undefined || own === undefined || fleet === undefined) continue;
    const unread = before.flatMap((it, at) =>
      unreadAfter(old.structure, own.structure, [it.structure, (after[at] ?? it).structure]),
    );
    const { hostName = "" } = hosts.find((it) => it.fleet === own.name) ?? {};
    const network = { hosts: changed, structureOf, fleets: after };
    const closed = await findAwaited(network, { ...own, hostName }, redirectionOf(old.structure, own.structure));
    const messages = new Set([
      ...(closed.length > 0 ? [describeClosed(closed)] : []),
      ...unread.map(
        ({ exporter, signal }) =>
          `${exporter} writes its ${signal} to a new topic, and a fleet that reads the old one does not follow in this plan`,
      ),
      ...(gateOf(policyOf(snapshot, fleet).spec) === undefined ? [] : linkWarnings(endpointsOf(own, after))),
    ]);
    const { checked = 1, warnings = [] } = preview.dataFlow ?? {};
    if (messages.size > 0)
      preview.dataFlow = {
        checked,
        warnings: [...warnings, ...Array.from(messages, (message) => ({ message, hosts: checked }))],
      };
  }
}
