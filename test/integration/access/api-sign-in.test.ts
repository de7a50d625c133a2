/** Sign-in by OIDC against a real provider, driven over HTTP as a browser does it. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { createIdentityProvider } from "../../../src/api/auth/identity-provider.ts";
import type { Identity } from "../../../src/api/routes/auth/sign-in.ts";
import { SESSION_IDLE_MS } from "../../../src/store/auth/sessions.ts";
import { createTestApi, TEST_URL, type TestApi } from "../../support/worlds/api.ts";
import {
  CLIENT,
  openBrowser,
  startProvider,
  type Browser,
  type TestProvider,
} from "../../support/fakes/identity-provider.ts";

const MINUTE = 60_000;
const RULES = {
  nameClaim: "email",
  roleClaim: "groups",
  roles: { viewer: ["staff"], operator: ["sre"], admin: ["sre-leads"] },
  fleetRoles: [{ groups: ["shop"], role: "operator" as const, fleets: ["shop-*"] }],
};
let provider: TestProvider;
let api: TestApi;
/** How far the server's clock is ahead of the machine's. */
let aheadMs = 0;
const now = (): Date => new Date(Date.now() + aheadMs);
const identityOf = (
  publicUrl: string,
  clientSecret = CLIENT.secret,
  more: { clientAuthMethod?: "client_secret_post" } = {},
): Identity => ({
  provider: createIdentityProvider({
    settings: { issuer: provider.issuer, clientId: CLIENT.id, scopes: ["openid", "profile", "email"], ...more },
    clientSecret,
    publicUrl,
    allowHttp: true,
    now,
  }),
  rules: RULES,
});

beforeAll(async () => {
  provider = await startProvider(TEST_URL);
  provider.people.set("ana", { email: "ana@example.com", email_verified: true, groups: ["staff", "sre"] });
  provider.people.set("lea", { email: "lea@example.com", groups: ["sre-leads", "staff"] });
  provider.people.set("bo", { email: "bo@example.com", groups: ["sales"] });
  provider.people.set("twin", { email: "ANA@example.com", groups: ["staff"] });
  provider.people.set("nameless", { email: "", groups: ["staff"] });
  provider.people.set("root", { email: "Admin", groups: ["staff"] });
  provider.people.set("unproven", { email: "kim@example.com", email_verified: false, groups: ["staff"] });
  api = await createTestApi({ now, identity: identityOf(TEST_URL) });
});
afterAll(async () => {
  await api.close();
  await provider.stop();
});
let addresses = 0;
let browser: Browser;
const open = (app = api): Browser =>
  openBrowser(TEST_URL, () => app.app, `10.9.${++addresses >> 8}.${addresses & 255}`);
beforeEach(() => {
  browser = open();
});
afterEach(() => {
  aheadMs = 0;
  provider.spoil(undefined);
  provider.quirks.rawBasic = false;
});

const audits = async (where = "true") =>
  (
    await api.database.pool.query<Record<string, unknown>>(
      `select principal, claimed, action, object, outcome, code, detail from audit where ${where} order by seq desc`,
    )
  ).rows;
const me = async (who: Browser, app = api) => {
  const cookie = Array.from(who.cookies, ([k, v]) => `${k}=${v}`).join("; ");
  return app.app.inject({ url: "/api/v1/me", headers: { cookie } });
};
const signIn = async (who: Browser, name: string, path = "/login/oidc") => who.ask(await who.goToCallback(path, name));
/** Expects an HTML error page with this code and no script, no session, and an audit entry for the refusal. */
const expectRefusal = async (
  answer: { status: number; body: string; headers: Headers },
  status: number,
  code: string,
) => {
  expect([answer.status, /<code>(\w+)<\/code>/.exec(answer.body)?.[1]]).toEqual([status, code]);
  expect(answer.headers.get("content-type")).toContain("text/html");
  expect(answer.body).not.toMatch(/<script|<style| style=/);
  expect((await me(browser)).statusCode).toBe(401);
  expect((await audits("action = 'session.login'"))[0]).toMatchObject({ outcome: "refused", code, object: "oidc" });
};

describe("a user whom the provider knows", () => {
  it.each([
    { groups: ["shop"], fleetsOnly: true },
    { groups: ["shop", "staff"], fleetsOnly: undefined },
  ])("gets the fleet roles of the groups $groups", async ({ groups, fleetsOnly }) => {
    provider.people.set("sam", { email: "sam@example.com", groups });
    await signIn(browser, "sam");
    const rights = (await me(browser)).json<{ fleetsOnly?: boolean }>();
    expect(rights).toMatchObject({ role: "viewer", fleetRoles: [{ role: "operator", fleets: ["shop-*"] }] });
    expect(rights.fleetsOnly).toBe(fleetsOnly);
  });
  it("returns to the original page, with a session that has the highest role of their groups [G10]", async () => {
    const answer = await signIn(browser, "ana", "/login/oidc?return=%2Frollouts%2Fedge%2F9%3Ftab%3Dlog");
    expect([answer.status, answer.headers.get("location")]).toEqual([303, "/rollouts/edge/9?tab=log"]);
    expect(browser.given.at(-1)).toMatch(
      /^myriarch_session=myr_session_[\w-]{43}; Path=\/; HttpOnly; SameSite=Strict; Max-Age=43200$/,
    );
    expect([...browser.cookies.keys()]).toEqual(["myriarch_session"]);
    expect((await me(browser)).json()).toMatchObject({
      principal: "ana@example.com",
      role: "operator",
      via: "session",
    });
    expect((await audits("action = 'session.login'"))[0]).toMatchObject({
      principal: "ana@example.com",
      outcome: "accepted",
      object: "oidc",
      detail: { role: "operator", issuer: provider.issuer, subject: "ana" },
    });
    expect((await api.database.pool.query("select from sign_ins")).rowCount).toBe(0);
  });
  it("can sign in from two tabs at once", async () => {
    const first = await browser.goToCallback("/login/oidc?return=/a", "ana");
    const second = await browser.goToCallback("/login/oidc?return=/b", "ana");
    expect((await browser.ask(first)).headers.get("location")).toBe("/a");
    expect((await browser.ask(second)).headers.get("location")).toBe("/b");
  });
  it("gets a new session at each sign-in, which ends the previous one", async () => {
    await signIn(browser, "ana");
    const before = browser.cookies.get("myriarch_session");
    await signIn(browser, "ana");
    expect(browser.cookies.get("myriarch_session")).not.toBe(before);
    const old = open();
    old.cookies.set("myriarch_session", String(before));
    expect((await me(old)).statusCode).toBe(401);
    expect((await me(browser)).statusCode).toBe(200);
  });
  it("can start a sign-in on one replica and finish it on another", async () => {
    const world = { database: api.database, controls: { control: () => Promise.reject(new Error("not asked")) } };
    const other = await createTestApi({ now, identity: identityOf(TEST_URL), world, tokens: false });
    try {
      const callback = await browser.goToCallback("/login/oidc?return=/here", "lea");
      const same = openBrowser(TEST_URL, () => other.app);
      for (const [name, value] of browser.cookies) same.cookies.set(name, value);
      expect((await same.ask(callback)).headers.get("location")).toBe("/here");
      expect((await me(same)).json()).toMatchObject({ principal: "lea@example.com", role: "admin" });
    } finally {
      await other.close();
    }
  });
  it("signs out locally, and gets the provider's logout URL [U109]", async () => {
    await signIn(browser, "ana");
    const cookie = `myriarch_session=${browser.cookies.get("myriarch_session")}`;
    const headers = { cookie, origin: TEST_URL };
    const stored = await api.database.pool.query("select encode(id_token, 'escape') from sessions");
    const answer = await api.app.inject({ method: "DELETE", url: "/api/v1/session", headers });
    const { signOutUrl } = answer.json<{ signOutUrl: string }>();
    const hint = new URL(signOutUrl).searchParams.get("id_token_hint");
    expect(provider.secrets).toContain(hint);
    expect(JSON.stringify([stored.rows, api.log])).not.toContain(hint);
    expect(new URL(signOutUrl).origin).toBe(provider.issuer);
    expect((await browser.ask(signOutUrl)).status).toBe(200);
    expect((await me(browser)).statusCode).toBe(401);
    expect((await audits("action = 'session.logout'"))[0]).toMatchObject({ principal: "ana@example.com" });
  });
});

describe("over HTTPS", () => {
  it("cookies are bound to the host and never sent without TLS [U109]", async () => {
    const url = "https://fleet.example.com";
    const tls = await startProvider(url);
    tls.people.set("ana", { email: "ana@example.com", groups: ["sre"] });
    const settings = { issuer: tls.issuer, clientId: CLIENT.id, scopes: ["openid", "profile", "email"] };
    const client = createIdentityProvider({
      settings,
      clientSecret: CLIENT.secret,
      publicUrl: url,
      allowHttp: true,
      now,
    });
    const own = await createTestApi({
      now,
      publicUrl: url,
      mode: "production",
      identity: { provider: client, rules: RULES },
    });
    try {
      const there = openBrowser(url, () => own.app);
      await there.ask(await there.goToCallback("/login/oidc", "ana"));
      expect(there.given[0]).toMatch(
        /^__Host-myriarch_signin_[\w-]{8}=.*; Path=\/; HttpOnly; SameSite=Lax; Max-Age=600; Secure$/,
      );
      expect(there.given.at(-1)).toMatch(
        /^__Host-myriarch_session=.*; Path=\/; HttpOnly; SameSite=Strict; Max-Age=43200; Secure$/,
      );
      expect((await me(there, own)).statusCode).toBe(200);
      const planted = own.app.inject({
        url: "/api/v1/me",
        headers: { cookie: `myriarch_session=${there.cookies.get("__Host-myriarch_session")}` },
      });
      expect((await planted).statusCode).toBe(401);
      expect((await own.app.inject("/login?link=myr_link_x")).statusCode).toBe(404);
    } finally {
      await own.close();
      await tls.stop();
    }
  });
});

describe("a sign-in is refused", () => {
  it.each([
    ["another state", (url: URL) => url.searchParams.set("state", "x".repeat(43))],
    [
      "a truncated state",
      (url: URL) => url.searchParams.set("state", `${url.searchParams.get("state")?.slice(0, 20)}`),
    ],
    ["no state", (url: URL) => url.searchParams.delete("state")],
  ])("with %s", async (_what, change) => {
    const callback = await browser.goToCallback("/login/oidc", "ana");
    change(callback);
    await expectRefusal(await browser.ask(callback), 400, "sign_in_unknown");
  });
  it("in a browser that did not begin it [P1]", async () => {
    const callback = await open().goToCallback("/login/oidc", "ana");
    await expectRefusal(await browser.ask(callback), 400, "sign_in_unknown");
  });
  it("when its callback is replayed [P1]", async () => {
    const callback = await browser.goToCallback("/login/oidc", "ana");
    const cookies = new Map(browser.cookies);
    expect((await browser.ask(callback)).status).toBe(303);
    browser = open();
    for (const [name, value] of cookies) browser.cookies.set(name, value);
    await expectRefusal(await browser.ask(callback), 400, "sign_in_unknown");
  });
  it("with the code of another sign-in [P1]", async () => {
    const theirs = await open().goToCallback("/login/oidc", "lea");
    const mine = await browser.goToCallback("/login/oidc", "ana");
    mine.searchParams.set("code", theirs.searchParams.get("code") ?? "");
    await expectRefusal(await browser.ask(mine), 403, "sign_in_refused");
  });
  it("after ten minutes [P1]", async () => {
    const callback = await browser.goToCallback("/login/oidc", "ana");
    aheadMs = 10 * MINUTE + 1_000;
    await expectRefusal(await browser.ask(callback), 400, "sign_in_unknown");
  });
  it.each([
    ["names another issuer", (url: URL) => url.searchParams.set("iss", "https://evil.example")],
    ["names no issuer", (url: URL) => url.searchParams.delete("iss")],
    [
      "reports that the user denied access",
      (url: URL) => {
        url.searchParams.delete("code");
        url.searchParams.set("error", "access_denied");
      },
    ],
    [
      "has markup as its error",
      (url: URL) => {
        url.searchParams.delete("code");
        url.searchParams.set("error", "<script>alert(1)</script>");
      },
    ],
    ["has a token in its URL", (url: URL) => url.searchParams.set("id_token", "planted.token.x")],
    ["has two codes", (url: URL) => url.searchParams.append("code", "other")],
  ])("when the callback %s", async (_what, change) => {
    const callback = await browser.goToCallback("/login/oidc", "ana");
    change(callback);
    await expectRefusal(await browser.ask(callback), 403, "sign_in_refused");
  });
  it.each([
    ["issuer", (token: Record<string, unknown>) => ({ ...token, iss: "https://evil.example" }), false],
    ["audience", (token: Record<string, unknown>) => ({ ...token, aud: "another-client" }), false],
    ["nonce", (token: Record<string, unknown>) => ({ ...token, nonce: "another" }), false],
    ["signature", (token: Record<string, unknown>) => token, true],
    ["time", (token: Record<string, unknown>) => ({ ...token, exp: Math.floor(Date.now() / 1_000) - 90 }), false],
    ["subject", (token: Record<string, unknown>) => ({ ...token, sub: "lea" }), false],
  ] as const)("when the ID token has a wrong %s [P1]", async (_what, change, foreign) => {
    provider.spoil(change, foreign);
    await expectRefusal(await signIn(browser, "ana"), 403, "sign_in_refused");
  });
  it("for a user without a role, with an explanation, and audited under the provider's name for the user", async () => {
    const answer = await signIn(browser, "bo");
    await expectRefusal(answer, 403, "sign_in_no_role");
    expect(answer.body).toContain("bo@example.com");
    expect((await audits())[0]).toMatchObject({ principal: "unknown", claimed: "bo@example.com" });
  });
  it("for a user whose groups the provider omitted, and names that cause", async () => {
    provider.people.set("joiner", { email: "joiner@example.com" });
    provider.spoil((token) => ({ ...token, _claim_names: { groups: "src1" } }));
    await expectRefusal(await signIn(browser, "joiner"), 403, "sign_in_claim_omitted");
    expect((await audits())[0]).toMatchObject({ principal: "unknown", claimed: "joiner@example.com" });
  });
  it("by a provider that does not decode Basic credentials, until the secret is posted", async () => {
    provider.quirks.rawBasic = true;
    expect((await signIn(browser, "ana")).body).toContain("invalid_client");
    const world = { database: api.database, controls: { control: () => Promise.reject(new Error("not asked")) } };
    const identity = identityOf(TEST_URL, CLIENT.secret, { clientAuthMethod: "client_secret_post" });
    const posting = await createTestApi({ now, identity, world, tokens: false });
    try {
      expect((await signIn(open(posting), "ana")).status).toBe(303);
    } finally {
      await posting.close();
    }
  });
  it.each(["nameless", "root", "unproven"])("for a user without a usable name: %s", async (name) => {
    await expectRefusal(await signIn(browser, name), 403, "sign_in_name_refused");
  });
  it("for a user with another user's name, until that user has long been inactive [P2]", async () => {
    await signIn(open(), "ana");
    await expectRefusal(await signIn(browser, "twin"), 403, "sign_in_name_refused");
    await api.database.pool.query(
      "update people set last_seen_at = last_seen_at - interval '91 days' where subject = 'ana'",
    );
    expect((await signIn(browser, "twin")).status).toBe(303);
    await api.database.pool.query("delete from people");
  });
});

describe("two users with the same name", () => {
  it("cannot both sign in at the same moment [P2]", async () => {
    for (let n = 0; n < 5; n++) {
      await api.database.pool.query("delete from people");
      const both = await Promise.all([signIn(open(), "ana"), signIn(open(), "twin")]);
      expect(both.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([303, 403]);
    }
    await api.database.pool.query("delete from people");
  });
});

describe("clocks", () => {
  it.each([
    [50, 303],
    [90, 403],
  ])("a server whose clock is %i s past the ID token's expiry responds with %i", async (seconds, status) => {
    provider.spoil((token) => ({
      ...token,
      iat: Math.floor(Date.now() / 1_000) - 5,
      exp: Math.floor(Date.now() / 1_000),
    }));
    const callback = await browser.goToCallback("/login/oidc", "ana");
    aheadMs = seconds * 1_000;
    expect((await browser.ask(callback)).status).toBe(status);
  });
});

describe("the return URL", () => {
  it.each([
    "https://evil.example/",
    "//evil.example",
    "/\\evil.example",
    "\\\\evil.example",
    "/%0d%0aset-cookie:a=b",
    "/\t/evil.example",
    "/.//evil.example",
    "javascript:alert(1)",
    "/api/v1/tokens/api",
    "/login/oidc",
    "",
  ])("may not be %j [P3]", async (path) => {
    const answer = await browser.ask(`/login/oidc?return=${path.includes("%") ? path : encodeURIComponent(path)}`);
    await expectRefusal(answer, 400, "invalid_request");
    expect(answer.headers.get("location")).toBeNull();
  });
});

describe("with the provider unreachable", () => {
  it("sign-in explains the outage and recovers later, and existing sessions stay valid", async () => {
    const early = open();
    await signIn(early, "ana");
    aheadMs = 11 * MINUTE; // the provider's cached discovery document has expired
    await provider.stop();
    const answer = await browser.ask("/login/oidc?return=/rollouts/edge/9");
    expect(answer.body).toContain('href="/login/oidc?return=%2Frollouts%2Fedge%2F9"');
    expect([answer.status, answer.body]).toEqual([503, expect.stringContaining("identity_provider_unavailable")]);
    expect(answer.body).toMatch(/API token/);
    expect((await me(early)).statusCode).toBe(200);
    const headers = { cookie: `myriarch_session=${early.cookies.get("myriarch_session")}`, origin: TEST_URL };
    expect((await api.app.inject({ method: "DELETE", url: "/api/v1/session", headers })).statusCode).toBe(204);
    await provider.start();
    aheadMs = 0;
    expect((await signIn(browser, "ana")).status).toBe(303);
  });
});

describe("a server that the provider refuses", () => {
  it("reports the cause for the operator", async () => {
    const world = { database: api.database, controls: { control: () => Promise.reject(new Error("not asked")) } };
    const wrong = await createTestApi({ now, identity: identityOf(TEST_URL, "not-the-secret"), world, tokens: false });
    try {
      browser = openBrowser(TEST_URL, () => wrong.app);
      const answer = await signIn(browser, "ana");
      expect([answer.status, answer.body]).toEqual([503, expect.stringContaining("identity_provider_unavailable")]);
      expect(answer.body).toContain("invalid_client");
      expect(wrong.log.join("")).not.toContain("not-the-secret");
    } finally {
      await wrong.close();
    }
  });
});

describe("sessions", () => {
  it("end when no page was open for two hours, and not before", async () => {
    await signIn(browser, "ana");
    for (let n = 1; n <= 3; n++) {
      aheadMs = n * (SESSION_IDLE_MS - MINUTE);
      expect((await me(browser)).statusCode).toBe(200);
    }
    aheadMs += SESSION_IDLE_MS + 2 * MINUTE;
    expect((await me(browser)).statusCode).toBe(401);
  });
  it("are listed for admins, who can end them", async () => {
    await api.database.pool.query("delete from sessions");
    await signIn(browser, "ana");
    const list = async () =>
      (await api.app.inject({ url: "/api/v1/sessions", headers: api.as.admin })).json<{
        items: { id: string; principal: string }[];
      }>().items;
    const [mine] = await list();
    expect(mine).toMatchObject({
      principal: "ana@example.com",
      via: "oidc",
      agent: "Test/1",
      role: "operator",
      mine: false,
    });
    expect(JSON.stringify(await list())).not.toContain(browser.cookies.get("myriarch_session"));
    const end = () => api.app.inject({ method: "DELETE", url: `/api/v1/sessions/${mine?.id}`, headers: api.as.admin });
    expect((await end()).json()).toEqual({ id: mine?.id, principal: "ana@example.com" });
    expect((await me(browser)).statusCode).toBe(401);
    expect((await end()).statusCode).toBe(404);
    expect((await audits("action = 'session.end'"))[0]).toMatchObject({
      principal: "admin-owner",
      object: `session/${mine?.id}`,
      detail: { of: "ana@example.com" },
    });
  });
});

describe("a server without a provider", () => {
  it("reports that OIDC is not configured, and lists the available sign-in methods", async () => {
    const plain = await createTestApi();
    try {
      expect((await plain.app.inject("/login/oidc")).json()).toMatchObject({
        status: 404,
        code: "sign_in_not_configured",
      });
      expect((await plain.app.inject("/login/oidc/callback")).json()).toMatchObject({ code: "sign_in_not_configured" });
      expect((await plain.app.inject("/api/v1/sign-in")).json()).toEqual({ oidc: null, apiTokens: true });
      expect((await api.app.inject("/api/v1/sign-in")).json()).toMatchObject({ oidc: { url: "/login/oidc" } });
    } finally {
      await plain.close();
    }
  });
});

describe("repeated sign-in attempts", () => {
  it("are rate limited by address", async () => {
    const codes: number[] = [];
    for (let n = 0; n < 32; n++) codes.push((await browser.ask("/login/oidc")).status);
    expect(codes.slice(0, 30)).toEqual(Array.from({ length: 30 }, () => 303));
    expect(codes.slice(30)).toEqual([429, 429]);
    expect(browser.cookies.size).toBeLessThanOrEqual(5);
    expect((await open().ask("/login/oidc")).status).toBe(303);
  });
});

describe("secrets", () => {
  it("from the sign-ins of this file appear in no log, audit entry or session row [P4]", async () => {
    const callback = await browser.goToCallback("/login/oidc", "ana");
    const planted = [
      CLIENT.secret,
      ...browser.cookies.values(),
      callback.searchParams.get("code"),
      callback.searchParams.get("state"),
    ];
    await browser.ask(callback);
    planted.push(...browser.cookies.values(), ...provider.secrets);
    const { rows } = await api.database.pool.query("select to_jsonb(s) from sessions s");
    const kept = [...(await audits()), ...rows, await api.database.pool.query("select * from sign_ins")];
    const everything = api.log.join("\n") + JSON.stringify(kept);
    expect(api.log.join("")).toContain("sign-in failed");
    for (const secret of planted) expect(everything).not.toContain(secret);
  });
});
