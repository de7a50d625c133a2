/** A value outside of React that pages may follow: what the stream, the clock and a person's settings are made of. */
import { useSyncExternalStore } from "react";

export type Store<T> = { get: () => T; set: (next: T) => void; subscribe: (run: () => void) => () => void };

export function createStore<T>(first: T): Store<T> {
  let value = first;
  const followers = new Set<() => void>();
  return {
    get: () => value,
    set: (next) => {
      if (Object.is(next, value)) return;
      value = next;
      for (const run of Array.from(followers)) run();
    },
    subscribe: (run) => {
      followers.add(run);
      return () => followers.delete(run);
    },
  };
}

/** The value, and again whenever it changes. */
export const useStore = <T>(store: Store<T>): T => useSyncExternalStore(store.subscribe, store.get);
