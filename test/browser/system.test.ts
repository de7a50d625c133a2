/** The system page: readiness, workers and agent counts. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BROWSER, createPagesWorld, noBrowser, shot, type PagesWorld } from "../support/worlds/browser-pages.ts";
import { paragraph, shown, stateBox } from "../support/page-parts.ts";
import { borrowTab } from "../support/page-tabs.ts";
import { patternOf } from "../support/mentioning.ts";
import { walkPage } from "../support/page-walk.ts";
import { transaction } from "../../src/store/database.ts";
import { noteLowDisks } from "../../src/store/low-disks.ts";
import { pauseInstallation } from "../../src/store/restore.ts";

let world: PagesWorld;

describe.skipIf(noBrowser)(`the system page (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld();
  });
  afterAll(() => world?.close());

  it("works in every theme and width", () => walkPage(world, "system", "/system", ["database", "Temporal"]));

  it("links each count to exactly those agents, and omits zeros", async () => {
    const { page } = await borrowTab(world);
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
      await page
        .getByTestId("host-count")
        .filter({ hasText: patternOf([count]) })
        .waitFor();
      await page.goBack();
      await counts.first().waitFor();
    }
    expect(found).toEqual(["2", "1", "1"]);
  });

  it("says that Temporal is unreachable and that no worker runs", async () => {
    world.api.temporalReachable(false);
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/system`);
    await stateBox(page, "Temporal").waitFor();
    expect(await page.getByRole("region", { name: "State" }).getAttribute("data-tone")).not.toBe("ok");
    await page.getByRole("region", { name: "Temporal" }).getByText("Unreachable").waitFor();
    await paragraph(page.getByRole("region", { name: "Workers" }), "No", "worker").waitFor();
    await shot(page, "system-degraded");
    world.api.temporalReachable(true);
  });

  it("shows a detected restore and a nearly full disk, with what to do", async () => {
    const { pool } = world.api.database;
    await transaction(pool, (tx) => pauseInstallation(tx, "web-1 is ahead", new Date()));
    await noteLowDisks(pool, [{ machine: "fleet-1", path: "/var/log", freeBytes: 0 }], new Date());
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/system`);
    const banner = (hasText: string) => page.getByRole("alert").filter({ hasText }).innerText();
    expect(await banner("web-1 is ahead")).toContain("myriarchd after-restore");
    expect(await banner("nearly full")).toContain("/var/log on fleet-1");
  });
});
