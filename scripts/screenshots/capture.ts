/** Takes the screenshots of a running server in Chromium. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { chromium, type Browser, type Page } from "playwright-core";
import { BROWSER, isWider } from "../../test/support/worlds/browser-pages.ts";
import { openView, type View } from "./views.ts";

export type Capture = {
  base: string;
  token: string;
  views: readonly View[];
  docsFolder: string;
  /** If set, every view is also saved here as PNG, in both themes and at phone width. */
  allFolder: string | undefined;
};

const WIDTH = 1_360;
const PHONE_WIDTH = 400;

/** The caller handles signals, so that it can stop the servers too. */
export const launchBrowser = (): Promise<Browser> =>
  chromium.launch({
    executablePath: BROWSER,
    args: ["--no-sandbox", "--disable-gpu"],
    handleSIGINT: false,
    handleSIGTERM: false,
    handleSIGHUP: false,
  });

/** Returns what went wrong on the pages. One broken view does not stop the others. */
export async function captureViews(capture: Capture): Promise<string[]> {
  const { base, token, views, docsFolder, allFolder } = capture;
  for (const folder of [docsFolder, allFolder]) if (folder !== undefined) await mkdir(folder, { recursive: true });
  const problems: string[] = [];
  const browser = await launchBrowser();
  try {
    const context = await browser.newContext({ locale: "en-US", timezoneId: "UTC" });
    const session = await context.request.post(`${base}/api/v1/session`, {
      headers: { authorization: `Bearer ${token}` },
    });
    if (!session.ok()) throw new Error(`sign-in returned ${session.status()}: ${await session.text()}`);
    for (const view of views.filter((it) => allFolder !== undefined || it.docsHeight !== undefined)) {
      const report = (problem: string): void => void problems.push(`${view.name}: ${problem}`);
      const page = await context.newPage();
      page.on("pageerror", (error) => report(error.message));
      page.on("console", (message) => message.type() === "error" && report(message.text()));
      await captureView(page, view, capture, report).catch((error: unknown) => report(String(error)));
      await page.close();
    }
  } finally {
    await browser.close();
  }
  return problems;
}

async function captureView(page: Page, view: View, capture: Capture, report: (problem: string) => void): Promise<void> {
  const { base, docsFolder, allFolder } = capture;
  const height = view.docsHeight ?? 800;
  await page.setViewportSize({ width: WIDTH, height });
  await openView(page, base, view);
  if (view.docsHeight !== undefined) await writeFile(join(docsFolder, `${view.name}.webp`), await webpOf(page));
  if (allFolder === undefined) return;
  const looks = [
    ["light", WIDTH, "light"],
    ["dark", WIDTH, "dark"],
    ["phone", PHONE_WIDTH, "light"],
  ] as const;
  for (const [look, width, colorScheme] of looks) {
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ colorScheme });
    await page.waitForTimeout(300); // charts redraw
    await page.screenshot({ path: join(allFolder, `${view.name}-${look}.png`), fullPage: view.buttons === undefined });
    if ((await isWider(page)) > 0) report(`scrolls sideways at ${width} px`);
  }
}

/** Chromium's own encoder, so that no image tool is needed. */
export async function webpOf(page: Page): Promise<Buffer> {
  const devTools = await page.context().newCDPSession(page);
  const { data } = await devTools.send("Page.captureScreenshot", { format: "webp", quality: 88 });
  return Buffer.from(data, "base64");
}
