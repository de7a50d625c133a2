/** The quickstart's installation without its hosts: API, worker, depots and a Git repository. */
import { openStage, type Stage } from "../../../src/demo/stage/stage.ts";
import { createTourApi, type TourApi } from "../../../src/demo/tour/api.ts";
import { openDataFolder } from "../../../src/embedded/data-folder.ts";

/** Call `syncGit` after each commit: the server rarely polls, because a poll starts about ten processes. */
export async function openInteropStage(dataDir: string): Promise<{ stage: Stage; api: TourApi }> {
  // A new stage prefers ports 8080 and 9464, for which two tests would race. It keeps those that its folder has chosen.
  const folder = await openDataFolder(dataDir, () => undefined);
  for (const name of ["server", "metrics"]) await folder.ports.take(name);
  folder.release();
  const stage = await openStage({
    dataDir,
    log: () => undefined,
    simulated: 0,
    pollInterval: "1m",
    postgresSettings: { fsync: "off" },
  });
  return { stage, api: createTourApi(stage.server.url, stage.credentials.adminToken) };
}

export async function syncGit({ server, credentials }: Stage): Promise<void> {
  const headers = { authorization: `Bearer ${credentials.adminToken}` };
  const response = await fetch(`${server.url}/api/v1/gitops/sync`, { method: "POST", headers });
  const text = await response.text();
  if (!response.ok) throw new Error(`the sync request returned ${response.status}: ${text}`);
}
