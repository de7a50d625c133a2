/** Two processes share a UID, and each reconnects as soon as the other displaces it. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { evaluateOwnership, needsFullState, type Owner, type DisplacedProcess } from "./identity.ts";

type Process = { next: bigint; startTimeNanos: bigint };
/**
 * What happens before the displaced process reconnects. `lost` counts its messages that never arrive, and `said` counts
 * the messages that the current holder sends.
 */
type Turn = { lost: number; said: number; collectorIsUp: boolean };

const turn = fc.record({ lost: fc.nat(3), said: fc.nat(6), collectorIsUp: fc.boolean() });
const MOST_TURNS = 12;
const turns = fc.array(turn, { minLength: MOST_TURNS, maxLength: MOST_TURNS });

/** Returns the verdicts up to the first that is not `take`. `second` has just started, on a host with the same name. */
function takeTurns(first: Process, second: Process, all: readonly Turn[]): string[] {
  let owner: Owner = {
    credential: "token:a",
    hostName: "web-01",
    sequence: first.next - 1n,
    startTimeNanos: first.startTimeNanos,
    held: "here",
  };
  let previous: DisplacedProcess | undefined;
  const verdicts: string[] = [];
  let [comes, waits] = [second, first];
  for (const { lost, said, collectorIsUp } of all) {
    const sequence = comes.next++;
    const described = sequence === 0n;
    const claim = { credential: "token:a", succeeds: [], hostName: undefined, sequence, described };
    const verdict = evaluateOwnership(owner, claim, previous);
    verdicts.push(verdict.do);
    if (verdict.do !== "take") break;
    previous = verdict.previous;
    const isAsked = needsFullState(owner.sequence, sequence, { described, byRow: false });
    comes.next += BigInt(said) + (isAsked ? 1n : 0n);
    const says = isAsked || (said > 0 && collectorIsUp);
    const known = verdict.anew === true ? 0n : owner.startTimeNanos;
    owner = { ...owner, sequence: comes.next - 1n, startTimeNanos: says ? comes.startTimeNanos : known };
    waits.next += BigInt(lost);
    [comes, waits] = [waits, comes];
  }
  return verdicts;
}

it("a host and its clone are never mistaken for one supervisor, and one of them soon gets another UID", () => {
  fc.assert(
    fc.property(fc.bigInt(1n, 12n), turns, (next, all) => {
      const verdicts = takeTurns({ next, startTimeNanos: 7n }, { next: 0n, startTimeNanos: 8n }, all);
      expect(verdicts.at(-1)).toMatch(/^rename/);
    }),
    { numRuns: 5_000 },
  );
});
