/**
 * The scripted tour, which follows the README. It makes a series of commits and checks each result from outside: files
 * on the demo hosts, `--version` of the running binaries, the API and Temporal's history.
 */
import { join } from "node:path";
import { Client, Connection } from "@temporalio/client";
import { DIRECT } from "../../temporal/direct.ts";
import { editYaml, type DemoRepository } from "../stage/repository.ts";
import { FIRST_VERSION } from "../stage/real-host.ts";
import type { Stage } from "../stage/stage.ts";
import { createTourApi, type TourApi } from "./api.ts";
import { chooseVersion } from "./choose-version.ts";
import { commitPolicy } from "./commit-policy.ts";
import { createFacts } from "./facts.ts";
import { hostComplaints } from "./host-facts.ts";
import { killDepot, killServer, restartDepot } from "./kills.ts";
import { loseData } from "./lose-data.ts";
import {
  approveAndFinish,
  describeRollout,
  everybodyRuns,
  finish,
  FLEET,
  FLEET_FILE,
  gitStatus,
  historyIsClosed,
  removeTypo,
  rolloutCount,
  setVersion,
  syncAgain,
  updating,
  waitForApproval,
  type Tour,
} from "./parts.ts";
import { recordHistories } from "./record.ts";
import { waitForWindow } from "./wait-for-window.ts";

/**
 * Runs the tour. The stage's hosts must already be running. Throws `FactFailed` at the first failed check. `recordTo`
 * is a folder to write the workflow histories to.
 */
export async function runTour(stage: Stage, say: (line: string) => void, recordTo?: string): Promise<void> {
  const facts = createFacts(say, () => performance.now());
  const connection = await Connection.connect({ ...DIRECT, address: stage.services.temporalAddress });
  const api = createTourApi(stage.server.url, stage.credentials.adminToken);
  const tour: Tour = {
    stage: { ...stage, repository: syncAfterPush(stage.repository, api) },
    facts,
    api,
    temporal: new Client({ connection }),
  };
  try {
    await hostsBegin(tour);
    await firstCommit(tour);
    await invalidCommit(tour);
    await commitThroughKills(tour);
    await badRelease(tour);
    await revertUnblocks(tour);
    await rollbackInTheMiddle(tour);
    await chooseVersion(tour, 5);
    await loseData(tour, 6);
    await waitForWindow(tour, 7, "0.161.0");
    if (recordTo !== undefined) await recordHistories(tour.temporal, recordTo);
  } finally {
    await connection.close();
  }
  say("");
  for (const { title, seconds } of facts.times()) say(`${seconds.toFixed(1).padStart(7)} s  ${title}`);
}

/** Does the job of a webhook, so that the server need not poll every second. */
function syncAfterPush(repository: DemoRepository, api: TourApi): DemoRepository {
  const sync = (commit: string): Promise<string> => api.syncGit().then(() => commit);
  return {
    ...repository,
    commit: (message, edit) => repository.commit(message, edit).then(sync),
    revert: (count) => repository.revert(count).then(sync),
  };
}

// ---------------------------------------------------------------- the chapters

async function hostsBegin(tour: Tour): Promise<void> {
  const { facts, api, stage } = tour;
  facts.chapter("Two demo hosts and the simulated hosts connect; no fleet manages them yet");
  const total = stage.simulated + stage.hosts.length;
  await facts.until(`${total} collectors are connected and healthy, each with a linked updater`, async () => {
    const agents = await api.agents();
    const collectors = agents.filter(({ kind, connected, healthy }) => kind === "collector" && connected && healthy);
    const linked = agents.filter(({ kind, link }) => kind === "updater" && link.state === "linked");
    return collectors.length === total && linked.length === total;
  });
  for (const host of stage.hosts)
    await facts.settles(`${host.name} runs ${FIRST_VERSION}, installed manually`, () =>
      hostComplaints(host, FIRST_VERSION, true),
    );
}

async function firstCommit(tour: Tour): Promise<void> {
  const { facts, api, stage } = tour;
  facts.chapter("The first commit rolls out 0.161.0 while a depot is killed");
  const commit = await stage.repository.commit("The demo fleet runs 0.161.0", (work) => setVersion(work, "0.161.0"));
  await facts.until("the commit is applied", async () => (await gitStatus(api)).appliedCommit === commit);
  await killDepot(tour, "depot-2");
  await approveAndFinish(tour, 1, "succeeded");
  await restartDepot(tour, "depot-2");
  await facts.check("the server has fetched a signed rollback target for every host", async () => {
    const targets = await api.targets(FLEET, 1);
    if (targets.length !== stage.simulated + stage.hosts.length) return `the rollout has ${targets.length} targets`;
    const without = targets.filter(({ wayBack }) => wayBack !== "yes");
    return without.length === 0 ? "" : `${without.length} targets cannot roll back to ${FIRST_VERSION}`;
  });
  await everybodyRuns(tour, "0.161.0");
  await historyIsClosed(tour, 1);
}

async function invalidCommit(tour: Tour): Promise<void> {
  const { facts, api, stage } = tour;
  facts.chapter("An invalid commit is reported and changes nothing");
  const before = await gitStatus(api);
  const bad = await stage.repository.commit("A typo", (work) =>
    editYaml(join(work, FLEET_FILE), ["spec", "blueprnt"], "demo"),
  );
  const status = await facts.until("the sync state is error, and the issue has a file and line", async () => {
    const now = await gitStatus(api);
    return now.state === "error" &&
      now.issues?.some(({ code, file, line }) => code === "unknown_field" && file === FLEET_FILE && line > 0)
      ? now
      : undefined;
  });
  await facts.check(`the previous commit stays applied (${bad.slice(0, 8)} is not applied)`, () =>
    status.appliedCommit === before.appliedCommit ? "" : `the applied commit is ${status.appliedCommit}`,
  );
  await facts.check("no rollout was started", () => rolloutCount(tour, 1));
}

async function commitThroughKills(tour: Tour): Promise<void> {
  const { facts, api, stage } = tour;
  facts.chapter("0.162.0 rolls out in waves while myriarchd, its API and its worker are killed");
  await stage.repository.commit("Update to 0.162.0 and fix the typo", async (work) => {
    await removeTypo(work);
    await setVersion(work, "0.162.0");
  });
  const wave = await waitForApproval(tour, 2);
  await facts.settles("only the canary has the new version", async () => {
    const updated = (await api.targets(FLEET, 2)).filter(({ runs }) => runs === "0.162.0");
    const isDemoHost = stage.hosts.some(({ name }) => name === updated[0]?.hostName);
    return updated.length === 1 && isDemoHost ? "" : `on [${updated.map(({ hostName }) => hostName).join(", ")}]`;
  });
  await api.control(FLEET, 2, "approve", { wave, reason: "the canary looks good" });
  await facts.until("the approved wave is in progress", async () => {
    const { counts } = await api.rollout(FLEET, 2);
    return updating(counts) > 0 && (counts.succeeded ?? 0) >= 1;
  });
  await killServer(tour);
  stage.programs.set("myriarchd", await stage.server.start());
  await finish(tour, 2, "succeeded");
  await facts.check("the same rollout continued, and no host was updated twice", async () => {
    const twice = (await api.targets(FLEET, 2)).filter(({ attempts }) => attempts.length !== 1);
    return (
      (await rolloutCount(tour, 2)) || (twice.length === 0 ? "" : `${twice.length} targets have more than one attempt`)
    );
  });
  await everybodyRuns(tour, "0.162.0");
  await historyIsClosed(tour, 2);
}

async function badRelease(tour: Tour): Promise<void> {
  const { facts, api, stage } = tour;
  facts.chapter(
    "0.163.0 is broken: the canary rolls back, the failure threshold pauses the rollout, and a user aborts it",
  );
  await stage.repository.commit("0.163.0", (work) => setVersion(work, "0.163.0"));
  await facts.until(
    "the threshold paused the rollout",
    async () => {
      const found = (await api.rollouts()).find(({ fleet, n }) => fleet === FLEET && n === 3);
      return found?.state === "paused" && found.holds.threshold !== undefined;
    },
    { seen: () => describeRollout(tour, 3) },
  );
  const host = await facts.until(
    "the canary was a demo host and ended rolled_back",
    async () => {
      const canary = (await api.targets(FLEET, 3)).find(({ phase }) => phase === "rolled_back");
      return stage.hosts.find(({ name }) => name === canary?.hostName);
    },
    { seen: () => describeRollout(tour, 3) },
  );
  await facts.settles(`${host.name}: the files on disk and --version confirm 0.162.0`, () =>
    hostComplaints(host, "0.162.0"),
  );
  await facts.settles("the canary's updater reports rolled_back", async () => {
    const updater = (await api.agents()).find(({ kind, hostName }) => kind === "updater" && hostName === host.name);
    const detail = updater && (await api.agent(updater.uid));
    const attempt = detail?.updateAttempt as { status?: string; version?: string } | null | undefined;
    return attempt?.status === "rolled_back" && attempt.version === "0.163.0" ? "" : JSON.stringify(attempt);
  });
  await facts.check("no other host was offered 0.163.0", async () => {
    const begun = (await api.targets(FLEET, 3)).filter(({ phase }) => phase !== "pending" && phase !== "rolled_back");
    return begun.length === 0 ? "" : `${begun.length} other targets have started`;
  });
  await api.control(FLEET, 3, "abort", { reason: "0.163.0 returns 503" });
  await facts.until("the rollout is aborted", async () => (await api.rollout(FLEET, 3)).state === "aborted");
  await facts.until(
    "the fleet is blocked: 0.163.0 is desired, and the hosts run 0.162.0",
    async () => (await api.fleet(FLEET))?.held?.n === 3,
  );
  await syncAgain(tour, 5);
  await facts.check("five more Git syncs start no rollout", () => rolloutCount(tour, 3));
}

async function revertUnblocks(tour: Tour): Promise<void> {
  const { facts, api, stage } = tour;
  facts.chapter("A revert unblocks the fleet without a rollout");
  const commit = await stage.repository.revert(1);
  await facts.until("the revert is applied and the fleet is unblocked", async () => {
    const fleet = await api.fleet(FLEET);
    return (
      (await gitStatus(api)).appliedCommit === commit && fleet?.held === null && fleet.wants?.version === "0.162.0"
    );
  });
  await syncAgain(tour, 2);
  await facts.check("no rollout was needed", () => rolloutCount(tour, 3));
  await everybodyRuns(tour, "0.162.0");
}

async function rollbackInTheMiddle(tour: Tour): Promise<void> {
  const { facts, api, stage } = tour;
  facts.chapter("0.161.0 rolls out in one wave and is rolled back midway");
  await commitPolicy(tour, "Update in one wave", async (work) => {
    await editYaml(join(work, FLEET_FILE), ["spec", "rolloutPolicy"], "at-once");
    // About twelve rounds for any number of hosts, so that the rollback comes long before the end.
    const atOnce = Math.max(1, Math.round((stage.simulated + stage.hosts.length) / 12));
    await editYaml(join(work, "policies/at-once.yaml"), ["spec", "maxConcurrent"], atOnce);
  });
  await stage.repository.commit("Back to 0.161.0", (work) => setVersion(work, "0.161.0"));
  await facts.until(
    "some hosts are updated, but not all",
    async () => {
      const { counts, total } = await api.rollout(FLEET, 4);
      const done = counts.succeeded ?? 0;
      return done >= Math.min(3, total / 12) && done < total;
    },
    { seen: () => describeRollout(tour, 4) },
  );
  await api.control(FLEET, 4, "rollback", { reason: "the tour changes its mind" });
  await finish(tour, 4, "rolled_back");
  await facts.check("all updated hosts were rolled back, and no others", async () => {
    const targets = await api.targets(FLEET, 4);
    const forward = targets.filter(({ attempts }) =>
      attempts.some((it) => it.direction === "forward" && it.phase === "succeeded"),
    );
    const back = targets.filter(({ attempts }) =>
      attempts.some((it) => it.direction === "back" && it.phase === "succeeded"),
    );
    const untouched = back.filter(({ attempts }) => !attempts.some((it) => it.direction === "forward"));
    return forward.length > 0 && forward.every((target) => back.includes(target)) && untouched.length === 0
      ? ""
      : `${forward.length} were updated and ${back.length} rolled back, of which ${untouched.length} were never offered the change`;
  });
  await everybodyRuns(tour, "0.162.0");
  await historyIsClosed(tour, 4);
}
