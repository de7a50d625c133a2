/** The effects and traffic rates that a plan reports for each fleet's real hosts. */
import { isAboutCounting } from "../../domain/collector/counting.ts";
import type { FleetForecast, LiveRate } from "../../domain/forecast/report.ts";
import { plural } from "../../domain/plural.ts";
import type { PlanPreview } from "../plan/plan-text.ts";
import type { Finding } from "../../domain/forecast/comparison.ts";

/** If `effects` is set, it replaces the effects computed from the sample agents. */
export type LiveFleet = { effects?: Finding[]; rates: readonly LiveRate[] };

/** Includes only the fleets in which a host's configuration changes. */
export const liveFleets = ({ fleets }: PlanPreview): Map<string, LiveFleet> =>
  new Map(
    fleets
      .filter(({ configs }) => configs > 0)
      .map(({ fleet, configs, effects = [], traffic = [] }) => {
        const lines = effects
          .filter((it) => !isAboutCounting(it))
          .map(({ code, message, hosts }) => ({
            code,
            message: hosts > 0 && hosts < configs ? `${message} (on ${plural(hosts, "host")} of ${configs})` : message,
          }));
        return [fleet, { effects: lines, rates: traffic }];
      }),
  );

/** The forecast without any sample. */
export const effectsOnly = (plan: PlanPreview, notes: Finding[]): FleetForecast[] =>
  [...liveFleets(plan)].flatMap(([fleet, { effects = [] }]) =>
    effects.length + notes.length === 0 ? [] : { fleet, streams: [], effects, notes },
  );

/** For fleets with an unfinished change, the commit that their other hosts still run. */
export const runningCommits = (plan: PlanPreview | undefined): Map<string, string> =>
  new Map(
    plan?.fleets.flatMap(({ fleet, lastKnownGoodCommit: commit }) =>
      commit === undefined ? [] : [[fleet, commit] as const],
    ),
  );
