/** A resync through the real command store and the API's command runner. */
import type { Registry } from "../../../src/api/opamp/ingest/registry.ts";
import { createCommands } from "../../../src/api/opamp/outbound/run-commands.ts";
import { addCommand, lockCommandTarget } from "../../../src/store/agent/agent-commands.ts";
import type { Pool } from "../../../src/store/database.ts";
import type { Listener } from "../../../src/store/listen.ts";
import type { Clock } from "./clock.ts";

/** Does nothing where the route refuses the command. `deliver` lets the host answer what it was sent. */
export async function runResync(
  { pool, clock, registry }: { pool: Pool; clock: Clock; registry: Registry },
  uid: string,
  deliver: (direction: "resync" | "take_back") => Promise<void>,
): Promise<void> {
  const agent = registry.get(uid);
  const target = await lockCommandTarget(pool, uid);
  if (agent === undefined || target?.connected !== true || target.phase !== null || target.offer !== null) return;
  await addCommand(pool, { uid, kind: "resync", by: "ada" }, clock.tick());
  const on: Listener["on"] = (_channel, wake) => {
    wake(uid);
    return () => undefined;
  };
  const onError = (error: unknown): never => {
    throw error;
  };
  const commands = createCommands({ pool, listener: { on } as Listener, registry, now: () => clock.tick(), onError });
  // `stop` waits for the work that has begun.
  await commands.stop();
  await deliver("resync");
  commands.written([agent]);
  await commands.stop();
  await deliver("take_back");
}
