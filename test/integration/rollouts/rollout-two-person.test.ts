/** `auth.oidc.requiredForTwoPerson` through the API and the real workflow. Sign-in is tested in api-sign-in.test.ts. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { createIdentityProvider } from "../../../src/api/auth/identity-provider.ts";
import { oidcOf } from "../../../src/domain/config/oidc.ts";
import { serverSchema } from "../../../src/domain/config/server-schema.ts";
import { insertSession, type SessionWay } from "../../../src/store/auth/sessions.ts";
import { createTestApi, TEST_URL, type TestApi } from "../../support/worlds/api.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";
import { createToken, sessionOf } from "../../support/fleet-tokens.ts";
import { mentioning } from "../../support/mentioning.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";

const now = (): Date => new Date();
let world: World;
const apis: TestApi[] = [];
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
  await world.startWorker();
  await world.begin("configured");
});
afterAll(async () => {
  for (const api of apis) await api.close();
  await world.close();
});

type Headers = Record<string, string>;

async function startApi(keys: { requiredForTwoPerson?: false }): Promise<TestApi> {
  const oidc = { issuer: "https://id.example.com", clientId: "myriarch", roles: { operator: ["*"] }, ...keys };
  const settings = oidcOf(serverSchema.shape.auth.parse({ oidc }).oidc);
  if (settings === undefined) throw new Error("OIDC is not configured");
  const provider = createIdentityProvider({
    settings,
    clientSecret: undefined,
    publicUrl: TEST_URL,
    allowHttp: false,
    now,
  });
  const api = await createTestApi({ world, now, identity: { provider, rules: settings }, tokens: apis.length === 0 });
  apis.push(api);
  return api;
}

async function session(principal: string, via: SessionWay, account = principal): Promise<Headers> {
  const who = { principal, account, role: "operator", via, now: now(), address: "", agent: "" } as const;
  return { cookie: `myriarch_session=${(await insertSession(world.pool, who)).secret}`, origin: TEST_URL };
}

const url = (): string => `/api/v1/rollouts/${world.fleet}/1`;
const approve = async ({ app }: TestApi, headers: Headers): Promise<number> =>
  (await app.inject({ method: "POST", url: `${url()}/approve`, headers, payload: {} })).statusCode;
const button = async ({ app }: TestApi, headers: Headers): Promise<unknown> =>
  (await app.inject({ url: url(), headers }))
    .json<{ controls: { name: string }[] }>()
    .controls.find(({ name }) => name === "approve");
const approvers = async (): Promise<string[]> =>
  (await world.rollout(1)).approvals["0"]?.map(({ principal }) => principal) ?? [];

test("with OIDC only its sessions count for two_person, and earlier token approvals are withdrawn [V22]", async () => {
  await world.hosts.add("h0");
  await world.commit("0.161.0", { waves: [{ name: "all", upTo: "100%", approval: "two_person" }] });
  await world.state(1, "waiting_approval");
  const lax = await startApi({ requiredForTwoPerson: false });
  await world.control("pause");
  const ana = await session("ana", "oidc");
  expect([await approve(lax, lax.as.admin), await approve(lax, ana)]).toEqual([200, 200]);
  expect(await approvers()).toEqual(["admin-owner", "ana"]);

  const strict = await startApi({});
  expect(await approvers()).toEqual(["ana"]);
  const { rows } = await world.pool.query("select detail from audit where action = 'rollout.withdraw_approval'");
  expect(rows).toMatchObject([{ detail: { wave: "all", approvers: ["admin-owner"] } }]);
  await world.control("resume");
  for (const headers of [lax.as.admin, await session("bob", "token"), await session("bob", "link")]) {
    expect(await button(strict, headers)).toMatchObject({ allowed: false, code: "control_conflict" });
    expect(await approve(strict, headers)).toBe(409);
  }
  expect(await approve(strict, await session("ana-renamed", "oidc", "ana"))).toBe(200);
  expect(await approvers()).toEqual(["ana"]);
  expect((await world.rollout(1)).state).toBe("waiting_approval");

  const bob = await session("bob", "oidc");
  expect(await button(strict, bob)).toMatchObject({ allowed: true });
  expect(await approve(strict, bob)).toBe(200);
  await world.state(1, "succeeded");
  expect(await approvers()).toEqual(["ana", "bob"]);
});

test("tokens count as their owners, and the worker audits which token approved [V22]", async () => {
  await world.begin("configured");
  await world.hosts.add("h1");
  await world.commit("0.161.0", { waves: [{ name: "all", upTo: "100%", approval: "two_person" }] });
  await world.state(1, "waiting_approval");
  const lax = apis[0] ?? (await startApi({ requiredForTwoPerson: false }));
  const fleetRoles = [{ role: "operator", fleets: [world.fleet] }];
  const tokenOf = (name: string, owner: string) => createToken(lax, "api", { name, owner, fleetRoles });
  const [ana, again, ben] = [await tokenOf("a1", "ana"), await tokenOf("a2", "Ana"), await tokenOf("b1", "ben")];

  expect(await approve(lax, ana.headers)).toBe(200);
  const repeated = await lax.app.inject({
    method: "POST",
    url: `${url()}/approve`,
    headers: again.headers,
    payload: {},
  });
  expect(repeated.json()).toMatchObject({ changed: false, message: mentioning("ana", "second", "--owner") });
  expect((await world.rollout(1)).state).toBe("waiting_approval");
  expect(await approve(lax, await sessionOf(lax, ben.headers))).toBe(200);
  await world.state(1, "succeeded");

  expect(await approvers()).toEqual(["ana", "ben"]);
  expect(
    (await lax.app.inject({ url: "/api/v1/audit?action=rollout.approve", headers: ana.headers })).json(),
  ).toMatchObject({
    items: [
      { principal: "ben", token: { id: ben.id, name: "b1" } },
      { principal: "Ana", token: { id: again.id, name: "a2" }, detail: { changed: false } },
      { principal: "ana", token: { id: ana.id, name: "a1" } },
    ],
  });
});
