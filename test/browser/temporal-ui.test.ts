/** What an operator learns of a rollout who has nothing but the Temporal UI: what happens, who approved, why it stands. */
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chromium, type Browser, type BrowserContext, type Page } from "playwright-core";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { BROWSER, noBrowser } from "../support/worlds/browser-pages.ts";
import { ownServices } from "../support/own-services.ts";
import { putArtifact } from "../support/fakes/row-hosts.ts";
import { createRolloutWorld, type World } from "../support/worlds/rollout-world.ts";

/** Kept where this names a folder, else written to a temporary one. */
const KEPT = process.env["MYRIARCH_SCREENSHOTS"];
const WAVES = [
  { name: "canary", upTo: 1 },
  { name: "rest", upTo: "100%", approval: "required" },
];

let world: World;
let browser: Browser;
let context: BrowserContext;
let page: Page;
let uiUrl: string;
let folder: string;

describe.skipIf(noBrowser)(`the Temporal UI (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    uiUrl = ownServices().temporalUiUrl;
    world = await createRolloutWorld();
    for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
    await world.startWorker();
    browser = await chromium.launch({ executablePath: BROWSER, args: ["--no-sandbox", "--disable-gpu"] });
    folder = KEPT ?? (await mkdtemp(join(tmpdir(), "myriarch-screenshots-")));
    await mkdir(folder, { recursive: true });
  });
  afterAll(async () => {
    await browser?.close();
    await world?.close();
    if (KEPT === undefined && folder !== undefined) await rm(folder, { recursive: true, force: true });
  });
  beforeEach(async () => {
    await world.begin();
    for (const name of ["h0", "h1", "h2"]) await world.hosts.add(name);
    context = await browser.newContext({ viewport: { width: 1400, height: 1200 }, colorScheme: "light" });
    page = await context.newPage();
    return () => context.close();
  });

  const open = async (tab: "user-metadata" | "timeline"): Promise<void> => {
    const { namespace } = world.client.options;
    const { workflowId, runId } = await world.client.workflow.getHandle(`rollout/${world.fleet}/1`).describe();
    await page.goto(`${uiUrl}/namespaces/${namespace}/workflows/${encodeURIComponent(workflowId)}/${runId}/${tab}`);
  };
  /** The current details: Markdown in the last of the three frames, after summary and static details. */
  const details = async (): Promise<string> => {
    await open("user-metadata");
    const frame = page.frameLocator("iframe >> nth=2");
    await frame.getByText(`Fleet ${world.fleet}, rollout 1 → v0.161.0`).waitFor({ timeout: 60_000 });
    return frame.locator("body").innerText();
  };
  const shot = (name: string) => page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });

  it("says why a rollout is paused, by whom, and what comes next", async () => {
    await world.commit("0.161.0", { waves: WAVES });
    await world.state(1, "waiting_approval");
    await world.control("pause", { reason: "disk alarm in Graz" });
    const text = await details();
    for (const said of [
      /paused.*\bada\b.*disk alarm in Graz/,
      /Next\b.*resume/i,
      /operator.*\bada\b.*\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC.*disk alarm in Graz/,
      /\b3\D+2 pending, 1 succeeded/,
      /canary\W+ended\D+1\D+1 succeeded/,
      /rest\W+waiting_approval\D+0\D+1\b/,
    ])
      expect(text).toMatch(said);
    await shot("temporal-paused");
    await open("timeline");
    for (const said of [/\bpause\b.*\bada\b/, new RegExp(`${world.fleet}.*0\\.161\\.0.*canary`)])
      await page.getByText(said).first().waitFor({ timeout: 60_000 });
  });

  it("says who approved which wave and why, what each wave came to, and of which commit", async () => {
    const commit = await world.commit("0.161.0", { waves: WAVES });
    await world.state(1, "waiting_approval");
    await world.control("approve", { wave: "rest", reason: "canary is quiet" });
    await world.state(1, "succeeded");
    // The row ends a moment before the workflow updates its details.
    await world.client.workflow.result(`rollout/${world.fleet}/1`);
    const text = await details();
    for (const said of [
      /3 succeeded/,
      /\brest\b.*\bada\b.* UTC.*canary is quiet/,
      /rest\W+ended\D+1\D+1\D+2\D+2 succeeded/,
      commit.slice(0, 12),
    ])
      expect(text).toMatch(said);
    await shot("temporal-approved");
  });
});
