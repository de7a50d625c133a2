import type { World } from "../support/world.ts";
import type { History } from "./history.ts";
import type { Membership } from "./membership.ts";

/** What every check reads. `reached` collects the situations that the sequence has been in. */
export type Context = { world: World; members: Membership; history: History; reached: Set<string> };
