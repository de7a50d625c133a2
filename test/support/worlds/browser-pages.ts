/** Chromium and the real API on a database of its own, for the tests of the web UI. */
import { existsSync, readFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import type { FastifyPluginAsync } from "fastify";
import { chromium, type Browser, type BrowserContext, type Page } from "playwright-core";
import { setTimeout as delay } from "node:timers/promises";
import { diagnosticsRoutes } from "../../../src/api/routes/agent/diagnostics.ts";
import { gitopsRoutes } from "../../../src/api/routes/gitops/gitops.ts";
import type { Pool } from "../../../src/store/database.ts";
import { createLoginLink } from "../../../src/store/auth/sessions.ts";
import { createTestApi, type TestApi } from "./api.ts";
import { insertHosts, insertRollout, insertSnapshot } from "../rows/api-rows.ts";

/** The full browser renders its own toolbar for each new context, which costs several times the CPU of the shell. */
const HEADLESS_SHELL = "/usr/bin/chromium-headless-shell";
export const BROWSER =
  process.env["MYRIARCH_BROWSER"] ?? (existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : "/usr/bin/chromium");
export const noBrowser = !existsSync(BROWSER);
/** A test's page is gone before V8's optimizing compilers pay off. Benchmarks keep them. */
const JS_FLAGS = process.env["VITEST"] ? ["--js-flags=--no-maglev --no-turbofan --no-flush-bytecode"] : [];
export const launchBrowser = (): Promise<Browser> =>
  chromium.launch({ executablePath: BROWSER, args: ["--no-sandbox", "--disable-gpu", ...JS_FLAGS] });
/** The folder for screenshots. If it is not set, none are saved. */
const SCREENSHOTS = process.env["MYRIARCH_SCREENSHOTS"];

export type Visit = { context: BrowserContext; page: Page; complaints: string[] };
export type Look = { width?: number; height?: number; dark?: boolean; forcedColors?: boolean };

export type PagesWorld = {
  api: TestApi;
  base: () => string;
  /** A new browser context, by default signed in as `ana`, an admin. `borrowTab` is much cheaper. */
  visit: (look?: Look & { signedIn?: boolean }) => Promise<Visit>;
  /** Shuts the server down gracefully. `startServer` restarts it at the same address. */
  stopServer: () => Promise<void>;
  startServer: () => Promise<void>;
  close: () => Promise<void>;
};

/**
 * Starts the API and the browser, with one rollout that waits for an approval. `more` returns additional routes that a
 * test needs. `serverUrl` is the PostgreSQL server, for callers outside a test run.
 */
export async function createPagesWorld(
  more: (pool: Pool) => FastifyPluginAsync[] = () => [],
  serverUrl?: string,
  settings: NonNullable<Parameters<typeof createTestApi>[0]>["settings"] = {},
): Promise<PagesWorld> {
  const now = (): Date => new Date();
  const guarded = (pool: Pool): FastifyPluginAsync[] => [
    gitopsRoutes({ pool, now, poke: async () => undefined }),
    diagnosticsRoutes({ pool, now, listener: { next: () => delay(50) } }),
    ...more(pool),
  ];
  const first = await createTestApi({
    ...(serverUrl !== undefined && { serverUrl }),
    settings,
    now,
    guarded,
  });
  const { pool } = first.database;
  await insertHosts(pool);
  await insertSnapshot(pool);
  await insertRollout(pool);
  let api = first;
  let port = 0;
  const startServer = async (): Promise<void> => {
    if (port !== 0)
      api = await createTestApi({
        now,
        world: { database: first.database, controls: { control: async (...call) => first.control(...call) } },
        guarded,
      });
    await api.app.listen({ host: "127.0.0.1", port });
    port = (api.app.server.address() as AddressInfo).port;
  };
  await startServer();
  const base = (): string => `http://127.0.0.1:${port}`;
  const browser = await launchBrowser();
  const link = await createLoginLink(pool, { principal: "ana", role: "admin", now: now() });
  const cookies = await signInOnce(browser, `${base()}/login?link=${link}`);
  return {
    get api() {
      return api;
    },
    base,
    visit: (look = {}) => openVisit(browser, look.signedIn === false ? [] : cookies, look),
    stopServer: () => api.app.close(),
    startServer,
    close: async () => {
      await browser.close();
      if (api !== first) await api.close();
      await first.close();
    },
  };
}

/** Sign-ins are rate limited, so all visits share one session. */
async function signInOnce(browser: Browser, url: string): Promise<Awaited<ReturnType<BrowserContext["cookies"]>>> {
  const context = await browser.newContext();
  await context.request.get(url);
  const cookies = await context.cookies();
  await context.close();
  return cookies;
}

export const isPhone = (width: number): boolean => width < 700;

async function openVisit(
  browser: Browser,
  cookies: Awaited<ReturnType<BrowserContext["cookies"]>>,
  { width = 1280, height = 800, dark = false, forcedColors = false }: Look,
): Promise<Visit> {
  const context = await browser.newContext({
    viewport: { width, height },
    colorScheme: dark ? "dark" : "light",
    forcedColors: forcedColors ? "active" : "none",
    locale: "en-GB",
    timezoneId: "Europe/Berlin",
    ...(isPhone(width) && { hasTouch: true, isMobile: true }),
  });
  context.setDefaultTimeout(90_000); // generous, because it only detects hangs
  await context.addCookies(cookies);
  const page = await context.newPage();
  const complaints: string[] = [];
  page.on("console", (message) => {
    if (message.type() === "error" || message.type() === "warning") complaints.push(message.text());
  });
  page.on("pageerror", (error) => complaints.push(error.message));
  return { context, page, complaints };
}

/**
 * Saves a screenshot if `MYRIARCH_SCREENSHOTS` names a folder. `whole` captures the full page instead of the viewport.
 */
export async function shot(page: Page, name: string, whole = false): Promise<void> {
  if (SCREENSHOTS === undefined) return;
  await mkdir(SCREENSHOTS, { recursive: true });
  await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage: whole });
}

/** Defines `loadAxe()` in a page. */
export const AXE_LOADER = `window.loadAxe = () => {${readFileSync(new URL("../../../node_modules/axe-core/axe.min.js", import.meta.url), "utf8")}\n}; undefined`;

/** Returns axe's serious and critical violations, one line each. Without `rules`, all rules are checked. */
export async function seriousFindings(page: Page, rules?: string[]): Promise<string[]> {
  if (await page.evaluate("!window.loadAxe")) await page.evaluate(AXE_LOADER);
  // Pass a small loader, because AxeBuilder evaluates `axeSource` twice per run. Legacy mode avoids a second page,
  // which only frames need.
  const axe = new AxeBuilder({ page, axeSource: "void (window.axe ?? loadAxe())" })
    .setLegacyMode()
    .options({ resultTypes: ["violations"], reporter: "no-passes" });
  const { violations } = await (rules === undefined ? axe : axe.withRules(rules)).analyze();
  return violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .map(
      ({ id, nodes }) =>
        `${id}: ${nodes.map(({ target, failureSummary }) => `${String(target)} ${failureSummary ?? ""}`).join(" | ")}`,
    );
}

/** The text of the focused element. */
export const focused = (page: Page): Promise<string> => page.locator(":focus").innerText();

export const isWider = (page: Page): Promise<number> =>
  page.evaluate<number>("document.documentElement.scrollWidth - document.documentElement.clientWidth");
