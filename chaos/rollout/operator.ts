/** Sends an operator's requests, retrying with the same idempotency key until the server responds. */
import { randomUUID } from "node:crypto";
import { sleep } from "./run.ts";
import { FLEET, type Stage } from "./stage.ts";

const TIMEOUT_MS = 15_000;
const AGAIN_MS = 200;

type Server = Pick<Stage, "api" | "credentials">;
/** `refused` is a final HTTP 409: the rollout has ended, or the control no longer applies to its state. */
export type Answer = { outcome: "taken" | "refused"; at: number };

export const control = (
  server: Server,
  n: number,
  name: "pause" | "resume",
  signal: AbortSignal,
): Promise<Answer | undefined> => post(server, `rollouts/${FLEET}/${n}/${name}`, { reason: "chaos" }, signal);

/** Resolves with the first answer, or undefined when `signal` is aborted before one came. */
export async function post(
  { api, credentials }: Server,
  path: string,
  body: object,
  signal: AbortSignal,
): Promise<Answer | undefined> {
  const key = randomUUID();
  const headers = {
    authorization: `Bearer ${credentials.adminToken}`,
    "content-type": "application/json",
    "idempotency-key": key,
  };
  for (; !signal.aborted; await sleep(AGAIN_MS, signal)) {
    const response = await fetch(`${api.url}/api/v1/${path}`, {
      method: "POST",
      headers,
      body: JSON.stringify(body),
      signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]),
    }).catch(() => undefined);
    const at = performance.now();
    const text = await response?.text().catch(() => undefined);
    if (response?.ok) return { outcome: "taken", at };
    if (response === undefined || text === undefined) continue;
    if (response.status === 409) {
      // The key of a request that died with its server stays taken until its lease ends.
      if ((JSON.parse(text) as { code: string }).code === "idempotency_in_progress") continue;
      return { outcome: "refused", at };
    }
    if (response.status < 500 && response.status !== 429) throw new Error(`${path} returned ${response.status}`);
  }
  return undefined;
}
