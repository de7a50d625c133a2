/** What holds on every page: themes, widths, axe, keyboard, one stream for all tabs. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { appendEvent } from "../../src/store/events.ts";
import {
  BROWSER,
  createPagesWorld,
  focused,
  noBrowser,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";
import { shown } from "../support/page-parts.ts";
import { walkPage } from "../support/page-walk.ts";

const PAGES = [
  ["overview", "/", "demo #1"],
  ["rollouts", "/rollouts", "demo #1"],
  ["rollout", "/rollouts/demo/1", "wave rest waits"],
  ["target", "/rollouts/demo/1/targets/edge-1", "health_wait"],
  ["no-page", "/no/such/page", ["/no/such/page"]],
] as const;
let world: PagesWorld;

describe.skipIf(noBrowser)(`every page (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld();
  });
  afterAll(() => world?.close());

  it.each(PAGES)("%s: both themes, desk and phone, axe", (name, path, text) => walkPage(world, name, path, text));

  it("stays readable in forced colours, and without scripts says where everything is", async () => {
    const forced = await world.visit({ forcedColors: true });
    await forced.page.goto(`${world.base()}/rollouts/demo/1`);
    await shown(forced.page, "wave rest waits");
    await shot(forced.page, "rollout-forced-colors");
    await forced.context.close();
    const html = (await world.api.app.inject({ url: "/", headers: { accept: "text/html" } })).body;
    expect(html).toMatch(/<noscript[^]*\bAPI\b[^]*<\/noscript/);
    expect(html).not.toMatch(/<script(?![^>]*\ssrc=)|<style|\sstyle=/);
  });

  it("is walked by keyboard: skip link, rail, rollout, target, with the name of each page in focus", async () => {
    const { context, page } = await world.visit();
    await page.goto(world.base());
    await shown(page, "demo #1");
    await page.keyboard.press("Tab");
    expect(await focused(page)).toBe("Skip to content");
    await page.keyboard.press("Enter");
    await page.keyboard.press("Tab");
    expect(await focused(page)).toBe("demo #1");
    await page.keyboard.press("Enter");
    await shown(page, "wave rest waits");
    await page.locator("h1:focus").waitFor();
    expect(await focused(page)).toBe("demo #1");
    const table = page.getByRole("group", { name: "Targets of demo 1" });
    await table.focus();
    for (const key of ["ArrowDown", "ArrowDown", "ArrowUp", "Enter"]) await page.keyboard.press(key);
    await page.getByRole("heading", { level: 1, name: "edge-1" }).waitFor();
    await page.goBack();
    await page.getByRole("heading", { level: 1, name: "demo #1" }).waitFor();
    await context.close();
  });

  it("has single keys that go places and open Pause, are silent in fields, and can be switched off", async () => {
    const { context, page } = await world.visit();
    await page.goto(world.base());
    await shown(page, "demo #1");
    await page.keyboard.press("g");
    await page.keyboard.press("r");
    await page.getByRole("heading", { level: 1, name: "Rollouts" }).waitFor();
    await page.getByLabel("Fleet").pressSequentially("go?p");
    expect(await page.getByLabel("Fleet").inputValue()).toBe("go?p");
    expect(await page.getByRole("dialog").count()).toBe(0);
    await page.goto(`${world.base()}/rollouts/demo/1`);
    await shown(page, "wave rest waits");
    await page.keyboard.press("p");
    await page.getByRole("dialog", { name: "Pause demo #1" }).waitFor();
    await page.keyboard.press("Escape");
    await page.keyboard.press("?");
    await page.getByRole("dialog", { name: "Keys" }).waitFor();
    await shot(page, "keys");
    await page.keyboard.press("Escape");
    await page.getByRole("button", { name: "ana, admin" }).click();
    await page.getByLabel("Single keys").selectOption("off");
    await page.keyboard.press("Escape");
    await page.locator("h1").click();
    await page.keyboard.press("p");
    expect(await page.getByRole("dialog").count()).toBe(0);
    expect(world.api.calls).toEqual([]);
    await context.close();
  });

  it("keeps the zone and the theme that a person chose", async () => {
    const { context, page } = await world.visit();
    await page.goto(world.base());
    await shown(page, "demo #1");
    await page.getByLabel("Zone of times").selectOption("utc");
    await page.getByRole("button", { name: "ana, admin" }).click();
    await page.getByLabel("Theme").selectOption("dark");
    await shot(page, "menu-dark");
    await page.reload();
    await shown(page, "demo #1");
    expect(await page.getByLabel("Zone of times").inputValue()).toBe("utc");
    expect(await page.evaluate("getComputedStyle(document.body).backgroundColor")).toBe("rgb(14, 17, 22)");
    await context.close();
  });

  it("has one connection for all tabs, and goes on when the tab that had it is closed", async () => {
    const { context, page } = await world.visit();
    let streams = 0;
    context.on("request", (request) => {
      if (request.url().includes("/api/v1/events")) streams += 1;
    });
    await page.goto(world.base());
    await shown(page, "demo #1");
    const others = await Promise.all(Array.from({ length: 7 }, () => context.newPage()));
    for (const other of others) {
      await other.goto(`${world.base()}/rollouts/demo/1`);
      await shown(other, "wave rest waits");
    }
    expect(streams).toBe(1);
    const again = context.waitForEvent("request", (request) => request.url().includes("/api/v1/events"));
    await page.close();
    await again;
    await world.api.database.pool.query("update rollouts set reason = 'seen by every tab'");
    await appendEvent(world.api.database.pool, "rollout:demo/1", { fleet: "demo", n: 1 });
    for (const other of others) await other.getByText("seen by every tab").first().waitFor();
    await context.close();
  });
});
