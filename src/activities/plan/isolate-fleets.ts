/** Keeps an error in one fleet's plan from stopping the others. That fleet is stored as broken, and marked for the next round. */
import type { Assignment } from "../../domain/fleet/assign.ts";
import { maskInText } from "../../domain/secrets/mask.ts";
import { boundedText } from "../../domain/updater/step-error.ts";
import { transaction } from "../../store/database.ts";
import { noteNotification } from "../../store/notify/notifications.ts";
import { clearBroken, markBroken, NOTIFY_AT_FAILURES, readBrokenFleets } from "../../store/plan/broken-fleets.ts";
import { addMarks, readPlannedFleets } from "../../store/plan/plan-marks.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";

export type PlanFailure = { fleet: string; error: unknown };
export type Isolation = {
  failures: PlanFailure[];
  hasFailed(fleet: string): boolean;
  /**
   * Runs `work` for all items at once. If that throws, it runs for each item alone, and calls `fail` for the fleet of
   * each item that throws again.
   */
  run<T>(items: readonly T[], fleetOf: (item: T) => string, work: (some: readonly T[]) => Promise<void>): Promise<void>;
  /**
   * Stores the fleet as broken. `leaving` lists former hosts that the retry must also read. Throws if the database is
   * down, which ends the round.
   */
  fail(fleet: string, error: unknown, leaving?: readonly string[]): Promise<void>;
  /** Clears the broken state of the fleets that this round planned successfully. */
  recover(wasTried: (fleet: string) => boolean): Promise<void>;
};

const MAX_ERROR_CHARS = 500;

export function createIsolation(
  { pool, now }: Pick<RolloutDeps, "pool" | "now">,
  assigned: ReadonlyMap<string, Assignment>,
): Isolation {
  const failures: PlanFailure[] = [];
  const hasFailed = (fleet: string): boolean => failures.some((one) => one.fleet === fleet);

  async function fail(fleet: string, error: unknown, leaving: readonly string[] = []): Promise<void> {
    if (hasFailed(fleet)) return;
    failures.push({ fleet, error });
    const hosts = [...assigned].flatMap(([uid, it]) => (it.fleet === fleet ? uid : []));
    const planned = await readPlannedFleets(pool, hosts);
    // The retry finds the fleet's hosts in the table `wanted`. Arriving hosts are not there yet, so mark each one.
    const arriving = hosts.filter((uid) => planned.get(uid) !== fleet);
    const text = textOf(error);
    await transaction(pool, async (tx) => {
      const at = now();
      const { since, failures: count } = await markBroken(tx, { fleet, error: text, arriving }, at);
      await addMarks(tx, [
        { kind: "fleet", key: fleet, isUrgent: count < NOTIFY_AT_FAILURES },
        ...[...arriving, ...leaving].map((key) => ({ kind: "host" as const, key })),
      ]);
      if (count !== NOTIFY_AT_FAILURES) return;
      const key = `fleet_broken:${fleet}:${since.toISOString()}`;
      await noteNotification(tx, { key, kind: "fleet_broken", at, data: { fleet, error: text } });
    });
  }

  return {
    failures,
    hasFailed,
    fail,
    async run(items, fleetOf, work) {
      if (items.length === 0) return;
      try {
        await work(items);
      } catch {
        for (const item of items) await work([item]).catch((error: unknown) => fail(fleetOf(item), error));
      }
    },
    async recover(wasTried) {
      const broken = (await readBrokenFleets(pool)).map(({ fleet }) => fleet);
      const recovered = broken.filter((fleet) => wasTried(fleet) && !hasFailed(fleet));
      if (recovered.length > 0) await transaction(pool, (tx) => clearBroken(tx, recovered));
    },
  };
}

/** Masks secrets in the error text: it can quote a configuration, and viewers and notification receivers see it. */
const textOf = (error: unknown): string =>
  boundedText(maskInText(error instanceof Error ? error.message : String(error)), MAX_ERROR_CHARS).replaceAll("\0", "");
