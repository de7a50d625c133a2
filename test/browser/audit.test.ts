/** The audit log: filters in the URL, links to objects, hash chain verification and the download. */
import { readFile } from "node:fs/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { appendAudits, type AuditEntry } from "../../src/store/auth/audit.ts";
import { transaction } from "../../src/store/database.ts";
import { BROWSER, createPagesWorld, noBrowser, shot, type PagesWorld } from "../support/worlds/browser-pages.ts";
import { alert, paragraph, untilRows } from "../support/page-parts.ts";
import { borrowTab } from "../support/page-tabs.ts";
import { walkPage } from "../support/page-walk.ts";

const ROWS: AuditEntry[] = [
  ...Array.from({ length: 60 }, (_, k): AuditEntry => ({
    principal: "system",
    action: "artifact.verify",
    object: `0190a000-0000-7000-8000-0000000001${String(k).padStart(2, "0")}`,
    outcome: "accepted",
    detail: {
      distribution: "otelcol-contrib",
      version: `0.${k + 100}.0`,
      platform: "linux/amd64",
      sha256: "ab".repeat(32),
    },
  })),
  {
    principal: "temporal-signal",
    claimed: "mallory",
    action: "rollout.abort",
    object: "rollout/demo/1",
    outcome: "refused",
    code: "signal_refused",
    detail: { reason: "because <b>I</b> can" },
  },
  {
    principal: "ana",
    action: "rollout.pause",
    object: "rollout/demo/1",
    outcome: "accepted",
    detail: { reason: "db on fire" },
  },
];
let world: PagesWorld;

describe.skipIf(noBrowser)(`audit (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld();
    await transaction(world.api.database.pool, (tx) => appendAudits(tx, ROWS, new Date("2026-11-29T02:14:07.123Z")));
  });
  afterAll(() => world?.close());

  it.each([
    ["audit", "/audit", "db on fire"],
    ["audit-none", "/audit?principal=nobody", ["nobody"]],
  ])("the %s page works in every theme and width", (name, path, text) => walkPage(world, name, path, text));

  it("filters by the URL, links to the object, and marks a claimed identity", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/audit`);
    await untilRows(page, "Audit log", 50);
    await page.getByRole("button", { name: "Show older" }).click();
    await page.getByRole("table", { name: "Audit log" }).getByRole("row").nth(60).waitFor();
    await page.getByLabel("Outcome").selectOption("refused");
    await untilRows(page, "Audit log", 1);
    const row = page.getByRole("table", { name: "Audit log" }).getByRole("row").nth(1);
    const text = await row.innerText();
    for (const part of ["2026-11-29 02:14:07Z", "temporal-signal", "mallory", "signal_refused", "because <b>I</b> can"])
      expect(text).toContain(part);
    await page.getByRole("button", { name: "Clear filters" }).click();
    await page.getByLabel("Principal").fill("ana");
    await page.keyboard.press("Enter");
    await page.getByLabel("Action", { exact: true }).fill("rollout.pause");
    await page.keyboard.press("Tab");
    await paragraph(page, 1, "ana", "rollout.pause").waitFor();
    expect(new URL(page.url()).search).toBe("?principal=ana&action=rollout.pause");
    await page.getByRole("link", { name: "rollout/demo/1" }).click();
    await page.getByRole("heading", { level: 1, name: "demo #1" }).waitFor();
    await page.goBack();
    await page.getByText("“db on fire”").waitFor();
    await page.getByLabel("Before (UTC)").fill("2026-11-29T02:14");
    await page.keyboard.press("Enter");
    await paragraph(page, "ana", "2026-11-29T02:14:00Z").waitFor();
    await untilRows(page, "Audit log", 0);
  });

  it("downloads all entries as JSON lines", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/audit`);
    const coming = page.waitForEvent("download");
    await page.getByRole("link", { name: "Download" }).click();
    const lines = (await readFile(await (await coming).path(), "utf8")).trim().split("\n");
    expect(lines.length).toBeGreaterThanOrEqual(ROWS.length);
    expect(JSON.parse(lines.at(-1) ?? "")).toMatchObject({
      principal: "ana",
      hash: expect.stringMatching(/^[0-9a-f]{64}$/),
    });
  });

  it("says that the chain is intact, and alerts when an entry was changed", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/audit`);
    await paragraph(page, "Intact").waitFor();
    const { pool } = world.api.database;
    const { rows } = await pool.query<{ seq: string }>(
      "update audit set principal = 'kim' where action = 'rollout.abort' returning seq::text",
    );
    await page.getByRole("button", { name: "Verify again" }).click();
    const alarm = alert(page, "changed");
    await alarm.waitFor();
    await shot(page, "audit-broken");
    await alarm.getByRole("link", { name: String(rows[0]?.seq) }).click();
    const first = page.getByRole("table", { name: "Audit log" }).getByRole("row").nth(1);
    await expect.poll(() => first.innerText()).toContain("rollout.abort");
    expect(new URL(page.url()).search).toBe(`?row=${rows[0]?.seq}`);
  });
});
