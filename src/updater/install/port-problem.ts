/** Looks for port conflicts before the supervisor is stopped. */
import { parse } from "yaml";
import { listeningPorts, METRICS_PORT, type ListeningPort } from "../../domain/updater/listening-ports.ts";
import { readForeignFile } from "../disk/files.ts";
import { findPortConflict } from "../host/port-conflicts.ts";
import { findHolders } from "../host/ports.ts";
import { listProcesses } from "../host/processes.ts";
import type { HostProcess } from "../host/host-process.ts";
import type { ServiceManager } from "../host/service.ts";

export type PortProblemDeps = {
  service: Pick<ServiceManager, "supervisorPid">;
  isOurs: (it: HostProcess) => boolean;
};

export function portProblemOf({ service, isOurs }: PortProblemDeps) {
  return async (effectiveConfig: string | undefined): Promise<string | undefined> => {
    const wanted = effectiveConfig === undefined ? [] : await wantedPorts(effectiveConfig);
    return findPortConflict({
      holders: await findHolders(new Set([METRICS_PORT, ...wanted.map(({ port }) => port)])),
      processes: await listProcesses(),
      wanted,
      supervisorPid: await service.supervisorPid(),
      isOurs,
    });
  };
}

/** Empty if the configuration is missing or invalid. `validate` reports an invalid one. */
async function wantedPorts(effectiveConfig: string): Promise<ListeningPort[]> {
  const text = (await readForeignFile(effectiveConfig))?.toString("utf8") ?? "";
  if (text.trim() === "") return [];
  try {
    return listeningPorts(parse(text, { logLevel: "error", uniqueKeys: false }));
  } catch {
    return []; // the parser's error would not help the user
  }
}
