import { UNACCEPTED } from "../../domain/forecast/accepted-losses.ts";
import type { FleetForecast } from "../../domain/forecast/report.ts";
import { listText } from "../../domain/plural.ts";
import type { Context } from "../command.ts";
import { NOT_RUN } from "./run-forecast.ts";

const fleetsWith = (forecasts: readonly FleetForecast[], wanted: string): string[] =>
  forecasts.flatMap(({ fleet, effects, notes }) =>
    [...effects, ...notes].some(({ code }) => code === wanted) ? fleet : [],
  );

/** Returns whether the change has a loss that no declaration accepts, and prints what to do about it. */
export function reportLosses(forecasts: readonly FleetForecast[], { io }: Context): boolean {
  const losing = fleetsWith(forecasts, UNACCEPTED);
  if (losing.length > 0)
    io.err(
      `myrctl: the change loses a service or its name in ${listText(losing)}. Fix the change. If the loss is intended, add {service: NAME, drop: "100%"} to dataFlow.expected in the fleet's policy.`,
    );
  return losing.length > 0;
}

/** Returns whether a loss cannot be ruled out in some fleet, and prints which. */
export function reportUnknown(forecasts: readonly FleetForecast[], { io }: Context): boolean {
  const unknown = fleetsWith(forecasts, NOT_RUN);
  if (unknown.length > 0)
    io.err(
      `myrctl: --fail-on-loss cannot check ${listText(unknown)}, because no sample was compared. The forecast says why.`,
    );
  return unknown.length > 0;
}
