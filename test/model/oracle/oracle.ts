/**
 * Checks the guarantees: each message to a host must be allowed, and once the engine is idle, every due change must
 * have arrived. The engine's rows are used only to find a message's rollout, and what an operator would see.
 */
import type { Event, World } from "../support/world.ts";
import { Arrivals } from "./arrivals.ts";
import { CatchUps } from "./catch-ups.ts";
import type { Context } from "./context.ts";
import { DataFlow } from "./data-flow.ts";
import { Failures } from "./failures.ts";
import { FirstInstalls } from "./first-installs.ts";
import { Gates } from "./gates.ts";
import { History } from "./history.ts";
import { Holds } from "./holds.ts";
import { Membership } from "./membership.ts";
import { Messages } from "./messages.ts";
import { Promotions } from "./promotions.ts";
import { Restarts } from "./restarts.ts";

/** `note` throws a `Violation` if the event breaks a guarantee. */
export type Oracle = Context & { note(event: Event): void };

export function createOracle(world: World): Oracle {
  const members = new Membership(world);
  const history = new History(members);
  const context = { world, members, history, reached: new Set<string>() };
  const gates = [new Gates(context), new Promotions(context)];
  const observers = [
    members,
    history,
    new Failures(context),
    ...gates,
    new Holds(context),
    new Messages(context, gates),
    new Arrivals(context),
    new CatchUps(context),
    new DataFlow(context),
    new Restarts(context),
    new FirstInstalls(context),
  ];
  return { ...context, note: (event) => observers.forEach((one) => one.note(event)) };
}
