/** The pages for watched collectors: the overview, the report, a group's host list and a single host. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { agentConfigRoutes } from "../../src/api/routes/agent/agent-config.ts";
import { watchedRoutes } from "../../src/api/routes/agent/watched.ts";
import { CHANNELS } from "../../src/domain/channels.ts";
import { notify } from "../../src/store/database.ts";
import { fact, paragraph, shown, untilRows } from "../support/page-parts.ts";
import { borrowTab } from "../support/page-tabs.ts";
import { walkPage } from "../support/page-walk.ts";
import { TEST_KEYS } from "../support/rows/fleet-rows.ts";
import { insertWatchedHost, reportedConfig } from "../support/rows/watched-hosts.ts";
import {
  BROWSER,
  createPagesWorld,
  focused,
  noBrowser,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";

const MARKUP = `<img src=x onerror="document.title='owned'">`;
let world: PagesWorld;

const addWeb = (k: number): Promise<string> =>
  insertWatchedHost(world.api.database.pool, {
    hostName: `web-${k}`,
    fingerprint: "web",
    config: reportedConfig("0.0.0.0", { team: "shop" }),
  });

describe.skipIf(noBrowser)(`watched collectors (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld((pool) => [
      watchedRoutes({ pool, keys: TEST_KEYS }),
      agentConfigRoutes({ pool, keys: TEST_KEYS }),
    ]);
    const { pool } = world.api.database;
    await pool.query("truncate agents, wanted, rollouts cascade");
    for (let k = 1; k <= 10; k++) await addWeb(k);
    // The report masks the value of an attribute, but shows the name of a component.
    const usual = reportedConfig("0.0.0.0", { team: "shop" }, "loki");
    const config = { ...usual, processors: { ...usual.processors, [MARKUP]: {} } };
    await insertWatchedHost(pool, { hostName: "old-1", fingerprint: "old", version: "0.120.0", config });
  });
  afterAll(() => world?.close());

  it("leads from the overview through the live report to a host that cannot be changed", async () => {
    const { page, complaints } = await borrowTab(world);
    const main = page.getByRole("main");
    await page.goto(world.base());
    await shown(page, "11 watched hosts");
    await shot(page, "watched-overview", true);
    await main.getByRole("link", { name: "View report" }).click();

    const upgrade = page.getByRole("region", { name: /^Upgrade to/ });
    await upgrade.getByText("exporters.loki").waitFor();
    await page.getByRole("region", { name: "Outliers" }).getByText(MARKUP).first().waitFor();
    await page.getByRole("region", { name: "Not compared" }).getByRole("link", { name: "web-1 and 9 more" }).waitFor();
    expect(await main.locator("img").count()).toBe(0);
    await addWeb(11);
    await notify(world.api.database.pool, CHANNELS.agents);
    await fact(page, "Connected hosts", 12).waitFor();

    const version = page.getByLabel("Version to check");
    await version.fill("0.121.0");
    await version.press("Enter");
    await upgrade.getByText("exporters.loki").waitFor({ state: "detached" });
    await version.fill("9.0.0");
    await version.press("Enter");
    await upgrade.getByRole("status").getByText("9.0.0").waitFor();

    const link = upgrade.getByRole("listitem").filter({ hasText: "exporters.loki" }).getByRole("link");
    expect(await link.innerText()).toBe("old-1");
    const group = new URL(String(await link.getAttribute("href")), world.base()).searchParams.get("group");
    await link.press("Enter");
    await expect.poll(() => focused(page)).toContain("0.120.0");
    await main.locator(`a[href$="watchedGroup=${group}"]`).click();
    await untilRows(page, "Hosts", 1);
    await shot(page, "watched-hosts", true);
    await page.getByRole("link", { name: "old-1" }).click();

    await page.getByRole("region", { name: "Manage this host" }).getByText(`import --group ${group}`).waitFor();
    await paragraph(page.getByRole("region", { name: "State" }), "Delivery unknown").waitFor();
    expect(await main.textContent()).not.toMatch(/healthy|restart (watched )?collector|resync|not in a fleet/i);
    await shot(page, "watched-host", true);
    expect(complaints).toEqual([]);
  });

  it("shows the report in both themes and on a phone", () => walkPage(world, "watched", "/watched", "Outliers"));

  it("does not count stopped hosts as watched", async () => {
    await world.api.database.pool.query("update agents set connected = false");
    const { page } = await borrowTab(world);
    await page.goto(world.base());
    await page.getByRole("link", { name: "View offline hosts" }).waitFor();
    expect(await page.getByRole("main").textContent()).not.toMatch(/\d+ watched host/);
  });
});
