/** The warnings about processors that a rollout adds or edits, and that are known to drop more than their authors mean. */
import { splitTraces, splitWarnings, type TraceOutput } from "../../domain/collector/split-traces.ts";
import { topologyOf } from "../../domain/data-flow/topology.ts";
import { parseRendered } from "../../domain/fleet/parse-rendered.ts";
import type { Plain } from "../../domain/gitops/parse/plain-json.ts";
import { findTraps } from "../../domain/lint/data-traps.ts";
import type { Db } from "../database.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";

/** A trap hardly depends on the host, so this reads one host with trouble, and one other. */
export async function readNewTraps(
  db: Db,
  { fleet, n, total, policy }: Pick<RolloutRow, "fleet" | "n" | "policy"> & { total: number },
): Promise<string[]> {
  const { rows } = await db.query<Record<"before" | "after", Buffer | null>>(
    `select distinct (select body from configs where hash = coalesce(t.back_config_hash, t.from_config_hash)) as before,
        (select body from configs where hash = t.to_config_hash) as after
       from targets t where t.fleet = $1 and t.n = $2 and t.to_config_hash is not null and t.host in (
         (select host from flow_checks where fleet = $1 and n = $2 and state in ('regressed', 'unconfirmed') limit 1),
         (select host from targets where fleet = $1 and n = $2 and to_config_hash is not null limit 1))`,
    [fleet, n],
  );
  const added = rows.flatMap((row) => {
    const [before = {}, after = {}] = [row.before, row.after].map((body) =>
      body === null ? {} : (parseRendered(body.toString("utf8")) as Plain),
    );
    const old = new Set(findTraps(before).map((it) => JSON.stringify(it)));
    const traps = findTraps(after).flatMap((it) => (old.has(JSON.stringify(it)) ? [] : it.message));
    // With a gate, its hold says this.
    const splits = policy.dataFlow === undefined ? splitTraces(tracesOf(before), tracesOf(after)) : [];
    return [...traps, ...splitWarnings(splits, total)];
  });
  return [...new Set(added)];
}

const tracesOf = (config: Plain): TraceOutput[] => topologyOf(config).outputs.filter((it) => it.signal === "traces");
