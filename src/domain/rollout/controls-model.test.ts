/** Checks responses and invariants against a reference model, for random controls, host reports and restarts. */
import { expect, test } from "vitest";
import { createEngine, type Engine, type EngineWave } from "../../../test/support/fakes/rollout-engine.ts";
import {
  CONTROLS,
  expected,
  isFinal,
  mustHold,
  seenOf as seenIn,
  type Control,
  type Seen,
} from "../../../test/support/fakes/rollout-model.ts";
import { seededChance } from "../../../test/support/seeded-chance.ts";

const SEQUENCES = 10_000;
const STEPS = 25;
const APPROVALS = ["none", "none", "required"] as const;

const seenOf = ({ rows }: Engine): Seen => seenIn(rows);

/** Checks the invariants, and describes the first one that is violated. */
function broken(engine: Engine, cap: number, counted: number): string | undefined {
  const { rows, offers } = engine;
  if (engine.inFlight().length > cap) return "more hosts in flight than the cap";
  for (const offer of offers.slice(counted)) {
    if (offer.heldBy.length > 0) return `an offer under the hold ${offer.heldBy.join()}`;
    const wave = rows.waves[offer.wave ?? -1];
    if (offer.direction === "forward" && wave?.approval === "required" && (rows.approvals[wave.k] ?? []).length === 0)
      return `an offer in wave ${wave.name}, which nobody approved`;
    const earlier = rows.waves.slice(0, wave?.k ?? 0);
    if (
      offer.direction === "forward" &&
      earlier.some(({ state }) => state === "pending" || state === "waiting_approval")
    )
      return "a wave was skipped over";
  }
  if (rows.state === "succeeded" && rows.hosts.some(({ phase }) => phase === "pending" || phase === "offered"))
    return "a host was forgotten";
  return undefined;
}

/** Runs one random sequence. Returns the violation, if any, with the steps that led to it. */
function run(seed: number, reached: Set<string>): string | undefined {
  const chance = seededChance(seed);
  const pick = <T>(of: readonly T[]): T => of[Math.floor(chance() * of.length)] as T;
  const waves = Array.from({ length: 1 + Math.floor(chance() * 3) }, (_, k): EngineWave => ({
    name: `w${k}`,
    approval: pick(APPROVALS),
    upTo: 1 + k * 2,
  }));
  const cap = 1 + Math.floor(chance() * 3);
  const engine = createEngine(waves, 1 + Math.floor(chance() * 7), cap);
  const log: string[] = [];
  for (let step = 0; step < STEPS; step += 1) {
    const offersBefore = engine.offers.length;
    const before = seenOf(engine);
    const what = chance();
    let wrong: string | undefined;
    if (what < 0.45) wrong = sendControl(engine, pick(CONTROLS), chance() < 0.5, before, log);
    else if (what < 0.9) {
      const host = pick(engine.inFlight());
      const outcome = chance() < 0.75 ? "succeeded" : "failed";
      log.push(`${host?.host ?? "nobody"} ${outcome}`);
      if (host !== undefined) engine.report(host.host, outcome);
    } else {
      log.push("restart");
      engine.restart();
      if (JSON.stringify(seenOf(engine)) !== JSON.stringify(before)) wrong = "a restart changed something";
    }
    if (isFinal(before.state) && what >= 0.45 && engine.rows.state !== before.state)
      wrong ??= "a final state changed by itself";
    reached.add(engine.rows.state);
    wrong ??= broken(engine, cap, offersBefore);
    if (wrong !== undefined) return `seed ${seed}: ${wrong}\n  ${log.join("\n  ")}\n  ${JSON.stringify(engine.rows)}`;
  }
  return undefined;
}

function sendControl(
  engine: Engine,
  control: Control,
  hasReason: boolean,
  before: Seen,
  log: string[],
): string | undefined {
  const should = expected(control, before, hasReason);
  const verdict = engine.control(control, "ada", hasReason ? "because" : undefined);
  const after = seenOf(engine);
  log.push(`${control}${hasReason ? " with a reason" : ""}: ${verdict.do}, ${before.state} → ${after.state}`);
  if (verdict.do !== should) return `${control} in ${before.state} should be ${should}`;
  if (verdict.do === "apply") return mustHold(control, before, after);
  return JSON.stringify(after) === JSON.stringify(before)
    ? undefined
    : `${control} was ${verdict.do} and changed something`;
}

test(`${SEQUENCES} random sequences of controls, reports and restarts match the reference model [V19]`, () => {
  const reached = new Set<string>();
  for (let seed = 1; seed <= SEQUENCES; seed += 1) {
    const wrong = run(seed, reached);
    if (wrong !== undefined) expect.fail(wrong);
  }
  // Checks that the sequences cover all these states.
  const everywhere = [
    "waiting_approval",
    "running",
    "paused",
    "rolling_back",
    "succeeded",
    "failed",
    "aborted",
    "rolled_back",
  ];
  expect([...reached].toSorted()).toEqual(everywhere.toSorted());
});

test("an undisturbed rollout updates every host, wave by wave", () => {
  const engine = createEngine(
    [
      { name: "canary", approval: "none", upTo: 1 },
      { name: "rest", approval: "required", upTo: 5 },
    ],
    5,
    2,
  );
  const finish = (): void => {
    for (let [host] = engine.inFlight(); host !== undefined; [host] = engine.inFlight())
      engine.report(host.host, "succeeded");
  };
  finish();
  expect(engine.rows.state).toBe("waiting_approval");
  engine.control("approve", "ada");
  finish();
  expect(engine.rows.state).toBe("succeeded");
  expect(engine.offers.map(({ host }) => host)).toEqual(["h0", "h1", "h2", "h3", "h4"]);
});
