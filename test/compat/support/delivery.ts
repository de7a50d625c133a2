/** The traffic, incident and throughput history of the fleets of record/flow-scenario.ts. */
import type { z } from "zod";
import type { agentFlow } from "../../../src/domain/api-schemas/data-flow.ts";
import type { deliveryIncident, flowHistory } from "../../../src/domain/api-schemas/delivery.ts";
import { agentOn, untilEqual, type Standalone } from "./standalone.ts";

/** The parameters with which a fleet's filter drops all data. */
export const FILTER_ALL = { condition: "severity_number < 99" };

type History = z.output<typeof flowHistory>;
export type Delivery = { incident?: z.output<typeof deliveryIncident>; failing: History; delivering: History };

export async function readDelivery({ get }: Standalone): Promise<Delivery> {
  const { incident } = await get<Pick<Delivery, "incident">>("/fleets/losing");
  return {
    ...(incident && { incident }),
    failing: await get("/fleets/losing/flow-history?hours=3"),
    delivering: await get("/fleets/spent/flow-history?hours=3"),
  };
}

async function flowOf(it: Standalone, host: string): Promise<z.output<typeof agentFlow>> {
  return it.get(`/agents/${(await agentOn(it, host, "collector"))?.uid}/flow`);
}

export const untilReporting = (it: Standalone, host: string): Promise<void> =>
  untilEqual(async () => (await flowOf(it, host)).current !== null, true);

/** Waits until the gate has a baseline for the host. Without one, any drop would pass. */
export const untilDelivering = (it: Standalone, host: string): Promise<void> =>
  untilEqual(async () => {
    const { current } = await flowOf(it, host);
    return current?.rates.signals.some(({ sent }) => sent * current.windowSeconds >= 500);
  }, true);
