/**
 * `myriarchd demo` and `npm run quickstart`: runs all of Myriarch on this machine, with a first rollout. `--once` runs
 * the scripted tour in its own data folder, and exits with 1 at the first failed check.
 */
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { readContexts } from "../cli/contexts.ts";
import { openPool } from "../store/database.ts";
import { createLoginLink } from "../store/auth/sessions.ts";
import { CLONE, MYRCTL } from "../embedded/clone.ts";
import { defaultDataDir } from "../embedded/data-folder.ts";
import { LEAN_TEMPORAL } from "../embedded/temporal.ts";
import { checkDemoDatabase } from "./check-database.ts";
import { explainFailure } from "./explain-failure.ts";
import { EXAMPLE_TRAFFIC, openStage, type Stage } from "./stage/stage.ts";
import { createTourApi } from "./tour/api.ts";
import { showLive } from "./tour/screen.ts";
import { beginFleet } from "./tour/begin.ts";
import { runTour } from "./tour/script.ts";
import { untilEnd } from "../embedded/until-end.ts";

const HELP = `myriarchd demo [OPTIONS]    (in a clone also: npm run quickstart [-- OPTIONS])

Start PostgreSQL, Temporal, three depots, myriarchd, two demo hosts and 60 simulated hosts on 127.0.0.1, commit a
first version to a local Git repository, and show the rollout. Ctrl-C stops everything; the next start resumes.
A demo host runs the real updater with a stand-in supervisor and a demo collector.

  --once           Run the scripted tour in a temporary folder (or in MYRIARCH_DATA); exit 1 if a check fails
  --first-rollout  Approve the first rollout, exit when it has succeeded, and print how long it took
  --keep           With --once: keep the temporary folder
  --record DIR     With --once: write the tour's Temporal histories to DIR, for replay tests
  --hosts N        Number of simulated hosts (default 60)
`;
const say = (line: string): void => console.log(line);
/** Seconds since this process started. */
const seconds = (): number => performance.now() / 1000;

const { values } = parseArgs({
  options: {
    once: { type: "boolean", default: false },
    "first-rollout": { type: "boolean", default: false },
    keep: { type: "boolean", default: false },
    record: { type: "string" },
    hosts: { type: "string", default: "60" },
    help: { type: "boolean", short: "h", default: false },
  },
});
const simulated = Number(values.hosts);
const ending = new AbortController();
const ended = untilEnd(() => process.exit(130)).then(({ reason }) => {
  say(`Stopping (${reason}) …`);
  ending.abort();
});
if (values.help) {
  say(HELP);
  process.exit(0);
} else if (!Number.isInteger(simulated) || simulated < 1 || simulated > 5_000) {
  console.error("--hosts must be a whole number from 1 to 5000");
  process.exit(2);
} else if (values.once) process.exit(await once());
else process.exit(await stay());

/** Runs the tour. A temporary folder is removed on success; a folder named by MYRIARCH_DATA is kept. */
async function once(): Promise<number> {
  const named = process.env["MYRIARCH_DATA"];
  const dataDir = named || (await mkdtemp(join(tmpdir(), "myriarch-tour-")));
  const outcome = await onStage(dataDir, (stage) => runTour(stage, say, values.record));
  if (outcome !== "done") return outcome === "failed" ? 1 : 130;
  if (!named && !values.keep) await rm(dataDir, { recursive: true, force: true });
  say(`\nThe tour passed all checks in ${Math.round(seconds())} s.`);
  return 0;
}

/** Starts everything and stays until Ctrl-C, or until the first rollout has succeeded. */
async function stay(): Promise<number> {
  const isFirstOnly = values["first-rollout"];
  const outcome = await onStage(defaultDataDir(), async (stage) => {
    const api = createTourApi(stage.server.url, stage.credentials.adminToken);
    const links = await linksOf(stage);
    ending.signal.throwIfAborted();
    for (const line of links) say(line);
    if (isFirstOnly) {
      await beginFleet(stage, api, true);
      return say(`The first rollout succeeded ${seconds().toFixed(1)} s after the start.`);
    }
    const live = showLive(api, links, say, () => stage.server.lastFailure(stage.programs.get("myriarchd")));
    await Promise.race([beginFleet(stage, api, false).then(() => ended), ended]).finally(() => live.stop());
  });
  if (outcome === "failed") return 1;
  return outcome === "interrupted" && isFirstOnly ? 130 : 0;
}

/** Starts everything, runs `work`, and stops everything. Prints why it failed, if it did. */
async function onStage(
  dataDir: string,
  work: (stage: Stage) => Promise<void>,
): Promise<"done" | "failed" | "interrupted"> {
  const { signal } = ending;
  const step = (title: string): void => say(`${seconds().toFixed(1).padStart(5)} s  ${title}`);
  let stage: Stage | undefined;
  try {
    for (const name of ["DATABASE_URL", "TEMPORAL_ADDRESS"])
      if (process.env[name]) say(`Using the external server in ${name}.`);
    if (process.env["DATABASE_URL"]) await checkDemoDatabase(process.env["DATABASE_URL"]);
    stage = await openStage({
      dataDir,
      log: say,
      simulated,
      postgresMajor: "any",
      // The tour always has a new data folder, so it can use lean Temporal settings. It triggers each sync itself.
      ...(values.once && { temporalSettings: LEAN_TEMPORAL, pollInterval: "30s" }),
      // A short apply timeout, because the first rollout waits for it twice while the demo hosts get their first
      // configurations.
      hosts: { simArgs: EXAMPLE_TRAFFIC, applyTimeout: "1s" },
      beforeServer: buildPages,
      step,
      signal,
    });
    step("Ready");
    for (const line of stage.services.describe()) say(line);
    await Promise.race([work(stage), ended]);
    return signal.aborted ? "interrupted" : "done";
  } catch (error) {
    if (signal.aborted) return "interrupted";
    say(`\n✗ ${explainFailure(error)}`);
    if (existsSync(join(dataDir, "logs"))) say(`Logs: ${join(dataDir, "logs")}`);
    return "failed";
  } finally {
    await stage?.stop();
  }
}

async function buildPages(signal: AbortSignal): Promise<void> {
  if (CLONE === undefined) return;
  const { ensureWebBuilt } = await import("../embedded/web-build.mjs");
  if (!(await ensureWebBuilt(CLONE, signal)) && !signal.aborted)
    say("The web UI could not be built from these sources. The API works without it.");
}

/** A context, such as the one that standalone mode creates, takes precedence over the quickstart. */
async function contextHint(): Promise<string[]> {
  const { current } = await readContexts(process.env).catch(() => ({ current: undefined }));
  if (current === undefined) return [];
  return [
    `            myrctl uses the context ${current}. To reach this server, set MYRIARCH_DATA=${defaultDataDir()}`,
  ];
}

async function linksOf(stage: Stage): Promise<string[]> {
  const pool = openPool(stage.services.databaseUrl, () => undefined, 1);
  try {
    const link = await createLoginLink(pool, { principal: "admin", role: "admin", now: new Date() });
    return [
      `Page        ${stage.server.url}/login?link=${link}  (single use, valid for 15 minutes on this machine; afterwards open ${stage.server.url}/)`,
      `API docs    ${stage.server.url}/api/docs`,
      `Temporal UI ${stage.services.temporalUiUrl ?? "use the UI of your own Temporal server"}`,
      `Git         ${stage.repository.work}  (edit, commit, push)`,
      `Commands    ${MYRCTL} rollouts list, ${MYRCTL} agents list, ${MYRCTL} --help`,
      ...(await contextHint()),
    ];
  } finally {
    await pool.end();
  }
}
