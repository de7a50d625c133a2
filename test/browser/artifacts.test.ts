/** Artifacts and depots: what is where and why, and what a person does about it. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Page } from "playwright-core";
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
  alert,
  answerTo,
  dialogAnswer,
  shown,
  stateBox,
  untilRows,
  whyDisabled,
  type Content,
} from "../support/page-parts.ts";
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
let isAway = false;

describe.skipIf(noBrowser)(`artifacts and depots (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    const now = (): Date => new Date();
    const depotClient = () =>
      ({
        scrub: async (kind: string) => void scrubbed.push(kind),
        status: async () => {
          if (isAway) throw failure("depot_unreachable", { url: "https://depot-1.example.com", message: "gone" });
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

  const open = async (path: string, text: Content, look = {}): Promise<Page> => {
    const { page } = await world.visit(look);
    await page.goto(`${world.base()}${path}`);
    await shown(page, text);
    return page;
  };

  it.each([
    ["artifacts", "/artifacts", [1, "replicated"]],
    ["release", RELEASE, "Verification record"],
    ["depots", "/depots", ["depot-3"]],
    ["depot", "/depots/depot-2", "What is missing here"],
    ["no-depot", "/depots/none", ["none"]],
  ])("%s: both themes, desk and phone, axe", (name, path, text) => walkPage(world, name, path, text));

  it("says the worst first, and leads from an archive to its release, its depots and who needs it", async () => {
    const page = await open("/artifacts", [1, "degraded"]);
    const rows = await page.getByRole("table", { name: "Archives" }).getByRole("row").allInnerTexts();
    expect(rows).toHaveLength(5);
    await page.getByLabel("Release or platform").fill("arm64");
    await untilRows(page, "Archives", 1);
    await page.getByRole("link", { name: "otelcol-contrib 0.162.0" }).click();
    await page.getByRole("heading", { level: 1, name: "otelcol-contrib 0.162.0" }).waitFor();
    await page.getByText("184467440").first().waitFor();
    await page.getByRole("link", { name: "depot-2" }).first().click();
    await page.getByRole("heading", { level: 1, name: "depot-2" }).waitFor();
    await page.context().close();
  });

  it("revokes with a reason, says what came of it, shows it by the stream, and allows it again", async () => {
    const page = await open(RELEASE, "Verification record");
    await page.getByRole("button", { name: "Revoke…" }).click();
    const dialog = page.getByRole("dialog", { name: "Revoke otelcol-contrib 0.162.0" });
    await dialog.waitFor();
    expect(await focused(page)).toBe("Cancel");
    await dialog.getByRole("button", { name: "Revoke", exact: true }).click();
    await dialogAnswer(dialog, "reason").waitFor();
    await dialog.getByLabel("Reason").fill("CVE-2026-1");
    expect(await seriousFindings(page)).toEqual([]);
    await shot(page, "dialog-revoke");
    await dialog.getByRole("button", { name: "Revoke", exact: true }).click();
    await answerTo(page, "Revoke", "revoked").waitFor();
    await stateBox(page)
      .filter({ hasText: /revoked/i })
      .waitFor();
    await page.getByText(/: CVE-2026-1$/).waitFor();
    await whyDisabled(page, "Revoke", "ana").waitFor();
    await page.getByRole("button", { name: "Unrevoke…" }).click();
    await page.getByRole("dialog").getByLabel("Reason").fill("false alarm");
    await page.getByRole("dialog").getByRole("button", { name: "Unrevoke" }).click();
    await whyDisabled(page, "Unrevoke").waitFor();
    await page.context().close();
  });

  it("pins until a moment, and says who needs what may not be deleted", async () => {
    const page = await open("/artifacts/otelcol-contrib/0.160.2", "Verification record");
    await page.getByRole("button", { name: "Pin…" }).click();
    await page
      .getByRole("dialog")
      .getByLabel(/^Until/)
      .fill("2027-06-30T12:00");
    await page.getByRole("dialog").getByRole("button", { name: "Pin" }).click();
    await answerTo(page, "Pin", 1).waitFor();
    await whyDisabled(page, "Delete", "pin", "ana").waitFor();
    await page.getByRole("button", { name: "Unpin…" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Unpin" }).click();
    await whyDisabled(page, "Unpin").waitFor();
    await page.context().close();
  });

  it("drains, scrubs and asks a depot; what does not answer says so in its own part", async () => {
    const page = await open("/depots/depot-1", "What is missing here");
    await page.getByRole("button", { name: "Scrub…" }).click();
    await page.getByRole("dialog").getByLabel("What is read").selectOption("light");
    await page.getByRole("dialog").getByRole("button", { name: "Scrub" }).click();
    await answerTo(page, "Scrub", "light").waitFor();
    expect(scrubbed).toEqual(["light"]);
    await page.getByRole("button", { name: "Ask the depot" }).click();
    await page.getByText(/\b41\D+1\D+0\D+0\b/).waitFor();
    isAway = true;
    await page.getByRole("button", { name: "Ask again" }).click();
    await alert(page, "depot_unreachable").waitFor();
    await page.getByText(/\b41\D+1\D+0\D+0\b/).waitFor();
    isAway = false;
    await page.getByRole("button", { name: "Drain…" }).click();
    await page.getByRole("dialog").getByLabel("Reason").fill("new disks");
    await page.getByRole("dialog").getByRole("button", { name: "Drain" }).click();
    await answerTo(page, "Drain").waitFor();
    await whyDisabled(page, "Drain", "ana").waitFor();
    await page.getByRole("button", { name: "Undrain…" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Undrain" }).click();
    await whyDisabled(page, "Undrain").waitFor();
    await page.context().close();
  });

  it("adds a depot, and refuses an address that is none where it was typed", async () => {
    const page = await open("/depots", ["depot-3"]);
    await page.getByRole("button", { name: "Add a depot…" }).click();
    const dialog = page.getByRole("dialog", { name: "Add a depot" });
    await dialog.getByLabel("Name of the node").fill("depot-4");
    await dialog.getByLabel("Address for the server").fill("ftp://depot-4");
    await dialog.getByLabel("Address for reading").fill("https://depot-4.example.com");
    await dialog.getByRole("button", { name: "Add a depot" }).click();
    await dialog.getByText(/invalid_request/).waitFor();
    await dialog.getByLabel("Address for the server").fill("https://depot-4.example.com:9443");
    await dialog.getByRole("button", { name: "Add a depot" }).click();
    await page.getByRole("status").getByText("depot-4").waitFor();
    await page.getByRole("link", { name: "depot-4" }).first().waitFor();
    await page.context().close();
  });

  it("shows a viewer every action, off, with the reason", async () => {
    const visit = await world.visit({ signedIn: false });
    await visit.page.goto(`${world.base()}${RELEASE}`);
    await visit.page.getByLabel("API token").fill(world.api.tokens.viewer);
    await visit.page.getByRole("button", { name: "Sign in" }).click();
    await shown(visit.page, "Verification record");
    await visit.page.getByRole("button", { name: "Delete" }).waitFor();
    const actions = visit.page.getByRole("region", { name: /^What can be done/ }).getByRole("button");
    expect(await actions.allInnerTexts()).toEqual(["Revoke", "Unrevoke", "Pin", "Unpin", "Delete"]);
    for (const action of await actions.all()) expect(await action.getAttribute("aria-disabled")).toBe("true");
    await whyDisabled(visit.page, "Delete", "viewer", "admin").waitFor();
    await visit.context.close();
  });
});
