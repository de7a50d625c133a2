/** Compares and checks the groups of watched collectors. */
import { pipelinesOf } from "../collector/config.ts";
import type { WatchedReportGroup } from "../api-schemas/watched.ts";
import type { Plain } from "../gitops/parse/plain-json.ts";
import { compareGroup, type Group } from "./compare-groups.ts";
import { findRisks } from "./findings/find-risks.ts";
import { namesOf } from "./group-names.ts";
import { dumpOf, isExact, rawOf } from "./reported-config.ts";
import { varyingOf } from "./resolved-values.ts";
import { findUnseen } from "./unseen.ts";
import { findUpgradeEffects } from "./upgrade-findings.ts";

/** Limits each list in the report, because a host can report an arbitrarily large configuration. */
const MAX_ITEMS = 100;

/** `groups`: largest first. `sharedNames`: the host names that several collectors have. */
export function describeGroups(
  groups: readonly Group[],
  upgradeTo: string,
  sharedNames: ReadonlySet<string> = new Set(),
): WatchedReportGroup[] {
  const marked = <T extends Pick<Group, "examples">>(it: T): T => ({
    ...it,
    examples: it.examples.map((host) => (sharedNames.has(host.hostName) ? { ...host, sharesHostName: true } : host)),
  });
  const configured = groups.filter(({ files }) => files.length > 0);
  const names = namesOf(groups);
  return groups.map((group, index) => {
    const { files, spreads = [], ...counts } = group;
    const config = (dumpOf(files) ?? {}) as Plain;
    return {
      ...marked(counts),
      name: names[index] ?? group.id,
      hasConfiguration: files.length > 0,
      isExact: isExact(files),
      unseen: findUnseen(files).slice(0, MAX_ITEMS),
      varying: varyingOf(spreads)
        .slice(0, MAX_ITEMS)
        .map((it) => ({ ...it, outliers: it.outliers && marked(it.outliers) })),
      pipelines: pipelinesOf(config)
        .slice(0, MAX_ITEMS)
        .map(({ id, receivers, processors, exporters }) => ({ name: id, receivers, processors, exporters })),
      ...compareGroup(group, files.length > 0 ? configured : []),
      findings: findRisks((rawOf(files) ?? config) as Plain, isExact(files)).slice(0, MAX_ITEMS),
      upgrade: findUpgradeEffects(config, group.version, upgradeTo).slice(0, MAX_ITEMS),
    };
  });
}
