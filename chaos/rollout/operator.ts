/** An operator who pauses and resumes, and asks again with the same key until the server answers. */
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { FLEET, type Stage } from "./stage.ts";

const TIMEOUT_MS = 15_000;
const AGAIN_MS = 200;

/** `refused`: the rollout is over, or the control does not fit it any more. */
export type Answer = { outcome: "taken" | "refused"; at: number };

/** Resolves with the first answer, or undefined when `signal` is aborted before one came. */
export async function control(
  { api, credentials }: Pick<Stage, "api" | "credentials">,
  n: number,
  name: "pause" | "resume",
  signal: AbortSignal,
): Promise<Answer | undefined> {
  const key = randomUUID();
  const headers = {
    authorization: `Bearer ${credentials.adminToken}`,
    "content-type": "application/json",
    "idempotency-key": key,
  };
  for (; !signal.aborted; await delay(AGAIN_MS, undefined, { signal }).catch(() => undefined)) {
    const response = await fetch(`${api.url}/api/v1/rollouts/${FLEET}/${n}/${name}`, {
      method: "POST",
      headers,
      body: JSON.stringify({ reason: "chaos" }),
      signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]),
    }).catch(() => undefined);
    const at = performance.now();
    await response?.body?.cancel();
    if (response?.ok) return { outcome: "taken", at };
    if (response?.status === 409) return { outcome: "refused", at };
    if (response !== undefined && response.status < 500 && response.status !== 429)
      throw new Error(`${name} was answered with ${response.status}`);
  }
  return undefined;
}
