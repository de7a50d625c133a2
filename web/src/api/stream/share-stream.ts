/**
 * One event stream per browser, not per tab: HTTP/1.1 allows six connections to a host, and eight open tabs must not stop
 * the ninth from reading. The tab that holds the Web Lock has the connection and tells the others by BroadcastChannel. A
 * hidden holder hands over to a visible tab, which would otherwise depend on timers that browsers slow down. Without locks
 * (plain http) each tab has its own.
 */
import {
  followEvents,
  SILENT_MS,
  type FollowPorts,
  type Following,
  type StreamMessage,
  type Tell,
} from "./follow-events.ts";

const LOCK = "myriarch-events";
const CHANNEL = "myriarch-events";

type Between =
  | { from: "holder"; message: StreamMessage }
  /** A tab that just opened asks how things are. */
  | { from: "new" }
  /** A visible tab wants to hold the stream. */
  | { from: "visible" }
  /** A person pressed "Now" in a tab without the connection. */
  | { from: "impatient" };

export type SharedStream = { now: () => void; stop: () => void };

/** Tells this tab every message, wherever the connection is. */
export function shareStream(ports: FollowPorts, tell: Tell): SharedStream {
  if (typeof navigator.locks === "undefined" || typeof BroadcastChannel === "undefined")
    return followAlone(ports, tell);
  const channel = new BroadcastChannel(CHANNEL);
  const stop = new AbortController();
  let following: Following | undefined;
  let giveUp: (() => void) | undefined;
  let lastId = "";
  let last: StreamMessage | undefined;
  const post = postTo(channel);

  const note = (message: StreamMessage): void => {
    if (message.kind === "change") lastId = message.id;
    if (message.kind === "reset") lastId = "";
    last = message;
    tell(message);
  };
  const hold = async (): Promise<void> => {
    await navigator.locks.request(LOCK, { signal: stop.signal }, async () => {
      const released = new Promise<void>((resolve) => (giveUp = resolve));
      const tellAll: Tell = (message) => {
        post({ from: "holder", message });
        note(message);
      };
      following = followEvents(ports, tellAll, lastId, last !== undefined);
      await released;
      following.stop();
      following = undefined;
      giveUp = undefined;
    });
    if (!stop.signal.aborted) await hold();
  };
  channel.addEventListener("message", ({ data }: MessageEvent<Between>) => {
    if (data.from === "holder") return note(data.message);
    if (following === undefined) return;
    if (data.from === "new" && last !== undefined) post({ from: "holder", message: stateOf(last) });
    if (data.from === "impatient") following.now();
    if (data.from === "visible" && document.visibilityState === "hidden") giveUp?.();
  });
  const seen = (): void => {
    if (document.visibilityState === "visible" && following === undefined) post({ from: "visible" });
  };
  document.addEventListener("visibilitychange", seen);
  const watch = watchSilence(ports, () => (following === undefined ? last : undefined), tell);
  post({ from: "new" });
  seen();
  void untilStopped(hold, stop.signal);
  return {
    now: () => (following === undefined ? post({ from: "impatient" }) : following.now()),
    stop: () => {
      document.removeEventListener("visibilitychange", seen);
      clearInterval(watch);
      stop.abort();
      giveUp?.();
      channel.close();
    },
  };
}

/** Waiting for the lock ends by an error when this tab stops; no other one is expected. */
async function untilStopped(hold: () => Promise<void>, stop: AbortSignal): Promise<void> {
  try {
    await hold();
  } catch (error) {
    if (!stop.aborted) throw error;
  }
}

const postTo =
  (channel: BroadcastChannel) =>
  (between: Between): void =>
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no origin to choose: it is its own
    channel.postMessage(between);

/** What a new tab needs to know of the last message: whether it is live. It reads everything itself anyway. */
const stateOf = (message: StreamMessage): StreamMessage =>
  message.kind === "change" || message.kind === "reset"
    ? { kind: "ping", serverAt: "", heardAt: message.heardAt }
    : message;

/** A tab without the connection notices by itself that the one with it went silent. */
const watchSilence = (
  { now }: FollowPorts,
  lastHeard: () => StreamMessage | undefined,
  tell: Tell,
): ReturnType<typeof setInterval> =>
  setInterval(() => {
    const message = lastHeard();
    if (message === undefined || message.kind === "lost" || message.kind === "signed_out") return;
    if (now() - message.heardAt > SILENT_MS) tell({ kind: "lost", heardAt: message.heardAt, retryAt: now() + 5_000 });
  }, 5_000);

function followAlone(ports: FollowPorts, tell: Tell): SharedStream {
  const following = followEvents(ports, tell);
  return { now: following.now, stop: following.stop };
}
