/** The user's settings, saved in localStorage. */
import { createStore, type Store } from "./store.ts";
import type { Zone } from "../format/time.ts";

type ZoneChoice = "local" | "utc";
export const THEMES = ["system", "light", "dark"] as const;

function persisted<T extends string>(key: string, allowed: readonly T[], fallback: T): Store<T> {
  const read = (): T => {
    try {
      return allowed.find((it) => it === localStorage.getItem(key)) ?? fallback;
    } catch {
      return fallback; // storage is disabled, so the setting lasts as long as the tab
    }
  };
  const store = createStore<T>(read());
  store.subscribe(() => {
    try {
      localStorage.setItem(key, store.get());
    } catch {
      return; // storage is disabled, so the setting is not saved
    }
  });
  return store;
}

export const zoneChoice = persisted<ZoneChoice>("myriarch-zone", ["local", "utc"], "local");
export const themeChoice = persisted("myriarch-theme", THEMES, "system");
/** Whether keyboard shortcuts are enabled. */
export const keysChoice = persisted<"on" | "off">("myriarch-keys", ["on", "off"], "on");
export const zoneOf = (choice: ZoneChoice): Zone => (choice === "utc" ? "UTC" : undefined);

/** Applies the chosen theme, now and whenever it changes. */
export function applyTheme(): void {
  const apply = (): void => {
    const choice = themeChoice.get();
    if (choice === "system") delete document.documentElement.dataset["theme"];
    else document.documentElement.dataset["theme"] = choice;
  };
  apply();
  themeChoice.subscribe(apply);
}
