/**
 * One step of a webhook job. Each host gets one signed request, with the same key and body on every retry. An accepted
 * request only means that the work was handed over; the collector's report decides success.
 */
import { webhookLimits, type JobSpec } from "../../domain/executor/executors.ts";
import { webhookBodyOf, webhookKey } from "../../domain/executor/webhook.ts";
import { retryDelayMs } from "../../domain/notify/retry.ts";
import {
  beginRequest,
  endJob,
  failTargets,
  markHanded,
  markRequestFailed,
  type JobTarget,
} from "../../store/offer/executor-work.ts";
import type { Stepped, Work } from "./executor-deps.ts";
import { ExecutorTrouble, isFinal, refusalOf } from "./executor-http.ts";
import { signedHeaders } from "../notify/notify-send.ts";

type HookWork = Work<Extract<JobSpec, { type: "webhook" }>>;

/** The maximum number of concurrent requests per job. */
const AT_ONCE = 5;
/** The poll interval during a hold. */
const HELD_MS = 2_000;

export async function stepWebhook(work: HookWork): Promise<Stepped> {
  const { deps, job, targets } = work;
  const open = targets.filter(({ state, isNeeded }) => state === "waiting" && isNeeded);
  if (open.length === 0) {
    await endJob(deps.pool, job, { status: null, failures: [] }, deps.now());
    return { do: "over" };
  }
  const nowMs = deps.now().getTime();
  const due = open.filter(({ nextMs }) => nextMs === null || nextMs <= nowMs).slice(0, AT_ONCE);
  if (due.length === 0) return { do: "wait", untilMs: Math.min(...open.map(({ nextMs }) => nextMs ?? nowMs)) };
  const sent = await Promise.all(due.map((target) => tell(work, target)));
  return sent.some((it) => it) ? { do: "again" } : { do: "wait", untilMs: nowMs + HELD_MS };
}

/**
 * Sends one host's request and records the result. Returns false, without sending, if the offer is on hold or closed.
 */
async function tell(work: HookWork, target: JobTarget): Promise<boolean> {
  const { deps, job } = work;
  if (!(await beginRequest(deps.pool, job, target.host, deps.now()))) return false;
  try {
    await send(work, target);
    await markHanded(deps.pool, job, target.host, deps.now());
  } catch (error) {
    if (!(error instanceof ExecutorTrouble)) throw error;
    await refused(work, target, error);
  }
  return true;
}

async function send({ deps, job, spec, secret }: HookWork, target: JobTarget): Promise<void> {
  const { url } = spec.webhook;
  const facts = { ...job, ...target };
  const body = webhookBodyOf(facts);
  const key = webhookKey(facts);
  const answer = await deps.http.ask({
    executor: job.executor,
    method: "POST",
    url,
    headers: {
      "content-type": "application/json",
      "user-agent": "myriarch",
      "idempotency-key": key,
      ...signedHeaders(key, deps.now(), body, secret),
    },
    body,
    timeoutMs: webhookLimits(spec.webhook).timeoutMs,
    verifyTls: true,
  });
  const says = { 401: "the signature was rejected; both sides must use the same secret" };
  if (answer.status < 200 || answer.status >= 300) throw refusalOf(job.executor, answer, says);
}

async function refused({ deps, job, spec }: HookWork, target: JobTarget, error: ExecutorTrouble): Promise<void> {
  const { host } = target;
  const tries = target.tries + 1;
  const { mostTries } = webhookLimits(spec.webhook);
  const { code, message: said } = error.failure;
  const isLast = isFinal(error) || tries >= mostTries;
  const message = isLast && tries > 1 ? `${said} (${tries} tries)` : said;
  deps.log.warn({ err: error.failure, job: job.id, executor: job.executor, host, tries }, "executor request failed");
  if (isLast) return failTargets(deps.pool, job, [{ host, code, message }]);
  const nextAt = new Date(deps.now().getTime() + retryDelayMs(tries, error.askedMs));
  await markRequestFailed(deps.pool, job, { host, code, message }, nextAt);
}
