/** The tokens page: secrets that are shown once, revocation, sessions, certificates and roles. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { distributionRoutes } from "../../src/api/routes/artifact/distributions.ts";
import {
  BROWSER,
  createPagesWorld,
  focused,
  noBrowser,
  seriousFindings,
  shot,
  type PagesWorld,
} from "../support/worlds/browser-pages.ts";
import { alert, dialogAnswer, disabledReason, placeholder, shown } from "../support/page-parts.ts";
import { borrowTab } from "../support/page-tabs.ts";
import { walkPage } from "../support/page-walk.ts";

const SUBJECT = "edge-1.example.com";
let world: PagesWorld;

describe.skipIf(noBrowser)(`the tokens page (skipped without ${BROWSER})`, () => {
  beforeAll(async () => {
    world = await createPagesWorld(() => [distributionRoutes([])]);
    await call("/tokens/enrollment", { name: "edge", labels: { site: "fra", tier: "front" } });
    await call("/tokens/certificates", { subject: SUBJECT, reason: "its host was stolen" });
  });
  afterAll(() => world?.close());
  const me = (token: string) =>
    world.api.app.inject({ url: "/api/v1/me", headers: { authorization: `Bearer ${token}` } });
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
    ["tokens-sessions", "/tokens/sessions", "(this session)"],
    ["tokens-certificates", "/tokens/certificates", "its host was stolen"],
  ])("the %s page is accessible in both themes, on a desktop and a phone", (name, path, text) =>
    walkPage(world, name, path, text),
  );

  it("shows a new API token only until it is saved, and revokes it", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/tokens`);
    await shown(page, "test-viewer");
    await page.getByRole("button", { name: "Create token" }).click();
    const dialog = page.getByRole("dialog", { name: "Create an API token" });
    await dialog.getByLabel("Name").fill("ci");
    await dialog.getByLabel("Role").selectOption("operator");
    expect(await seriousFindings(page)).toEqual([]);
    await shot(page, "tokens-dialog");
    await dialog.getByRole("button", { name: "Create token" }).click();
    const box = page.getByRole("region", { name: "New API token ci" });
    const secret = await box.locator("code").innerText();
    expect(await focused(page)).toBe("New API token ci");
    expect((await me(secret)).json()).toMatchObject({ principal: "ana", role: "operator" });
    expect(await seriousFindings(page)).toEqual([]);
    await shot(page, "tokens-created");
    await page.getByRole("link", { name: "Fleets" }).click();
    await alert(box).waitFor();
    await box.getByRole("button", { name: "Stay" }).click();
    await page.getByRole("link", { name: "Sessions" }).click();
    await page.getByText("(this session)").waitFor();
    expect(await box.locator("code").innerText()).toBe(secret);
    expect(page.url()).not.toContain(secret);
    await box.getByRole("button", { name: "I have saved it" }).click();
    await box.waitFor({ state: "detached" });
    await page.getByRole("link", { name: "API tokens" }).click();
    await page.getByRole("row", { name: /^ci / }).waitFor();
    expect(await page.content()).not.toContain(secret);
    const row = page.getByRole("row", { name: /^ci / });
    await row.getByRole("button", { name: "Revoke" }).click();
    await page.getByRole("dialog", { name: "Revoke ci" }).getByRole("button", { name: "Revoke" }).click();
    await row.getByText("Revoked", { exact: true }).waitFor();
    expect(await row.getByRole("button").count()).toBe(0);
    expect((await me(secret)).statusCode).toBe(401);
  });

  it("revokes the tokens that an API token created, once the admin has chosen that", async () => {
    const create = async (name: string, headers: Record<string, string>): Promise<string> => {
      const payload = { name, role: "admin" };
      const answer = await world.api.app.inject({ method: "POST", url: "/api/v1/tokens/api", headers, payload });
      return answer.json<{ token: string }>().token;
    };
    const stolen = await create("stolen", world.api.as.admin);
    const planted = await create("planted", { authorization: `Bearer ${stolen}` });
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/tokens`);
    const row = page.getByRole("row", { name: /^stolen / });
    await row.getByRole("button", { name: "Revoke" }).click();
    const dialog = page.getByRole("dialog", { name: "Revoke stolen" });
    await dialog.getByLabel("It created planted").selectOption("revoke");
    await dialog.getByRole("button", { name: "Revoke" }).click();
    await row.getByText("Revoked", { exact: true }).waitFor();
    expect([(await me(stolen)).statusCode, (await me(planted)).statusCode]).toEqual([401, 401]);
  });

  it("rotates an enrollment token, and shows the new one in the host file snippets until it is saved", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/tokens/enrollment`);
    await shown(page, "site=fra");
    await page.getByRole("button", { name: "Create token" }).click();
    const creating = page.getByRole("dialog", { name: "Create an enrollment token" });
    await creating.getByLabel("Name").fill("core");
    await creating.getByLabel("Labels").fill("site");
    await creating.getByRole("button", { name: "Create token" }).click();
    await dialogAnswer(creating, "site", "key=value").waitFor();
    await creating.getByRole("button", { name: "Cancel" }).click();
    await page
      .getByRole("row", { name: /^edge / })
      .getByRole("button", { name: "Rotate" })
      .click();
    await page.getByRole("dialog", { name: "Rotate edge" }).getByRole("button", { name: "Rotate" }).click();
    const box = page.getByRole("region", { name: /^New enrollment token edge/ });
    const secret = await box.locator("code").innerText();
    await page.getByRole("main").locator("summary").click();
    const file = page.getByRole("group", { name: "token file" });
    expect((await file.locator("pre").innerText()).trim()).toBe(secret);
    await shot(page, "tokens-rotated", true);
    await box.getByRole("button", { name: "I have saved it" }).click();
    await file.getByText("<enrollment token>").waitFor();
    expect(await page.content()).not.toContain(secret);
    await page.getByLabel("Supervisor transport").selectOption("http");
    const supervisor = page.getByRole("group", { name: "supervisor file" });
    await supervisor.getByText('"http://fleet.example.com/v1/opamp"').waitFor();
    await page.getByRole("group", { name: "command", exact: true }).getByText("--transport http").waitFor();
  });

  it("sets and removes a fleet limit of certificates", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/tokens/certificates`);
    await page.getByRole("button", { name: "Set limit" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Subject").fill("*.shop/eu");
    await dialog.getByLabel("Fleets").fill("web, shop-*");
    await dialog.getByRole("button", { name: "Set" }).click();
    const row = page.getByRole("row", { name: /^\*\.shop\/eu web, shop-\* 0 / });
    await row.getByRole("button", { name: "Remove" }).click();
    await dialog.getByRole("button", { name: "Remove" }).click();
    await row.waitFor({ state: "detached" });
  });

  it("allows and denies certificates, and ends a session", async () => {
    const { page } = await borrowTab(world);
    await page.goto(`${world.base()}/tokens/certificates`);
    await shown(page, SUBJECT);
    await page.getByRole("button", { name: "Allow" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Allow" }).click();
    await page.getByRole("row", { name: /its host was stolen/ }).waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Deny certificate" }).click();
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
    await row.getByRole("button", { name: "End session" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "End" }).click();
    await row.waitFor({ state: "detached" });
    await other.page.reload();
    await other.page.getByLabel("API token").waitFor();
    await other.context.close();
  });

  it("tells a viewer and an operator which role they need, and sends no request that would be refused", async () => {
    for (const role of ["viewer", "operator"] as const) {
      const { context, page } = await signedInAs(role);
      const complaints: string[] = [];
      page.on("console", (message) => complaints.push(message.text()));
      const requested: string[] = [];
      page.on("request", (request) => requested.push(new URL(request.url()).pathname));
      await page.goto(`${world.base()}/tokens`);
      await placeholder(page, role, "admin", "API tokens").waitFor();
      await page.getByRole("link", { name: "Sessions" }).click();
      await placeholder(page, role, "admin", "sessions").waitFor();
      await page.getByRole("link", { name: "Client certificates" }).click();
      await placeholder(page, role, "admin", "certificates").waitFor();
      await page.getByRole("link", { name: "Enrollment tokens" }).click();
      await placeholder(page, role, "admin", "enrollment tokens").waitFor();
      await page.getByRole("group", { name: "command", exact: true }).waitFor();
      expect(await disabledReason(page, "Add host")).toContain("admin");
      await shot(page, `tokens-as-${role}`);
      expect(requested.filter((path) => /^\/api\/v1\/(tokens|sessions)/.test(path))).toEqual([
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
