/** The pages of Git: what is in force and what is wrong with the newest commit, history, objects, a preview, the sync on demand. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BROWSER, createPagesWorld, noBrowser, shot, shown, type PagesWorld } from "../support/browser-pages.ts";
import { createGitPages, GIT_SECRET, type GitPages } from "../support/git-pages.ts";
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
    ["git-history", "/git/history", "3 commits shown."],
    ["git-objects", "/git/objects", "4 objects shown."],
    ["git-object", "/git/objects/Blueprint/base", "Used by 1"],
    ["git-preview", "/git/preview?revision=", /would not be applied/],
  ])("%s holds in every look", async (name, path, text) => {
    await walkPage(world, name, path, text);
  });
  it("a plan holds in every look", async () => {
    const path = `/git/preview?revision=${commits.applied}`;
    await walkPage(world, "git-plan", path, /would start 1 rollout for 1 host of 2; 1 more host cannot/);
  });
  it("says of an object that is not in force where else it may be", async () => {
    await walkPage(world, "git-object-missing", "/git/objects/Fleet/nobody", "has no Fleet nobody", { missing: true });
  });

  it("says which commit is refused and which stays, and marks what is meant in its line", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/git`);
    const state = page.getByRole("region", { name: "State" });
    await state.getByText(`Commit ${short(commits.refused)} is not applied: `).waitFor();
    const said = await state.innerText();
    expect(said).toContain(`${short(commits.applied)} stays in force`);
    expect(said).toContain("“Newer collectors at the edge” by Kim Tester");
    expect(said).toContain("“Core before edge” by Kim Tester");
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
    await page.getByLabel("Code").selectOption("unknown_field");
    await page.getByText("1 issue shown.").waitFor();
    expect(new URL(page.url()).search).toBe("?code=unknown_field");
    await page.getByLabel("Severity").selectOption("warning");
    expect(new URL(page.url()).search).toBe("?code=unknown_field&severity=warning");
    await page.getByText("No issue matches these filters.").waitFor();
    await page.getByRole("button", { name: "Clear filters" }).click();
    await page.getByText(/^[2-9] issues shown\./).waitFor();
    await context.close();
  });

  it("finds objects by kind and name, and leads from one to those that it uses, and to its fleet [G6]", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/git/objects`);
    await page.getByLabel("Kind").selectOption("Blueprint");
    await page.getByText("2 objects shown.").waitFor();
    await page.getByLabel("Name").fill("nothing");
    await page.getByText("No object matches.").waitFor();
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
    await page.getByRole("table", { name: "Hosts of demo that are not in it" }).getByText("updater_missing").waitFor();
    await shot(page, "git-plan-open", true);
    await context.close();
  });

  it("syncs when an operator asks, and follows live when the mended commit is applied", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/git`);
    await page.getByRole("button", { name: "Sync now…" }).click();
    const dialog = page.getByRole("dialog", { name: "Sync with the repository now" });
    await shot(page, "dialog-sync");
    await dialog.getByRole("button", { name: "Sync now" }).click();
    await page.getByText(/asked for: it starts now/).waitFor();
    const asked = page.getByText("a push or a person asked for the next one");
    await asked.waitFor();
    const mended = await git.mend(world.api.database.pool);
    await page.getByText(`The head of the branch, ${short(mended)}, is in force.`).waitFor();
    await asked.waitFor({ state: "detached" });
    await shot(page, "git-mended", true);
    await context.close();
  });

  it("does not let a viewer sync, and says why", async () => {
    const { context, page } = await world.visit({ signedIn: false });
    await page.goto(`${world.base()}/git`);
    await page.getByLabel("API token").fill(world.api.tokens.viewer);
    await page.keyboard.press("Enter");
    const sync = page.getByRole("button", { name: "Sync now" });
    await page.getByText("your role is viewer; this needs operator").waitFor();
    expect(await sync.getAttribute("aria-disabled")).toBe("true");
    await sync.click({ force: true });
    expect(await page.getByRole("dialog").count()).toBe(0);
    await context.close();
  });
});
