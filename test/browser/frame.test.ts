/** What all pages share: themes, widths, keyboard, menus, charts, sign-in and the event stream. */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createLoginLink } from "../../src/store/auth/sessions.ts";
import { appendEvent } from "../../src/store/events.ts";
import { mentioning } from "../support/mentioning.ts";
import { alert, disabledReason, paragraph, shown } from "../support/page-parts.ts";
import { borrowTab } from "../support/page-tabs.ts";
import { walkPage } from "../support/page-walk.ts";
import {
  BROWSER,
  createPagesWorld,
  focused,
  noBrowser,
  seriousFindings,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";

const ROLLOUT = "/rollouts/demo/1";
const WAITING = /wave rest waits/i;
const PAGES = [
  ["overview", "/", "demo #1"],
  ["rollouts", "/rollouts", "demo #1"],
  ["rollout", ROLLOUT, WAITING],
  ["target", `${ROLLOUT}/targets/edge-1`, "Health wait"],
  ["not-found", "/no/such/page", ["/no/such/page"]],
] as const;
let world: PagesWorld;

async function visit(look?: Parameters<PagesWorld["visit"]>[0]): Promise<Page> {
  const { context, page } = await world.visit(look);
  onTestFinished(() => context.close());
  return page;
}
const tab = async (): Promise<Page> => (await borrowTab(world)).page;
async function open(page: Page, path: string): Promise<Page> {
  await page.goto(`${world.base()}${path}`);
  await shown(page, path === ROLLOUT ? WAITING : "demo #1");
  return page;
}
const heading = (page: Page, name: string) => page.getByRole("heading", { level: 1, name });
const userMenu = (page: Page) => page.getByRole("button", { name: /: settings$/ });
async function setReason(reason: string): Promise<void> {
  const update = (text: string) => world.api.database.pool.query("update rollouts set reason = $1", [text]);
  onTestFinished(async () => void (await update("wave rest waits")));
  await update(reason);
}

describe.skipIf(noBrowser)(`every page (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld();
  });
  afterAll(() => world?.close());

  it.each(PAGES)("the %s page works in every theme and width", (name, path, text) => walkPage(world, name, path, text));

  it("would fail the accessibility check with an unnamed button", async () => {
    const page = await open(await tab(), "/");
    await page.evaluate(`document.body.append(document.createElement("button"))`);
    expect(await seriousFindings(page)).toContainEqual(expect.stringMatching(/^button-name:/));
  });

  it("renders in forced colors, and points to the API without scripts", async () => {
    await shot(await open(await visit({ forcedColors: true }), ROLLOUT), "rollout-forced-colors");
    const html = (await world.api.app.inject({ url: "/", headers: { accept: "text/html" } })).body;
    expect(html).toMatch(/<noscript[^]*\bAPI\b[^]*<\/noscript/);
    expect(html).not.toMatch(/<script(?![^>]*\ssrc=)|<style|\sstyle=/);
  });

  it("can be used by keyboard: skip link, search, menu and dialog", async () => {
    const page = await open(await tab(), "/");
    const press = async (...keys: string[]): Promise<void> => {
      for (const key of keys) await page.keyboard.press(key);
    };
    await press("Tab");
    expect(await focused(page)).toBe("Skip to content");
    await press("Enter", "Tab");
    expect(await page.locator("main :focus").count()).toBe(1);

    await press("/");
    await page.keyboard.type("demo/1");
    await page.getByRole("search").getByRole("link", { name: "Waiting for approval" }).waitFor();
    await shot(page, "search");
    await press("ArrowDown", "Enter");
    await page.locator("h1:focus", { hasText: "demo #1" }).waitFor();

    await page.getByRole("button", { name: "More actions" }).press("Enter");
    await page.locator("[role=menuitem]:focus").waitFor();
    await shot(page, "menu");
    const disabled = page.getByRole("menuitem", { name: "Resume" });
    await disabled.press("Enter");
    expect([await disabled.isVisible(), await page.getByRole("dialog").count()]).toEqual([true, 0]);
    await press("Home", "ArrowUp");
    expect(await focused(page)).toBe("Abort");
    await press("Enter");
    await page.getByRole("dialog", { name: "Abort demo #1" }).waitFor();
    await press("Escape");
    await expect.poll(() => focused(page)).toBe("More actions");
    expect(world.api.calls).toEqual([]);
  });

  it("has shortcuts that are ignored in fields and can be turned off", async () => {
    const page = await open(await tab(), "/");
    await page.keyboard.type("gr");
    await heading(page, "Rollouts").waitFor();
    const field = page.getByRole("main").getByRole("searchbox", { name: "Fleet" });
    await field.pressSequentially("go?p");
    expect([await field.inputValue(), await page.getByRole("dialog").count()]).toEqual(["go?p", 0]);
    await open(page, ROLLOUT);
    for (const [key, name] of [
      ["p", "Pause demo #1"],
      ["?", "Keyboard shortcuts"],
    ] as const) {
      await page.keyboard.press(key);
      await page.getByRole("dialog", { name }).waitFor();
      await shot(page, name.replaceAll(/\W+/g, "-"));
      await page.keyboard.press("Escape");
      await page.locator("dialog").waitFor({ state: "detached" });
    }
    await userMenu(page).click();
    await page.getByLabel("Keyboard shortcuts").uncheck();
    await page.keyboard.press("Escape");
    await page.locator("h1").click();
    await page.keyboard.press("p");
    expect(await page.getByRole("dialog").count()).toBe(0);
  });

  it("redraws a chart for the theme and the width, leaves gaps empty, and remembers the settings", async () => {
    const page = await visit();
    const times = Array.from({ length: 7 }, (_, hour) => new Date(Date.UTC(2026, 10, 29, hour)).toISOString());
    const series = [
      { version: "0.161.0", hosts: [5, 5, 5, null, null, 5, 5] },
      { version: "0.162.0", hosts: [3, 3, 3, null, null, 3, 3] },
    ];
    await page.route(/\/api\/v1\/fleets\/demo\/version-history/, (route) => route.fulfill({ json: { times, series } }));
    await page.goto(`${world.base()}/fleets/demo`);
    const canvas = page.getByRole("img", { name: /^Hosts per version/ }).locator("canvas");
    await canvas.waitFor();
    /** The colors of one column of the plot, from 0 (left) to 1 (right). */
    const colorsAt = (share: number): Promise<string[]> =>
      page.evaluate<string[]>(`(() => {
        const [canvas, area] = [document.querySelector(".uplot canvas"), document.querySelector(".u-over")];
        const { data } = canvas.getContext("2d").getImageData(area.offsetLeft + area.offsetWidth * ${share}, 0, 1, canvas.height);
        return Array.from({ length: canvas.height }, (_, y) => data.slice(4 * y, 4 * y + 4).join());
      })()`);
    const [light, dark] = ["37,99,201,255", "91,155,245,255"];
    await expect.poll(() => colorsAt(0.1)).toEqual(expect.arrayContaining([light, "18,160,168,255"]));
    expect(await colorsAt(0.6)).not.toContain(light);

    await page.getByLabel("Time zone").selectOption("utc");
    await userMenu(page).click();
    await page.getByLabel("Theme").selectOption("dark");
    await expect.poll(() => colorsAt(0.1)).toContain(dark);
    await shot(page, "user-menu-dark", true);
    await page.setViewportSize({ width: 400, height: 800 });
    await expect.poll(async () => (await canvas.boundingBox())?.width).toBeLessThan(400);

    await page.reload();
    expect(await page.getByLabel("Time zone").inputValue()).toBe("utc");
    expect(await page.evaluate("getComputedStyle(document.body).backgroundColor")).toBe("rgb(14, 17, 22)");
  });

  it("shows text from the server as text, never as markup", async () => {
    const markup = `<img src=x onerror="document.title='owned'"><script>document.title='owned'</script>`;
    await setReason(markup);
    const page = await tab();
    await page.goto(`${world.base()}${ROLLOUT}`);
    await shown(page, markup);
    expect(await page.locator("main img, main script").count()).toBe(0);
  });

  it("keeps the navigation and the freeze button when a page cannot be loaded", async () => {
    const page = await open(await visit(), "/");
    await page.route(/\/assets\/system-page.*\.js/, (route) => route.abort());
    await page.getByRole("link", { name: "System", exact: true }).click();
    await page.getByRole("alert").getByRole("button", { name: "Reload" }).waitFor();
    expect(await page.getByRole("button", { name: "Freeze", exact: true }).isVisible()).toBe(true);
    await page.getByRole("link", { name: "Rollouts", exact: true }).click();
    await heading(page, "Rollouts").waitFor();
  });

  it("keeps a rollout's controls when one of its sections cannot be rendered", async () => {
    const page = await visit();
    await page.route(/\/api\/v1\/rollouts\/demo\/1\/changes/, (route) => route.fulfill({ json: {} }));
    await open(page, ROLLOUT);
    await paragraph(page.getByRole("region", { name: "Changes" }).getByRole("alert"), "displayed").waitFor();
    await page.getByRole("button", { name: "Pause" }).click();
    await page.getByRole("dialog", { name: "Pause demo #1" }).waitFor();
  });

  it("links to the identity provider with a return URL for a notification's page", async () => {
    const page = await visit({ signedIn: false });
    await page.route("**/api/v1/sign-in", (route) =>
      route.fulfill({ json: { oidc: { url: "/login/oidc" }, apiTokens: true } }),
    );
    await page.goto(`${world.base()}/#${ROLLOUT}?phase=failed`);
    const link = page.getByRole("link", { name: "Sign in" });
    expect(await link.getAttribute("href")).toBe("/login/oidc?return=%2Frollouts%2Fdemo%2F1%3Fphase%3Dfailed");
  });

  it("signs in with a login link", async () => {
    const link = await createLoginLink(world.api.database.pool, { principal: "ben", role: "admin", now: new Date() });
    const page = await open(await visit({ signedIn: false }), `/login?link=${link}`);
    expect([page.url(), await userMenu(page).count()]).toEqual([`${world.base()}/`, 1]);
  });

  it("signs in with a token, opens a notification's page, and signs out only when the server confirms", async () => {
    const page = await visit({ signedIn: false });
    await page.goto(`${world.base()}/#${ROLLOUT}`);
    await page.getByLabel("API token").fill("wrong");
    await page.getByRole("button", { name: "Sign in" }).click();
    await alert(page, "token").waitFor();
    await shot(page, "sign-in");
    await page.getByLabel("API token").fill(world.api.tokens.viewer);
    await page.getByRole("button", { name: "Sign in" }).click();
    expect(await disabledReason(page, "Pause")).toEqual(mentioning("viewer", "operator"));
    expect(page.url()).toBe(`${world.base()}${ROLLOUT}`);

    await page.route("**/api/v1/session", (route) => route.abort(), { times: 1 });
    await userMenu(page).click();
    await page.getByRole("button", { name: "Sign out" }).click();
    await alert(page, "Sign-out", "failed").waitFor();
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByLabel("API token").waitFor();
  });

  it("shares one connection between tabs, and continues when the tab that had it is closed", async () => {
    const page = await visit();
    const context = page.context();
    const isStream = (request: { url: () => string }): boolean => request.url().includes("/api/v1/events");
    let streams = 0;
    context.on("request", (request) => (streams += Number(isStream(request))));
    await open(page, "/");
    const others: Page[] = [];
    // With one connection per tab, the seventh tab would exceed the browser's limit.
    while (others.length < 6) others.push(await open(await context.newPage(), ROLLOUT));
    expect(streams).toBe(1);
    const reconnected = context.waitForEvent("request", isStream);
    await page.close();
    await reconnected;
    await setReason("seen by every tab");
    await appendEvent(world.api.database.pool, "rollout:demo/1", { fleet: "demo", n: 1 });
    for (const other of others) await shown(other, "seen by every tab");
  });

  it("keeps its data, shows its age and disables the controls while the server is down", async () => {
    const page = await open(await visit(), ROLLOUT);
    await world.stopServer();
    for (const id of ["not-live", "as-of"])
      await page
        .getByTestId(id)
        .getByText(/\d\d:\d\d:\d\d/)
        .first()
        .waitFor();
    expect(await disabledReason(page, "Pause")).toEqual(mentioning("server"));
    expect(await page.getByRole("heading", { level: 1 }).innerText()).toBe("demo #1");
    await shot(page, "rollout-not-live");
    await setReason("changed during the outage");
    await world.startServer();
    await shown(page, "changed during the outage");
    await page.getByRole("button", { name: "Pause", disabled: false }).waitFor();
  });
});
