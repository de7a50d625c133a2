/** `npm run chaos -- PART`: injects faults into real processes and checks invariants. Each part is its own program. */
import { fileURLToPath } from "node:url";
import { DEPOT_USAGE, chaosDepot } from "./depot/command.ts";
import { ROLLOUT_USAGE, chaosRollout } from "./rollout/command.ts";
import { UPDATER_USAGE, chaosUpdater } from "./updater/command.ts";

// Cache compiled code: programs restart a thousand times, and compiling takes half of each start.
process.env["NODE_COMPILE_CACHE"] ??= fileURLToPath(new URL("../node_modules/.cache/compiled", import.meta.url));

const PARTS = {
  updater: chaosUpdater,
  depot: chaosDepot,
  rollout: (args: string[]) => chaosRollout("rollout", args),
  system: (args: string[]) => chaosRollout("system", args),
};
const [part = "", ...args] = process.argv.slice(2);
const run = Object.hasOwn(PARTS, part) ? PARTS[part as keyof typeof PARTS] : undefined;
if (run === undefined) {
  console.error(`Choose a part: ${Object.keys(PARTS).join(", ")}\n${UPDATER_USAGE}\n${DEPOT_USAGE}\n${ROLLOUT_USAGE}`);
  process.exitCode = 2;
} else {
  process.exitCode = await run(args);
}
