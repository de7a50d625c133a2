/** What a person chose for this browser: zone of times, light or dark. Kept in the browser where it keeps things. */
import { createStore, type Store } from "./store.ts";
import type { Zone } from "../format/time.ts";

type ZoneChoice = "local" | "utc";
export type ThemeChoice = "system" | "light" | "dark";

function kept<T extends string>(key: string, allowed: readonly T[], first: T): Store<T> {
  const read = (): T => {
    try {
      return allowed.find((it) => it === localStorage.getItem(key)) ?? first;
    } catch {
      return first; // storage is switched off: the choice lasts as long as the tab
    }
  };
  const store = createStore<T>(read());
  store.subscribe(() => {
    try {
      localStorage.setItem(key, store.get());
    } catch {
      return; // as above
    }
  });
  return store;
}

export const zoneChoice = kept<ZoneChoice>("myriarch-zone", ["local", "utc"], "local");
export const themeChoice = kept<ThemeChoice>("myriarch-theme", ["system", "light", "dark"], "system");
/** Single keys of the pages. */
export const keysChoice = kept<"on" | "off">("myriarch-keys", ["on", "off"], "on");
export const zoneOf = (choice: ZoneChoice): Zone => (choice === "utc" ? "UTC" : undefined);

/** Keeps the page's theme what was chosen; `system` leaves it to the browser. */
export function applyTheme(): void {
  const apply = (): void => {
    const choice = themeChoice.get();
    if (choice === "system") delete document.documentElement.dataset["theme"];
    else document.documentElement.dataset["theme"] = choice;
  };
  apply();
  themeChoice.subscribe(apply);
}
