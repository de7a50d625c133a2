/** Guarantee 6: hosts that have not reconnected since a restart of the server neither empty nor shrink a wave. */
import { MINUTE_MS } from "../support/clock.ts";
import { nameOf } from "../support/screen.ts";
import type { Event } from "../support/world.ts";
import type { Context } from "./context.ts";
import type { Rollout } from "./records.ts";
import { Violation } from "./violation.ts";

const GRACE_MS = 5 * MINUTE_MS;

export class Restarts {
  readonly #context: Context;
  /** The hosts that lost their connection in the last restart. They are expected to reconnect by `#untilMs`. */
  #expected = new Set<string>();
  #untilMs = 0;
  /** The targets that each rollout was planned with. Hosts that join later do not count toward a wave's size. */
  readonly #planned = new Map<Rollout, Set<string>>();
  readonly #started = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
  }

  note(event: Event): void {
    const { world, history, reached } = this.#context;
    if (event.is === "server restart") {
      this.#expected = new Set(event.hosts.map(({ name }) => name));
      this.#untilMs = world.clock.ms() + GRACE_MS;
    }
    for (const { name, isConnected } of world.hosts)
      if (isConnected || world.clock.ms() >= this.#untilMs) this.#expected.delete(name);
    if (event.is === "control" && event.control === "approve" && this.#expected.size > 0)
      reached.add("an approval came before hosts had reconnected");
    if (event.is === "screen") for (const rollout of history.rollouts) this.#checkWaves(rollout);
  }

  #checkWaves(rollout: Rollout): void {
    const { shown, commit, isRevert } = rollout;
    const planned = this.#planned.get(rollout) ?? new Set(shown.targets.map(({ host }) => host));
    this.#planned.set(rollout, planned);
    const targets = shown.targets.filter(({ host, phase }) => planned.has(host) && phase !== "cancelled");
    for (const [k, { state }] of shown.waves.entries()) {
      const key = `${nameOf(shown)}/${k}`;
      if (["pending", "waiting_approval", "cancelled"].includes(state) || this.#started.has(key)) continue;
      this.#started.add(key);
      const upTo = commit.policy.waves[k]?.upTo;
      if (isRevert || typeof upTo !== "number" || this.#expected.size === 0) continue;
      const isLeft = (wave: number | null): boolean => wave === null || wave > k;
      const left = targets.filter(({ host, wave }) => isLeft(wave) && this.#expected.has(host));
      if (left.length > 0 && targets.filter(({ wave }) => !isLeft(wave)).length < upTo)
        throw new Violation(6, "a restart shrank a wave", `wave ${k + 1} of ${nameOf(shown)} is ${state}`);
    }
  }
}
