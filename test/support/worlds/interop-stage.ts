/** The quickstart's installation without its hosts: API, worker, depots and a Git repository. */
import { openStage, type Stage } from "../../../src/demo/stage/stage.ts";
import { createTourApi, type TourApi } from "../../../src/demo/tour/api.ts";
import { reserveStagePorts } from "../stage-ports.ts";

/** Call `api.syncGit` after each commit: the server rarely polls, because a poll starts about ten processes. */
export async function openInteropStage(dataDir: string): Promise<{ stage: Stage; api: TourApi }> {
  await reserveStagePorts(dataDir);
  const stage = await openStage({
    dataDir,
    log: () => undefined,
    simulated: 0,
    pollInterval: "1m",
    postgresSettings: { fsync: "off" },
  });
  return { stage, api: createTourApi(stage.server.url, stage.credentials.adminToken) };
}
