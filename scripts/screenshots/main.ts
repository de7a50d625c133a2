/** `npm run screenshots`: starts the quickstart in a temporary folder, and takes the screenshots of the docs. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { explainFailure } from "../../src/demo/explain-failure.ts";
import { EXAMPLE_TRAFFIC, openStage, type Stage } from "../../src/demo/stage/stage.ts";
import { createTourApi } from "../../src/demo/tour/api.ts";
import { FLEET } from "../../src/demo/tour/parts.ts";
import { WORKFLOW_IDS } from "../../src/temporal/messages.ts";
import { untilEnd } from "../../src/embedded/until-end.ts";
import { BROWSER, noBrowser } from "../../test/support/worlds/browser-pages.ts";
import { ensureWebBuilt } from "../../src/embedded/web-build.mjs";
import { captureViews } from "./capture.ts";
import { captureHistory } from "./capture-history.ts";
import { runScenario, runStoppedRollout, STOPPED_ROLLOUT } from "./scenario.ts";
import { listViews, STOPPED_VIEW } from "./views.ts";

const ROOT = join(import.meta.dirname, "../..");
const HELP = `npm run screenshots [-- OPTIONS]

Start the quickstart in a temporary folder, run three rollouts, and write the screenshots in docs/images.
Exit 1 if a page logs an error or cannot be captured. Install the font Inter to match the committed images.

  --all DIR  Also write every page to DIR as PNG: light, dark and 400 px wide
`;

const { values } = parseArgs({ options: { all: { type: "string" }, help: { type: "boolean", short: "h" } } });
const interrupt = new AbortController();
const interrupted = untilEnd(() => process.exit(130)).then(() => {
  interrupt.abort();
  return ["interrupted"];
});
if (values.help === true) console.log(HELP);
process.exit(values.help === true ? 0 : await main());

async function main(): Promise<number> {
  const dataDir = await mkdtemp(join(tmpdir(), "myriarch-screenshots-"));
  let stage: Stage | undefined;
  try {
    if (noBrowser) throw new Error(`${BROWSER} does not exist: install Chromium, or set MYRIARCH_BROWSER`);
    if (!(await ensureWebBuilt(ROOT, interrupt.signal))) throw new Error("the web UI could not be built");
    stage = await openStage({
      dataDir,
      log: console.log,
      step: console.log,
      postgresMajor: "any",
      hosts: { simArgs: EXAMPLE_TRAFFIC },
      signal: interrupt.signal,
    });
    const problems = await Promise.race([takeScreenshots(stage), interrupted]);
    for (const problem of problems) console.error(problem);
    return problems.length === 0 ? 0 : 1;
  } catch (error) {
    console.error(explainFailure(error));
    return 1;
  } finally {
    await stage?.stop();
    await rm(dataDir, { recursive: true, force: true });
  }
}

async function takeScreenshots(stage: Stage): Promise<string[]> {
  const { url: base } = stage.server;
  const { adminToken: token } = stage.credentials;
  const api = createTourApi(base, token);
  await runScenario(stage, api);
  console.log("Taking screenshots");
  const views = await listViews(api);
  const capture = { base, token, docsFolder: join(ROOT, "docs/images"), allFolder: values.all };
  const problems = await captureViews({ ...capture, views });
  await runStoppedRollout(stage, api, async () => {
    problems.push(...(await captureViews({ ...capture, views: [STOPPED_VIEW] })));
  });
  const { temporalUiUrl } = stage.services;
  if (temporalUiUrl === undefined) return [...problems, "this Temporal has no UI"];
  const workflowId = WORKFLOW_IDS.rollout(FLEET, STOPPED_ROLLOUT);
  await captureHistory(temporalUiUrl, workflowId, join(ROOT, "docs/images/temporal.webp"));
  return problems;
}
