/** The checks that every page must pass: both themes, three widths, no serious axe finding, and a clean console. */
import { expect } from "vitest";
import { isWider, seriousFindings, shot, type PagesWorld } from "./worlds/browser-pages.ts";
import { shown, type Content } from "./page-parts.ts";
import { borrowTab } from "./page-tabs.ts";

/** One tab for the desktop and one for phones, so that a page is loaded only twice. */
const LOOKS = [
  [
    { width: 1280, dark: false },
    { width: 1280, dark: true },
  ],
  [
    { width: 400, dark: false },
    { width: 400, dark: true },
    { width: 320, dark: false },
  ],
] as const;

/**
 * The markup is the same for all widths and themes of a tab, so only these axe rules are rerun after the first check.
 */
const STYLE_RULES = ["color-contrast", "link-in-text-block", "scrollable-region-focusable"];

/** The elements that overflow the screen, for the failure message. */
const WIDE = `[...document.querySelectorAll("main *")].filter((it) => it.getBoundingClientRect().right > innerWidth)
  .slice(0, 5).map((it) => it.outerHTML.slice(0, 120)).join(" | ")`;

/** Chromium's own console message for a 404, which is expected on the page of a missing object. */
const NOT_FOUND = /^Failed to load resource: .* 404 /;

/**
 * Opens the page, waits for `text`, and checks it at each width and theme. Saves full-page screenshots as
 * `name-width-theme`.
 */
export async function walkPage(
  world: PagesWorld,
  name: string,
  path: string,
  text: Content,
  { missing = false } = {},
): Promise<void> {
  for (const looks of LOOKS) {
    const { page, complaints } = await borrowTab(world, looks[0]);
    await page.goto(`${world.base()}${path}`);
    await shown(page, text);
    await page.locator("[data-loading]").first().waitFor({ state: "detached" });
    for (const [index, { width, dark }] of looks.entries()) {
      const look = `${name} at ${width} pixels, ${dark ? "dark" : "light"}`;
      await page.setViewportSize({ width, height: 800 });
      await page.emulateMedia({ colorScheme: dark ? "dark" : "light" });
      const overflow = await isWider(page);
      expect(overflow, `${look}: ${overflow === 0 ? "" : await page.evaluate<string>(WIDE)}`).toBe(0);
      expect(await seriousFindings(page, index === 0 ? undefined : STYLE_RULES), look).toEqual([]);
      if (width !== 320) await shot(page, `${name}-${width}-${dark ? "dark" : "light"}`, true);
    }
    expect(
      complaints.filter((it) => !missing || !NOT_FOUND.test(it)),
      name,
    ).toEqual([]);
  }
}
