import { expect, test } from "vitest";
import { noCounts } from "../rollout/phases.ts";
import { describeOutcome } from "./describe-outcome.ts";

const ADA = { by: "ada", at: "", reason: "drops spans" };
const SYSTEM = { by: "system", at: "", reason: "2 of 8 failed" };
const ended = (counts: object, rest: object = {}) => ({
  ending: null,
  endedBy: null,
  back: 0,
  notRolledBack: 0,
  counts: { ...noCounts(), ...counts },
  ...rest,
});

test("the reasons shown for finished rollouts match the golden file", async () => {
  const reasons = [
    describeOutcome(ended({}), "succeeded"),
    describeOutcome(ended({ succeeded: 5, rolled_back: 1, pending: 2 }), "succeeded"),
    describeOutcome(ended({ failed: 2 }), "failed"),
    describeOutcome(ended({ succeeded: 1, failed: 2, cancelled: 5 }, { ending: "abort", endedBy: SYSTEM }), "aborted"),
    describeOutcome(
      ended({ succeeded: 3, cancelled: 5 }, { ending: "rollback", endedBy: ADA, back: 3 }),
      "rolled_back",
    ),
    describeOutcome(ended({ failed: 3 }, { ending: "rollback", endedBy: ADA, notRolledBack: 3 }), "rolled_back"),
  ];
  await expect(`${reasons.join("\n")}\n`).toMatchFileSnapshot("golden/outcomes.txt");
});
