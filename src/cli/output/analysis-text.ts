/** Text output for the analysis checks of a rollout. */
import type { Schemas } from "../../client/client.ts";
import { ageText } from "../../domain/explain/explain-time.ts";
import { plain } from "./print.ts";

type Wave = Schemas["RolloutDetail"]["waves"][number];

/** One line for each check, such as `canary/delivery: running, 2 of 3 passed (result >= 0.99); last: 0.998`. */
export const analysisLines = (waves: readonly Wave[], nowMs?: number): string[] =>
  waves.flatMap((wave) =>
    (wave.analysis ?? []).map(({ name, state, passed, failed, count, condition, measurements }) => {
      const counts = `${passed} of ${Math.max(count, passed + failed)} passed${failed === 0 ? "" : `, ${failed} failed`}`;
      const last = measurements.slice(-1).map(({ message, at }) => `; last: ${message} (${ageText(at, nowMs)})`);
      return plain(`${wave.name}/${name}: ${state}, ${counts} (${condition})${last.join("")}`);
    }),
  );
