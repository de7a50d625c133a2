/**
 * Changes on hosts that count by service, written without reading the gate. Do not read them while you tune it. An
 * address names the public report that describes the mistake or the setting. The traffic and the values are our own.
 */
import type { Scenario } from "../../scenario.ts";
import { LOGS } from "./logs.ts";
import { METRICS } from "./metrics.ts";
import { NODES } from "./nodes.ts";
import { TRACES } from "./traces.ts";

export const HELD_OUT_2: Scenario[] = [...TRACES, ...LOGS, ...NODES, ...METRICS];
