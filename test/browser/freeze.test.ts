/** The freeze button and the banner. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readFreezes } from "../../src/store/freeze/freezes.ts";
import {
  BROWSER,
  createPagesWorld,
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

  it("is set by the button, shown on other pages, and lifted from the banner", async () => {
    const { pool } = world.api.database;
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/rollouts`);
    await page.getByRole("button", { name: "Freeze…", exact: true }).click();
    await page.getByRole("dialog").getByLabel("Reason").fill("incident <b>42</b>");
    await page.getByRole("dialog").getByRole("button", { name: "Freeze", exact: true }).click();
    const banner = page.getByRole("region", { name: "Freezes" });
    await banner.getByText("incident <b>42</b>").waitFor();
    expect(await readFreezes(pool, new Date())).toMatchObject([{ fleet: null, by: "ana", endsMs: null }]);

    await page.goto(`${world.base()}/fleets`);
    await banner.waitFor();
    expect(await seriousFindings(page)).toEqual([]);
    await shot(page, "freeze-banner");
    await banner.getByRole("button", { name: "Unfreeze…" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Unfreeze", exact: true }).click();
    await banner.waitFor({ state: "detached" });
    expect(await readFreezes(pool, new Date())).toEqual([]);
    await context.close();
  });
});
