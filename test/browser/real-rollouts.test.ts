/**
 * Rollouts that an operator steers from the web UI, against the real server, workflows and hosts. The other browser tests
 * read prepared rows; the tour (`test/e2e/tour.test.ts`) has the kills, the invalid commit and the version choice.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chromium, type Browser, type Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, it } from "vitest";
import { editYaml } from "../../src/demo/stage/repository.ts";
import { openStage, type Stage } from "../../src/demo/stage/stage.ts";
import { createTourApi } from "../../src/demo/tour/api.ts";
import { FLEET, setVersion } from "../../src/demo/tour/parts.ts";
import { BROWSER, noBrowser, shot } from "../support/worlds/browser-pages.ts";
import { dialogAnswer, placeholder } from "../support/page-parts.ts";
import { eventually } from "../support/eventually.ts";

const SIMULATED = 11;
const ROLLOUT_MS = 240_000;
const TEST_MS = 2 * ROLLOUT_MS;

let dataDir: string;
let stage: Stage;
let browser: Browser;
/** Of the operator, open from the first test to the last, as on somebody's second screen. */
let page: Page;

describe.skipIf(noBrowser)(`real rollouts in the web UI (skipped without ${BROWSER})`, { timeout: TEST_MS }, () => {
  beforeAll(async () => {
    dataDir = await mkdtemp(join(tmpdir(), "myriarch-pages-"));
    stage = await openStage({
      dataDir,
      log: (line) => process.stderr.write(`${line}\n`),
      simulated: SIMULATED,
      hosts: { realHosts: ["demo-1"] },
    });
    browser = await chromium.launch({ executablePath: BROWSER, args: ["--no-sandbox", "--disable-gpu"] });
    page = await newPage();
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") await shot(page, `failed-${task.name.slice(0, 20)}`, true);
  });
  afterAll(async () => {
    await browser?.close();
    await stage?.stop();
    if (dataDir !== undefined) await rm(dataDir, { recursive: true, force: true });
  });

  it("signs in, sees that a commit waits for a person, approves it and sees it end", async () => {
    await signIn(page, stage.credentials.adminToken);
    await placeholder(page, "fleets/NAME.yaml").waitFor();
    await commit("The demo fleet runs 0.161.0", (work) => setVersion(work, "0.161.0"));
    await page
      .getByRole("listitem")
      .filter({ hasText: /demo #1.*approval.*\bquarter\b/ })
      .waitFor({ timeout: ROLLOUT_MS });
    await shot(page, "rollouts-1-approval", true);
    await page.getByRole("link", { name: "demo #1" }).first().click();
    await control("Approve", /^Approve.* quarter .*demo #1$/, "the canary looks good");
    await state("succeeded");
    await shot(page, "rollouts-2-succeeded", true);
  });

  it("sees a failing host, its cause and the pause; resumes with a reason, never without", async () => {
    await page.goto(stage.server.url);
    await commit("0.163.0, with an approval before the last wave", async (work) => {
      const others = { name: "others", upTo: "100%", approval: "required" };
      await editYaml(join(work, "policies/demo.yaml"), ["spec", "waves", 2], others);
      await setVersion(work, "0.163.0");
    });
    await page.getByRole("link", { name: "demo #2" }).first().click({ timeout: ROLLOUT_MS });
    await state("paused");
    await text("no_evidence").waitFor(); // a dialog that is open meanwhile asks to read that first
    await text(/1 failure/).waitFor();
    await page
      .getByRole("region", { name: /^Failures/ })
      .getByText(/health/)
      .first()
      .waitFor();
    await shot(page, "rollouts-3-paused", true);
    await page.getByRole("button", { name: "Resume…" }).click();
    const dialog = page.getByRole("dialog", { name: "Resume demo #2" });
    await dialog.getByRole("button", { name: "Resume", exact: true }).click();
    await dialogAnswer(dialog, "reason").waitFor();
    await dialog.getByLabel("Reason").fill("this host alone has an old kernel");
    await dialog.getByRole("button", { name: "Resume", exact: true }).click();
    await state("waiting_approval");
    await text(/this host alone has an old kernel/).waitFor();
  });

  it("rolls back between two waves", async () => {
    await control("Approve", /^Approve.* quarter .*demo #2$/, "one host is known");
    const api = createTourApi(stage.server.url, stage.credentials.adminToken);
    const lastWaits = async () => (await api.rollout(FLEET, 2)).waves.at(-1)?.state === "waiting_approval";
    await eventually("the last wave waits for its approval", lastWaits, ROLLOUT_MS);
    await state("waiting_approval");
    await control("Rollback", "Rollback demo #2", "0.163.0 answers 503");
    await state("rolled_back");
    await shot(page, "rollouts-4-rolled-back", true);
  });
});

const text = (what: string | RegExp) => page.getByText(what).first();
const commit = (message: string, edit: (work: string) => Promise<void>) => stage.repository.commit(message, edit);

const state = (word: string) =>
  page.getByRole("region", { name: "State" }).getByText(word, { exact: true }).waitFor({ timeout: ROLLOUT_MS });

async function newPage(): Promise<Page> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, locale: "en-GB" });
  context.setDefaultTimeout(90_000);
  return context.newPage();
}

async function signIn(on: Page, token: string): Promise<void> {
  await on.goto(stage.server.url);
  await on.getByLabel("API token").fill(token);
  await on.getByRole("button", { name: "Sign in" }).click();
  await on.getByTestId("live").waitFor();
}

/** A control of the rollout on screen, with a reason, until the workflow has answered. */
async function control(verb: string, title: string | RegExp, reason: string): Promise<void> {
  // with the dots it is on
  await page.getByRole("button", { name: `${verb}…` }).click({ timeout: ROLLOUT_MS });
  const dialog = page.getByRole("dialog", { name: title });
  await dialog.getByLabel("Reason").fill(reason);
  await dialog.getByRole("button", { name: verb, exact: true }).click();
  await dialog.waitFor({ state: "detached" });
}
