/** Further changes, written like those in held-out-2/all.ts. Do not read them while you tune the gate. */
import type { Scenario } from "../../scenario.ts";
import { AGENTS } from "./agents.ts";
import { APPLICATIONS } from "./applications.ts";
import { RELAYS } from "./relays.ts";

export const HELD_OUT_4: Scenario[] = [...AGENTS, ...APPLICATIONS, ...RELAYS];
