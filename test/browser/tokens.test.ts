/** Tokens and enrolment: secrets shown once, lists, revoking, sessions, certificates, and what who may not is told. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BROWSER,
  createPagesWorld,
  focused,
  noBrowser,
  seriousFindings,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";
import { alert, dialogAnswer, placeholder, shown } from "../support/page-parts.ts";
import { walkPage } from "../support/page-walk.ts";

const SUBJECT = "edge-1.example.com";
let world: PagesWorld;

describe.skipIf(noBrowser)(`the pages of tokens (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld();
    await call("/tokens/enrollment", { name: "edge", labels: { site: "fra", tier: "front" } });
    await call("/tokens/certificates", { subject: SUBJECT, reason: "its host was stolen" });
  });
  afterAll(() => world?.close());
  const call = async (path: string, payload: object): Promise<void> => {
    const answer = await world.api.app.inject({
      method: "POST",
      url: `/api/v1${path}`,
      headers: world.api.as.admin,
      payload,
    });
    expect(answer.statusCode, answer.body).toBeLessThan(300);
  };

  it.each([
    ["tokens", "/tokens", "test-viewer"],
    ["tokens-enrollment", "/tokens/enrollment", "site=fra, tier=front"],
    ["tokens-sessions", "/tokens/sessions", "(this one)"],
    ["tokens-certificates", "/tokens/certificates", "its host was stolen"],
  ])("%s holds in every look", (name, path, text) => walkPage(world, name, path, text));

  it("shows a new API token once, until it is stored; it is nowhere after a reload", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/tokens`);
    await shown(page, "test-viewer");
    await page.getByRole("button", { name: "Create…" }).click();
    const dialog = page.getByRole("dialog", { name: "Create an API token" });
    await dialog.getByLabel("Name").fill("ci");
    await dialog.getByLabel("Role").selectOption("operator");
    expect(await seriousFindings(page)).toEqual([]);
    await shot(page, "tokens-dialog");
    await dialog.getByRole("button", { name: "Create", exact: true }).click();
    const box = page.getByRole("region", { name: "New API token ci" });
    const secret = await box.locator("code").innerText();
    expect(await focused(page)).toBe("New API token ci");
    const asked = await world.api.app.inject({ url: "/api/v1/me", headers: { authorization: `Bearer ${secret}` } });
    expect(asked.json()).toMatchObject({ principal: "ana", role: "operator" });
    expect(await seriousFindings(page)).toEqual([]);
    await shot(page, "tokens-made");
    await page.getByRole("link", { name: "Fleets" }).click();
    await alert(box).waitFor();
    await box.getByRole("button", { name: "Stay" }).click();
    await page.getByRole("link", { name: "Sessions" }).click();
    await page.getByText("(this one)").waitFor();
    expect(await box.locator("code").innerText()).toBe(secret);
    expect(page.url()).not.toContain(secret);
    await box.getByRole("button", { name: "I have stored it" }).click();
    await box.waitFor({ state: "detached" });
    await page.getByRole("link", { name: "API tokens" }).click();
    await page.getByRole("row", { name: /^ci / }).waitFor();
    expect(await page.content()).not.toContain(secret);
    await page.reload();
    await page.getByRole("row", { name: /^ci / }).waitFor();
    expect(await page.content()).not.toContain(secret);
    await context.close();
  });

  it("is lost with the page, and revoked for good", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/tokens`);
    await shown(page, "test-viewer");
    await page.getByRole("button", { name: "Create…" }).click();
    const dialog = page.getByRole("dialog", { name: "Create an API token" });
    await dialog.getByLabel("Name").fill("lost");
    await dialog.getByRole("button", { name: "Create", exact: true }).click();
    const box = page.getByRole("region", { name: "New API token lost" });
    const secret = await box.locator("code").innerText();
    await page.reload();
    const row = page.getByRole("row", { name: /^lost / });
    await row.waitFor();
    expect(await page.content()).not.toContain(secret);
    await row.getByRole("button", { name: "Revoke…" }).click();
    await page.getByRole("dialog", { name: "Revoke lost" }).getByRole("button", { name: "Revoke" }).click();
    await row.getByText("revoked", { exact: true }).waitFor();
    expect(await row.getByRole("button").count()).toBe(0);
    const asked = await world.api.app.inject({ url: "/api/v1/me", headers: { authorization: `Bearer ${secret}` } });
    expect(asked.statusCode).toBe(401);
    await context.close();
  });

  it("makes the successor of an enrollment token, and puts it into the files of a host until it is stored", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/tokens/enrollment`);
    await shown(page, "site=fra");
    await page.getByRole("button", { name: "Create…" }).click();
    const creating = page.getByRole("dialog", { name: "Create an enrollment token" });
    await creating.getByLabel("Name").fill("core");
    await creating.getByLabel("Labels of its agents").fill("site");
    await creating.getByRole("button", { name: "Create", exact: true }).click();
    await dialogAnswer(creating, "site", "key=value").waitFor();
    await creating.getByRole("button", { name: "Cancel" }).click();
    await page
      .getByRole("row", { name: /^edge / })
      .getByRole("button", { name: "Rotate…" })
      .click();
    await page.getByRole("dialog", { name: "Rotate edge" }).getByRole("button", { name: "Rotate" }).click();
    const box = page.getByRole("region", { name: /^New enrollment token edge/ });
    const secret = await box.locator("code").innerText();
    const file = page.getByRole("group", { name: "token file" });
    expect((await file.locator("pre").innerText()).trim()).toBe(secret);
    await shot(page, "tokens-rotated", true);
    await box.getByRole("button", { name: "I have stored it" }).click();
    await file.getByText("<enrollment token>").waitFor();
    expect(await page.content()).not.toContain(secret);
    await page.getByLabel("The supervisor connects by").selectOption("http");
    const supervisor = page.getByRole("group", { name: "supervisor file" });
    await supervisor.getByText(/^\d+ lines$/).click();
    await supervisor.getByText('endpoint: "http://').waitFor();
    await context.close();
  });

  it("allows and denies certificates, and ends a session", async () => {
    const { context, page } = await world.visit();
    await page.goto(`${world.base()}/tokens/certificates`);
    await shown(page, SUBJECT);
    await page.getByRole("button", { name: "Allow…" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Allow" }).click();
    await page.getByRole("row", { name: /its host was stolen/ }).waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Deny…" }).click();
    const dialog = page.getByRole("dialog", { name: "Deny client certificates" });
    await dialog.getByLabel("Subject").fill(SUBJECT);
    await dialog.getByRole("button", { name: "Deny" }).click();
    await dialogAnswer(dialog, "reason").waitFor();
    await dialog.getByLabel("Reason").fill("stolen again");
    await dialog.getByRole("button", { name: "Deny" }).click();
    await page.getByRole("row", { name: /stolen again/ }).waitFor();
    const other = await signedInAs("viewer");
    await page.getByRole("link", { name: "Sessions" }).click();
    const row = page.getByRole("row", { name: /^viewer-owner / });
    await row.getByRole("button", { name: "End…" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "End" }).click();
    await row.waitFor({ state: "detached" });
    await other.page.reload();
    await other.page.getByLabel("API token").waitFor();
    await other.context.close();
    await context.close();
  });

  it("tells a viewer and an operator in words who may, and asks the server for nothing in vain", async () => {
    for (const role of ["viewer", "operator"] as const) {
      const { context, page } = await signedInAs(role);
      const complaints: string[] = [];
      page.on("console", (message) => complaints.push(message.text()));
      const asked: string[] = [];
      page.on("request", (request) => asked.push(new URL(request.url()).pathname));
      await page.goto(`${world.base()}/tokens`);
      await placeholder(page, role, "admin", "API tokens").waitFor();
      await page.getByRole("link", { name: "Sessions" }).click();
      await placeholder(page, role, "admin", "sessions").waitFor();
      await page.getByRole("link", { name: "Denied certificates" }).click();
      await placeholder(page, role, "admin", "certificates").waitFor();
      await page.getByRole("link", { name: "Enrollment tokens" }).click();
      await placeholder(page, role, "admin", "enrollment tokens").waitFor();
      await page.getByRole("group", { name: "supervisor file" }).waitFor();
      await shot(page, `tokens-as-${role}`);
      expect(asked.filter((path) => /^\/api\/v1\/(tokens|sessions)/.test(path))).toEqual([
        "/api/v1/tokens/enrollment/snippet",
      ]);
      expect(complaints).toEqual([]);
      await context.close();
    }
  });

  const signedInAs = async (role: "viewer" | "operator") => {
    const visit = await world.visit({ signedIn: false });
    await visit.page.goto(`${world.base()}/`);
    await visit.page.getByLabel("API token").fill(world.api.tokens[role]);
    await visit.page.keyboard.press("Enter");
    await shown(visit.page, "demo #1");
    return visit;
  };
});
