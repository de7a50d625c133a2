/** A forecast as plain text. */
import type { FleetForecast } from "../../domain/forecast/report.ts";
import { visible } from "../output/terminal.ts";

/** Reports "no change" only if a sample was actually compared. */
export const effectLines = ({ effects, notes }: FleetForecast): string[] =>
  effects.length === 0 && notes.some(({ code }) => code === "sample")
    ? ["the sample shows no change in the data"]
    : effects.map(({ message }) => message);

export const forecastText = (forecasts: readonly FleetForecast[]): string =>
  forecasts
    .flatMap((it) =>
      [...effectLines(it), ...it.notes.map(({ message }) => message)].map(
        (line, at) => `${at === 0 ? `${it.fleet}:` : " ".repeat(it.fleet.length + 1)} ${visible(line)}`,
      ),
    )
    .join("\n");
