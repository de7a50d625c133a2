/** Browser tabs that the tests of a file share. A new context starts a renderer, which compiles the web UI and axe again. */
import { onTestFinished } from "vitest";
import { AXE_LOADER, isPhone, type Look, type PagesWorld, type Visit } from "./worlds/browser-pages.ts";

export type Tab = Omit<Visit, "context">;

const idleTabs = new WeakMap<PagesWorld, { desktop: Tab[]; phone: Tab[] }>();

/**
 * A blank tab with default settings, signed in as `ana`, until the end of the test. A test that signs in or out, intercepts
 * requests or adds listeners needs `world.visit`.
 */
export async function borrowTab(
  world: PagesWorld,
  { width = 1280, height = 800, dark = false }: Omit<Look, "forcedColors"> = {},
): Promise<Tab> {
  const tabs = idleTabs.get(world) ?? { desktop: [], phone: [] };
  idleTabs.set(world, tabs);
  const idle = isPhone(width) ? tabs.phone : tabs.desktop;
  const tab = idle.pop() ?? (await openTab(world, width));
  const { page, complaints } = tab;
  onTestFinished(async ({ task }) => {
    if (task.result?.state === "fail") return page.context().close();
    if (page.url().startsWith(world.base())) await page.evaluate("localStorage.clear()");
    // A page of the same origin keeps the renderer; about:blank does not.
    await page.goto(`${world.base()}/healthz`);
    await page.mouse.move(0, 0);
    idle.push(tab);
  });
  await page.setViewportSize({ width, height });
  await page.emulateMedia({ colorScheme: dark ? "dark" : "light" });
  complaints.length = 0;
  return tab;
}

async function openTab(world: PagesWorld, width: number): Promise<Tab> {
  const { page, complaints } = await world.visit({ width });
  // V8 keeps an init script compiled from one document to the next.
  await page.addInitScript(AXE_LOADER);
  return { page, complaints };
}
