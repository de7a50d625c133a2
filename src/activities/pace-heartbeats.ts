/** Temporal Cloud bills each heartbeat, so an activity that runs all the time sends only those that its timeout needs. */
import { Context } from "@temporalio/activity";

/** The safety margin between a heartbeat and the heartbeat timeout. */
const MARGIN_MS = 6_000;

/** A heartbeat is sent only if `beat` was called since the last one, so an activity that hangs times out. */
export function paceHeartbeats(): { beat: () => void; stop: () => void } {
  const context = Context.current();
  const { heartbeatTimeoutMs = 0 } = context.info;
  let isAlive = false;
  const send = (): void => {
    if (isAlive) context.heartbeat();
    isAlive = false;
  };
  const everyMs = Math.max(heartbeatTimeoutMs - MARGIN_MS, heartbeatTimeoutMs / 3);
  const timer = everyMs > 0 ? setInterval(send, everyMs) : undefined;
  return { beat: () => void (isAlive = true), stop: () => clearInterval(timer) };
}
