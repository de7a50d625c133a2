import { UNACCEPTED } from "../../domain/forecast/accepted-losses.ts";
import type { FleetForecast } from "../../domain/forecast/report.ts";
import { listText } from "../../domain/plural.ts";
import type { Context } from "../command.ts";
import { NOT_RUN } from "./run-forecast.ts";

/** Returns the exit code of `--fail-on-loss`, and prints its reason. A fleet that was not compared does not pass. */
export function checkLosses(forecasts: readonly FleetForecast[], { io }: Context): number {
  const fleetsWith = (wanted: string): string[] =>
    forecasts.flatMap(({ fleet, effects, notes }) =>
      [...effects, ...notes].some(({ code }) => code === wanted) ? fleet : [],
    );
  const [losing, unknown] = [fleetsWith(UNACCEPTED), fleetsWith(NOT_RUN)];
  if (losing.length > 0)
    io.err(
      `myrctl: the change loses a service or its name in ${listText(losing)}. Fix the change. If the loss is intended, add {service: NAME, drop: "100%"} to dataFlow.expected in the fleet's policy.`,
    );
  if (unknown.length > 0)
    io.err(
      `myrctl: --fail-on-loss cannot check ${listText(unknown)}, because no sample was compared. The forecast says why.`,
    );
  if (losing.length > 0) return 1;
  return unknown.length > 0 ? 2 : 0;
}
