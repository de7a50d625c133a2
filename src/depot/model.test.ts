/**
 * Searches all interleavings of one node, one artifact and two controllers, breadth-first. It checks two design rules
 * that other tests can only sample: recheck and unlink are atomic, and the configuration survives a restart. The model
 * uses the real rule for accepting a configuration.
 */
import { expect, test } from "vitest";
import { checkDepotConfig } from "../domain/depot/check-config.ts";

type Variant = { isAtomic: boolean; isPersisted: boolean };
type Bounds = { generations: number; deletions: number; restarts: number };
type Controller = {
  /** The generation of this controller's staged upload, or 0 if it has none. */
  staged: number;
  at: "idle" | "planned" | "accepted" | "listed";
  known: number;
  /** The value of `staged` when the controller read the configuration. */
  had: number;
  isPresent: boolean;
};
type State = {
  /** The database's generation. The artifact is desired in odd generations. */
  generation: number;
  deletions: number;
  restarts: number;
  controllers: [Controller, Controller];
  /** The generation that the node has applied, or -1 if none. */
  config: number;
  onDisk: number;
  hasFile: boolean;
  /** The reconciler has decided to unlink and has not done it yet. */
  isUnlinking: boolean;
  /** For each controller, the generation at which its uncommitted write was admitted, or 0 if it has none. */
  writers: [number, number];
};
const EPOCH = "018f0000-0000-4000-8000-000000000001";
const wants = (generation: number): boolean => generation % 2 === 1;
const held = (generation: number) =>
  ({ kind: "known", epoch: EPOCH, generation, digest: String(wants(generation)) }) as const;
const none = { kind: "none", hasFiles: false } as const;

const VERDICTS = new Map<string, boolean>();
/** Whether a node at generation `config` accepts generation `next`. Memoized. */
function takes(config: number, next: number): boolean {
  const key = `${config} ${next}`;
  const known = VERDICTS.get(key);
  if (known !== undefined) return known;
  const judged = checkDepotConfig(config < 0 ? none : held(config), {
    epoch: EPOCH,
    generation: next,
    digest: String(wants(next)),
  });
  VERDICTS.set(key, judged.do !== "refuse");
  return judged.do !== "refuse";
}

const idle: Controller = { staged: 0, at: "idle", known: 0, had: 0, isPresent: false };
const START: State = {
  generation: 0,
  deletions: 0,
  restarts: 0,
  controllers: [idle, idle],
  config: -1,
  onDisk: -1,
  hasFile: false,
  isUnlinking: false,
  writers: [0, 0],
};
const isLost = ({ generation, hasFile, controllers }: State): boolean =>
  wants(generation) && !hasFile && controllers.every(({ staged }) => staged === 0);

function keyOf(s: State): string {
  const of = ({ staged, at, known, had, isPresent }: Controller): string =>
    `${staged}${at[0]}${at[1]}${known}${had}${isPresent ? 1 : 0}`;
  return `${s.generation}${s.deletions}${s.restarts}|${of(s.controllers[0])}|${of(s.controllers[1])}|${s.config}|${s.onDisk}|${s.hasFile ? 1 : 0}${s.isUnlinking ? 1 : 0}|${s.writers.join("")}`;
}

function nextStates(s: State, variant: Variant, bounds: Bounds): State[] {
  return [...ofDatabase(s, bounds), ...ofNode(s, variant, bounds), ...ofController(s, 0), ...ofController(s, 1)];
}

function ofDatabase(s: State, bounds: Bounds): State[] {
  const generation = s.generation + 1;
  if (generation > bounds.generations) return [];
  if (wants(generation)) return [0, 1].map((i) => withController({ ...s, generation }, i, { staged: generation }));
  return s.deletions < bounds.deletions ? [{ ...s, generation, deletions: s.deletions + 1 }] : [];
}

function ofNode(s: State, { isAtomic, isPersisted }: Variant, bounds: Bounds): State[] {
  const next: State[] = [];
  const unwanted = s.config >= 0 && !wants(s.config) && s.hasFile;
  if (isAtomic && unwanted) next.push({ ...s, hasFile: false });
  if (!isAtomic && unwanted && !s.isUnlinking) next.push({ ...s, isUnlinking: true });
  if (s.isUnlinking) next.push({ ...s, isUnlinking: false, hasFile: false });
  for (const i of [0, 1] as const) {
    const admitted = s.writers[i];
    if (admitted === 0) continue;
    const writers: State["writers"] = i === 0 ? [0, s.writers[1]] : [s.writers[0], 0];
    const lands = !isAtomic || s.config === admitted; // the generation is checked again at commit
    next.push({ ...s, writers, hasFile: s.hasFile || lands });
  }
  if (s.restarts < bounds.restarts)
    next.push({
      ...s,
      restarts: s.restarts + 1,
      config: isPersisted ? s.onDisk : -1,
      isUnlinking: false,
      writers: [0, 0],
    });
  return next;
}

function withController(s: State, i: number, change: Partial<Controller>): State {
  const [first, second] = s.controllers;
  return { ...s, controllers: i === 0 ? [{ ...first, ...change }, second] : [first, { ...second, ...change }] };
}

/**
 * A controller's steps: read the configuration, send it, list the copies, then release its staged upload if the node
 * has the artifact, or else put it.
 */
function ofController(s: State, i: 0 | 1): State[] {
  const me = s.controllers[i];
  const give = (change: Partial<Controller>): State => withController(s, i, change);
  const stop: Partial<Controller> = { at: "idle", known: 0, had: 0, isPresent: false };
  if (me.at === "idle") return [give({ at: "planned", known: s.generation, had: me.staged })];
  if (me.at === "planned") {
    if (!takes(s.config, me.known)) return [give(stop)];
    return [{ ...give({ at: "accepted" }), config: me.known, onDisk: me.known }];
  }
  if (me.at === "accepted") {
    if (s.config !== me.known) return [give(stop)];
    return [give({ at: "listed", isPresent: wants(me.known) && s.hasFile })];
  }
  const isConfirmed = me.isPresent || !wants(me.known);
  if (isConfirmed) return [give({ ...stop, ...(me.had !== 0 && me.staged === me.had && { staged: 0 }) })];
  const isAdmitted = me.had !== 0 && me.staged !== 0 && s.config === me.known;
  const writers: State["writers"] = i === 0 ? [me.known, s.writers[1]] : [s.writers[0], me.known];
  return [isAdmitted ? { ...give(stop), writers } : give(stop)];
}

/** `lossAfter` is the number of steps to the first loss, or undefined if no reachable state loses the artifact. */
function search(variant: Variant, bounds: Bounds): { lossAfter: number | undefined; states: number } {
  const seen = new Set([keyOf(START)]);
  let front: State[] = [START];
  for (let depth = 1; front.length > 0; depth++) {
    const next: State[] = [];
    for (const state of front)
      for (const following of nextStates(state, variant, bounds)) {
        const key = keyOf(following);
        if (seen.has(key)) continue;
        if (isLost(following)) return { lossAfter: depth, states: seen.size };
        seen.add(key);
        next.push(following);
      }
    front = next;
  }
  return { lossAfter: undefined, states: seen.size };
}

const CALM: Bounds = { generations: 3, deletions: 1, restarts: 0 };
const RESTARTS: Bounds = { generations: 3, deletions: 1, restarts: 1 };

test("an atomic, persisted store loses the artifact in no interleaving up to the bound [R36][D7]", () => {
  const { lossAfter, states } = search({ isAtomic: true, isPersisted: true }, RESTARTS);
  expect(lossAfter).toBeUndefined();
  expect(states).toBeGreaterThan(10_000);
});

test("a store that checks and unlinks in two steps loses the artifact without any fault [D8]", () => {
  expect(search({ isAtomic: false, isPersisted: true }, CALM).lossAfter).toBeGreaterThan(10);
});

test("a store that keeps its configuration only in memory loses the artifact to a restart and a stale controller", () => {
  expect(search({ isAtomic: true, isPersisted: false }, RESTARTS).lossAfter).toBeGreaterThan(10);
});
