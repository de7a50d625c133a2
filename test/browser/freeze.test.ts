/** The freeze button and the banner. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readFreezes } from "../../src/store/freeze/freezes.ts";
import { dialogAnswer, fact, paragraph } from "../support/page-parts.ts";
import { borrowTab } from "../support/page-tabs.ts";
import {
  BROWSER,
  createPagesWorld,
  isWider,
  noBrowser,
  seriousFindings,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";

let world: PagesWorld;

describe.skipIf(noBrowser)(`freeze (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld();
  });
  afterAll(() => world?.close());

  it("is set on the overview, shown on other pages, and lifted from the banner", async () => {
    const { pool } = world.api.database;
    const { page, complaints } = await borrowTab(world);
    const dialog = page.getByRole("dialog");
    const banner = page.getByRole("region", { name: "Freezes" });
    await page.goto(world.base());
    await fact(page, "Frozen fleets", "None").waitFor();
    await page.getByRole("button", { name: "Freeze", exact: true }).click();
    await dialog.getByRole("button", { name: "Freeze", exact: true }).click();
    await dialogAnswer(dialog, "reason").waitFor();
    expect(await readFreezes(pool, new Date())).toEqual([]);
    await dialog.getByLabel("Reason").fill("incident <b>42</b>");
    await shot(page, "freeze-dialog");
    await dialog.getByRole("button", { name: "Freeze", exact: true }).click();
    await banner.getByText("incident <b>42</b>").waitFor();
    await fact(page, "Frozen fleets", "All").waitFor();
    expect(await readFreezes(pool, new Date())).toMatchObject([{ fleet: null, by: "ana", endsMs: null }]);
    expect(await seriousFindings(page)).toEqual([]);
    await shot(page, "freeze-banner");

    await page.goto(`${world.base()}/fleets`);
    await banner.getByRole("button", { name: "Unfreeze" }).click();
    await dialog.getByRole("button", { name: "Unfreeze", exact: true }).click();
    await banner.waitFor({ state: "detached" });
    expect(await readFreezes(pool, new Date())).toEqual([]);
    expect(complaints).toEqual([]);
  });

  it("freezes one fleet until a given time from a phone, and says when the freezes cannot be loaded", async () => {
    const { context, page } = await world.visit({ width: 400, dark: true });
    const dialog = page.getByRole("dialog");
    const banner = page.getByRole("region", { name: "Freezes" });
    await page.route("**/api/v1/freezes", (route) => route.fulfill({ status: 503, json: { code: "unavailable" } }));
    await page.goto(world.base());
    await fact(page, "Frozen fleets", "Unknown").waitFor();
    await banner.getByRole("button", { name: "Retry" }).waitFor();
    await page.unrouteAll();

    await page.getByRole("main").getByRole("button", { name: "Freeze", exact: true }).click();
    await dialog.getByLabel("Fleet").selectOption("demo");
    const year = new Date().getUTCFullYear() + 2;
    await dialog.getByLabel("Until").fill(`${year}-01-04T09:00`);
    await dialog.getByLabel("Reason").fill("audit");
    await dialog.getByRole("button", { name: "Freeze", exact: true }).click();
    await paragraph(banner, "demo", "audit", "ana").waitFor();
    await fact(page, "Frozen fleets", 1).waitFor();
    // The browser's time zone is Europe/Berlin.
    expect(await readFreezes(world.api.database.pool, new Date())).toMatchObject([
      { fleet: "demo", endsMs: Date.UTC(year, 0, 4, 8) },
    ]);
    expect(await isWider(page)).toBe(0);
    await shot(page, "freeze-phone", true);
    await context.close();
  });
});
