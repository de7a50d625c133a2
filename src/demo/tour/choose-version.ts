/** A chapter of the tour: a user chooses one of the versions that Git allows, and an offline host catches up. */
import { join } from "node:path";
import { editYaml } from "../stage/repository.ts";
import { startHost } from "../stage/stage.ts";
import { commitPolicy } from "./commit-policy.ts";
import { collectorsOf } from "./host-facts.ts";
import {
  everybodyRuns,
  finish,
  FLEET,
  FLEET_FILE,
  gitStatus,
  historyIsClosed,
  rolloutCount,
  type Tour,
} from "./parts.ts";

const FRAME = { distribution: "otelcol-contrib", choice: { list: ["0.161.0", "0.162.0"], default: "0.162.0" } };

/** `n` is the number of the rollout that this chapter starts. All hosts must run 0.162.0 beforehand. */
export async function chooseVersion(tour: Tour, n: number): Promise<void> {
  const { facts, api } = tour;
  facts.chapter("Git allows two versions, a user chooses 0.161.0, and a host that was offline catches up");
  await allowChoice(tour, n - 1);
  const away = await switchOff(tour);
  await facts.check("a version that Git does not allow is refused", async () => {
    const status = await api.put(`/api/v1/fleets/${FLEET}/version`, {
      version: "0.163.0",
      reason: "the tour tries it",
    });
    return status === 422 ? "" : `the server returned ${status}`;
  });
  await facts.check("0.161.0 is chosen, with a reason", async () => {
    const status = await api.put(`/api/v1/fleets/${FLEET}/version`, { version: "0.161.0", reason: "the tour chooses" });
    return status === 200 ? "" : `the server returned ${status}`;
  });
  await facts.until(`rollout ${FLEET}/${n} starts paused, because 0.161.0 was rolled back before`, async () => {
    return (await api.rollout(FLEET, n)).holds.earlier_stop !== undefined;
  });
  await api.control(FLEET, n, "resume", { reapply: true, reason: "0.161.0 was not the problem" });
  await finish(tour, n, "succeeded");
  await facts.settles(`rollout ${FLEET}/${n} records the choice and skips the offline host ${away}`, async () => {
    const { chosen, counts } = await api.rollout(FLEET, n);
    return chosen?.reason === "the tour chooses" && counts.pending === 1 ? "" : JSON.stringify({ chosen, counts });
  });
  await startHost(tour.stage, away);
  await facts.until(`${away} reconnects and catches up`, async () => {
    const caught = (await api.targets(FLEET, 0)).find(
      ({ hostName, toVersion }) => hostName === away && toVersion === "0.161.0",
    );
    return caught?.phase === "succeeded";
  });
  await facts.check("no rollout was needed for it", () => rolloutCount(tour, n));
  await everybodyRuns(tour, "0.161.0");
  await historyIsClosed(tour, n);
}

/** Allows two versions. All hosts already run the default. */
async function allowChoice({ facts, api, stage, ...tour }: Tour, rollouts: number): Promise<void> {
  await commitPolicy({ stage, api }, "Skip offline hosts quickly", async (work) => {
    await editYaml(join(work, "policies/at-once.yaml"), ["spec", "offline"], { action: "skip", after: "2s" });
    // This chapter shows catch-up, so the rollout's pace does not matter.
    await editYaml(join(work, "policies/at-once.yaml"), ["spec", "maxConcurrent"], "100%");
  });
  const commit = await stage.repository.commit("Allow choosing the version", (work) =>
    editYaml(join(work, FLEET_FILE), ["spec", "version"], { ...FRAME, allowDowngrade: true }),
  );
  await facts.until("the commit is applied, and all hosts already run its default version", async () => {
    const fleet = await api.fleet(FLEET);
    return (
      (await gitStatus(api)).appliedCommit === commit && fleet?.held === null && fleet.wants?.version === "0.162.0"
    );
  });
  await facts.check("no rollout was started", () => rolloutCount({ facts, api, stage, ...tour }, rollouts));
}

/** Switches the last demo host off, and returns its name. */
async function switchOff({ facts, api, stage }: Tour): Promise<string> {
  const host = stage.hosts.at(-1);
  if (host === undefined) throw new Error("there is no demo host");
  const away = host.name;
  await host.updater.stop();
  await facts.settles(`${away} is switched off, and its collector has stopped`, () =>
    collectorsOf(host) === 0 ? "" : `${collectorsOf(host)} still running`,
  );
  await facts.until("the server shows the host as offline", async () =>
    (await api.collectors()).some(({ hostName, connected }) => hostName === away && !connected),
  );
  return away;
}
