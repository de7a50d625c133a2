/** The artifact, release and depot pages, and their actions. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Locator, Page } from "playwright-core";
import { artifactRoutes } from "../../src/api/routes/artifact/artifacts.ts";
import { releaseRoutes } from "../../src/api/routes/artifact/releases.ts";
import type { DepotClient } from "../../src/depot/client.ts";
import type { NodeStatus } from "../../src/domain/depot/node-status.ts";
import { failure } from "../../src/domain/errors.ts";
import { insertArtifacts } from "../support/rows/artifact-rows.ts";
import {
  BROWSER,
  createPagesWorld,
  focused,
  noBrowser,
  seriousFindings,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";
import {
  actionResult,
  alert,
  dialogAnswer,
  disabledReason,
  fact,
  openAction,
  placeholder,
  shown,
  stateBox,
  untilRows,
  type Content,
} from "../support/page-parts.ts";
import { borrowTab } from "../support/page-tabs.ts";
import { walkPage } from "../support/page-walk.ts";

const RELEASE = "/artifacts/otelcol-contrib/0.162.0";
const STATUS: NodeStatus = {
  config: { generation: 3, wanted: 3, complete: 2, partial: 1, missing: 0 },
  problem: null,
  disks: [],
  transfers: [],
  scrub: {
    running: null,
    lightEndedAt: null,
    deepEndedAt: null,
    found: { right: 41, wrong: 1, missing: 0, unreadable: 0 },
  },
};
let world: PagesWorld;
const scrubbed: string[] = [];
let isDown = false;

describe.skipIf(noBrowser)(`artifacts and depots (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    const now = (): Date => new Date();
    const depotClient = () =>
      ({
        scrub: async (kind: string) => void scrubbed.push(kind),
        adopt: async () => undefined,
        status: async () => {
          if (isDown) throw failure("depot_unreachable", { url: "https://depot-1.example.com", message: "gone" });
          return STATUS;
        },
      }) as unknown as DepotClient;
    world = await createPagesWorld((pool) => [
      releaseRoutes({ pool, now, refresh: async () => true }),
      artifactRoutes({
        pool,
        now,
        minCopies: 2,
        keepForMs: 30 * 86_400_000,
        wakeReplication: async () => undefined,
        depotClient,
      }),
    ]);
    await insertArtifacts(world.api.database.pool);
  });
  afterAll(() => world?.close());

  const open = async (path: string, text: Content): Promise<Page> => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}${path}`);
    await shown(page, text);
    return page;
  };

  /** Opens an action's dialog, lets `fill` complete it, and confirms. */
  async function act(page: Page, verb: string, fill?: (dialog: Locator) => Promise<unknown>): Promise<void> {
    await openAction(page, verb);
    const dialog = page.getByRole("dialog");
    await fill?.(dialog);
    await dialog.getByRole("button", { name: verb, exact: true }).click();
    await dialog.waitFor({ state: "detached" });
  }
  const withReason = (text: string) => (dialog: Locator) => dialog.getByLabel("Reason").fill(text);

  it.each([
    ["artifacts", "/artifacts", "windows_amd64"],
    ["release", RELEASE, "184467440"],
    ["depots", "/depots", "otelcol-contrib 0.162.0 linux_arm64"],
    ["depot", "/depots/depot-2", "otelcol-contrib 0.162.0 linux_arm64"],
  ])("the %s page is accessible in both themes, on a desktop and a phone", (name, path, text) =>
    walkPage(world, name, path, text),
  );

  it("counts archives by status, filters them, and links to the release and its depots", async () => {
    const page = await open("/artifacts", "windows_amd64");
    await page.getByRole("img", { name: /Failed 1, Degraded 1, Partial 1, Replicated 1$/ }).waitFor();
    await untilRows(page, "Archives", 4);
    await page.getByLabel("Release or platform").fill("ARM64");
    await untilRows(page, "Archives", 1);
    await page.getByRole("link", { name: "otelcol-contrib 0.162.0" }).click();
    await fact(page, "Log index", "184467440").waitFor();
    await page.getByRole("link", { name: "depot-2" }).first().click();
    await untilRows(page, "Missing copies", 2);
    await page.goto(`${world.base()}/depots/none`);
    await placeholder(page, "none").waitFor();
  });

  it("revokes a release only with a reason, and unrevokes it", async () => {
    const page = await open(RELEASE, "184467440");
    await act(page, "Revoke", async (dialog) => {
      await dialog.waitFor();
      await expect.poll(() => focused(page)).toBe("Cancel");
      await dialog.getByRole("button", { name: "Revoke", exact: true }).click();
      await dialogAnswer(dialog, "reason").waitFor();
      await dialog.getByLabel("Reason").fill("CVE-2026-1");
      expect(await seriousFindings(page)).toEqual([]);
      await shot(page, "dialog-revoke");
    });
    await stateBox(page, "revoked").waitFor();
    await fact(page, "Revoked by", "ana", "CVE-2026-1").waitFor();
    expect(await disabledReason(page, "Revoke")).toContain("ana");
    await act(page, "Unrevoke", withReason("false alarm"));
    await fact(page, "Revoked by", "ana").waitFor({ state: "detached" });
  });

  it("pins a release until a date, which prevents its deletion", async () => {
    const page = await open("/artifacts/otelcol-contrib/0.160.2", "184467440");
    await act(page, "Pin", (dialog) => dialog.getByLabel(/^Until/).fill("2099-06-30T12:00"));
    await actionResult(page, 1).waitFor();
    await fact(page, "Pinned by", "ana").waitFor();
    await untilRows(page, "Uses", 1);
    expect(await disabledReason(page, "Delete")).toMatch(/pinned/i);
    await act(page, "Unpin");
    await untilRows(page, "Uses", 0);
  });

  it("scrubs, queries and drains a depot, and keeps the last answer when a query fails", async () => {
    const page = await open("/depots/depot-1", "/var/lib/a");
    await act(page, "Scrub", (dialog) => dialog.getByRole("combobox").selectOption("light"));
    expect(scrubbed).toEqual(["light"]);
    const query = page.getByRole("button", { name: "Query the depot" });
    await query.click();
    await fact(page, "Checked since startup", 41, 1).waitFor();
    isDown = true;
    await query.click();
    await alert(page, "depot_unreachable").waitFor();
    await fact(page, "Checked since startup", 41, 1).waitFor();
    isDown = false;
    await act(page, "Drain", withReason("new disks"));
    await fact(page, "Drain started by", "ana", "new disks").waitFor();
    await act(page, "Undrain");
    await fact(page, "Drain started by", "ana").waitFor({ state: "detached" });
  });

  it("adopts a depot that is listed as unreachable, which is how a depot without a valid configuration appears", async () => {
    const page = await open("/depots/depot-3", "connection refused");
    await act(page, "Adopt", withReason("our own disks"));
    const { rows } = await world.api.database.pool.query("select object from audit where action = 'depot.adopt'");
    expect(rows).toEqual([{ object: "depot-3" }]);
  });

  it("adds a depot, and shows an invalid address in the dialog", async () => {
    const page = await open("/depots", ["depot-3"]);
    await act(page, "Add depot", async (dialog) => {
      await dialog.getByLabel("Node ID").fill("depot-4");
      await dialog.getByLabel("Control URL").fill("ftp://depot-4");
      await dialog.getByLabel("Read URL").fill("https://depot-4.example.com:7702");
      await dialog.getByRole("button", { name: "Add depot" }).click();
      await dialog.getByText(/invalid_request/).waitFor();
      await dialog.getByLabel("Control URL").fill("https://depot-4.example.com:7701");
    });
    await untilRows(page, "Depots", 4);
    await stateBox(page, "depot-3", "depot-4").waitFor();
  });

  it("disables every action for a viewer, and names the role that it needs", async () => {
    const { page, context } = await world.visit({ signedIn: false });
    await page.goto(`${world.base()}${RELEASE}`);
    await page.getByLabel("API token").fill(world.api.tokens.viewer);
    await page.getByRole("button", { name: "Sign in" }).click();
    await shown(page, "184467440");
    const roles = { Pin: "operator", Unpin: "operator", Revoke: "admin", Unrevoke: "admin", Delete: "admin" };
    for (const [verb, role] of Object.entries(roles)) expect(await disabledReason(page, verb)).toContain(role);
    await context.close();
  });
});
