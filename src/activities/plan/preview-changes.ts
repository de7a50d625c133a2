/** The masked configuration diffs of a preview, grouped like those of a rollout. */
import { setImmediate as yieldToEventLoop } from "node:timers/promises";
import { createChangeGrouper } from "../../domain/changes/group-changes.ts";
import type { PreviewedFleet } from "../../domain/diagnostics/previewed-fleet.ts";
import { objectsOf } from "../../domain/gitops/snapshot.ts";
import { valuesOf } from "../../domain/secrets/detect.ts";
import { flowsOf } from "../../domain/secrets/flows.ts";
import { specPlace } from "../../domain/secrets/place.ts";
import type { Db } from "../../store/database.ts";
import { readSecretFlows } from "../../store/gitops/secret-flows.ts";
import { hex } from "./plan-render.ts";
import { createTextReader, pairsOf, readOldTexts, type Planned } from "./preview-texts.ts";

const BATCH = 250;
/**
 * The time limit for all fleets together. Each fleet gets at least one diff; hosts not compared in time count as
 * pending.
 */
const BUDGET_MS = 10_000;

export async function addChanges(db: Db, fleets: readonly PreviewedFleet[], planned: Planned): Promise<void> {
  const blueprints = objectsOf(planned.snapshot, "Blueprint").map(({ spec }) => spec);
  const flows = flowsOf(valuesOf(blueprints, specPlace()), await readSecretFlows(db));
  const textsOf = createTextReader(planned);
  const deadline = performance.now() + BUDGET_MS;
  for (const fleet of fleets) {
    const pairs = pairsOf(fleet.targets);
    const grouper = createChangeGrouper(hex, flows);
    let stored: (string | undefined)[] = [];
    for (const [at, pair] of pairs.entries()) {
      if (at > 0 && performance.now() > deadline) break;
      if (stored.length === 0) stored = await readOldTexts(db, pairs.slice(at, at + BATCH));
      const before = stored.shift();
      grouper.add(pair, before === undefined ? null : textsOf(pair, before));
      await yieldToEventLoop();
    }
    fleet.configuration = { ...grouper.summarize(pairs), hosts: pairs.reduce((sum, { hosts }) => sum + hosts, 0) };
  }
}
