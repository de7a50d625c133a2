/**
 * Rollouts that an operator controls from the web UI, against the real server, workflows and hosts. The other browser
 * tests read prepared rows; the tour (`test/e2e/tour.test.ts`) covers killed processes, an invalid commit and a version
 * choice.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { commitPolicy } from "../../src/demo/tour/commit-policy.ts";
import { editYaml } from "../../src/demo/stage/repository.ts";
import type { Stage } from "../../src/demo/stage/stage.ts";
import type { TourApi } from "../../src/demo/tour/api.ts";
import { FLEET, FLEET_FILE, setVersion } from "../../src/demo/tour/parts.ts";
import { DEFAULT_LIMITS } from "../../src/domain/gitops/repository-files.ts";
import { validateRevision } from "../../src/domain/gitops/validate.ts";
import { readFolder } from "../../src/git/reader/read-folder.ts";
import { keyOfFleet } from "../../src/store/data-flow/forecasts.ts";
import { BROWSER, isWider, launchBrowser, noBrowser, seriousFindings, shot } from "../support/worlds/browser-pages.ts";
import { dialogAnswer, fact, openAction, openDetails } from "../support/page-parts.ts";
import { eventually } from "../support/eventually.ts";
import { openInteropStage } from "../support/worlds/interop-stage.ts";

const ROLLOUT_MS = 240_000;
const TEST_MS = 2 * ROLLOUT_MS;
const FILTER = "filter/noise";
const traffic = { perSecond: 400, reportEvery: "2s", fastEvery: "1s" };
/** The filter drops nothing on the host `quiet-0001`, and everything on the others. */
const GROUPS = [
  { name: "quiet", hosts: 1, attributes: { "sim.group": "quiet" }, traffic },
  {
    name: "noisy",
    hosts: 6,
    attributes: { "sim.group": "noisy" },
    traffic,
    faults: [{ kind: "filter_drops_all", share: "100%", config: FILTER }],
  },
];

let dataDir: string;
let stage: Stage;
let api: TourApi;
let browser: Browser;
/** The operator's page, open from the first test to the last. */
let page: Page;

describe.skipIf(noBrowser)(`real rollouts in the web UI (skipped without ${BROWSER})`, { timeout: TEST_MS }, () => {
  beforeAll(async () => {
    dataDir = await mkdtemp(join(tmpdir(), "myriarch-pages-"));
    const scenario = join(dataDir, "scenario.yaml");
    await writeFile(scenario, JSON.stringify({ groups: GROUPS }));
    ({ stage, api } = await openInteropStage(join(dataDir, "stage"), {
      log: (line) => process.stderr.write(`${line}\n`),
      simulated: 7,
      hosts: { realHosts: ["demo-1"], simArgs: [`--scenario=${scenario}`] },
    }));
    browser = await launchBrowser();
    page = await signIn(stage.credentials.adminToken);
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") await shot(page, `failed-${task.name.slice(0, 20)}`, true);
  });
  afterAll(async () => {
    await browser?.close();
    await stage?.stop();
    if (dataDir !== undefined) await rm(dataDir, { recursive: true, force: true });
  });

  it("finds a waiting rollout from the overview, and approves it with its version change in view", async () => {
    await commit("The demo fleet runs 0.161.0", (work) => setVersion(work, "0.161.0"));
    await page.getByRole("link", { name: "demo #1" }).first().click({ timeout: ROLLOUT_MS });
    await state("Waiting for approval");
    await region("Changes").getByText("The demo fleet runs 0.161.0").waitFor();
    const dialog = await openDialog("Approve", "Approve wave “quarter” of demo #1");
    await dialog.getByText(/0\.160\.0 → 0\.161\.0/).waitFor();
    await shot(page, "real-1-approve");
    await confirm(dialog, "Approve", "the canary looks good");
    await state("Succeeded");
    await shot(page, "real-2-succeeded", true);
  });

  /** A dialog that is open when a hold is added requires an acknowledgment. The page shows only the first of the two. */
  async function untilSecondHold(n: number): Promise<void> {
    await eventually("the second hold", async () => (await api.rollout(FLEET, n)).holds.no_evidence?.partOf);
    await page.reload();
    await state("Paused");
    expect(await region("State").getByText("no updated host").count()).toBe(0);
  }

  it("shows a failing host, its cause and the pause, and resumes only with a reason", async () => {
    await commit("0.163.0, with an approval before the last wave", async (work) => {
      const others = { name: "others", upTo: "100%", approval: "required" };
      await editYaml(join(work, "policies/demo.yaml"), ["spec", "waves", 2], others);
      await setVersion(work, "0.163.0");
    });
    await openFromList("demo #2");
    await state("Paused");
    await untilSecondHold(2);
    await (await openDetails(page, "Failures")).getByText("Health", { exact: true }).waitFor();
    await shot(page, "real-3-paused", true);
    const dialog = await openDialog("Resume", "Resume demo #2");
    await dialog.getByRole("button", { name: "Resume", exact: true }).click();
    await dialogAnswer(dialog, "reason").waitFor();
    await confirm(dialog, "Resume", "this host alone has an old kernel");
    await state("Waiting for approval");
    await (await openDetails(page, "History")).getByText(/this host alone has an old kernel/).waitFor();
  });

  it("rolls back between two waves, from the fleet's page", async () => {
    await confirm(await openDialog("Approve", "Approve wave “quarter” of demo #2"), "Approve", "one host is known");
    await region("State").getByText("Wave 3 of 3").waitFor({ timeout: ROLLOUT_MS });
    await state("Waiting for approval");
    await page.goto(`${stage.server.url}/fleets/demo`);
    await page.getByRole("button", { name: "Roll back" }).click();
    const dialog = page.getByRole("dialog", { name: "Roll back fleet demo" });
    await dialog.getByLabel("Return to").selectOption("1");
    await dialog
      .getByRole("region", { name: "Preview" })
      .getByText(/0\.163\.0 to 0\.161\.0/)
      .waitFor();
    await shot(page, "real-3-fleet-rollback");
    await confirm(dialog, "Roll back", "0.163.0 answers 503");
    await openFromList("demo #2");
    await state("Rolled back");
  });

  it("promotes a rollout past a leading fleet that has no hosts", async () => {
    await commitPolicy({ stage, api }, "Try a quiet host first", startWithQuietHost);
    await commit("Filter noisy logs", addFilterBehindStaging);
    await openFromList("demo #3");
    await state("Waiting for promotion");
    await region("Waves").getByText("No healthy host").waitFor({ timeout: ROLLOUT_MS });
    await shot(page, "real-4-promotion", true);
    await confirm(await openDialog("Promote", "Promote demo #3"), "Promote", "staging is being rebuilt");
    await fact(page, "Follows", "staging is being rebuilt").waitFor();
  });

  it("approves with the diff, the canary's data flow and the next hosts in view", async () => {
    await state("Waiting for approval");
    await region("Changes").getByText(`${FILTER}:`).first().waitFor();
    await shot(page, "real-5-approval", true);
    const dialog = await openDialog("Approve", "Approve wave “noisy” of demo #3");
    const added = dialog.getByText(`${FILTER}:`).first();
    await added.waitFor();
    await dialog.getByRole("region", { name: "Data flow" }).getByText("1 passed").waitFor();
    await dialog.getByText("logs to debug: forecast −38%, not measured yet").waitFor();
    const next = dialog.getByRole("region", { name: "Next hosts" }).getByRole("listitem");
    await next.first().waitFor();
    const announced = await next.allInnerTexts();
    await shot(page, "real-6-approve");
    const [line, button] = [await added.boundingBox(), await dialog.getByText("Cancel").boundingBox()];
    expect(line?.y).toBeLessThan(button?.y ?? 0);
    expect(await seriousFindings(page)).toEqual([]);
    await confirm(dialog, "Approve", "the canary still delivers");
    const started = await eventually("the wave has its hosts", async () => {
      const hosts = (await api.targets(FLEET, 3)).filter(({ wave }) => wave === 1);
      return hosts.length > 0 && hosts.map(({ hostName }) => hostName);
    });
    expect(started).toEqual(announced);
  });

  it("shows a data flow stop with its figures, and rolls the canary back from a phone", async () => {
    await state("Paused");
    await (await openDetails(page, "Failures")).getByText("Data flow", { exact: true }).first().waitFor();
    await (await openDetails(page, "Data flow")).getByText("1 regressed").waitFor();
    await untilSecondHold(3);
    const sent = (await openDetails(page, "Data flow")).getByRole("row", { name: "Logs sent" }).getByRole("cell");
    expect(await sent.allInnerTexts()).toEqual([
      expect.stringMatching(/\d\/s → 0\/s\s+−100%/),
      expect.stringMatching(/→ [1-9]/),
    ]);
    await shot(page, "real-7-data-flow-stop", true);
    await page.setViewportSize({ width: 400, height: 800 });
    await page.emulateMedia({ colorScheme: "dark" });
    await expect.poll(() => isWider(page)).toBe(0);
    await shot(page, "real-8-data-flow-stop-400", true);
    await page.getByRole("button", { name: "Roll back" }).click();
    await page.getByRole("region", { name: "Preview" }).getByText("quiet-0001").waitFor();
    await shot(page, "real-8-rollback-400");
    await confirm(page.getByRole("dialog", { name: "Roll back demo #3" }), "Roll back", "the filter drops all logs");
    await state("Rolled back");
    await region("State")
      .getByRole("img", { name: /: Rolled back 1, Rollback succeeded 1, Cancelled 6$/ })
      .waitFor();
    await page.setViewportSize({ width: 1280, height: 800 });
    await shot(page, "real-9-rolled-back", true);
    await page.goto(`${stage.server.url}/rollouts`);
    await page.getByRole("row", { name: "demo #3" }).getByText("8 hosts, 1 rolled back").waitFor();
    await shot(page, "real-10-list");
  });
});

/**
 * Adds the filter and makes the fleet follow `staging`. It also restores the last known good version, which unblocks
 * the fleet.
 */
async function addFilterBehindStaging(work: string): Promise<void> {
  await setVersion(work, "0.161.0");
  const config = (path: string[], value: unknown): Promise<void> =>
    editYaml(join(work, "blueprints/demo.yaml"), ["spec", "config", ...path], value);
  await config(["processors", FILTER], { logs: { log_record: ["true"] } });
  await config(["service", "pipelines", "logs"], { receivers: ["otlp"], processors: [FILTER], exporters: ["debug"] });
  const spec = { selector: group("staging"), priority: 1, blueprint: "base", version: { target: "0.161.0" } };
  const staging = { apiVersion: "myriarch.dev/v1alpha1", kind: "Fleet", metadata: { name: "staging" }, spec };
  await writeFile(join(work, "fleets/staging.yaml"), JSON.stringify(staging));
  await editYaml(join(work, FLEET_FILE), ["spec", "follows"], { fleet: "staging", soak: "1h" });
  // No simulated host sends to this exporter.
  const { objects } = validateRevision(await readFolder(work, DEFAULT_LIMITS), DEFAULT_LIMITS);
  const forecast = { items: "-38%", configuration: keyOfFleet(objects, FLEET) };
  const expected = [{ fleet: FLEET, exporter: "debug", signal: "logs", forecast }];
  await editYaml(join(work, "policies/demo.yaml"), ["spec", "dataFlow", "expected"], expected);
}

const group = (name: string) => ({ matchLabels: { "sim.group": name } });

async function startWithQuietHost(work: string): Promise<void> {
  const waves = [
    { name: "canary", selector: group("quiet"), upTo: 1 },
    { name: "noisy", selector: group("noisy"), upTo: 1, approval: "required", bake: "1h" },
  ];
  await editYaml(join(work, "policies/demo.yaml"), ["spec", "waves"], waves);
  // With a short wait, the data flow gate could end with no evidence on an overloaded machine.
  await editYaml(join(work, "policies/demo.yaml"), ["spec", "dataFlow", "maxWait"], "3m");
  await editYaml(join(work, "policies/demo.yaml"), ["spec", "targetTimeout"], "10m");
}

async function commit(message: string, edit: (work: string) => Promise<void>): Promise<void> {
  await stage.repository.commit(message, edit);
  await api.syncGit();
}

const region = (name: string): Locator => page.getByRole("main").getByRole("region", { name, exact: true });
/** Waits for the state badge. It ignores the progress legend, which has some of the same labels. */
const state = (label: string): Promise<void> =>
  region("State").locator("> :first-child").getByText(label, { exact: true }).waitFor({ timeout: ROLLOUT_MS });

async function signIn(token: string): Promise<Page> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, locale: "en-GB" });
  context.setDefaultTimeout(90_000);
  const opened = await context.newPage();
  await opened.goto(stage.server.url);
  await opened.getByLabel("API token").fill(token);
  await opened.getByRole("button", { name: "Sign in" }).click();
  await opened.getByTestId("live").waitFor();
  return opened;
}

async function openFromList(name: string): Promise<void> {
  await page.goto(`${stage.server.url}/rollouts`);
  await page.getByRole("link", { name }).click({ timeout: ROLLOUT_MS });
}

async function openDialog(verb: string, title: string): Promise<Locator> {
  await openAction(page, verb);
  return page.getByRole("dialog", { name: title });
}

/** Returns when the workflow has answered. */
async function confirm(dialog: Locator, verb: string, reason: string): Promise<void> {
  await dialog.getByLabel("Reason").fill(reason);
  await dialog.getByRole("button", { name: verb, exact: true }).click();
  await dialog.waitFor({ state: "detached" });
}
