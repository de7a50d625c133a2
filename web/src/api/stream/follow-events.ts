/**
 * One connection to the server's event stream, for ever: resumes after the last event that it saw, says whether it is live,
 * and tells an outage from an ended session by asking. It decides nothing about data: whoever listens does.
 */

export type Change = { topic: string; [field: string]: unknown };
/** What tabs tell each other, and what a page reacts to. Times are milliseconds of the browser's clock, `serverAt` text. */
export type StreamMessage =
  | { kind: "ping"; serverAt: string; heardAt: number }
  | { kind: "change"; id: string; change: Change; heardAt: number }
  /** Something may have been missed: read again what is on screen, once. */
  | { kind: "reset"; heardAt: number }
  | { kind: "lost"; heardAt: number; retryAt: number }
  | { kind: "signed_out" };

export type FollowPorts = {
  open: (url: string) => EventSource;
  /** Whether the server still knows this session; `away`: it does not answer. */
  stillIn: () => Promise<"in" | "out" | "away">;
  now: () => number;
};

/** Nothing heard for three pings: not live, whatever the connection says. */
export const SILENT_MS = 45_000;
const LOOK_MS = 5_000;
const AGAIN_MS = [1_000, 2_000, 4_000, 8_000, 15_000];

const addressOf = (lastId: string): string =>
  `/api/v1/events${lastId === "" ? "" : `?lastEventId=${encodeURIComponent(lastId)}`}`;
const listenTo =
  (source: EventSource) =>
  (name: string, then: (event: MessageEvent<string>) => void): void =>
    source.addEventListener(name, (event) => then(event as MessageEvent<string>));

export type Tell = (message: StreamMessage) => void;
export type Following = { now: () => void; stop: () => void };

/**
 * Follows until `stop`. `tell` gets each message in order; `now` tries at once instead of at `retryAt`. `gap`: something may
 * have been missed, such as by a tab that takes the stream over.
 */
export function followEvents(ports: FollowPorts, tell: Tell, lastId = "", gap = false): Following {
  let source: EventSource | undefined;
  let heardAt = 0;
  let openedAt = 0;
  let failures = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let stopped = false;

  const heard = (): number => {
    failures = 0;
    heardAt = ports.now();
    return heardAt;
  };
  const open = (): void => {
    clearTimeout(timer);
    source?.close();
    source = ports.open(addressOf(lastId));
    openedAt = ports.now();
    const on = listenTo(source);
    on("ping", ({ data }) => {
      // Hints are not kept by the server, so after a gap everything on screen is read again, also when events resume.
      tell({ kind: "ping", serverAt: (JSON.parse(data) as { at: string }).at, heardAt: heard() });
      if (gap) tell({ kind: "reset", heardAt });
      gap = false;
    });
    on("change", ({ data, lastEventId }) => {
      if (lastEventId !== "") lastId = lastEventId;
      tell({ kind: "change", id: lastId, change: JSON.parse(data) as Change, heardAt: heard() });
    });
    on("reset", () => {
      lastId = "";
      tell({ kind: "reset", heardAt: heard() });
    });
    on("error", () => void lost());
  };
  const lost = async (): Promise<void> => {
    source?.close();
    source = undefined;
    gap = true;
    const wait = AGAIN_MS[Math.min(failures++, AGAIN_MS.length - 1)] ?? 0;
    tell({ kind: "lost", heardAt, retryAt: ports.now() + wait });
    timer = setTimeout(open, wait);
    if ((await ports.stillIn()) === "out" && !stopped) {
      clearTimeout(timer);
      tell({ kind: "signed_out" });
    }
  };
  const isSilent = (): boolean => source !== undefined && ports.now() - Math.max(heardAt, openedAt) > SILENT_MS;
  const watch = setInterval(() => isSilent() && void lost(), LOOK_MS);
  open();
  return {
    now: open,
    stop: () => {
      stopped = true;
      clearInterval(watch);
      clearTimeout(timer);
      source?.close();
    },
  };
}
