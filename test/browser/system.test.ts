/** The page of the server itself: what answers, its workers, and counts that lead to exactly what they count. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BROWSER, createPagesWorld, noBrowser, shot, type PagesWorld } from "../support/worlds/browser-pages.ts";
import { paragraph, shown, stateBox } from "../support/page-parts.ts";
import { walkPage } from "../support/page-walk.ts";

let world: PagesWorld;

describe.skipIf(noBrowser)(`the page of the system (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld();
  });
  afterAll(() => world?.close());

  it("holds in every look", () => walkPage(world, "system", "/system", ["database", "Temporal"]));

  it("leads from each count to exactly those agents", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/system`);
    await shown(page, "0.0.0-test");
    const counts = page.getByRole("region", { name: "Agents" }).getByRole("link");
    await counts.first().waitFor();
    const found: string[] = [];
    for (let k = 0; k < (await counts.count()); k += 1) {
      const count = await counts.nth(k).innerText();
      found.push(count);
      await counts.nth(k).click();
      await page.waitForURL(/\/agents\?/);
      await paragraph(page, count).waitFor();
      await page.goBack();
      await counts.first().waitFor();
    }
    expect(found).toEqual(["2", "1", "0", "1", "0", "2"]);
    await context.close();
  });

  it("says that Temporal is away, and what that means", async () => {
    world.api.temporalReachable(false);
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/system`);
    await stateBox(page, "Temporal").waitFor();
    expect(await page.getByRole("region", { name: "State" }).getAttribute("data-tone")).not.toBe("ok");
    await page.getByRole("region", { name: "Temporal" }).getByText("silent").waitFor();
    await paragraph(page.getByRole("region", { name: "Workers 0" }), "none").waitFor();
    await shot(page, "system-degraded");
    world.api.temporalReachable(true);
    await context.close();
  });
});
