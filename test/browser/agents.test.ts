/** The pages of agents: the list with its views, and one agent: why, attempts, configuration, health, commands. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { agentConfigRoutes } from "../../src/api/routes/agent/agent-config.ts";
import { HOSTS } from "../support/rows/api-rows.ts";
import {
  BROWSER,
  createPagesWorld,
  noBrowser,
  seriousFindings,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";
import { alert, dialogAnswer, fact, paragraph, placeholder, shown, whyDisabled } from "../support/page-parts.ts";
import { HOST_SECRET, insertFleetPages, insertManyAgents, SECRET, TEST_KEYS } from "../support/rows/fleet-rows.ts";
import { walkPage } from "../support/page-walk.ts";

const MANY = 2_000;
const EDGE = `/agents/${HOSTS.edge}`;
let world: PagesWorld;

describe.skipIf(noBrowser)(`the pages of agents (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld((pool) => [agentConfigRoutes({ pool, keys: TEST_KEYS })]);
    await insertFleetPages(world.api.database.pool);
    await insertManyAgents(world.api.database.pool, MANY);
  });
  afterAll(() => world?.close());

  it.each([
    ["agents", "/agents", ["2,003"]],
    ["agents-view", "/agents?view=unassigned", [10, "unassigned"]],
    ["agents-none", "/agents?host=nobody", ["nobody"]],
    ["agent", EDGE, "fleets/demo.yaml:1"],
    ["agent-configuration", `${EDGE}/configuration`, "b.example.com"],
  ])("%s holds in every look", async (name, path, text) => {
    await walkPage(world, name, path, text);
  });

  it("draws only what is on screen of thousands, reads further ones on the way, and opens one by keyboard", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/agents?kind=collector&fleet=many`);
    await shown(page, ["1,990", "many", "collector"]);
    const box = page.getByRole("group", { name: "Agents" });
    await page.getByText(/(?<![\d,])500\D+1,990/).waitFor();
    await box.focus();
    await page.keyboard.press("End");
    await page.getByText(/1,000\D+1,990/).waitFor();
    expect(await box.getByRole("row").count()).toBeLessThan(80);
    expect(await box.getByRole("table").getAttribute("aria-rowcount")).toBe("1991");
    await page.keyboard.press("Home");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { level: 1, name: "many-00010" }).waitFor();
    await context.close();
  });

  it("answers why a host is not updated, and shows attempts, health and connections", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/agents?host=core-1`);
    await shown(page, [1, "core-1"]);
    await page.getByRole("link", { name: "core-1" }).click();
    const state = page.getByRole("region", { name: "State" });
    const answer = await world.api.app.inject({
      url: `/api/v1/agents/${HOSTS.core}/explain`,
      headers: world.api.as.viewer,
    });
    await expect.poll(() => state.innerText()).toContain(answer.json<{ says: string }>().says);
    await page.getByRole("link", { name: "Attempts" }).click();
    const row = page.getByRole("table", { name: "Attempts" }).getByRole("row").nth(1);
    expect(await row.innerText()).toMatch(/demo #1\s+1\s\D+pending/);
    await page.getByRole("link", { name: "Connections" }).click();
    await fact(page, "Now", "not connected").waitFor();
    await page.getByRole("link", { name: "Health" }).click();
    await fact(page, "Updater", "none").waitFor();
    await context.close();
  });

  it("shows what was sent against what runs, and no secret of Git or of the host", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}${EDGE}/configuration`);
    await shown(page, "b.example.com");
    const text = await page.content();
    expect(text).toContain("b.example.com");
    for (const secret of [SECRET, HOST_SECRET]) expect(text).not.toContain(secret);
    await context.close();
  });

  it("has commands that say why they are off", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/agents/${HOSTS.core}`);
    await whyDisabled(page, "Restart", "core-1").waitFor();
    await page.goto(`${world.base()}${EDGE}`);
    await page.getByRole("button", { name: "Resync…" }).click();
    await page.getByRole("dialog", { name: "Resync edge-1" }).waitFor();
    await page.keyboard.press("Escape");
    await context.close();
  });

  it("finds everything by name from the frame, by keyboard", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/agents`);
    await shown(page, ["2,003"]);
    await page.keyboard.press("/");
    await page.keyboard.type("demo");
    const search = page.getByRole("search");
    await search.getByRole("link", { name: /^rollout/ }).waitFor();
    await shot(page, "search");
    expect(await seriousFindings(page)).toEqual([]);
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { level: 1, name: "demo", exact: true }).waitFor();
    expect(await search.getByRole("link").count()).toBe(0);
    await page.keyboard.press("/");
    await page.keyboard.press("Control+a");
    await page.keyboard.type("no such thing");
    await paragraph(search, "no such thing").waitFor();
    await context.close();
  });

  it("says that there is none, and refuses a filter that the API does not know in its words", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/agents/0190a000-0000-7000-8000-0000000000ff`);
    await placeholder(page, "0190a000-0000-7000-8000-0000000000ff").waitFor();
    await page.goto(`${world.base()}/agents?view=novel`);
    await alert(page, "invalid_request").waitFor();
    await context.close();
  });

  it("forgets a host that is gone, with a reason", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/agents/0190b000-0000-7000-8000-000000000012`);
    await page.getByRole("button", { name: "Delete…" }).click();
    const dialog = page.getByRole("dialog", { name: "Delete many-00012" });
    await dialog.getByRole("button", { name: "Delete", exact: true }).click();
    await dialogAnswer(dialog, "reason").waitFor();
    await dialog.getByLabel("Reason").fill("scrapped");
    await dialog.getByRole("button", { name: "Delete", exact: true }).click();
    await placeholder(page, "0190b000-0000-7000-8000-000000000012").waitFor();
    await context.close();
  });
});
