/** One rollout as the on-call operator meets it: ten thousand targets, paused by its threshold. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Locator, Page } from "playwright-core";
import { failure } from "../../src/domain/errors.ts";
import { appendEvent } from "../../src/store/events.ts";
import { insertBigRollout } from "../support/rows/big-rollout.ts";
import {
  BROWSER,
  createPagesWorld,
  isWider,
  noBrowser,
  seriousFindings,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";
import { alert, answerTo, dialogAnswer, fact, paragraph, placeholder, shown } from "../support/page-parts.ts";

const TARGETS = 10_000;
const PATH = "/rollouts/edge-us/9";
const REASON = "25 failures in wave 10%, 24 allowed";
let world: PagesWorld;

/** Ends within the first screen: nobody scrolls for it. */
const isOnFirstScreen = async (page: Page, what: Locator): Promise<boolean> => {
  const box = await what.boundingBox();
  const height = page.viewportSize()?.height ?? 0;
  return box !== null && box.y >= 0 && box.y + box.height <= height;
};

describe.skipIf(noBrowser)(`a rollout of ${TARGETS} targets (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld();
    await insertBigRollout(world.api.database.pool, TARGETS);
  });
  afterAll(() => world?.close());

  it.each([
    [1280, false],
    [1280, true],
    [400, false],
    [400, true],
  ])(
    "says on the first screen what state, why, what next, how far, and what each control does (%d pixels, dark: %s)",
    async (width, dark) => {
      const { context, page, complaints } = await world.visit({ width, dark });
      await page.goto(`${world.base()}${PATH}`);
      await shown(page, REASON);
      if (width > 700) await page.getByText("0.161.0 → 0.162.0").waitFor();
      const first = [
        page.getByRole("heading", { level: 1, name: "edge-us #9" }),
        page.getByText(REASON),
        page.getByText(/\b2\D+4\D+10%/).first(),
        fact(page, "Next", 37),
        page.getByText("25 failures", { exact: true }).first(),
        page.getByRole("img", { name: /pending 9759/ }),
        page.getByRole("listitem").filter({ hasText: "4 rest" }),
        ...(await page.getByRole("region", { name: "Controls of edge-us 9" }).getByRole("listitem").all()),
      ];
      expect(first).toHaveLength(13);
      await shot(page, `big-rollout-${width}-${dark ? "dark" : "light"}`);
      for (const what of first) expect(await isOnFirstScreen(page, what), String(what)).toBe(true);
      expect(await isWider(page)).toBe(0);
      expect(await seriousFindings(page)).toEqual([]);
      expect(complaints).toEqual([]);
      await context.close();
    },
  );

  it("leads from a cause to its rows, and the rows add up to every number that was shown", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}${PATH}`);
    await shown(page, REASON);
    await page.getByRole("link", { name: "Show 17 targets" }).click();
    await paragraph(page, 17, "10,000", "preflight: validate ended with").waitFor();
    const table = page.getByRole("table", { name: "Targets of edge-us 9" });
    expect(await table.getAttribute("aria-rowcount")).toBe("18");
    expect(new URL(page.url()).search).toMatch(/^\?group=[\w-]{16}$/);
    await page.getByRole("link", { name: "25 failures" }).click();
    await paragraph(page, 25, "10,000").waitFor();
    await page.getByRole("link", { name: "37", exact: true }).click();
    await paragraph(page, 37, "10,000").waitFor();
    await shot(page, "big-rollout-failures", true);
    await page.getByRole("button", { name: "Clear filters" }).click();
    const counts = await page.getByRole("list", { name: "Targets per phase" }).getByRole("listitem").allInnerTexts();
    expect(counts).toHaveLength(14);
    for (const text of counts) {
      const [phase = "", count = ""] = text.split(" ");
      await page.getByRole("combobox", { name: "Phase" }).selectOption(phase);
      await paragraph(page, phase, ...(count === "0" ? [] : [count, "10,000"])).waitFor();
      if (count === "0") expect(await table.count()).toBe(0);
    }
    await page.goto(`${world.base()}${PATH}?phase=novel&wave=1`);
    await paragraph(page, 2, "novel").waitFor();
    await context.close();
  });

  it("scrolls and filters ten thousand rows, draws only what is on screen, and says how long its longest task was", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}${PATH}`);
    await page.getByText("us-web-00000").waitFor();
    await page.evaluate(
      "window.tasks = []; new PerformanceObserver((list) => window.tasks.push(...list.getEntries().map((it) => it.duration))).observe({ type: 'longtask' })",
    );
    const box = page.getByRole("group", { name: "Targets of edge-us 9" });
    await box.focus();
    await page.keyboard.press("End");
    await box.getByText("us-web-09999").waitFor();
    expect(await box.getByRole("row").count()).toBeLessThan(60);
    await page.keyboard.press("Home");
    await box.getByText("us-web-00000").waitFor();
    await page.getByRole("searchbox", { name: "Host" }).fill("db-0912");
    await paragraph(page, "10,000", "db-0912").waitFor();
    const tasks = await page.evaluate<number[]>("window.tasks");
    console.log(`longest task while scrolling and filtering: ${Math.round(Math.max(0, ...tasks))} ms`);
    await page
      .getByText(/^us-db-0912/)
      .first()
      .click();
    await page.getByRole("heading", { level: 1, name: /^us-db-0912/ }).waitFor();
    await context.close();
  });

  it("shows a host's attempt step by step as the contract names them", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}${PATH}/targets/us-web-00216`);
    await shown(page, "preflight: validate ended with 1");
    const rows = await page.getByRole("table", { name: "Steps of attempt 1" }).getByRole("row").allInnerTexts();
    expect(rows.slice(1).map((text) => text.split(/\s+/).slice(0, 3))).toEqual([
      ["offered", "server", "done"],
      ["downloading", "host", "done"],
      ["verifying", "host", "failed"],
      ["installing", "host", "skipped"],
      ["restarting", "host", "skipped"],
      ["health_check", "host", "skipped"],
      ["health_wait", "server", "skipped"],
    ]);
    expect(rows[2]).toContain("1 min 10 s");
    await shot(page, "target-failed-1280-light");
    await page.goto(`${world.base()}${PATH}/targets/nobody`);
    await placeholder(page, "edge-us", "nobody").waitFor();
    await context.close();
  });

  it("tells refusals, silence and what changed meanwhile in the dialog, and sends again with the same key", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}${PATH}`);
    await shown(page, REASON);
    world.api.calls.length = 0;
    const answers = [
      failure("control_unanswered", { control: "resume" }),
      failure("control_conflict", { control: "resume", because: "it is not paused" }),
    ];
    world.api.answerControl(async () => {
      const next = answers.shift();
      if (next !== undefined) throw next;
      return { status: 202, answer: { changed: true, state: "paused", message: "resume noted", pending: true } };
    });
    await page.getByRole("button", { name: "Resume…" }).click();
    const dialog = page.getByRole("dialog", { name: "Resume edge-us #9" });
    const send = dialog.getByRole("button", { name: /^(Resume|Send again)$/ });
    await dialog.getByLabel("Reason").fill("looked at all 25");
    await send.click();
    await dialogAnswer(dialog, "control_unanswered").waitFor();
    await shot(page, "dialog-no-answer");
    expect(await seriousFindings(page)).toEqual([]);
    await send.click();
    await dialogAnswer(dialog, "control_conflict", "request").waitFor();
    const { pool } = world.api.database;
    await pool.query("update rollouts set holds = holds || $1 where fleet = 'edge-us'", [
      JSON.stringify({ operator: { at: new Date().toISOString(), by: "ben", reason: "db on fire" } }),
    ]);
    await appendEvent(pool, "rollout:edge-us/9", { fleet: "edge-us", n: 9 });
    await alert(dialog, "paused").waitFor();
    expect(await send.getAttribute("aria-disabled")).toBe("true");
    await shot(page, "dialog-changed");
    await alert(dialog).getByRole("button").click();
    await send.click();
    await answerTo(page, "Resume", "Temporal").waitFor();
    expect(new Set(world.api.calls.map(({ key }) => key)).size).toBe(1);
    expect(world.api.calls).toHaveLength(3);
    await context.close();
  });
});
