/** The updater's part of counting by service, in a process of its own. It sends a summary of each window to its parent. */
import { itemsIn } from "../src/domain/data-flow/services/counts.ts";
import { encodeServices } from "../src/domain/data-flow/services/wire.ts";
import { FLOW_TIMING } from "../src/domain/data-flow/summary.ts";
import { systemClock as clock } from "../src/updater/clock.ts";
import { CountSource } from "../src/updater/data-flow/count-source.ts";

export type Counted = { items: number; names: string[]; chars: number };

const [effectiveConfig = "", pid] = process.argv.slice(2);
const source = new CountSource({
  effectiveConfig,
  isCollector: (it) => it.pid === Number(pid),
  environment: async () => ({}),
  clock,
  log: console,
});
await source.follow();
process.once("disconnect", () => process.exit());
const windowMs = FLOW_TIMING.fastEveryMs;
for (let uptimeMs = windowMs; ; uptimeMs += windowMs) {
  const services = source.take({ run: "a", uptimeMs, windowMs }, clock.monotonicMs()) ?? { attributes: [], groups: [] };
  process.send?.({
    items: services.groups.reduce((sum, it) => sum + itemsIn(it), 0),
    names: services.groups.flatMap(({ counts }) => counts.map(({ name }) => name)),
    chars: JSON.stringify(encodeServices(services)).length,
  } satisfies Counted);
  await clock.sleep(windowMs);
}
