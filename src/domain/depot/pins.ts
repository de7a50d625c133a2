/**
 * Artifacts that must not be deleted, because they are pinned or in use. The server marks them as `held` in the
 * configuration, and a depot stores the marks separately, so that they survive the loss of the configuration. To drop
 * one, either an earlier generation lists it without the mark, or the configuration that drops it lists it in
 * `released`.
 */
export type Pins = {
  /** The generation that last set the pins. */
  generation: number;
  /** Sorted digests. The applied configuration always lists all of them. */
  held: readonly string[];
};
export const NO_PINS: Pins = { generation: 0, held: [] };

/** The pins in a configuration. Without `held`, existing pins remain. */
export type DeclaredPins = {
  generation: number;
  artifacts: ReadonlySet<string>;
  held?: readonly string[] | undefined;
  released?: readonly string[] | undefined;
};

/**
 * The pinned digests that the configuration would drop without listing them in `released`. If there are any, it must be
 * refused.
 */
export function droppedPins({ held }: Pins, { artifacts, released = [] }: DeclaredPins): string[] {
  const letGo = new Set(released);
  return held.filter((sha256) => !artifacts.has(sha256) && !letGo.has(sha256));
}

/**
 * The pins once the configuration is applied. Within one generation pins are only added, so a server with outdated
 * knowledge cannot remove any.
 */
export function pinsAfter(now: Pins, said: DeclaredPins): Pins {
  const keeps = said.held === undefined || said.generation === now.generation;
  const all = new Set([...(said.held ?? []), ...(keeps ? now.held : [])]);
  return { generation: said.generation, held: [...all].filter((sha256) => said.artifacts.has(sha256)).sort() };
}

/** Merges the pins of several disks: the union of those with the newest generation. */
export function newestPins(found: readonly Pins[]): Pins {
  const generation = Math.max(0, ...found.map((holds) => holds.generation));
  const newest = found.filter((holds) => holds.generation === generation);
  return { generation, held: [...new Set(newest.flatMap((holds) => holds.held))].sort() };
}
