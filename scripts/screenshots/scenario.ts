/** Drives the quickstart to the states that the screenshots show. */
import { join } from "node:path";
import { editYaml } from "../../src/demo/stage/repository.ts";
import type { Stage } from "../../src/demo/stage/stage.ts";
import type { TourApi } from "../../src/demo/tour/api.ts";
import { beginFleet } from "../../src/demo/tour/begin.ts";
import { commitPolicy } from "../../src/demo/tour/commit-policy.ts";
import { createFacts, FactFailed } from "../../src/demo/tour/facts.ts";
import { addFilter } from "../../src/demo/tour/lose-data.ts";
import { describeRollout, FLEET, hasStopped, setVersion } from "../../src/demo/tour/parts.ts";

/** The rollout that the scenario leaves waiting. */
export const ROLLOUT = 2;

/** After a first rollout, a second one changes version and configuration, and waits for approval of its last wave. */
export async function runScenario(stage: Stage, api: TourApi): Promise<void> {
  const facts = createFacts(console.log, () => performance.now());
  await beginFleet(stage, api, true);
  await commitPolicy({ stage, api }, "Approve the last wave", moveApproval);
  await stage.repository.commit("Upgrade to 0.162.0 and limit the collector's memory", changeFleet);
  await facts.until(
    `${FLEET}/${ROLLOUT} waits for approval`,
    async () => {
      const rollout = await api.rollout(FLEET, ROLLOUT);
      if (hasStopped(rollout)) throw new FactFailed(await describeRollout({ api }, ROLLOUT));
      return rollout.state === "waiting_approval";
    },
    { withinMs: 240_000, againMs: 1_000, seen: () => describeRollout({ api }, ROLLOUT) },
  );
}

async function changeFleet(work: string): Promise<void> {
  await setVersion(work, "0.162.0");
  const editConfig = (path: string[], value: unknown): Promise<void> =>
    editYaml(join(work, "blueprints/demo.yaml"), ["spec", "config", ...path], value);
  await editConfig(["processors", "memory_limiter"], { check_interval: "1s", limit_mib: 512 });
  await editConfig(["service", "pipelines", "metrics", "processors"], ["memory_limiter", "resource", "batch"]);
}

/** The approval moves to the last wave, so that more than one host has data flow to compare. */
async function moveApproval(work: string): Promise<void> {
  const editWave = (index: number, wave: object): Promise<void> =>
    editYaml(join(work, "policies/demo.yaml"), ["spec", "waves", index], wave);
  await editWave(1, { name: "quarter", upTo: "25%", bake: "10s" });
  await editWave(2, { name: "rest", upTo: "100%", approval: "required" });
}

/** The rollout whose history the docs show. */
export const STOPPED_ROLLOUT = ROLLOUT + 1;

/** Finishes the waiting rollout. The next one loses data on its canary, is resumed, waits for approval and is rolled back. */
export async function runStoppedRollout(stage: Stage, api: TourApi, whileStopped: () => Promise<void>): Promise<void> {
  const facts = createFacts(console.log, () => performance.now());
  const until = (n: number, state: string): Promise<unknown> =>
    facts.until(`${FLEET}/${n} is ${state}`, async () => (await api.rollout(FLEET, n)).state === state, {
      withinMs: 240_000,
      againMs: 1_000,
      seen: () => describeRollout({ api }, n),
    });
  await api.control(FLEET, ROLLOUT, "approve", {});
  await until(ROLLOUT, "succeeded");
  await stage.repository.commit("Filter noisy metrics", async (work) => {
    await addFilter(work);
    await editYaml(join(work, "policies/demo.yaml"), ["spec", "waves", 1, "approval"], "required");
  });
  await until(STOPPED_ROLLOUT, "paused");
  await whileStopped();
  const resume = async (): Promise<string[]> => {
    const acceptLoss = (await api.rollout(FLEET, STOPPED_ROLLOUT)).services?.lost ?? [];
    await api.control(FLEET, STOPPED_ROLLOUT, "resume", { reason: "these metrics are noise", acceptLoss });
    return acceptLoss;
  };
  // If the canary was reverted before its services were due, their loss holds the rollout again.
  if ((await resume()).length === 0) {
    await until(STOPPED_ROLLOUT, "paused");
    await resume();
  }
  await until(STOPPED_ROLLOUT, "waiting_approval");
  await api.control(FLEET, STOPPED_ROLLOUT, "rollback", { reason: "billing needs them" });
  await until(STOPPED_ROLLOUT, "rolled_back");
}
