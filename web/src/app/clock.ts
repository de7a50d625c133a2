/** The server's clock in the browser: offset learned from the stream, one ticker for everything that counts. */
import { createStore, useStore } from "./store.ts";
import { zoneChoice, zoneOf } from "./settings.ts";
import type { Zone } from "../format/time.ts";

/** Milliseconds that the server is ahead of the browser. */
const offset = createStore(0);
/** The server's time, once a second. */
const ticker = createStore(Date.now());

export const serverNow = (): number => Date.now() + offset.get();
/** Of a moment of the browser's clock: the same moment by the server's. */
export const toServer = (browserMs: number): number => browserMs + offset.get();

/** Called with each time that the server tells. A second more or less is the way of the message, not the clock. */
export function learnServerTime(text: string): void {
  const at = Date.parse(text);
  if (Number.isNaN(at)) return;
  const found = at - Date.now();
  if (Math.abs(found - offset.get()) > 1_000) offset.set(found);
  ticker.set(serverNow());
}

setInterval(() => ticker.set(serverNow()), 1_000);

/** The server's time, again every second. */
export const useNow = (): number => useStore(ticker);
/** How far the browser's clock is ahead of the server's, in milliseconds. */
export const useAhead = (): number => -useStore(offset);
export const useZone = (): Zone => zoneOf(useStore(zoneChoice));
