/** A chapter of the tour: Git gives a frame, a person chooses inside it, and a host that was off meanwhile catches up. */
import { join } from "node:path";
import { editYaml } from "../stage/repository.ts";
import { startHost } from "../stage/stage.ts";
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

/** `n`: the rollout that comes of the choice. Before it everybody runs 0.162.0. */
export async function chooseVersion(tour: Tour, n: number): Promise<void> {
  const { facts, api } = tour;
  facts.chapter("Git gives a frame, a person chooses 0.161.0 in it, and a host that was off meanwhile catches up");
  await giveFrame(tour, n - 1);
  const away = await switchOff(tour);
  await facts.check("a version outside the frame is refused", async () => {
    const status = await api.put(`/api/v1/fleets/${FLEET}/version`, {
      version: "0.163.0",
      reason: "the tour tries it",
    });
    return status === 422 ? "" : `it was answered ${status}`;
  });
  await facts.check("0.161.0 is chosen, with a reason", async () => {
    const status = await api.put(`/api/v1/fleets/${FLEET}/version`, { version: "0.161.0", reason: "the tour chooses" });
    return status === 200 ? "" : `it was answered ${status}`;
  });
  await facts.until(`rollout #${n} starts paused, because 0.161.0 was rolled back before`, async () => {
    return (await api.rollout(FLEET, n)).holds.earlier_stop !== undefined;
  });
  await api.control(FLEET, n, "resume", { reason: "0.161.0 was not the problem" });
  await finish(tour, n, "succeeded");
  await facts.settles(`rollout #${n} says who chose, and left ${away} behind`, async () => {
    const { chosen, counts } = await api.rollout(FLEET, n);
    return chosen?.reason === "the tour chooses" && counts.pending === 1 ? "" : JSON.stringify({ chosen, counts });
  });
  await startHost(tour.stage, away);
  await facts.until(`${away} is back and catches up`, async () => {
    const caught = (await api.targets(FLEET, 0)).find(
      ({ hostName, toVersion }) => hostName === away && toVersion === "0.161.0",
    );
    return caught?.phase === "succeeded";
  });
  await facts.check("no rollout was needed for it", () => rolloutCount(tour, n));
  await everybodyRuns(tour, "0.161.0");
  await historyIsClosed(tour, n);
}

/** What the frame gives by itself everybody runs already. */
async function giveFrame({ facts, api, stage, ...tour }: Tour, rollouts: number): Promise<void> {
  const commit = await stage.repository.commit(
    "People may choose, and nobody waits long for a host that is off",
    async (work) => {
      await editYaml(join(work, FLEET_FILE), ["spec", "version"], { ...FRAME, allowDowngrade: true });
      await editYaml(join(work, "policies/at-once.yaml"), ["spec", "offline"], { action: "skip", after: "2s" });
      // It is about who is left behind and catches up, not about the pace.
      await editYaml(join(work, "policies/at-once.yaml"), ["spec", "maxConcurrent"], "100%");
    },
  );
  await facts.until("the frame is in force, and what it gives by itself everybody runs", async () => {
    const fleet = await api.fleet(FLEET);
    return (
      (await gitStatus(api)).appliedCommit === commit && fleet?.held === null && fleet.wants?.version === "0.162.0"
    );
  });
  await facts.check("no rollout came of it", () => rolloutCount({ facts, api, stage, ...tour }, rollouts));
}

/** Switches the last demo host off, and returns its name. */
async function switchOff({ facts, api, stage }: Tour): Promise<string> {
  const host = stage.hosts.at(-1);
  if (host === undefined) throw new Error("there is no demo host");
  const away = host.name;
  await host.updater.stop();
  await facts.settles(`${away} is switched off: no collector of it runs`, () =>
    collectorsOf(host) === 0 ? "" : `${collectorsOf(host)} run`,
  );
  await facts.until("the server knows that it is away", async () =>
    (await api.collectors()).some(({ hostName, connected }) => hostName === away && !connected),
  );
  return away;
}
