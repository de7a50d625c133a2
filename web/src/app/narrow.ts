/** Whether the screen is a phone's: what is drawn in another order or folded there, not only in another width. */
import { useSyncExternalStore } from "react";

const NARROW = matchMedia("(max-width: 700px)");
const follow = (run: () => void): (() => void) => {
  NARROW.addEventListener("change", run);
  return () => NARROW.removeEventListener("change", run);
};

export const useNarrow = (): boolean => useSyncExternalStore(follow, () => NARROW.matches);
