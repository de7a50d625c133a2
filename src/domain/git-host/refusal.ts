/** Interprets the error responses of GitHub, GitLab and Gitea. */
import { z } from "zod";
import { readRetryAfter } from "../notify/retry.ts";

export type HostResponse = { status: number; header: (name: string) => string | undefined; body: unknown };
/** `missing_commit` and `rejected` concern one request. The others concern all of them. */
export type RefusalKind = "unavailable" | "rate_limited" | "denied" | "missing_commit" | "rejected";
/** `waitMs` is the delay that the Git host requests. */
export type Refusal = { kind: RefusalKind; message: string; status?: number; waitMs?: number };
type Clock = { nowMs: number; parseDate: (text: string) => number };

/** GitHub asks for a minute when a rate limit names no time. */
const DEFAULT_WAIT_MS = 60_000;
const MAX_CHARS = 200;
const ADVICE: Readonly<Record<number, string>> = {
  401: "the credential is wrong or has expired",
  403: "the credential lacks a permission",
  404: "the repository or gitops.apiUrl is wrong, or the credential has no access",
};

export function refusalOf(response: HostResponse, clock: Clock): Refusal {
  const { status, header, body } = response;
  const detail = detailOf(body);
  const message = detail === "" ? `HTTP ${status}` : `HTTP ${status}: ${detail}`;
  const waitMs = requestedWaitMs(header, clock);
  if (status === 429 || (status === 403 && (waitMs !== undefined || /rate limit/i.test(detail))))
    return {
      kind: "rate_limited",
      status,
      message: `rate limit reached (${message})`,
      waitMs: waitMs ?? DEFAULT_WAIT_MS,
    };
  if (status >= 500 || status === 408) return { kind: "unavailable", status, message, waitMs: waitMs ?? 0 };
  if (/No commit found for SHA|Commit Not Found/i.test(detail)) return { kind: "missing_commit", status, message };
  const advice = status < 400 ? "the repository or the API has moved; configure its new address" : ADVICE[status];
  return advice === undefined
    ? { kind: "rejected", status, message }
    : { kind: "denied", status, message: `${advice} (${message})` };
}

function requestedWaitMs(header: HostResponse["header"], { nowMs, parseDate }: Clock): number | undefined {
  const retryAfterMs = readRetryAfter(header("retry-after"), nowMs, parseDate);
  if (retryAfterMs !== null) return retryAfterMs;
  const resetMs = Number(header("x-ratelimit-reset")) * 1000;
  return header("x-ratelimit-remaining") === "0" && resetMs > nowMs ? resetMs - nowMs : undefined;
}

const errorBody = z.object({
  message: z.unknown().optional(),
  error: z.unknown().optional(),
  errors: z.union([z.string(), z.array(z.object({ message: z.string() }))]).catch([]),
});

function detailOf(body: unknown): string {
  const { message, error, errors = [] } = errorBody.safeParse(body).data ?? {};
  return [message, error, ...(typeof errors === "string" ? [errors] : errors.map((it) => it.message))]
    .filter(Boolean)
    .map((part) => (typeof part === "string" ? part : JSON.stringify(part)))
    .join(": ")
    .slice(0, MAX_CHARS)
    .replaceAll(/\p{C}+/gu, " ");
}
