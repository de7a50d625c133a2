/** The pages of fleets: three values, versions in use, the preview with its difference, choosing a version, history, source. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { versionChoiceRoutes } from "../../src/api/routes/fleet/version-choice.ts";
import {
  BROWSER,
  createPagesWorld,
  focused,
  noBrowser,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";
import { answerTo, dialogAnswer, fact, paragraph, shown, stateBox, whyDisabled } from "../support/page-parts.ts";
import { insertFleetPages, SECRET } from "../support/rows/fleet-rows.ts";
import { walkPage } from "../support/page-walk.ts";

let world: PagesWorld;

describe.skipIf(noBrowser)(`the pages of fleets (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld((pool) => [
      versionChoiceRoutes({ pool, now: () => new Date(), wake: async () => undefined }),
    ]);
    await insertFleetPages(world.api.database.pool);
  });
  afterAll(() => world?.close());

  it.each([
    ["fleets", "/fleets", [1, 2]],
    ["fleet", "/fleets/demo", "Versions in use 2"],
    ["fleet-render", "/fleets/demo/render?host=edge-1", "https://c.example.com/edge-1"],
    ["fleet-version", "/fleets/demo/version", ">=0.160.0 <0.170.0"],
    ["fleet-history", "/fleets/demo/history", [1]],
    ["fleet-source", "/fleets/demo/source", "fleets/demo.yaml:1"],
  ])("%s holds in every look", async (name, path, text) => {
    await walkPage(world, name, path, text);
  });

  it("says of a fleet that is not there where fleets come from", async () => {
    await walkPage(world, "fleet-missing", "/fleets/nobody", ["nobody"], { missing: true });
  });

  it("says what is wanted, offered and run as three values, and leads from a number to the hosts that it counts", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/fleets`);
    await shown(page, [1, 2]);
    await page.getByRole("link", { name: "demo", exact: true }).click();
    const state = page.getByRole("region", { name: "State" });
    await stateBox(page, "demo #1", "wave rest waits").waitFor();
    for (const text of ["0.162.0", "nothing", "0.161.0 (1), 0.162.0 (1)"])
      expect(await state.innerText()).toContain(text);
    expect(await page.getByRole("table", { name: "Agents by version in use" }).innerText()).toMatch(
      /0\.161\.0\s+1\s+50 %/,
    );
    expect(await page.title()).toBe("demo waiting_approval · Myriarch");
    await context.close();
  });

  it("shows what would change on a host, and no secret that somebody wrote into Git [G6]", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/fleets/demo`);
    await shown(page, "Versions in use");
    await page.getByRole("link", { name: "Render and diff" }).click();
    await page.getByLabel("Render for").selectOption({ label: "edge-1" });
    const diff = page.getByRole("table", { name: /^Difference.*edge-1/ });
    await diff.getByText("https://c.example.com/edge-1").waitFor();
    expect(await diff.innerText()).toContain("https://a.example.com");
    expect(await page.content()).not.toContain(SECRET);
    await page.getByLabel("Against").selectOption("proven");
    await diff.waitFor({ state: "detached" });
    await paragraph(page, "rollout", "fleet").waitFor();
    await page.goBack();
    await diff.getByText("https://c.example.com/edge-1").waitFor();
    await page.getByLabel("Find a host").fill("nobody");
    await paragraph(page, "demo", "nobody").waitFor();
    await context.close();
  });

  it("chooses a version with a reason, by keyboard, marks who, when and why, and ends the choice [G11]", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/fleets/demo/version`);
    await shown(page, "Chosen");
    await whyDisabled(page, "End choice").waitFor();
    await page.getByRole("button", { name: "Choose…" }).focus();
    await page.keyboard.press("Enter");
    const dialog = page.getByRole("dialog", { name: /^Choose.* demo$/ });
    await dialog.getByLabel("Version").fill("0.159.0");
    await dialog.getByRole("button", { name: "Choose", exact: true }).click();
    await dialogAnswer(dialog, "reason").waitFor();
    await dialog.getByLabel("Reason").fill("CVE fix");
    await dialog.getByRole("button", { name: "Choose", exact: true }).click();
    await dialog.getByText(/version_not_allowed/).waitFor();
    await shot(page, "fleet-choose-refused");
    await dialog.getByLabel("Version").fill("0.163.1");
    await dialog.getByRole("button", { name: "Choose", exact: true }).click();
    await fact(page, "Chosen", "0.163.1", "ana", "CVE fix", "0.162.0").waitFor();
    await answerTo(page, "Choose", "0.163.1").waitFor();
    expect(await focused(page)).toBe("Choose…");
    await shot(page, "fleet-chosen", true);
    await page.getByRole("button", { name: "End choice…" }).click();
    const ending = page.getByRole("dialog", { name: /^End.* demo$/ });
    await ending.getByLabel("Reason").fill("fixed upstream");
    await ending.getByRole("button", { name: "End choice" }).click();
    await whyDisabled(page, "End choice").waitFor();
    const { rows } = await world.api.database.pool.query<{ action: string; outcome: string }>(
      "select action, outcome from audit where action like 'fleet.version.%' order by seq",
    );
    expect(rows.map(({ action, outcome }) => `${action} ${outcome}`)).toEqual([
      "fleet.version.choose refused",
      "fleet.version.choose accepted",
      "fleet.version.unchoose accepted",
    ]);
    await context.close();
  });

  it("is off for a viewer, with the reason", async () => {
    const { context, page } = await world.visit({ signedIn: false });
    await page.goto(`${world.base()}/fleets/demo/version`);
    await page.getByLabel("API token").fill(world.api.tokens.viewer);
    await page.keyboard.press("Enter");
    await shown(page, "Chosen");
    const choose = page.getByRole("button", { name: "Choose" });
    expect(await choose.getAttribute("aria-disabled")).toBe("true");
    await whyDisabled(page, "Choose", "viewer", "operator").waitFor();
    await choose.click({ force: true });
    expect(await page.getByRole("dialog").count()).toBe(0);
    await context.close();
  });
});
