/** The server's clock in the browser. The event stream supplies the offset, and one ticker drives every timer. */
import { createStore, useStore } from "./store.ts";
import { zoneChoice, zoneOf } from "./settings.ts";
import type { Zone } from "../format/time.ts";

/** Milliseconds that the server is ahead of the browser. */
const offset = createStore(0);
/** The server's time, updated once a second. */
const ticker = createStore(Date.now());

export const serverNow = (): number => Date.now() + offset.get();
/** Converts a time from the browser's clock to the server's. */
export const toServer = (browserMs: number): number => browserMs + offset.get();

/** Updates the offset from a server timestamp. A change of up to a second is ignored as network delay. */
export function learnServerTime(text: string): void {
  const at = Date.parse(text);
  if (Number.isNaN(at)) return;
  const measured = at - Date.now();
  if (Math.abs(measured - offset.get()) > 1_000) offset.set(measured);
  ticker.set(serverNow());
}

setInterval(() => ticker.set(serverNow()), 1_000);

/** The server's time. Re-renders every second. */
export const useNow = (): number => useStore(ticker);
/** How far the browser's clock is ahead of the server's, in milliseconds. */
export const useAhead = (): number => -useStore(offset);
export const useZone = (): Zone => zoneOf(useStore(zoneChoice));
