import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { Page } from "playwright-core";
import { appendEvent } from "../../src/store/events.ts";
import {
  BROWSER,
  createPagesWorld,
  focused,
  noBrowser,
  shot,
  type PagesWorld,
  type Visit,
} from "../support/worlds/browser-pages.ts";
import { alert, answerTo, dialogAnswer, shown, whyDisabled, type Content } from "../support/page-parts.ts";
import { mentioning } from "../support/mentioning.ts";

let world: PagesWorld;
let visit: Visit;
let page: Page;

describe.skipIf(noBrowser)(`the pages, as a person sees them (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld();
  });
  afterAll(() => world?.close());
  beforeEach(async () => {
    world.api.calls.length = 0;
    visit = await world.visit();
    page = visit.page;
    return () => visit.context.close();
  });
  const open = async (path = "/", text: Content = "demo #1") => {
    await page.goto(`${world.base()}${path}`);
    await shown(page, text);
  };
  const rollout = () => open("/rollouts/demo/1", "wave rest waits");
  const region = (name: string | RegExp) => page.getByRole("region", { name });

  it("says first whether it is live, what needs a person, and in what state everything is", async () => {
    await open();
    expect(await page.getByRole("button", { name: "ana, admin" }).isVisible()).toBe(true);
    await page
      .getByRole("listitem")
      .filter({ hasText: /demo #1.*approval.*\brest\b/ })
      .waitFor();
    await page.getByText(/^\D*1\D+1\D+2\D+1\D+c1\b/).waitFor();
    const fleet = await page.getByRole("table", { name: "Fleets" }).innerText();
    for (const text of ["0.162.0", "0.161.0 (1), 0.162.0 (1)", "fleets/demo.yaml:1", "c1"])
      expect(fleet).toContain(text);
    expect(await page.getByRole("table", { name: "Hosts" }).innerText()).toContain("edge-1");
    expect(await page.title()).toBe("(1) Overview · Myriarch");
    expect(visit.complaints).toEqual([]);
  });

  it("names the errors of the newest revision with file and line, and the commit that stays in force [G44]", async () => {
    const { pool } = world.api.database;
    const issue = {
      code: "unknown_field",
      severity: "error",
      file: "fleets/demo.yaml",
      line: 7,
      column: 3,
      path: "spec.verison",
      message: "unknown field",
      hint: "did you mean version?",
    };
    await pool.query("insert into gitops_issues (commit, n, issue) values ('c2', 0, $1)", [JSON.stringify(issue)]);
    await open();
    await pool.query(
      "update gitops_state set state = 'error', seen_commit = 'c2', rejected_commit = 'c2', error_code = 'invalid_revision', error_message = 'the revision c2 has 1 error; the snapshot before stays in force'",
    );
    await page.getByText("fleets/demo.yaml:7:3").waitFor();
    await page.getByText(/the revision c2 has 1 error.*\bc1\b/).waitFor();
    await shot(page, "overview-git-error", true);
    await pool.query(
      "update gitops_state set state = 'ok', rejected_commit = null, error_code = null, error_message = null",
    );
  });

  it("shows every control in its place, and why one is off", async () => {
    await rollout();
    const buttons = region("Controls of demo 1").getByRole("button");
    expect(await buttons.allTextContents()).toEqual(["Approve…", "Pause…", "Resume", "Retry", "Rollback…", "Abort…"]);
    const resume = region("Controls of demo 1").getByRole("button", { name: "Resume" });
    expect(await resume.getAttribute("aria-disabled")).toBe("true");
    expect(await page.locator(`#${await resume.getAttribute("aria-describedby")}`).innerText()).toEqual(
      mentioning("paused"),
    );
    await resume.click({ force: true });
    expect(await page.getByRole("dialog").count()).toBe(0);
  });

  it("sends a control with its reason and says what came of it; abort is not sent without one", async () => {
    await rollout();
    await page.getByRole("button", { name: "Abort…" }).click();
    const dialog = page.getByRole("dialog", { name: "Abort demo #1" });
    await dialog.waitFor();
    expect(await focused(page)).toBe("Cancel");
    await dialog.getByRole("button", { name: "Abort" }).click();
    await dialogAnswer(dialog, "reason").waitFor();
    expect(world.api.calls).toEqual([]);
    await dialog.getByLabel("Reason").fill("disk alarm");
    await shot(page, "dialog-abort");
    await dialog.getByRole("button", { name: "Abort" }).click();
    await answerTo(page, "Abort", "abort taken").waitFor();
    expect(world.api.calls).toMatchObject([
      { fleet: "demo", n: 1, control: "abort", input: { reason: "disk alarm" }, principal: "ana" },
    ]);
    expect(visit.complaints).toEqual([]);
  });

  it("approves the wave that waits, by keyboard", async () => {
    await rollout();
    await page.getByRole("button", { name: "Approve…" }).focus();
    await page.keyboard.press("Enter");
    await page.getByRole("dialog", { name: /^Approve.* rest .*demo #1$/ }).waitFor();
    await page.keyboard.type("canary fine");
    for (let k = 0; k < 3; k += 1) await page.keyboard.press("Tab");
    await page.keyboard.press("Enter");
    await page.getByText(/approve taken/).waitFor();
    expect(world.api.calls).toMatchObject([{ control: "approve", input: { wave: "rest", reason: "canary fine" } }]);
    expect(await focused(page)).toBe("Approve…");
  });

  it("changes by the stream alone", async () => {
    await rollout();
    const other = await visit.context.newPage();
    await other.goto(world.base());
    await shown(other, "demo #1");
    const { pool } = world.api.database;
    await pool.query("update rollouts set state = 'paused', reason = '1 failure, 0 allowed', holds = $1", [
      JSON.stringify({ threshold: { at: new Date().toISOString(), by: "system", reason: "1 of 1 failed" } }),
    ]);
    await appendEvent(pool, "rollout:demo/1", { state: "paused" });
    await other.getByText("paused: 1 failure, 0 allowed").waitFor();
    await page.locator("dt", { hasText: "(threshold)" }).waitFor();
    expect(await page.title()).toBe("demo #1 paused · Myriarch");
    await page.getByRole("button", { name: "Resume…" }).click();
    await page.getByText("(required)").waitFor();
    await pool.query("update rollouts set state = 'waiting_approval', reason = 'wave rest waits', holds = '{}'");
  });

  it("shows what hosts and people write as text, never as markup", async () => {
    const evil = `<img src=x onerror="document.title='owned'"><script>document.title='owned'</script>`;
    const { pool } = world.api.database;
    await pool.query(
      "update agents set last_error = $1, healthy = false where host_name = 'edge-1' and kind = 'collector'",
      [evil],
    );
    await pool.query("update rollouts set reason = $1", [evil]);
    await open();
    await page.getByRole("table", { name: "Hosts" }).getByText("<img src=x onerror").waitFor();
    await open("/rollouts/demo/1", "<script>document.title='owned'</script>");
    expect(await page.title()).not.toBe("owned");
    expect(await page.locator("main img, main script").count()).toBe(0);
    await pool.query(
      "update agents set last_error = '', healthy = true where host_name = 'edge-1' and kind = 'collector'",
    );
    await pool.query("update rollouts set reason = 'wave rest waits'");
  });

  it("leads to the identity provider where the server has one, and back to where the person wanted to", async () => {
    const stranger = await world.visit({ signedIn: false });
    const there = stranger.page;
    await there.route("**/api/v1/sign-in", (route) =>
      route.fulfill({ json: { oidc: { url: "/login/oidc" }, apiTokens: true } }),
    );
    await there.goto(`${world.base()}/rollouts/demo/1?phase=failed`);
    const link = there.getByRole("link", { name: "Sign in" });
    expect(await link.getAttribute("href")).toBe("/login/oidc?return=%2Frollouts%2Fdemo%2F1%3Fphase%3Dfailed");
    await stranger.context.close();
  });

  it("asks for a token, refuses a wrong one with words, and goes where the person wanted to", async () => {
    const stranger = await world.visit({ signedIn: false });
    const there = stranger.page;
    await there.goto(`${world.base()}/rollouts/demo/1`);
    await there.getByLabel("API token").fill("wrong");
    await there.getByRole("button", { name: "Sign in" }).click();
    await alert(there, "token").waitFor();
    await shot(there, "sign-in");
    await there.getByLabel("API token").fill(world.api.tokens.viewer);
    await there.getByRole("button", { name: "Sign in" }).click();
    await whyDisabled(there, "Pause", "viewer", "operator").waitFor();
    await there.getByRole("button", { name: "viewer-owner, viewer" }).click();
    await there.getByRole("button", { name: "Sign out" }).click();
    await there.getByLabel("API token").waitFor();
    await stranger.context.close();
  });

  it("says that it is not live when the server is gone, keeps what it showed, turns the controls off, and comes back", async () => {
    await rollout();
    await world.stopServer();
    await page
      .getByTestId("not-live")
      .getByText(/\d\d:\d\d:\d\d/)
      .waitFor();
    await whyDisabled(page, "Pause", "server").waitFor();
    expect(await page.getByRole("heading", { level: 1 }).innerText()).toBe("demo #1");
    await page
      .getByTestId("as-of")
      .getByText(/\d\d:\d\d:\d\d/)
      .first()
      .waitFor();
    await shot(page, "rollout-not-live");
    await world.api.database.pool.query("update rollouts set reason = 'changed while nobody looked'");
    await world.startServer();
    await shown(page, "changed while nobody looked");
    await page.getByRole("button", { name: "Abort…" }).waitFor();
    await world.api.database.pool.query("update rollouts set reason = 'wave rest waits'");
  });
});
