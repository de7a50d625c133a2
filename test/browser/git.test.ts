/** The pages of Git: what is in force and what is wrong with the newest commit, history, objects, a preview, the sync on demand. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BROWSER, createPagesWorld, noBrowser, shot, type PagesWorld } from "../support/worlds/browser-pages.ts";
import { shown, stateBox, untilRows, whyDisabled } from "../support/page-parts.ts";
import { createGitPages, GIT_SECRET, type GitPages } from "../support/worlds/git-pages.ts";
import { walkPage } from "../support/page-walk.ts";

let world: PagesWorld;
let git: GitPages;
let commits: { applied: string; refused: string };
const short = (commit: string): string => commit.slice(0, 7);

describe.skipIf(noBrowser)(`the pages of Git (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    git = await createGitPages();
    world = await createPagesWorld((pool) => [git.preview(pool)]);
    const { pool } = world.api.database;
    // everything that OpAMP knows: one host can be offered something, the other has no updater
    await pool.query("update agents set capabilities = 65535");
    commits = await git.fill(pool);
  });
  afterAll(async () => {
    await world?.close();
    await git?.repository.remove();
  });

  it.each([
    ["git", "/git", /prioritty/],
    ["git-history", "/git/history", [3]],
    ["git-objects", "/git/objects", [4]],
    ["git-object", "/git/objects/Blueprint/base", "Used by 1"],
    ["git-preview", "/git/preview?revision=", /prioritty/],
  ])("%s holds in every look", async (name, path, text) => {
    await walkPage(world, name, path, text);
  });
  it("a plan holds in every look", async () => {
    const path = `/git/preview?revision=${commits.applied}`;
    await walkPage(world, "git-plan", path, "updater_missing");
  });
  it("says of an object that is not in force where else it may be", async () => {
    await walkPage(world, "git-object-missing", "/git/objects/Fleet/nobody", ["Fleet", "nobody"], { missing: true });
  });

  it("says which commit is refused and which stays, and marks what is meant in its line", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/git`);
    const state = page.getByRole("region", { name: "State" });
    await stateBox(page, short(commits.refused)).waitFor();
    const said = await state.innerText();
    expect(said).toContain(short(commits.applied));
    expect(said).toMatch(/Newer collectors at the edge.*Kim Tester/);
    expect(said).toMatch(/Core before edge.*Kim Tester/);
    const issue = page.getByRole("listitem").filter({ hasText: "unknown_field" });
    expect(await issue.locator("mark").innerText()).toMatch(/^prioritty\s+\^{9}$/);
    await issue.getByText("fleets/core.yaml:6:3").waitFor();
    expect(await page.content()).not.toContain(GIT_SECRET);
    await page.getByRole("listitem").getByRole("link", { name: "Fleet demo" }).click();
    await page.getByRole("heading", { name: "demo", level: 1 }).waitFor();
    await context.close();
  });

  it("filters issues by what there is, in the address, and says when none matches", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/git`);
    const issues = page.getByRole("listitem").filter({ hasText: /\.yaml:\d+:\d+/ });
    await page.getByLabel("Code").selectOption("unknown_field");
    await expect.poll(() => issues.count()).toBe(1);
    expect(new URL(page.url()).search).toBe("?code=unknown_field");
    await page.getByLabel("Severity").selectOption("warning");
    expect(new URL(page.url()).search).toBe("?code=unknown_field&severity=warning");
    await expect.poll(() => issues.count()).toBe(0);
    await page.getByRole("button", { name: "Clear filters" }).click();
    await issues.nth(1).waitFor();
    await context.close();
  });

  it("finds objects by kind and name, and leads from one to those that it uses, and to its fleet [G6]", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/git/objects`);
    await page.getByLabel("Kind").selectOption("Blueprint");
    await untilRows(page, "Objects", 2);
    await page.getByLabel("Name").fill("nothing");
    await untilRows(page, "Objects", 0);
    await page.getByRole("button", { name: "Clear filters" }).click();
    await page.getByRole("link", { name: "demo", exact: true }).click();
    await shown(page, "team=edge-ops");
    const source = await page.getByRole("region", { name: "Source" }).innerText();
    expect(source).toMatch(/\.yaml:\d+/);
    expect(source).toContain(short(commits.applied));
    await page.getByRole("table", { name: "Uses" }).getByRole("link", { name: "edge" }).click();
    await page.getByRole("table", { name: "Used by" }).getByRole("link", { name: "demo" }).click();
    await page.getByRole("link", { name: "Agents, versions and rollouts of demo" }).click();
    await shown(page, "Versions in use");
    await context.close();
  });

  it("previews a revision that is typed in, and says when the repository does not have it", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/git/preview`);
    const field = page.getByLabel("Branch, tag or commit");
    await field.fill("nowhere");
    await field.press("Enter");
    await page
      .getByRole("alert")
      .getByText(/not_found/)
      .waitFor();
    await field.fill(commits.applied);
    await page.getByRole("button", { name: "Preview" }).click();
    const waves = page.getByRole("table", { name: "Waves of demo" });
    await waves.getByText("1 canary").waitFor();
    await waves.getByText("1 host", { exact: true }).click();
    await waves.getByRole("link", { name: "edge-1" }).waitFor();
    await page.getByRole("table", { name: "Hosts of demo" }).getByText("updater_missing").waitFor();
    await shot(page, "git-plan-open", true);
    await context.close();
  });

  it("syncs when an operator asks, and follows live when the mended commit is applied", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/git`);
    await page.getByRole("button", { name: "Sync now…" }).click();
    const dialog = page.getByRole("dialog", { name: "Sync" });
    await shot(page, "dialog-sync");
    await dialog.getByRole("button", { name: "Sync now" }).click();
    await page.getByText(/^\d\d:\d\d:\d\d: \S/).waitFor();
    const asked = page.getByTestId("sync-requested");
    await asked.waitFor();
    const mended = await git.mend(world.api.database.pool);
    await stateBox(page, short(mended)).waitFor();
    await asked.waitFor({ state: "detached" });
    expect(await page.getByRole("region", { name: "State" }).getAttribute("data-tone")).toBe("ok");
    await shot(page, "git-mended", true);
    await context.close();
  });

  it("does not let a viewer sync, and says why", async () => {
    const { context, page } = await world.visit({ signedIn: false });
    await page.goto(`${world.base()}/git`);
    await page.getByLabel("API token").fill(world.api.tokens.viewer);
    await page.keyboard.press("Enter");
    const sync = page.getByRole("button", { name: "Sync now" });
    await whyDisabled(page, "Sync now", "viewer", "operator").waitFor();
    expect(await sync.getAttribute("aria-disabled")).toBe("true");
    await sync.click({ force: true });
    expect(await page.getByRole("dialog").count()).toBe(0);
    await context.close();
  });
});
