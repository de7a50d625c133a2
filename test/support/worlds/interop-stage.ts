/** The quickstart's installation on this worker's servers: API, worker, depots and a Git repository. */
import { setTimeout as delay } from "node:timers/promises";
import { openStage, type Stage, type StageOptions } from "../../../src/demo/stage/stage.ts";
import { createTourApi, type TourApi } from "../../../src/demo/tour/api.ts";
import { eventually } from "../eventually.ts";
import { reserveStagePorts } from "../stage-ports.ts";
import { openOwnStorage } from "./own-storage.ts";

/** The API of the stage that this test file opened last. */
let latest: TourApi | undefined;

/**
 * Starts no hosts unless `options` asks for them. Call `api.syncGit` after each commit: the server rarely polls,
 * because a poll starts about ten processes.
 */
export async function openInteropStage(
  dataDir: string,
  options: Partial<Pick<StageOptions, "log" | "simulated" | "hosts">> = {},
): Promise<{ stage: Stage; api: TourApi }> {
  await reserveStagePorts(dataDir);
  const { database, temporalAddress, configure } = await openOwnStorage();
  const stage = await openStage({
    dataDir,
    log: () => undefined,
    simulated: 0,
    pollInterval: "1m",
    env: { DATABASE_URL: database.url, TEMPORAL_ADDRESS: temporalAddress },
    configureServer: configure,
    ...options,
  }).catch(async (error: unknown) => {
    await database.drop();
    throw error;
  });
  const stop = async (): Promise<void> => {
    try {
      await stage.stop();
    } finally {
      await database.drop();
    }
  };
  latest = createTourApi(stage.server.url, stage.credentials.adminToken);
  return { stage: { ...stage, stop }, api: latest };
}

/** Describes the newest rollouts in short lines, because a run's summary cuts long ones. */
async function describeRollouts(api: TourApi): Promise<string> {
  const lines: string[] = [];
  for (const { fleet, n, state, reason } of (await api.rollouts()).slice(0, 3)) {
    lines.push(`${fleet}/${n} ${state}: ${reason}`);
    for (const { hostName, phase, why, attempts } of (await api.targets(fleet, n)).slice(0, 3))
      lines.push(`  ${hostName} ${phase}: ${attempts.at(-1)?.error || why}`);
  }
  return lines.join("\n");
}

const explain = async (): Promise<string> => (latest ? await describeRollouts(latest).catch(String) : "");

/** Like `eventually`, but probes twice a second. Real hosts take many seconds, and each API call costs CPU time. */
export const pollApi: typeof eventually = (what, probe, timeoutMs, waiting) =>
  eventually(what, probe, timeoutMs, { pause: () => delay(500), explain, ...waiting });
