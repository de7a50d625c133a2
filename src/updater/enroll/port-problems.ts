/** Finds the processes that hold ports of the collector or the supervisor, and says how to adopt one that is a collector. */
import { readFile } from "node:fs/promises";
import { adoptCommand } from "../../domain/adoption/retired-units.ts";
import { serviceOfCgroup } from "../../domain/adoption/systemd-text.ts";
import { configFileOf } from "../../domain/updater/collector-launch.ts";
import { METRICS_PORT } from "../../domain/updater/listening-ports.ts";
import type { UpdaterSettings } from "../config.ts";
import { findHolders, holderText } from "../host/ports.ts";
import { isCollectorOf } from "../host/processes.ts";
import { SUPERVISOR } from "./system.ts";
import type { Unit } from "./units.ts";

/** `argv` is this run's command line, from which the suggested command is built. */
export async function portProblems(
  settings: UpdaterSettings,
  replaced: readonly Unit[],
  argv: readonly string[],
): Promise<string[]> {
  const urls = [settings.supervisor.healthUrl, settings.collector.healthUrl].filter((url) => url !== undefined);
  const ports = new Set([METRICS_PORT, ...urls.map((url) => Number(new URL(url).port))]);
  const isOurs = isCollectorOf(settings.installDir, settings.binary);
  const [problems, collectors] = [new Set<string>(), new Set<string>()];
  for (const holder of await findHolders(ports)) {
    const { pid, args } = holder.process;
    if (holder.on === "other" || isOurs(holder.process)) continue;
    const unit = serviceOfCgroup(await readFile(`/proc/${pid}/cgroup`, "utf8").catch(() => ""));
    if (replaced.some(({ name, mainPid }) => name === unit || mainPid === pid)) continue;
    const owner = unit === undefined ? "" : ` of ${unit}`;
    problems.add(`A port that the collector or the supervisor needs is in use: ${holderText(holder)}${owner}.`);
    if (unit !== undefined && unit !== `${SUPERVISOR}.service` && configFileOf(args) !== undefined)
      collectors.add(unit);
  }
  const advice = Array.from(
    collectors,
    (unit) => `To take over the collector of ${unit}, run: ${adoptCommand(argv, unit)}`,
  );
  return [...problems, ...advice];
}
