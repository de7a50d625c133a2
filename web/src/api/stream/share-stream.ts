/**
 * Shares one event stream between all tabs, because HTTP/1.1 allows only six connections per host. The tab that holds
 * the Web Lock has the connection, and forwards events by BroadcastChannel. A hidden tab hands over to a visible one,
 * because browsers throttle its timers. Plain HTTP has no locks, so each tab connects by itself there.
 */
import {
  followEvents,
  SILENT_MS,
  type FollowPorts,
  type Following,
  type StreamMessage,
  type Listener,
} from "./follow-events.ts";

const LOCK = "myriarch-events";
const CHANNEL = "myriarch-events";

type TabMessage =
  | { from: "holder"; message: StreamMessage }
  /** A new tab asks for the connection state. */
  | { from: "new" }
  /** A visible tab asks to take over the connection. */
  | { from: "visible" }
  /** The user pressed "Reconnect" in a tab without the connection. */
  | { from: "impatient" };

export type SharedStream = { now: () => void; stop: () => void };

/** Delivers every message to this tab, whichever tab has the connection. */
export function shareStream(ports: FollowPorts, emit: Listener): SharedStream {
  if (typeof navigator.locks === "undefined" || typeof BroadcastChannel === "undefined")
    return followAlone(ports, emit);
  const channel = new BroadcastChannel(CHANNEL);
  const stop = new AbortController();
  let following: Following | undefined;
  let releaseLock: (() => void) | undefined;
  let lastId = "";
  let last: StreamMessage | undefined;
  const post = postTo(channel);

  const note = (message: StreamMessage): void => {
    if (message.kind === "change") lastId = message.id;
    if (message.kind === "reset") lastId = "";
    last = message;
    emit(message);
  };
  const lead = async (): Promise<void> => {
    await navigator.locks.request(LOCK, { signal: stop.signal }, async () => {
      const released = new Promise<void>((resolve) => (releaseLock = resolve));
      const broadcast: Listener = (message) => {
        post({ from: "holder", message });
        note(message);
      };
      following = followEvents(ports, broadcast, lastId, last !== undefined);
      await released;
      following.stop();
      following = undefined;
      releaseLock = undefined;
    });
    if (!stop.signal.aborted) await lead();
  };
  channel.addEventListener("message", ({ data }: MessageEvent<TabMessage>) => {
    if (data.from === "holder") return note(data.message);
    if (following === undefined) return;
    if (data.from === "new" && last !== undefined) post({ from: "holder", message: stateOf(last) });
    if (data.from === "impatient") following.now();
    if (data.from === "visible" && document.visibilityState === "hidden") releaseLock?.();
  });
  const seen = (): void => {
    if (document.visibilityState === "visible" && following === undefined) post({ from: "visible" });
  };
  document.addEventListener("visibilitychange", seen);
  const watch = watchSilence(ports, () => (following === undefined ? last : undefined), emit);
  post({ from: "new" });
  seen();
  void untilStopped(lead, stop.signal);
  return {
    now: () => (following === undefined ? post({ from: "impatient" }) : following.now()),
    stop: () => {
      document.removeEventListener("visibilitychange", seen);
      clearInterval(watch);
      stop.abort();
      releaseLock?.();
      channel.close();
    },
  };
}

/** Stopping this tab rejects its wait for the lock. Any other error is unexpected. */
async function untilStopped(lead: () => Promise<void>, stop: AbortSignal): Promise<void> {
  try {
    await lead();
  } catch (error) {
    if (!stop.aborted) throw error;
  }
}

const postTo =
  (channel: BroadcastChannel) =>
  (message: TabMessage): void =>
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- BroadcastChannel takes no target origin
    channel.postMessage(message);

/** A new tab needs only the connection state, because it loads all its data anyway. */
const stateOf = (message: StreamMessage): StreamMessage =>
  message.kind === "change" || message.kind === "reset"
    ? { kind: "ping", serverAt: "", heardAt: message.heardAt }
    : message;

/** Detects that the tab with the connection has gone silent. */
const watchSilence = (
  { now }: FollowPorts,
  lastHeard: () => StreamMessage | undefined,
  emit: Listener,
): ReturnType<typeof setInterval> =>
  setInterval(() => {
    const message = lastHeard();
    if (message === undefined || message.kind === "lost" || message.kind === "signed_out") return;
    if (now() - message.heardAt > SILENT_MS) emit({ kind: "lost", heardAt: message.heardAt, retryAt: now() + 5_000 });
  }, 5_000);

function followAlone(ports: FollowPorts, emit: Listener): SharedStream {
  const following = followEvents(ports, emit);
  return { now: following.now, stop: following.stop };
}
