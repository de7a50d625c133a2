/** `myrctl rollouts watch --wait`: a rollout exists only after the server has fetched and planned its commit. */
import { setTimeout as delay } from "node:timers/promises";
import { answered, ApiProblem, type Api } from "../../../client/client.ts";

const POLLS = 300;

/** Resolves when the rollout exists or `signal` aborts. After the last poll, it throws the server's 404. */
export async function waitForRollout(
  api: Api,
  path: { fleet: string; n: number },
  { signal, say, pollMs = 1_000 }: { signal: AbortSignal; say: (text: string) => void; pollMs?: number },
): Promise<void> {
  for (let poll = 1; !signal.aborted; poll++) {
    try {
      await answered(api.GET("/api/v1/rollouts/{fleet}/{n}", { params: { path } }));
      return;
    } catch (error) {
      if (!(error instanceof ApiProblem) || error.problem.status !== 404 || poll === POLLS) throw error;
    }
    if (poll === 1) say(`Waiting for ${path.fleet}/${path.n}. If it does not appear, run: myrctl gitops status`);
    await delay(pollMs);
  }
}
