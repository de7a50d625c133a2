/** The fleet pages: pipelines with rates, hosts by commit, version history, render and diff, and the version choice. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { versionChoiceRoutes } from "../../src/api/routes/fleet/version-choice.ts";
import {
  actionResult,
  dialogAnswer,
  disabledReason,
  fact,
  openAction,
  placeholder,
  problems,
  shown,
} from "../support/page-parts.ts";
import { borrowTab } from "../support/page-tabs.ts";
import { walkPage } from "../support/page-walk.ts";
import { HOSTS, POLICY } from "../support/rows/api-rows.ts";
import { feedMinutes, insertMonth, insertSucceeded, minuteReport, minutesAgo } from "../support/rows/delivery-rows.ts";
import { insertGateway } from "../support/rows/fleet-contents.ts";
import { insertFleetPages, SECRET } from "../support/rows/fleet-rows.ts";
import { BROWSER, createPagesWorld, noBrowser, shot, type PagesWorld } from "../support/worlds/browser-pages.ts";

let world: PagesWorld;

describe.skipIf(noBrowser)(`the fleet pages (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld((pool) => [
      versionChoiceRoutes({ pool, now: () => new Date(), wake: async () => undefined }),
    ]);
    await insertFleetPages(world.api.database.pool);
    await insertGateway(world.api.database.pool);
  });
  afterAll(() => world?.close());

  it.each([
    ["fleets", "/fleets", "330/s in"],
    ["fleet", "/fleets/gateway", "Fails 1%"],
    ["fleet-render", "/fleets/demo/render?host=edge-1", "c.example.com/edge-1"],
    ["fleet-version", "/fleets/demo/version", ">=0.160.0 <0.170.0"],
    ["fleet-history", "/fleets/demo/history", "1 of 2 updated"],
    ["fleet-source", "/fleets/demo/source", "blueprints/base.yaml"],
  ])("the %s page works in every theme and width", async (name, path, text) => {
    await walkPage(world, name, path, text);
  });

  it("shows the pipelines with their rates, and marks a selected component's lines", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/fleets`);
    await page.getByRole("link", { name: "gateway", exact: true }).click();
    const picture = page.getByRole("group", { name: "Pipelines", exact: true });
    await picture.getByRole("button", { name: /^Receiver otlp 200\/s logs/ }).waitFor();
    // A shared processor's total is not the rate of one pipeline.
    for (const name of [/^Processor batch/, /^Processor memory_limiter/, /^Connector spanmetrics/])
      expect(await picture.getByRole("button", { name }).first().innerText()).not.toMatch(/\d\/s/);

    await picture
      .getByRole("button", { name: /^Exporter otlphttp 400\/s → 396\/s .*old\.example\.com:443 Fails 1%/ })
      .press("Enter");
    const marked = page.getByRole("group", { name: "Configuration" }).locator("[data-marked]");
    await expect.poll(() => marked.count()).toBe(4);
    expect((await marked.allInnerTexts()).join("")).toMatch(/^ +otlphttp:.*old\.example\.com\/gw-2/s);
    expect(await page.content()).not.toContain(SECRET);

    await page.getByLabel("Hosts to show").selectOption("desired");
    await marked.filter({ hasText: "new.example.com/gw-1" }).waitFor();
    await picture.getByRole("button", { name: /^Receiver otlp 100\/s logs/ }).waitFor();

    expect(await page.getByRole("table", { name: "Hosts by commit" }).locator("tbody tr").allInnerTexts()).toEqual([
      expect.stringMatching(/bbbbbbb.*<b>backend<\/b>.*\s1$/s),
      expect.stringMatching(/aaaaaaa.*\s3$/s),
      expect.stringMatching(/\s1$/),
    ]);
    await page.getByRole("img", { name: /^Hosts per version.*0\.161\.0.*0\.162\.0/ }).waitFor();
    const chain = page.getByRole("region", { name: "Promotion" });
    expect(await chain.getByRole("link").allInnerTexts()).toEqual(["staging", "prod"]);
    await page.goto(`${world.base()}/fleets/nobody`);
    await placeholder(page, "nobody").waitFor();
  });

  it("shows what would change on a host, and no secret that somebody wrote into Git [G6]", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/fleets/demo`);
    await page.getByRole("link", { name: "Render and diff" }).click();
    await page.getByLabel("Render for").selectOption({ label: "edge-1" });
    const diff = page.getByRole("table", { name: /^Diff.*edge-1/ });
    await diff.getByText("c.example.com/edge-1").waitFor();
    expect(await diff.innerText()).toContain("https://a.example.com");
    expect(await page.content()).not.toContain(SECRET);
    await page.getByLabel("Compare with").selectOption("proven");
    await diff.waitFor({ state: "detached" });
    await page.getByRole("group", { name: "Rendered configuration" }).getByText("c.example.com/edge-1").waitFor();
    await page.goBack();
    await diff.waitFor();
    await page.getByLabel("Find a host").fill("nobody");
    await placeholder(page, "demo", "nobody").waitFor();
  });

  it("chooses a version with a reason, shows who chose it and why, and ends the choice [G11]", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/fleets/demo/version`);
    await shown(page, "Allowed");
    await disabledReason(page, "End choice");
    await openAction(page, "Choose version");
    const dialog = page.getByRole("dialog", { name: /^Choose.* demo$/ });
    const submit = dialog.getByRole("button", { name: "Choose version" });
    await dialog.getByLabel("Version").fill("0.159.0");
    await submit.click();
    await dialogAnswer(dialog, "reason").waitFor();
    await dialog.getByLabel("Reason").fill("CVE fix");
    await submit.click();
    await dialog.getByText(/version_not_allowed/).waitFor();
    await dialog.getByLabel("Version").fill("0.163.1");
    await submit.press("Enter");
    await fact(page, "Chosen", "0.163.1", "ana", "CVE fix", "0.162.0").waitFor();
    await fact(page, "Desired version", "0.163.1", "UI", "ana", "CVE fix").waitFor();
    await actionResult(page, "0.163.1").waitFor();
    await openAction(page, "End choice");
    const ending = page.getByRole("dialog", { name: /^End.* demo$/ });
    await ending.getByLabel("Reason").fill("fixed upstream");
    await ending.getByRole("button", { name: "End choice" }).click();
    await disabledReason(page, "End choice");
    const { rows } = await world.api.database.pool.query<{ action: string; outcome: string }>(
      "select action, outcome from audit where action like 'fleet.version.%' order by seq",
    );
    expect(rows.map(({ action, outcome }) => `${action} ${outcome}`)).toEqual([
      "fleet.version.choose refused",
      "fleet.version.choose accepted",
      "fleet.version.unchoose accepted",
    ]);
  });

  it("charts throughput, shows that data loss began with a rollout, and offers its rollback", async () => {
    const { pool } = world.api.database;
    const { rows } = await pool.query<{ host: string }>(
      `with a as (insert into agents (uid, kind, kind_reason, credential, host_name, version, connected, healthy)
         values (gen_random_uuid(), 'collector', '', 'token:t', 'prod-1', '0.162.0', true, true) returning uid)
       insert into wanted (host, fleet, version, commit) select uid, 'prod', '0.162.0', 'c' from a returning host`,
    );
    const host = rows[0]?.host ?? "";
    const report = (sent: number) => ({
      [host]: minuteReport(6_000, { "otlp/<b>main</b>": sent, "awss3/archive": 1_500 }),
    });
    await insertSucceeded(pool, "prod", [host], minutesAgo(8 * 1_440), POLICY);
    const atMs = await feedMinutes(pool, minutesAgo(45), 20, report(5_400));
    await insertMonth(pool, "prod");
    const n = await insertSucceeded(pool, "prod", [host], atMs, POLICY);
    await feedMinutes(pool, atMs, 25, report(-5_400));
    await pool.query("update flow_history set missing_seconds = seconds / 2 where at between $1 and $2", [
      new Date(minutesAgo(600)),
      new Date(minutesAgo(420)),
    ]);
    await walkPage(world, "fleet-incident", "/fleets/prod", "otlp/<b>main</b> failed");

    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/fleets/prod`);
    await fact(page, "Last rolled out", "ddddddd").waitFor();
    await page.getByLabel("Throughput range").selectOption("720");
    await page
      .getByRole("img", { name: /^Log records.*main<\/b>: .*awss3\/archive: .*failed: .*#1 at .*#2 at .*incomplete/ })
      .waitFor();
    await shot(page, "fleet-throughput-30-days", true);
    const incident = problems(page);
    await incident.getByRole("link", { name: `prod #${n}` }).waitFor();
    await incident.getByRole("button", { name: "Roll back" }).click();
    const dialog = page.getByRole("dialog", { name: new RegExp(`prod #${n}`) });
    await dialog.getByLabel("Reason").fill("data loss");
    await dialog.getByRole("button", { name: "Roll back" }).click();
    await expect.poll(() => world.api.calls).toMatchObject([{ fleet: "prod", n, control: "rollback" }]);
  });

  it("warns an approver of a canary that does not deliver, without a data flow gate", async () => {
    const failing = Object.fromEntries(Object.values(HOSTS).map((host) => [host, minuteReport(60, { otlp: -60 })]));
    await feedMinutes(world.api.database.pool, minutesAgo(-60), 1, failing);
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/rollouts/demo/1`);
    const state = page.getByRole("region", { name: "State" });
    const headline = await state.getByRole("heading", { name: "otlp" }).innerText();
    expect(await state.getByRole("img", { name: "All hosts" }).getAttribute("aria-label")).not.toContain("Succeeded");
    await shot(page, "rollout-not-delivering");
    await page.getByRole("button", { name: "Approve" }).click();
    await page.getByRole("dialog").getByText(headline).waitFor();
    await shot(page, "approval-not-delivering");
  });

  it("tells a viewer which role may choose a version", async () => {
    const { context, page } = await world.visit({ signedIn: false });
    await page.goto(`${world.base()}/fleets/demo/version`);
    await page.getByLabel("API token").fill(world.api.tokens.viewer);
    await page.keyboard.press("Enter");
    await shown(page, "Allowed");
    expect(await disabledReason(page, "Choose version")).toMatch(/viewer.*operator/);
    await context.close();
  });

  it("says which hosts a fleet has lost, to which fleet and by whose commit", async () => {
    const { pool } = world.api.database;
    await pool.query(
      `insert into git_commits (commit, parents, author, subject, seen_at) values (repeat('e', 40), '{before}', 'Mallory', '', now());
       insert into host_losses values ('gateway', gen_random_uuid(), 'gw-lost', 'taker', 'commit', 'before', repeat('e', 40), now())`,
    );
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/`);
    await page.getByText(/1 host.*taker/).waitFor();
    await page.goto(`${world.base()}/fleets/gateway`);
    await page.getByText("Lost hosts", { exact: true }).click();
    const text = await page.locator("details[open]").innerText();
    expect(text).toMatch(/1 host.*taker.*eeeeeee.*Mallory.*gw-lost/s);
    await shot(page, "fleet-lost-hosts", true);
    await pool.query("delete from host_losses");
  });

  it("says why a fleet is blocked, and offers to retry its rollout", async () => {
    const held = { n: 1, wantedKey: "k1", because: "ana aborted demo/1", at: new Date().toISOString() };
    const { pool } = world.api.database;
    await pool.query(
      "update rollouts set state = 'aborted', ending = 'abort', reason = 'ana aborted demo/1', finished_at = now() where fleet = 'demo'",
    );
    await pool.query(
      "update attempts set phase = 'cancelled', finished_at = now() where fleet = 'demo' and phase = 'pending'",
    );
    await pool.query("update fleets set held = $1 where name = 'demo'", [JSON.stringify(held)]);
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/fleets/demo`);
    await problems(page).getByText("ana aborted demo/1").waitFor();
    await page.getByRole("group", { name: "Pipeline traces" }).waitFor();
    await shot(page, "fleet-blocked", true);
    await openAction(page, "Retry");
    await page.getByRole("dialog", { name: /^Retry.*demo/ }).waitFor();
  });
});
