/** What the restarts of a preview's targets lose. A change of the version alone restarts them too. */
import { setImmediate as yieldToEventLoop } from "node:timers/promises";
import { describeRestarts, restartCosts, type RestartCost } from "../../domain/collector/restart-costs.ts";
import type { PreviewedFleet } from "../../domain/diagnostics/previewed-fleet.ts";
import { parseRendered } from "../../domain/fleet/parse-rendered.ts";
import { mostDifferentFirst } from "../../domain/forecast/fleet-effects.ts";
import type { Db } from "../../store/database.ts";
import type { Configs } from "../../store/plan/baseline-states.ts";
import { readOldTexts } from "./preview-texts.ts";

/** For each fleet. */
const MAX_PAIRS = 10;

const costsIn = (text: string): RestartCost[] => restartCosts(parseRendered(text));

export async function addRestartLosses(db: Db, fleets: readonly PreviewedFleet[], configs: Configs): Promise<void> {
  for (const fleet of fleets.filter(({ up, down, configs: changed }) => up + down + changed > 0)) {
    const distinct = new Map(
      fleet.targets.map(({ fromConfig: from, toConfig }) => [
        `${from}>${toConfig}`,
        { from, to: toConfig ?? from ?? "", hosts: 1, examples: [] },
      ]),
    );
    const pairs = mostDifferentFirst([...distinct.values()], ({ to }) => configs.get(to)?.length ?? 0).slice(
      0,
      MAX_PAIRS,
    );
    const stored = await readOldTexts(db, pairs);
    const groups = [];
    for (const [at, { from, to }] of pairs.entries()) {
      const [running = "", planned] = [stored[at], to === from ? undefined : configs.get(to)];
      const before = running === "" ? null : costsIn(running);
      groups.push({ before, after: planned === undefined ? (before ?? []) : costsIn(Buffer.from(planned).toString()) });
      await yieldToEventLoop();
    }
    const line = describeRestarts(groups);
    if (line !== undefined) fleet.restartLoss = line;
  }
}
