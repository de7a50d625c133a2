/** The Git pages, the links to the Git host, and the grouped diffs of a rollout. */
import type { Locator } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { disabledReason, fact, openAction, stateBox, untilRows } from "../support/page-parts.ts";
import { borrowTab } from "../support/page-tabs.ts";
import { walkPage } from "../support/page-walk.ts";
import { TEST_REPOSITORY } from "../support/worlds/api.ts";
import { BROWSER, createPagesWorld, noBrowser, shot, type PagesWorld } from "../support/worlds/browser-pages.ts";
import { createGitPages, GIT_SECRET, type GitPages } from "../support/worlds/git-pages.ts";
import { object } from "../support/worlds/git-repository.ts";

let world: PagesWorld;
let git: GitPages;
let commits: { applied: string; rejected: string };
const short = (commit: string): string => commit.slice(0, 7);
const hrefOf = (scope: Locator, name: string | RegExp): Promise<string | null> =>
  scope.getByRole("link", { name }).getAttribute("href");

describe.skipIf(noBrowser)(`the Git pages (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    git = await createGitPages();
    world = await createPagesWorld((pool) => [git.preview(pool)]);
    const { pool } = world.api.database;
    // With all capabilities, one host can be updated. The other has no updater.
    await pool.query("update agents set capabilities = 65535");
    commits = await git.fill(pool);
  });
  afterAll(async () => {
    await world?.close();
    await git?.repository.remove();
  });

  it.each([
    ["git", "/git", /prioritty/],
    ["git-history", "/git/history", "First collectors"],
    ["git-objects", "/git/objects", "blueprints/base.yaml:1"],
    ["git-object", "/git/objects/Blueprint/base", "blueprints/edge.yaml:1"],
  ])("the %s page works in every theme and width", async (name, path, text) => {
    await walkPage(world, name, path, text);
  });
  it("the plan preview works in every theme and width", async () => {
    await walkPage(world, "git-plan", `/git/preview?revision=${commits.applied}`, "Updater missing");
  });

  it("shows the rejected and the applied commit, and links an issue to its line", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/git`);
    await stateBox(page, short(commits.rejected)).waitFor();
    await fact(page, "Applied commit", short(commits.applied), "Newer collectors at the edge", "Kim Tester").waitFor();
    const head = fact(page, "Head of branch", "Core before edge", "Kim Tester");
    expect(await hrefOf(head, short(commits.rejected))).toBe(`${TEST_REPOSITORY}/commit/${commits.rejected}`);
    const issue = page.getByRole("listitem").filter({ hasText: "unknown_field" });
    expect(await issue.locator("mark").innerText()).toMatch(/^prioritty\s+\^{9}$/);
    expect(await hrefOf(issue, "fleets/core.yaml:6:3")).toBe(
      `${TEST_REPOSITORY}/blob/${commits.rejected}/fleets/core.yaml#L6`,
    );
    expect(await page.content()).not.toContain(GIT_SECRET);
    await page.getByRole("listitem").getByRole("link", { name: "Fleet demo" }).click();
    await page.getByRole("heading", { name: "demo", level: 1 }).waitFor();
    await page.goto(`${world.base()}/git/objects/Fleet/nobody`);
    await page.getByTestId("empty").filter({ hasText: "nobody" }).waitFor();
  });

  it("filters issues through the URL", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/git`);
    const issues = page.getByRole("listitem").filter({ hasText: /\.yaml:\d+:\d+/ });
    await page.getByLabel("Code").selectOption("unknown_field");
    await expect.poll(() => issues.count()).toBe(1);
    expect(new URL(page.url()).search).toBe("?code=unknown_field");
    await page.getByLabel("Severity").selectOption("warning");
    expect(new URL(page.url()).search).toBe("?code=unknown_field&severity=warning");
    await page.getByRole("button", { name: "Clear filters" }).click();
    await issues.nth(1).waitFor();
  });

  it("finds objects by kind and name, and links to their source, references and fleet [G6]", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/git/objects`);
    await page.getByLabel("Kind").selectOption("Blueprint");
    await untilRows(page, "Objects", 2);
    await page.getByLabel("Name").fill("nothing");
    await page.getByRole("button", { name: "Clear filters" }).click();
    await page.getByRole("link", { name: "demo", exact: true }).click();
    await fact(page, "Labels", "team=edge-ops").waitFor();
    const source = page.getByRole("region", { name: "Source" });
    expect(await hrefOf(source, /\.yaml/)).toBe(`${TEST_REPOSITORY}/blob/${commits.applied}/fleets/demo.yaml#L1`);
    expect(await source.innerText()).toContain(short(commits.applied));
    await page.getByRole("table", { name: "Uses" }).getByRole("link", { name: "edge", exact: true }).click();
    await page.getByRole("table", { name: "Used by" }).getByRole("link", { name: "demo", exact: true }).click();
    expect(await hrefOf(page.getByRole("main"), "Open fleet")).toBe("/fleets/demo");
  });

  it("previews an unknown, an invalid and a valid revision", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/git/preview`);
    const field = page.getByLabel("Branch, tag or commit");
    await field.fill("nowhere");
    await field.press("Enter");
    await page.getByRole("alert").filter({ hasText: "nowhere" }).waitFor();
    await field.fill("");
    await field.press("Enter");
    expect(await hrefOf(page.getByRole("region", { name: "Issues" }), "fleets/core.yaml:6:3")).toContain(
      commits.rejected,
    );
    await field.fill(commits.applied);
    await page.getByRole("button", { name: "Preview" }).click();
    const waves = page.getByRole("table", { name: "Waves of demo" });
    await waves.getByText("1 host", { exact: true }).click();
    await waves.getByRole("link", { name: "edge-1" }).waitFor();
    await page.getByRole("table", { name: "Skipped hosts of demo" }).getByText("Updater missing").waitFor();
  });

  it("a preview names the gates that a revision removes, and the hosts that it moves", async () => {
    const { repository } = git;
    await repository.git("checkout", "-q", "-b", "lax", commits.applied);
    await repository.write({ "fleets/demo.yaml": object("Fleet", "lax", "{selector: {}, blueprint: edge}") });
    await repository.git("commit", "-qam", "Rename");
    await repository.git("push", "-q", "origin", "lax");
    await repository.git("checkout", "-q", "main");
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/git/preview?revision=lax`);
    await page.getByText("the required approval of wave rest is removed").waitFor();
    await page.getByText(/From fleet demo to fleet lax: .*edge-1/).waitFor();
    await shot(page, "git-plan-risks", true);
  });

  it("shows each distinct change of a rollout, and hides no line without saying so", async () => {
    const { pool } = world.api.database;
    const config = (value: string, more = ""): string =>
      `convert_to(format(E'processors:\\n  batch:\\n    host: %s\\n    send_batch_size: %s\\n', host_name, ${value})${more}, 'UTF8')`;
    await pool.query(
      `with texts as (select host, ${config("512")} as before, ${config("1024 * (ord + 1)", " || repeat(E'    # note\\n', 30 + 30 * ord)")} as after from targets),
         stored as (insert into configs (hash, body) select sha256(body), body from texts, unnest(array[before, after]) as body)
       update targets t set from_config_hash = sha256(before), to_config_hash = sha256(after) from texts x where x.host = t.host`,
    );
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/rollouts/demo/1`);
    await page
      .getByRole("list", { name: "Version changes" })
      .filter({ hasText: /0\.161\.0.*0\.162\.0/ })
      .waitFor();
    const added = page.getByRole("row").filter({ hasText: "added:" });
    await added.filter({ hasText: "1024" }).waitFor();
    expect(await added.count()).toBe(31);
    const hiddenPixels = (): Promise<number[]> =>
      page.evaluate(
        `[...document.querySelectorAll("[role=group][aria-label^=Diff]")].map((it) => it.scrollHeight - it.clientHeight)`,
      );
    expect(await hiddenPixels()).toEqual([0]);
    await page.getByText("Diff 2 of 2").click();
    await added.filter({ hasText: "2048" }).waitFor();
    await shot(page, "rollout-changes", true);
    await page.getByRole("button", { name: "Show all 65 lines" }).click();
    await expect.poll(hiddenPixels).toEqual([0, 0]);
  });

  it("syncs on request, and updates live when a valid commit is applied", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/git`);
    await page.getByTestId("live").waitFor();
    await openAction(page, "Sync now");
    await page.getByRole("dialog", { name: "Sync" }).getByRole("button", { name: "Sync now" }).click();
    const requested = page.getByTestId("sync-requested");
    await requested.waitFor();
    const fixed = await git.fix(world.api.database.pool);
    await stateBox(page, short(fixed)).waitFor();
    await requested.waitFor({ state: "detached" });
    expect(await page.getByRole("region", { name: "State" }).getAttribute("data-tone")).toBe("ok");
    await shot(page, "git-synced", true);
  });

  it("does not let a viewer sync, and says why", async () => {
    const { context, page } = await world.visit({ signedIn: false });
    await page.goto(`${world.base()}/git`);
    await page.getByLabel("API token").fill(world.api.tokens.viewer);
    await page.keyboard.press("Enter");
    await expect.poll(() => disabledReason(page, "Sync now")).toMatch(/viewer.*operator/);
    await page.getByRole("button", { name: "Sync now" }).click({ force: true });
    expect(await page.getByRole("dialog").count()).toBe(0);
    await context.close();
  });
});
