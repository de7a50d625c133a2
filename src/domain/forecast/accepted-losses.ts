/** The loss of a whole service is accepted only by its name. */
import { serviceDrop, type FlowPolicy } from "../data-flow/gate/flow-policy.ts";
import { serviceName } from "../data-flow/services/counts.ts";
import { OTLP } from "../pipeline-test/otlp.ts";
import { BUILT_IN_SERVICE } from "./built-in-sample.ts";
import type { StreamForecast } from "./compare-stream.ts";
import { keyOf } from "./routes.ts";
import { namesText, type Finding } from "./comparison.ts";
import type { FleetForecast } from "./report.ts";

export const UNACCEPTED = "loss_not_accepted";

export const lostIn = ({ streams }: FleetForecast): string[] => [
  ...new Set(streams.flatMap(({ lostServices = [] }) => lostServices)),
];

/** What the built-in sample's service is called in messages and declarations. */
const UNSAMPLED = "(unsampled services)";

/** The losses that the gate's own rule would not accept. A name that is gone counts too. */
export function unacceptedLosses(
  streams: readonly StreamForecast[],
  granted: Pick<FlowPolicy, "allowances" | "forecasts">,
): Finding[] {
  return [...Map.groupBy(streams, keyOf).values()].flatMap((same) => {
    const [{ id, signal: kind }] = same as [StreamForecast];
    const signal = OTLP[kind].pipeline;
    const names = [...new Set(same.flatMap(({ lost, gone }) => [...lost, ...gone]))]
      .map((name) => (name === BUILT_IN_SERVICE ? UNSAMPLED : name))
      .filter((name) => serviceDrop(granted, { signal, name: serviceName(name) }, [id]) < 1);
    const message = `${id} would get no ${signal} under the ${names.length === 1 ? "name" : "names"} ${namesText(names)}, and no declaration accepts that`;
    return names.length === 0 ? [] : { code: UNACCEPTED, message };
  });
}
