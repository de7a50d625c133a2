import { expect, test } from "vitest";
import { shareOf } from "../gitops/share.ts";
import { describeThreshold, evaluateThreshold } from "./threshold.ts";

test.each([
  ["20%", 10, 2, false],
  ["20%", 10, 3, true],
  [0, 10, 1, true],
  [0, 10, 0, false],
  ["10%", 1, 1, true],
  [1, 1, 1, false],
  ["100%", 4, 4, false],
] as const)("evaluates a threshold of %s for %i targets with %i failures [V15]", (share, size, failures, broken) => {
  const tally = { size, failures };
  const verdict = evaluateThreshold({ wave: shareOf(share), rollout: null }, { wave: tally, rollout: tally });
  expect(verdict.broken).toBe(broken);
});

test("each threshold that is given is checked", () => {
  const threshold = { wave: shareOf("50%"), rollout: shareOf(1) };
  const verdict = evaluateThreshold(threshold, {
    wave: { size: 10, failures: 2 },
    rollout: { size: 100, failures: 2 },
  });
  expect(verdict).toEqual({ broken: true, of: "rollout", failures: 2, allowed: 1 });
  if (verdict.broken) expect(describeThreshold(verdict)).toMatch(/\b2\b.*rollout.*\b1\b/);
});

test("without a threshold, failures never stop a rollout", () => {
  const tally = { size: 3, failures: 3 };
  expect(evaluateThreshold({ wave: null, rollout: null }, { wave: tally, rollout: tally })).toEqual({ broken: false });
});
