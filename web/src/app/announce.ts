/** What a screen reader is told of state changes: the newest, at most every five seconds. Counters are silent. */
import { createStore } from "./store.ts";

const GAP_MS = 5_000;
export const spoken = createStore("");
let lastAt = 0;
let timer: ReturnType<typeof setTimeout> | undefined;

export function announce(text: string): void {
  clearTimeout(timer);
  const speak = (): void => {
    lastAt = Date.now();
    spoken.set(text);
  };
  const wait = lastAt + GAP_MS - Date.now();
  if (wait <= 0) speak();
  else timer = setTimeout(speak, wait);
}
