/** Who is signed in, and whether the server can be reached: what every control needs to know. */
import { createContext, useContext } from "react";
import type { Me } from "../api/api-types.ts";
import { live } from "../api/live.ts";
import { useStore } from "./store.ts";

export const WhoAsks = createContext<Me | undefined>(undefined);
/** Who is signed in; only below `Frame`. */
export function useMe(): Me {
  const me = useContext(WhoAsks);
  if (me === undefined) throw new Error("useMe is for pages inside the frame");
  return me;
}

/** Whether the server can be reached: controls are off while it cannot. */
export const useIsLive = (): boolean => useStore(live).is !== "lost";
