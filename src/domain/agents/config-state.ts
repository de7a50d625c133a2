/**
 * Derives an agent's configuration state. The last received hash counts, whatever its status. FAILED(B) followed by
 * APPLIED(A) without an offer of A means that the supervisor reverted. If a supervisor reports nothing, as older ones
 * do for identical content under a new hash, its effective configuration decides.
 */
import { isBaseConfig } from "./base-config.ts";

import { SEE_HOST_LOG } from "./agent-error.ts";

export type ConfigFacts = {
  /** The hexadecimal hash of the last configuration that the agent received, or null if none. */
  receivedHash: string | null;
  /** A value of OpAMP's `RemoteConfigStatuses` enum. */
  status: number;
  error: string;
  sentHash: string | null;
  sentAtMs: number | null;
  sentBy: "offer" | "resync" | "take_back" | null;
  failedHash: string | null;
  failedError: string;
  /**
   * The hash of the sent configuration that the effective one fully contains. Null if none does, or it was not checked.
   */
  effectiveOf: string | null;
  /** Components that the desired configuration needs and the build lacks. Null if unknown. */
  missing: readonly string[] | null;
};
export type ConfigState =
  | { state: "none"; text: string }
  | { state: "incompatible"; text: string; missing: readonly string[] }
  | { state: "sent" | "applying" | "applied" | "failed" | "unanswered"; text: string }
  | { state: "returned"; text: string; by: "agent" | "server" };

const NO_REASON = `the supervisor gave no reason; ${SEE_HOST_LOG}`;
const STATUS = { unset: 0, applied: 1, applying: 2, failed: 3 } as const;
/** A supervisor responds immediately, or after its `config_apply_timeout` (5 s by default). */
export const UNANSWERED_MS = 30_000;

export function configState(it: ConfigFacts, nowMs: number): ConfigState {
  const answered = it.sentHash === null || it.sentHash === it.receivedHash || it.failedHash === it.sentHash;
  if (!answered) return unansweredState(it, nowMs);
  if (it.missing !== null && it.missing.length > 0)
    return { state: "incompatible", missing: it.missing, text: incompatibleText(it.missing) };
  if (it.receivedHash === null) return { state: "none", text: "no configuration from Myriarch" };
  if (it.status === STATUS.failed) return { state: "failed", text: it.error || NO_REASON };
  if (it.status === STATUS.applying) return { state: "applying", text: "the supervisor is restarting the collector" };
  if (it.status !== STATUS.applied) return { state: "sent", text: "received; status unknown" };
  return returnedState(it) ?? { state: "applied", text: "applied" };
}

export const incompatibleText = (missing: readonly string[]): string =>
  `the collector build lacks ${missing.slice(0, MAX_NAMED).join(", ")}${missing.length > MAX_NAMED ? " and more" : ""}`;
const MAX_NAMED = 10;

function unansweredState(it: ConfigFacts, nowMs: number): ConfigState {
  if (nowMs - (it.sentAtMs ?? nowMs) < UNANSWERED_MS) return { state: "sent", text: "sent; waiting for a response" };
  if (it.effectiveOf === it.sentHash)
    return { state: "applied", text: "no status was reported, but the effective configuration matches the one sent" };
  return { state: "unanswered", text: "a configuration was sent, but the agent has reported no status for it" };
}

/** The agent rejected one configuration and runs another. Determines whether it or the server reverted. */
function returnedState({
  failedHash,
  failedError,
  receivedHash,
  sentHash,
  sentBy,
}: ConfigFacts): ConfigState | undefined {
  if (failedHash === null || failedHash === receivedHash) return undefined;
  const why = failedError || NO_REASON;
  if (sentHash === failedHash)
    return { state: "returned", by: "agent", text: `the supervisor reverted to the previous configuration: ${why}` };
  if (isBaseConfig(receivedHash))
    return {
      state: "returned",
      by: "server",
      text: `the collector runs its base configuration because its first configuration failed: ${why}`,
    };
  if (sentBy === "take_back")
    return { state: "returned", by: "server", text: `the server reverted a newer configuration: ${why}` };
  return undefined;
}
