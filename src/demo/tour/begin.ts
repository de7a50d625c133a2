/** The first rollout of the interactive quickstart. */
import type { Stage } from "../stage/stage.ts";
import type { TourApi } from "./api.ts";
import { createFacts } from "./facts.ts";
import { finish, FLEET, hasStopped, setVersion, waitingWave } from "./parts.ts";

/**
 * Waits for the hosts, and commits the fleet if it is missing. With `toTheEnd`, also approves the rollout and waits for
 * its success.
 */
export async function beginFleet(stage: Stage, api: TourApi, toTheEnd: boolean): Promise<void> {
  const facts = createFacts(
    () => undefined,
    () => performance.now(),
  );
  const total = stage.simulated + stage.hosts.length;
  await facts.until("all hosts are linked", async () => {
    const linked = (await api.agents()).filter(({ kind, link }) => kind === "updater" && link.state === "linked");
    return linked.length >= total;
  });
  if ((await api.fleet(FLEET)) === undefined)
    await stage.repository.commit("The demo fleet runs 0.161.0", (work) => setVersion(work, "0.161.0"));
  if (!toTheEnd) return;
  // In a data folder that was used before, the rollout may be past its approval.
  const rollout = await facts.until("the canary of the first rollout has succeeded", async () => {
    const now = await api.rollout(FLEET, 1);
    const isPast = now.waves.slice(1).some(({ state }) => state !== "pending" && state !== "waiting_approval");
    return (now.state === "waiting_approval" || isPast || hasStopped(now)) && now;
  });
  if (rollout.state === "waiting_approval")
    await api.control(FLEET, 1, "approve", { wave: waitingWave(rollout), reason: "requested by --first-rollout" });
  await finish({ api, facts }, 1, "succeeded");
}
