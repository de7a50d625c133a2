/** Guarantees 1 and 2: the server must store a user's pause, and accept the rollback of a change that a host runs. */
import type { ControlName } from "../../../src/domain/rollout/check-control.ts";
import type { Applied } from "../../../src/store/rollout/controls.ts";
import { isOpen, nameOf } from "../support/screen.ts";
import type { Context } from "./context.ts";
import type { Rollout } from "./records.ts";
import { carries, partsOf, stateOf } from "./state.ts";
import { Violation } from "./violation.ts";

/** Checks a control that the server refused or that had no effect. Throws if the server had to apply it. */
export function checkIgnored({ members }: Context, control: ControlName, rollout: Rollout, applied: Applied): void {
  const { shown, commit, fleet, receivers } = rollout;
  const details = `${nameOf(shown)}: ${applied.outcome === "refused" ? applied.because : applied.message}`;
  if (control === "pause" && isOpen(shown) && shown.ending === null && !fleet.isPaused)
    throw new Violation(1, "a pause was not stored", details);
  if (control !== "rollback" || rollout.isRevert || rollout.isUndone === true || shown.ending === "rollback") return;
  const changed = members.hosts.find(
    (one) =>
      receivers.has(one.host) &&
      !one.mustReturn &&
      partsOf(stateOf(commit), one.goodBefore(rollout)).some((part) => carries(one.host, part)),
  );
  if (changed !== undefined)
    throw new Violation(2, "a rollback was refused", `${details}; ${changed.host.name} has the change`);
}
