/** Planner input for tests: two hosts of one fleet run 0.161.0, and commit c2 specifies 0.162.0. */
import type { PlanHost } from "../../../src/domain/rollout/plan/plan.ts";
import type { PlanInput } from "../../../src/domain/rollout/plan/plan-input.ts";

export const planHost = (uid: string, change: Partial<PlanHost> = {}): PlanHost => ({
  uid,
  hostName: uid,
  want: { version: "0.162.0", config: "bb" },
  renderError: null,
  before: { version: "0.161.0", config: "bb" },
  is: { version: "0.161.0", config: "bb", hasConfig: true },
  matches: [],
  unhealthy: [],
  stepDown: null,
  wayBack: "yes",
  hasFailed: false,
  openIn: "none",
  isTarget: false,
  ...change,
});
export const planInput = (change: Partial<PlanInput> = {}): PlanInput => ({
  fleet: "f",
  commit: "c2",
  allowDowngrade: false,
  hosts: [planHost("a"), planHost("b")],
  state: { changeKey: "k1", plannedKey: "k1", seenCommit: "c1" },
  active: null,
  newest: { wantedKey: "k1", state: "succeeded" },
  proven: () => ({ version: "0.161.0", config: "bb" }),
  order: (uid) => uid,
  keyOf: (text) => `key(${text.split("\n")[1]})`,
  ...change,
});
