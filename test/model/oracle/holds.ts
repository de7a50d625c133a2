/** Guarantees 1 and 5: a rollout is shown as stopped when it must be, and a fix is not. */
import type { Host, Receipt } from "../support/hosts.ts";
import { isHeld, isInFlight, isOpen, nameOf } from "../support/screen.ts";
import type { Event } from "../support/world.ts";
import type { Context } from "./context.ts";
import { looksBroken } from "./failed-returns.ts";
import type { Rollout } from "./records.ts";
import { stateOf } from "./state.ts";
import { Violation } from "./violation.ts";

export class Holds {
  readonly #context: Context;
  readonly #known = new Set<Rollout>();
  readonly #stopped = new Set<string>();
  readonly #regressed = new Set<string>();
  /** The failures since the last `rest` event, which checks and clears them. */
  readonly #failures: { host: Host; rollout: Rollout; is: "failure" | "regression" }[] = [];

  constructor(context: Context) {
    this.#context = context;
  }

  note(event: Event): void {
    if (event.is === "screen") for (const rollout of this.#context.history.rollouts) this.#checkShown(rollout);
    if (event.is === "answer" && event.isRefused) this.#noteRefusal(event.receipt);
    if (event.is === "regression") this.#noteRegression(event.host);
    if (event.is === "rest") this.#checkFailures();
  }

  #checkShown(rollout: Rollout): void {
    const { state, ending, holds, reason } = rollout.shown;
    this.#context.reached.add(`state ${state}`);
    if (holds.operator?.by === "system") this.#context.reached.add("the server paused for an offline host");
    if (holds.revoked) this.#context.reached.add("a revocation held a rollout");
    if (ending === "rollback" && state === "paused" && !holds.operator && !holds.threshold)
      throw new Violation(2, "a running rollback shows as paused", reason);
    const isNew = holds.threshold !== undefined && !this.#stopped.has(`${nameOf(rollout.shown)}/${holds.threshold.at}`);
    this.#stopped.add(`${nameOf(rollout.shown)}/${holds.threshold?.at ?? ""}`);
    if (isNew && ending === "rollback" && !looksBroken(rollout.shown))
      throw new Violation(2, "a rollback stopped for a few hosts that cannot return", reason);
    if (!this.#known.has(rollout) && !rollout.isRevert) this.#checkSuccessor(rollout);
    this.#known.add(rollout);
  }

  #checkSuccessor(rollout: Rollout): void {
    const { members, reached } = this.#context;
    const { shown, commit, fleet } = rollout;
    const desired = stateOf(commit);
    const hosts = members.hostsOf(fleet);
    const [carried] = [fleet, ...hosts].flatMap((one) => one.stopOf(desired, rollout) ?? []);
    // Without a host, no configuration can be rendered and compared.
    const unknown =
      hosts.length > 0 ? undefined : fleet.stops.find(({ part, of }) => of !== rollout && !("version" in part));
    const stop = carried ?? unknown;
    const details = `${nameOf(shown)} is ${shown.state}: ${shown.reason}`;
    const hasInherited = "earlier_stop" in shown.holds || "operator" in shown.holds;
    if (stop !== undefined || fleet.isPaused) {
      if (shown.state !== "paused" || !hasInherited)
        throw new Violation(1, "a successor did not start paused", `${details}; stop: ${stop?.why ?? "a pause"}`);
      reached.add(stop === undefined ? "a fix inherited a pause" : "a successor inherited a stop");
      if (stop !== undefined && stop.of.shown.fleet !== shown.fleet)
        reached.add(stop.of.fleet === fleet ? "a renamed fleet kept a stop" : "a moved host kept a stop");
    } else {
      if (hasInherited) throw new Violation(1, "a fix started paused", details);
      if (fleet.stops.length > 0) reached.add("a fix followed a stop");
    }
  }

  #noteRefusal({ host, offer }: Receipt): void {
    const rollout = this.#context.history.find(offer);
    // Guarantee 5: a refusal leaves a host's health as it was, so an already unhealthy host stops no rollout.
    if (rollout !== undefined && offer.direction === "forward" && host.isHealthy)
      this.#failures.push({ host, rollout, is: "failure" });
  }

  #noteRegression(host: Host): void {
    const { history, members, reached } = this.#context;
    const rollout = history.newestOf(members.of(host).fleet);
    if (rollout === undefined || !isOpen(rollout.shown) || rollout.shown.ending !== null) return;
    if (rollout.shown.targets.find((one) => one.host === host.name)?.phase !== "succeeded") return;
    const key = `${nameOf(rollout.shown)}/${host.name}`;
    if (!this.#regressed.has(key)) this.#failures.push({ host, rollout, is: "regression" });
    this.#regressed.add(key);
    reached.add(`a regression in state ${rollout.shown.state}`);
  }

  #checkFailures(): void {
    for (const { host, rollout, is } of this.#failures.splice(0)) {
      const { shown, commit } = rollout;
      const details = `${host.name} in ${nameOf(shown)}, which is ${shown.state}`;
      const target = shown.targets.find((one) => one.host === host.name);
      if (shown.ending !== null || this.#context.members.of(host).fleet !== rollout.fleet) continue;
      if (is === "regression" && target?.isRegressed !== true)
        throw new Violation(5, "a regression is not shown", details);
      const isCounted = target !== undefined && !isInFlight(target) && (commit.policy.tolerates ?? 0) === 0;
      if (isCounted && (!rollout.isRevert || looksBroken(shown)) && !isHeld(shown) && shown.state !== "failed")
        throw new Violation(is === "failure" ? 1 : 5, `a ${is} above the threshold stopped nothing`, details);
    }
  }
}
