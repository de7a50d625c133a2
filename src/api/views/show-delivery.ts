/** A fleet's delivery incident and throughput history, as the API shows them. */
import type { z } from "zod";
import { chartOf, HOUR_MS, rangeStart, stepMinutes } from "../../domain/data-flow/delivery/history.ts";
import { incidentAdvice, incidentText } from "../../domain/data-flow/describe/delivery.ts";
import type * as schemas from "../../domain/api-schemas/delivery.ts";
import type { Pool } from "../../store/database.ts";
import { readMarkers, readPeriods } from "../../store/delivery/history.ts";
import type { OpenIncident } from "../../store/delivery/incidents.ts";
import { readWatched, SETTLED_AFTER_MS } from "../../store/delivery/settle-minutes.ts";

const timeOf = (ms: number): string => new Date(ms).toISOString();

export const showIncident = ({
  fleet,
  losses,
  since,
  checkedAt,
  rollout,
}: OpenIncident): z.output<typeof schemas.deliveryIncident> => ({
  since: since.toISOString(),
  checkedAt: checkedAt.toISOString(),
  message: incidentText(losses),
  todo: incidentAdvice(fleet, losses, rollout),
  losses: losses.map(({ kind, signal, exporter, sinceMs, share, error, processor }) => ({
    kind,
    signal,
    exporter,
    since: timeOf(sinceMs),
    ...(share !== undefined && { share }),
    ...(processor !== undefined && { processor }),
    ...(error !== undefined && { error }),
  })),
  rollout,
});

const MAX_MARKERS = 500;

export async function showFlowHistory(
  pool: Pool,
  fleet: string,
  hours: number,
  nowMs: number,
): Promise<z.output<typeof schemas.flowHistory>> {
  const fromMs = rangeStart(hours, stepMinutes(hours), nowMs);
  const [periods, watched, markers] = await Promise.all([
    readPeriods(pool, fleet, fromMs, nowMs),
    readWatched(pool, [fleet]),
    readMarkers(pool, fleet, fromMs, MAX_MARKERS),
  ]);
  // A short history is shown in more detail.
  const minutes = stepMinutes(Math.min(hours, (nowMs - (periods[0]?.atMs ?? 0)) / HOUR_MS));
  // The latest minutes are still incomplete, so the chart must not show them as a gap.
  const untilMs = nowMs - 2 * SETTLED_AFTER_MS;
  const { timesMs, incomplete, signals } = chartOf(periods, watched.get(fleet)?.streams ?? [], { minutes, untilMs });
  return {
    stepSeconds: 60 * minutes,
    times: timesMs.map(timeOf),
    incomplete,
    signals,
    rollouts: markers.map((it) => ({ ...it, at: it.at.toISOString() })),
  };
}
