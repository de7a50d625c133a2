/** The symptoms of hosts, with what their configurations say about them. */
import type { FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { findPart, type Part } from "../../domain/flow-graph/structure.ts";
import { isDown, withGateways } from "../../domain/problems/join-senders.ts";
import { symptomsOf, withFileReceivers, type Symptom } from "../../domain/problems/symptoms.ts";
import { describeFleets } from "../data-flow/linked-hosts.ts";
import type { Db } from "../database.ts";
import { readDeclared, readGraphHosts, readMapHosts } from "../flow-graph/graph-hosts.ts";
import { drawHosts, readLive } from "../flow-graph/live-graphs.ts";
import { structureReader, type ReadStructure } from "../flow-graph/structures.ts";
import { readTroubledHosts } from "./troubled-hosts.ts";

/** Only visible hosts can be another host's cause. */
export async function readSymptoms(
  db: Db,
  visible: FleetLimit,
  now: Date,
  only?: readonly string[],
): Promise<readonly Symptom[]> {
  const troubled = only?.length === 0 ? [] : await readTroubledHosts(db, visible, now, only);
  const all = await withoutDeclared(
    db,
    await withUnreadFiles(
      db,
      troubled.flatMap((it) => symptomsOf(it, now.getTime())),
    ),
  );
  const failing = all.filter(({ kind }) => kind === "export_failing");
  if (failing.length === 0) return all;
  const structureOf = await structureReader(db);
  await addExporters(failing, structureOf);
  const names = new Set([...failing, ...all.filter(isDown)].map(({ host }) => host.fleet));
  if (names.size === 1 || !all.some(isDown)) return all;
  const hosts = (await readMapHosts(db)).filter(({ fleet }) => names.has(fleet));
  const declared = (await readDeclared(db)).filter(({ name }) => names.has(name));
  return withGateways(all, hosts, await describeFleets({ hosts, structureOf }, declared));
}

/** Each host can have a configuration of its own, and parsing is slow. Every fleet gets at least one. */
const MOST_PARSED = 100;

async function addExporters(failing: readonly Symptom[], structureOf: ReadStructure): Promise<void> {
  const fleets = Map.groupBy(failing, ({ host }) => host.fleet);
  for (const own of fleets.values())
    for (const [config, same] of [...Map.groupBy(own, ({ host }) => host.config)].slice(
      0,
      Math.ceil(MOST_PARSED / fleets.size),
    )) {
      const structure = await structureOf(config);
      for (const it of same) it.exporter = findPart(structure, "exporter", it.trouble?.site.id ?? "");
    }
}

/** One host of each fleet stands for the others. */
async function withUnreadFiles(db: Db, all: readonly Symptom[]): Promise<readonly Symptom[]> {
  const configs = new Map(
    all.flatMap(({ host, trouble }) => (trouble?.is === "unread" ? [[host.fleet, host.config]] : [])),
  );
  if (configs.size === 0) return all;
  const [structureOf, parts] = [await structureReader(db), new Map<string | null, readonly Part[]>()];
  for (const [fleet, config] of configs) parts.set(fleet, (await structureOf(config)).parts);
  return withFileReceivers(all, ({ host }) => parts.get(host.fleet) ?? []);
}

const isProcessorDrop = ({ trouble, kind }: Symptom): boolean => kind === "data_dropped" && trouble?.is !== "unread";

/** The flow graph knows whether a processor is meant to drop everything. One host of each fleet stands for the others. */
async function withoutDeclared(db: Db, all: readonly Symptom[]): Promise<readonly Symptom[]> {
  const examples = new Map(all.flatMap((it) => (isProcessorDrop(it) ? [[it.cause, it] as const] : [])));
  if (examples.size === 0) return all;
  const [live, losing] = [await readLive(db, []), new Set<string>()];
  for (const [cause, { host, trouble }] of examples) {
    const graph = await drawHosts(live, await readGraphHosts(db, { hosts: [host.uid] }));
    if (graph?.components.some((it) => it.id === trouble?.site.id && it.finding?.verdict === "losing"))
      losing.add(cause);
  }
  return all.filter((it) => !isProcessorDrop(it) || losing.has(it.cause));
}
