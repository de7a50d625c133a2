/**
 * Per-host credentials: how the updater obtains them, how myrctl manages them, and their effect on live connections.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import Fastify from "fastify";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { pokeReconcile } from "../../../src/activities/start-workflows.ts";
import { createHostSecrets } from "../../../src/api/auth/host-secret.ts";
import { createConfigCipher } from "../../../src/api/opamp/effective-config/encryption.ts";
import { createCredentials } from "../../../src/api/opamp/admission/credentials.ts";
import { EXCHANGE_PATH } from "../../../src/domain/agents/host-credential.ts";
import { mayLeave } from "../../../src/domain/agents/offer-check.ts";
import { SPECS, type GitObject } from "../../../src/domain/gitops/kinds.ts";
import { obtainCredential, type CredentialRequest } from "../../../src/updater/credential/obtain.ts";
import { revokeCredential } from "../../../src/updater/credential/revoke.ts";
import { probeServer } from "../../../src/updater/enroll/probe-server.ts";
import { forgetAway } from "../../../src/store/agent/forget-agents.ts";
import { findEnrollments } from "../../../src/store/auth/credentials.ts";
import { hashSecret } from "../../../src/store/auth/tokens.ts";
import { eventually } from "../../support/eventually.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { myrctl } from "../../support/myrctl.ts";
import { agentRow, agentRowWhere } from "../../support/rows/agent-rows.ts";
import { TEST_KEYS } from "../../support/rows/fleet-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import {
  description,
  health,
  newUid,
  startAgent,
  startOpamp,
  type OpampSetup,
  type TestAgent,
  type Transport,
} from "../../support/worlds/opamp.ts";
import { applySnapshot, createRolloutWorld, objectsFor, type World } from "../../support/worlds/rollout-world.ts";
import { lockOpenOffer, offerFactsOf } from "../../../src/store/offer/offers-delivery.ts";
import { readAgent } from "../../../src/store/agent/agent-list.ts";

let keys: Uint8Array[] = TEST_KEYS;
let world: World;
let api: TestApi;
let opamp: OpampSetup;
let server: string;
let folder: string;
const agents: TestAgent[] = [];
const stopAgents = () => Promise.all(agents.splice(0).map((agent) => agent.stop()));

beforeAll(async () => {
  world = await createRolloutWorld();
  api = await createTestApi({ world, now: () => new Date() });
  opamp = await startOpamp(api.database, { keys: () => keys });
  server = await api.app.listen({ host: "127.0.0.1", port: 0 });
  folder = await mkdtemp(join(tmpdir(), "myriarch-credentials-"));
  await writeFile(join(folder, "admin"), api.tokens.admin, { mode: 0o600 });
  await writeFile(join(folder, "cli.json"), JSON.stringify({ server, tokenFile: join(folder, "admin") }));
});
afterEach(stopAgents);
afterAll(async () => {
  await opamp?.stop();
  await api?.close();
  await world?.close();
  await rm(folder, { recursive: true, force: true });
});

const run = (line: string) => myrctl(line.split(" "), { MYRIARCH_DATA: folder });
const json = async (line: string) => JSON.parse((await run(`${line} -o json`)).out) as { id: string; token: string };
const newToken = (name: string) => json(`tokens create enrollment ${name} --label site=a`);
const accepts = async (token: string) =>
  (await probeServer({ endpoint: opamp.endpoint, token, tls: {}, env: {} })) === undefined;
/** The server caches a lookup until the revocation's notification arrives. */
const isRefused = (token: string) => eventually("the credential is refused", async () => !(await accepts(token)));
const rowHas = (uid: string, key: string, value: unknown) =>
  agentRowWhere(api.database.pool, uid, `${key} is ${String(value)}`, (row) => row[key] === value);

/**
 * Exchanges an enrollment token for a host credential. `uid` is the UID of the host's collector, if it has run before.
 */
async function obtain(
  hostName: string,
  token: string,
  { uid, ...more }: Partial<CredentialRequest> & { uid?: string } = {},
) {
  const stateDir = await mkdtemp(join(folder, "host-"));
  if (uid !== undefined) await writeFile(join(stateDir, "persistent_state.yaml"), `instance_id: ${uid}\n`);
  const settings = { hostName, stateDir, supervisor: { storageDir: stateDir } };
  const request = { endpoint: server, token, tls: {}, env: {}, current: undefined, shared: false, settings };
  return (await obtainCredential({ ...request, ...more })).secret;
}

type Start = { uid?: string; updaterOf?: string; transport?: Transport };
function start(host: string, token: string, { uid = newUid(), updaterOf, transport = "websocket" }: Start = {}) {
  const agentDescription = description(
    { "service.name": updaterOf === undefined ? "otelcol-contrib" : "myriarch-updater", "service.version": "0.161.0" },
    {
      "host.name": host,
      "os.type": "linux",
      "host.arch": "amd64",
      ...(updaterOf !== undefined && { "dev.myriarch.collector.instance_uid": updaterOf }),
    },
  );
  const capabilities = updaterOf === undefined ? 0x7807n : 0x2819n;
  const agent = startAgent({
    endpoint: opamp.endpoint,
    token,
    uid,
    transport,
    capabilities,
    state: { agentDescription, health: health(true) },
  });
  agents.push(agent);
  const gets = (field: "agentIdentification" | "errorResponse") =>
    eventually(field, () => agent.received.some((it) => it[field] !== undefined));
  return { ...agent, uid, gets };
}
async function connect(...args: Parameters<typeof start>) {
  const agent = start(...args);
  await rowHas(agent.uid, "connected", true);
  return agent;
}
/** Two machines with one credential, as releases up to 0.6.0 admitted them. */
async function connectClones(secret: string) {
  const uids = [newUid(), newUid()] as const;
  await world.pool.query(
    "insert into host_agents select host, unnest($2::uuid[]), 'collector', now() from host_credentials where hash = $1",
    [hashSecret(secret), uids],
  );
  return Promise.all([connect("clone-1", secret, { uid: uids[0] }), connect("clone-2", secret, { uid: uids[1] })]);
}
async function disconnect(...uids: string[]): Promise<void> {
  await stopAgents();
  for (const uid of uids) await rowHas(uid, "connected", false);
}

it.each(["websocket", "http"] as const)(
  "revoking a host disconnects only that host, and revoking the token disconnects the rest (%s)",
  async (transport) => {
    const { id, token } = await newToken(transport);
    const name = `lost-${transport}`;
    const [one, two] = [await obtain(name, token), await obtain("kept", token)];
    const [lost, kept] = await Promise.all([
      connect(name, one, { transport }),
      connect("kept", two),
      connect("pod", token),
    ]);
    // Labels, inventory pins and component sets depend on these two columns.
    expect(await agentRow(api.database.pool, lost.uid)).toMatchObject({
      credential: `token:${id}`,
      credential_labels: { site: "a" },
    });

    expect(await json(`hosts revoke ${name} --reason stolen`)).toMatchObject({ changed: true, usedBy: [name] });
    await rowHas(lost.uid, "connected", false);
    await lost.stop();
    expect([await accepts(one), await accepts(two), kept.ends()]).toEqual([false, true, 0]);
    expect(await json(`agents show ${lost.uid}`)).toMatchObject({ credential: { refused: "host_revoked" } });
    expect((await run("hosts revoke pod --reason stolen")).code).toBe(2);

    expect(await json(`tokens revoke enrollment ${id} --dry-run`)).toMatchObject({ hosts: 2, sharedHosts: 1 });
    expect(await json(`tokens revoke enrollment ${id}`)).toMatchObject({ changed: true, hosts: 2 });
    await rowHas(kept.uid, "connected", false);
    expect(await accepts(two)).toBe(false);
    expect((await run(`explain agent ${kept.uid}`)).out).toContain(`token ${transport} was revoked`);
    const { rows } = await api.database.pool.query("select detail from audit");
    expect(JSON.stringify([api.log, rows])).not.toContain(one);
  },
);

it("keeps a UID across the switch to a host credential and a rotation, and revokes both secrets of the deleted host", async () => {
  const { token } = await newToken("switch");
  const { uid } = await connect("switcher", token);
  await disconnect(uid);
  const own = await obtain("switcher", token, { uid });
  await connect("switcher", own, { uid });
  await disconnect(uid);
  expect(await obtain("switcher", token, { current: own })).toBe(own);
  const next = await json("tokens rotate switch");
  const rotated = await obtain("switcher", next.token, { current: own });
  start("switcher", rotated, { uid });
  await rowHas(uid, "credential", `token:${next.id}`);
  await disconnect(uid);
  await json("hosts delete switcher --reason gone");
  await json("hosts revoke switcher --reason gone");
  expect([await isRefused(own), await isRefused(rotated)]).toEqual([true, true]);
});

it("lets no host claim another host's UID or collector, or exchange its credential for a second one", async () => {
  const { token } = await newToken("apart");
  const own = await obtain("same", token);
  const [bound, sharing] = await Promise.all([connect("same", own), connect("same", token)]);
  await disconnect(bound.uid, sharing.uid);
  const other = await obtain("same", token, { uid: bound.uid });
  await Promise.all(
    (
      [
        [token, bound],
        [other, bound],
        [other, sharing],
      ] as const
    ).map(async ([secret, { uid }]) => {
      await start("same", secret, { uid }).gets("agentIdentification");
      await rowHas(start("same", secret, { updaterOf: uid }).uid, "link", "mismatch");
    }),
  );
  await rowHas(start("same", own, { updaterOf: bound.uid }).uid, "link", "linked");
  expect((await run("hosts revoke same --reason ambiguous")).code).toBe(2);
  const exchange = async (secret: string, hostName: string) =>
    (
      await api.app.inject({
        method: "POST",
        url: EXCHANGE_PATH,
        headers: { authorization: `Bearer ${secret}` },
        payload: { hostName },
      })
    ).statusCode;
  expect([await exchange(own, "a"), await exchange("wrong", "a"), await exchange(token, "a\nb")]).toEqual([
    401, 401, 400,
  ]);
});

it("lets forgotten hosts of a closed token return, but no new or deleted ones", async () => {
  const { token } = await newToken("closed");
  const own = await obtain("own", token);
  const [first, second, deleted] = await Promise.all([
    connect("own", own),
    connect("sharing", token),
    connect("deleted", token),
  ]);
  await json("tokens close closed");
  await json("hosts delete deleted --reason lost");
  await deleted.gets("errorResponse");
  await disconnect(first.uid, second.uid);
  await forgetAway(api.database.pool, new Date(Date.now() + 60_000), 1_000);
  expect(await agentRow(api.database.pool, second.uid)).toBeUndefined();

  const fresh = start("new", token, { transport: "http" });
  await fresh.gets("errorResponse");
  await Promise.all([connect("own", own, { uid: first.uid }), connect("sharing", token, { uid: second.uid })]);
  for (const { uid } of [fresh, deleted]) {
    expect(await agentRow(api.database.pool, uid)).toBeUndefined();
    for (const shared of [true, false]) await expect(obtain("new", token, { uid, shared })).rejects.toThrow("closed");
  }
  const waiting = start("waiting", token);
  await waiting.gets("errorResponse");
  await json("tokens reopen closed");
  waiting.report({ health: health(true) });
  await rowHas(waiting.uid, "host_name", "waiting");
  await connect("new", token);
});

it("admits no second machine with a host's credential, until that machine enrolls itself", async () => {
  const { token } = await newToken("copied");
  const own = await obtain("original", token);
  const original = await connect("original", own);
  await connect("original", own, { updaterOf: original.uid });
  const copy = start("copy", own);
  const others = [start("copy", own, { updaterOf: copy.uid }), start("copy-2", own, { transport: "http" })];
  await Promise.all([copy, ...others].map((it) => it.gets("errorResponse")));
  await disconnect(original.uid);
  // The original's place is kept while it is offline.
  await start("copy", own, { uid: copy.uid }).gets("errorResponse");
  for (const { uid } of [copy, ...others]) expect(await agentRow(world.pool, uid)).toBeUndefined();

  expect(await obtain("renamed", token, { current: own, uid: original.uid })).toBe(own);
  const next = await obtain("copy", token, { current: own, uid: copy.uid });
  await Promise.all([connect("copy", next, { uid: copy.uid }), connect("renamed", own, { uid: original.uid })]);
});

it("admits one of several machines that connect at once with one credential", async () => {
  const own = await obtain("built", (await newToken("racing")).token);
  const racing = ["race-1", "race-2", "race-3"].map((name) => start(name, own));
  const refused = () => racing.filter(({ received }) => received.some((it) => it.errorResponse !== undefined));
  await eventually("two are refused", () => refused().length === 2);
  const winner = racing.find((it) => !refused().includes(it));
  await rowHas(winner?.uid ?? "", "connected", true);
  expect((await world.pool.query("select from agents where host_name like 'race-%'")).rowCount).toBe(1);
});

it("serves a second collector on the host, and with a closed token only one that replaces the first", async () => {
  const { token } = await newToken("twice");
  const own = await obtain("twice", token);
  const [first, second] = [await connect("twice", own), await connect("twice", own)];
  await json("tokens close twice");
  await start("twice", own).gets("errorResponse");
  await disconnect(first.uid, second.uid);

  const [reinstalled, kept] = await Promise.all([connect("twice", own), connect("twice", own, { uid: second.uid })]);
  await start("twice", own, { uid: first.uid }).gets("errorResponse");
  kept.report({ agentDescription: description({ "service.name": "otelcol-contrib" }, { "host.name": "elsewhere" }) });
  await kept.gets("errorResponse");
  expect(await rowHas(kept.uid, "connected", false)).toMatchObject({ host_name: "twice" });
  expect(await agentRow(world.pool, reinstalled.uid)).toMatchObject({ connected: true });
});

it("issues no credential for a closed token, and admits no collector that a member names afterward", async () => {
  const { token } = await newToken("shut");
  const own = await obtain("shut-own", token);
  const [named, later] = [newUid(), newUid()];
  const [member, updater] = [await connect("shut", token), await connect("shut-2", token, { updaterOf: named })];
  await json("tokens close shut");
  const next = await json("tokens rotate shut");
  for (const closed of [token, next.token]) expect(await obtain("shut", closed, { uid: member.uid })).toBe(closed);
  await expect(obtain("shut", token, { uid: member.uid, current: "myr_host_lost" })).rejects.toThrow("closed");
  await connect("shut-own", await obtain("shut-own", next.token, { current: own }));

  await disconnect(updater.uid);
  await connect("shut-2", token, { uid: updater.uid, updaterOf: later });
  await start("shut-3", token, { uid: later }).gets("errorResponse");
  await connect("shut-2", token, { uid: named });
});

it("closes a token for the connections that were opened before", async () => {
  const { token } = await newToken("early");
  const credentials = createCredentials({ pool: world.pool, keys: () => keys, now: () => new Date() });
  const shown = { authorization: `Bearer ${token}`, certificate: { shown: "none" } } as const;
  const credential = (await credentials.check(shown)) ?? expect.fail();
  expect(credentials.isClosed(credential)).toBe(false);
  await json("tokens close early");
  const hasEnded = await credentials.ended([credential]);
  expect([hasEnded(credential), credentials.isClosed(credential)]).toEqual([false, true]);
});

it("keeps a host credential valid after its enrollment token expires", async () => {
  const { token } = await newToken("brief");
  const own = await obtain("lasting", token);
  const [lasting, sharing] = await Promise.all([connect("lasting", own), connect("expiring", token)]);
  await json("tokens rotate brief --ends-at 2020-01-01T00:00:00Z");
  await rowHas(sharing.uid, "connected", false);
  expect([await accepts(own), lasting.ends()]).toEqual([true, 0]);
  expect(await json(`agents show ${sharing.uid}`)).toMatchObject({ credential: { refused: "token_expired" } });
});

it("falls back to the shared token only if the server has no exchange and the host no credential", async (test) => {
  let status = 404;
  const other = Fastify().post(EXCHANGE_PATH, (_, reply) => reply.code(status).send());
  test.onTestFinished(() => other.close());
  const endpoint = await other.listen({ host: "127.0.0.1", port: 0 });
  expect(await obtain("a", "shared", { endpoint })).toBe("shared");
  await expect(obtain("a", "shared", { endpoint, current: "myr_host_a" })).rejects.toThrow("404");
  status = 503;
  await expect(obtain("a", "shared", { endpoint })).rejects.toThrow("503");
});

/** Deletes these credentials, as restoring an older backup would. */
const lose = (...secrets: string[]) =>
  world.pool.query("delete from host_credentials where hash = any($1)", [secrets.map(hashSecret)]);
async function audited(action: string, host: string): Promise<string[]> {
  const sql = "select outcome from audit where action = $1 and object = $2 order by seq";
  return (await world.pool.query<{ outcome: string }>(sql, [action, `host/${host}`])).rows.map((it) => it.outcome);
}

it("accepts hosts that enrolled or switched after the backup, even with a closed token", async () => {
  const { token } = await newToken("restored");
  const { uid } = await connect("switched", token);
  await disconnect(uid);
  const [switched, late] = [await obtain("switched", token, { uid }), await obtain("late", token)];
  const longest = await obtain("𠀀".repeat(255), token, { uid: newUid() });
  const revoke = async () => (await run("hosts revoke late --reason x")).code;
  const stored = "select host, token_id, hash, host_name, claims, created_at from host_credentials order by hash";
  const before = (await world.pool.query(stored)).rows;
  await lose(switched, late, longest);
  await json("tokens close restored");
  expect(await revoke()).toBe(2);

  const [collector] = await Promise.all([
    connect("late", late),
    connect("switched", switched, { uid, transport: "http" }),
  ]);
  await rowHas(start("late", late, { updaterOf: collector.uid }).uid, "link", "linked");
  expect(await accepts(longest)).toBe(true);
  expect((await world.pool.query(stored)).rows).toEqual(before);
  expect(await audited("hosts.recover", "late")).toEqual(["accepted"]);
  expect(await revoke()).toBe(0);
  await rowHas(collector.uid, "connected", false);
});

it("recovers a lost secret only if it is intact and its key is still configured, and needs no key for a stored secret", async (test) => {
  test.onTestFinished(() => void (keys = TEST_KEYS));
  const { token } = await newToken("keys");
  const [kept, first, second] = [await obtain("k", token), await obtain("k", token), await obtain("k", token)];
  await lose(first, second);
  for (const damaged of [`${first}=`, first.slice(0, -4), first.slice(0, 61) + second.slice(61), "myr_host_"])
    expect(await accepts(damaged)).toBe(false);
  keys = [Buffer.from("the next key")];
  expect([await accepts(kept), await accepts(first)]).toEqual([true, false]);
  keys = [...keys, ...TEST_KEYS];
  expect(await accepts(second)).toBe(true);
});

const cipher = createConfigCipher(TEST_KEYS, "myriarch host credential v1");
/** Builds a host secret from the server's key alone, in the format of release 0.3.0, where `tail` is random. */
const secretFromKey = (tokenId: string, hostName: string, tail = "random"): string =>
  `myr_host_${cipher.seal(Buffer.from(JSON.stringify([newUid(), tokenId, hostName, [], Date.now(), tail]))).toString("base64url")}`;

it("recovers no secret that was made without the enrollment token", async () => {
  const { id, token } = await json("tokens create enrollment proof --fleet web");
  const watching = await json("tokens create enrollment proof-watching --watch-only");
  const grant = { host: newUid(), tokenId: id, hostName: "unproven", claims: [], issuedAt: new Date() };
  const secrets = createHostSecrets(TEST_KEYS);
  // A backup contains the token's hash, which is also the key that encrypts the proof.
  const hash = hashSecret(token);
  const fromBackup = createConfigCipher([hash], "myriarch host proof v1").seal(hash).toString("base64url");
  for (const secret of [
    secretFromKey(id, "unproven"),
    secretFromKey(id, "unproven", `random.${fromBackup}`),
    secrets.create(grant, watching.token),
    secrets.create({ ...grant, tokenId: watching.id }, watching.token),
  ]) {
    const headers = { authorization: `Bearer ${secret}` };
    const revocation = await api.app.inject({ method: "DELETE", url: EXCHANGE_PATH, headers });
    expect([await accepts(secret), revocation.statusCode]).toEqual([false, 401]);
  }
  expect((await world.pool.query("select from host_credentials where host_name = 'unproven'")).rowCount).toBe(0);

  const genuine = secrets.create(grant, token);
  expect(await accepts(genuine)).toBe(true);
  const contents = String(cipher.open(Buffer.from(genuine.slice("myr_host_".length), "base64url")));
  expect(contents).not.toContain(token);
  // Release 0.3.0 cannot parse a secret with more than six elements.
  expect(JSON.parse(contents)).toHaveLength(6);
});

it("recovers the secrets of release 0.3.0 for 14 days after the upgrade, and keeps accepting them", async () => {
  const { rows } = await world.pool.query<{ id: string; days: number }>(
    `insert into enrollment_tokens (name, hash, created_by) values ('of-0.3.0', $1, 'old')
     returning id, extract(day from recovers_unproven_until - now())::int as days`,
    [hashSecret("of-0.3.0")],
  );
  const { id = "", days } = rows[0] ?? {};
  const [early, late] = [secretFromKey(id, "early"), secretFromKey(id, "too-late")];
  expect([days, await accepts(early)]).toEqual([14, true]);
  await world.pool.query("update enrollment_tokens set recovers_unproven_until = '2020-01-01' where id = $1", [id]);
  const proven = await obtain("proven", "of-0.3.0");
  await lose(proven);
  expect([await accepts(late), await accepts(proven)]).toEqual([false, true]);
  expect((await findEnrollments(world.pool, [hashSecret(early)], new Date())).size).toBe(1);
});

it("does not recover a secret whose host or token is revoked in the restored database", async () => {
  const { id, token } = await newToken("barred");
  const next = await json("tokens rotate barred");
  const current = await obtain("barred", token);
  const renew = () => obtain("barred", next.token, { current });
  const older = await renew();
  await lose(older);
  await json("hosts revoke barred --reason stolen");
  const newer = await renew();
  await lose(newer);
  expect(await accepts(newer)).toBe(false);
  expect([await accepts(await renew()), await accepts(older)]).toEqual([true, false]);
  expect(await audited("hosts.recover", "barred")).toEqual(["refused", "refused"]);
  const trusted = await renew();
  await lose(trusted);
  expect(await accepts(trusted)).toBe(true);

  const { uid } = await connect("removed", token);
  await disconnect(uid);
  const [removed, other] = [await obtain("removed", token, { uid }), await obtain("other", token)];
  await lose(removed, other);
  await json(`tokens close ${id}`);
  await json("hosts delete removed --reason stolen");
  expect(await accepts(removed)).toBe(false);
  await json(`tokens revoke enrollment ${id}`);
  expect(await accepts(other)).toBe(false);
});

it("refuses a secret whose token was lost, and keeps the identity when the host enrolls again", async () => {
  const { token } = await newToken("undone");
  const own = await obtain("undone", token);
  const { uid } = await connect("undone", own);
  await disconnect(uid);
  const next = await json("tokens rotate undone");
  const current = await obtain("undone", next.token, { current: own });
  await world.pool.query("delete from enrollment_tokens where id = $1", [next.id]);
  expect(await accepts(current)).toBe(false);
  await connect("undone", await obtain("undone", token, { current }), { uid });
});

it("warns that a deleted host will return, and revokes it with --revoke unless other hosts share its credential", async () => {
  const { token } = await newToken("sold");
  const [own, image] = [await obtain("sold", token), await obtain("image", token)];
  const sold = await connect("sold", own);
  const others = [...(await connectClones(image)), await connect("shares", token)];
  for (const { uid } of others) {
    expect((await run(`hosts delete ${uid} --revoke --reason x`)).err).toContain("control_conflict");
    expect(await agentRow(world.pool, uid)).toMatchObject({ connected: true });
  }
  expect((await run("hosts delete sold --reason x")).out).toMatch(/returns.*--revoke/s);
  await rowHas(sold.uid, "host_name", "sold");
  const ends = sold.ends();
  expect(await json("hosts delete sold --revoke --reason x")).toMatchObject({ credential: { revoked: true } });
  await eventually("the host is cut off", () => sold.ends() > ends);
  expect([await accepts(own), await accepts(image)]).toEqual([false, true]);
  // This also waits for the server's pending writes.
  await disconnect(...others.map(({ uid }) => uid));
  expect(await agentRow(world.pool, sold.uid)).toBeUndefined();
  expect(await audited("hosts.revoke", "sold")).toEqual(["accepted"]);
});

it("assigns only the hosts that inventory entries pin, and names a revocation on the target", async () => {
  await world.begin();
  const [pinned, other] = [await newToken("pinned"), await newToken("unpinned")];
  const { uid } = await connect("by-uid", other.token);
  await disconnect(uid);
  const [byToken, byUid] = await Promise.all([
    connect("by-token", await obtain("by-token", pinned.token)),
    connect("by-uid", await obtain("by-uid", other.token, { uid }), { uid }),
    connect("by-token", await obtain("by-token", other.token)),
    connect("by-uid", await obtain("by-uid", other.token)),
  ]);
  const labels = { test: world.fleet };
  const spec = SPECS.Inventory.parse({
    entries: [
      { host: "by-token", credential: "pinned", labels },
      { host: "by-uid", instanceUid: uid, labels },
    ],
  });
  const inventory = {
    kind: "Inventory",
    name: "pins",
    metadata: { name: "pins" },
    source: { file: "pins.yaml", line: 1 },
    spec,
  } as GitObject;
  await putArtifact(world.pool, "0.161.0");
  await applySnapshot(world.pool, "a".repeat(40), [...objectsFor(world.fleet, "0.161.0", {}, {}, {}), inventory]);
  await world.startWorker();
  await pokeReconcile(world.client, "snapshot");
  const first = await eventually("one pinned host tries the new configuration", () =>
    [byToken, byUid].find(({ received }) => received.some((it) => it.remoteConfig !== undefined)),
  );
  const { rows } = await world.pool.query<{ host: string }>("select host from wanted where fleet = $1", [world.fleet]);
  expect(new Set(rows.map(({ host }) => host))).toEqual(new Set([byToken.uid, uid]));

  await json(`hosts revoke ${first.uid} --reason stolen`);
  await rowHas(first.uid, "connected", false);
  const url = `/api/v1/rollouts/${world.fleet}/0/targets/${first.uid}`;
  const target = (await api.app.inject({ url, headers: api.as.viewer })).json<{ why: string; todo: string }>();
  expect(target.why).toContain("its credential was revoked");
  expect(target.todo).toContain("myriarch-updater enroll");
});

// Uses the worker of the previous test.
it("keeps the hosts of a limited token, its credentials and its successor out of other fleets", async () => {
  const [shop] = objectsFor("shop-eu", "0.161.0", {}, {}, {});
  await applySnapshot(world.pool, "b".repeat(40), [
    ...objectsFor(world.fleet, "0.161.0", {}, {}, {}),
    shop as GitObject,
  ]);
  const inside = await json("tokens create enrollment inside --label test=shop-eu --fleet web,shop-*");
  const outside = await json("tokens create enrollment outside --label test=shop-eu --fleet web");
  const secret = await obtain("own", outside.token);
  const secrets = [outside.token, secret, (await json("tokens rotate outside")).token];
  const strangers = await Promise.all(secrets.map((it, k) => connect(`outside-${k}`, it)));
  const member = await connect("inside", await obtain("inside", inside.token));
  await pokeReconcile(world.client, "snapshot");
  await eventually("the permitted host gets its configuration", () =>
    member.received.some((it) => it.remoteConfig !== undefined),
  );
  for (const { uid } of strangers) {
    await eventually("the host is planned", async () => (await readAgent(world.pool, uid))?.isPlanned);
    expect(await readAgent(world.pool, uid)).toMatchObject({
      fleet: null,
      offer: null,
      fleetReason: "cannot join fleet shop-eu; its credential is limited to web",
    });
  }
  expect(await obtain("own", outside.token, { current: secret })).toBe(secret);
  // An older server that ignores fleet limits looks up the secret like this, and must not find it.
  expect((await world.pool.query("select from host_credentials where hash = $1", [hashSecret(secret)])).rowCount).toBe(
    0,
  );

  // An older worker that ignores fleet limits could open an offer for an excluded host. It must not be sent.
  const mayBeSent = async () => {
    const offer = await lockOpenOffer(world.pool, member.uid);
    return offer && mayLeave(offerFactsOf(offer));
  };
  expect(await mayBeSent()).toBe(true);
  await world.pool.query("update enrollment_tokens set fleets = '{web}' where id = $1", [inside.id]);
  expect(await mayBeSent()).toBe(false);
});

const isPlanned = (uid: string, fleet: string | null) =>
  eventually(`the host is in fleet ${fleet}`, async () => {
    await pokeReconcile(world.client, "snapshot");
    const agent = await readAgent(world.pool, uid);
    return agent?.isPlanned === true && agent.fleet === fleet && agent;
  });

// Uses the worker of an earlier test.
it("keeps an inventory entry with its host, also if an older host takes its name, and passes it to a reinstalled one", async () => {
  const spec = SPECS.Inventory.parse({ entries: [{ host: "listed", labels: { test: "listed" } }] });
  const source = { file: "listed.yaml", line: 1 };
  const inventory = { kind: "Inventory", name: "listed", metadata: { name: "listed" }, source, spec } as GitObject;
  await applySnapshot(world.pool, "c".repeat(40), [...objectsFor("listed", "0.161.0", {}, {}, {}), inventory]);
  const { token } = await newToken("listed");
  const older = await connect("older", await obtain("older", token));
  const own = await obtain("listed", token);
  const [first, sibling] = [await connect("listed", own), await connect("listed", own)];
  const second = await connect("listed", await obtain("listed", token));
  older.report({ agentDescription: description({ "service.name": "otelcol-contrib" }, { "host.name": "listed" }) });
  await rowHas(older.uid, "host_name", "listed");
  for (const { uid } of [first, sibling]) await isPlanned(uid, "listed");
  for (const { uid } of [second, older])
    await expect.poll(async () => (await isPlanned(uid, null)).fleetReason).toContain(`stays with ${first.uid}`);

  for (const it of [first, sibling]) it.report({ health: health(true) });
  await disconnect(first.uid, sibling.uid);
  await isPlanned((await connect("listed", await obtain("listed", token))).uid, "listed");
  expect([await readAgent(world.pool, second.uid), await readAgent(world.pool, older.uid)]).toMatchObject([
    { fleet: null },
    { fleet: null },
  ]);
});

// Uses the worker of an earlier test.
it("keeps a token without a limit to the team that had its hosts when teams were turned on", async () => {
  const [pay, ...rest] = objectsFor("pay-db", "0.161.0", {}, {}, {});
  const fleets = [objectsFor("shop-web", "0.161.0", {}, {}, {})[0], pay] as GitObject[];
  await applySnapshot(world.pool, "d".repeat(40), [...fleets, ...rest]);
  const { token } = await json("tokens create enrollment plain");
  const claiming = async (test: string, secret: string): Promise<string> => {
    const agent = await connect(`claims-${test}`, secret);
    agent.report({ agentDescription: description({ "service.name": "otelcol-contrib" }, { test }) });
    await rowHas(agent.uid, "host_name", "");
    return agent.uid;
  };
  const isKeptOut = (uid: string, team: string) =>
    eventually("the host is kept out", async () => (await isPlanned(uid, null)).fleetReason?.includes(`team ${team}`));
  const old = await claiming("shop-web", token);
  await isPlanned(old, "shop-web");

  const owned = fleets.map((it) => ({ ...it, team: it.name.split("-")[0] ?? "" }));
  await applySnapshot(world.pool, "e".repeat(40), [...owned, ...rest]);
  const intruder = await claiming("pay-db", token);
  await isKeptOut(intruder, "pay");
  await isKeptOut(await claiming("shop-web", (await json("tokens create enrollment later")).token), "shop");
  await isPlanned(await claiming("shop-web", (await json("tokens rotate plain")).token), "shop-web");
  expect(await readAgent(world.pool, old)).toMatchObject({ fleet: "shop-web" });
  expect(await readAgent(world.pool, intruder)).toMatchObject({ offer: null });
  const { rows } = await world.pool.query("select object, detail from audit where action = 'tokens.assign_team'");
  expect(rows).toEqual([{ object: "team/shop", detail: { tokens: ["plain"], certificates: 0 } }]);

  expect(await json("tokens limit plain --fleet pay-*")).toMatchObject({ changed: true });
  await Promise.all([isPlanned(intruder, "pay-db"), isPlanned(old, null)]);
});

it("creates API tokens with fleet roles, and never ignores a limit", async () => {
  await json("tokens create api shop --role viewer --fleet-role operator=web,shop-* --fleet-role admin=lab");
  expect((await run("tokens list api")).out).toContain("viewer globally; operator on web, shop-*; admin on lab");
  for (const line of [
    "api a --role admin --fleet web",
    "enrollment a --fleet-role viewer=web",
    "api a --fleet-role web",
  ])
    expect((await run(`tokens create ${line}`)).code, line).toBe(2);
});

it("a watch-only token and its successors connect, but enroll no host", async () => {
  const first = await json("tokens create enrollment watching --watch-only");
  const second = await json("tokens rotate watching");
  const credentials = createCredentials({ pool: api.database.pool, keys: () => keys, now: () => new Date() });
  const check = (token: string) =>
    credentials.check({ authorization: `Bearer ${token}`, certificate: { shown: "none" } });
  for (const created of [first, second]) {
    expect(created).toMatchObject({ watchOnly: true });
    expect(await check(created.token)).toMatchObject({ watchOnly: true });
    const headers = { authorization: `Bearer ${created.token}` };
    for (const shared of [false, true]) {
      const payload = { hostName: "watched-1", shared };
      const response = await api.app.inject({ method: "POST", url: EXCHANGE_PATH, headers, payload });
      expect([response.statusCode, response.json()]).toMatchObject([403, { code: "token_watch_only" }]);
      await expect(obtain("watched-1", created.token, { shared })).rejects.toThrow("limited to watching");
    }
    expect((await api.app.inject({ url: "/api/v1/agents", headers })).statusCode).toBe(401);
  }
  expect((await run("tokens list enrollment")).out).toMatch(/^watching-2 .* yes$/m);
  await newToken("managing");
  expect(await check((await json("tokens rotate managing")).token)).not.toHaveProperty("watchOnly");
});

it("an earlier release cannot find a watch-only token, nor lift its limit by rotating it", async () => {
  const { id, token } = await json("tokens create enrollment watching-old --watch-only");
  const { pool } = api.database;
  await pool.query(
    "insert into enrollment_tokens (name, labels, hash, created_by, successor_of) values ('by-old', '{}', $1, 'old', $2)",
    [hashSecret("rotated"), id],
  );
  for (const hash of [token, "rotated"].map(hashSecret)) {
    const found = await pool.query("select from enrollment_tokens where hash in ($1, limited_hash($1))", [hash]);
    expect(found.rowCount).toBe(0);
    expect([...(await findEnrollments(pool, [hash], new Date())).values()]).toMatchObject([{ watchOnly: true }]);
  }
});

it.each([
  ["api x --role viewer --watch-only", 2],
  ["enrollment x --watch-only --snippet", 2],
  ["enrollment x --watch-only --fleet web", 1],
])("tokens create %s is refused", async (line, code) => {
  expect(await run(`tokens create ${line}`)).toMatchObject({ code, err: expect.stringContaining("watch") });
});

it("lets a host revoke its own credential and delete itself, but affect no other host", async () => {
  const { token } = await newToken("leaving");
  const [own, neighbor, cloned] = await Promise.all([
    obtain("leaves", token),
    obtain("stays", token),
    obtain("image", token),
  ]);
  const revoke = async (secret: string) => {
    const response = await api.app.inject({
      method: "DELETE",
      url: EXCHANGE_PATH,
      headers: { authorization: `Bearer ${secret}` },
    });
    return response.json<{ outcome?: string }>().outcome ?? response.statusCode;
  };
  const [agent] = await Promise.all([connect("leaves", own), connectClones(cloned)]);
  const others = [token, api.tokens.admin, "myr_host_unknown", cloned];
  expect(await Promise.all(others.map(revoke))).toEqual([401, 401, 401, "shared"]);
  await expect(revokeCredential({ endpoint: server, token: cloned, tls: {}, env: {} })).rejects.toThrow();

  await revokeCredential({ endpoint: server, token: own, tls: {}, env: {} });
  const { rows } = await api.database.pool.query(
    "select host_name from agents where uid = $1 or host_name = 'clone-1'",
    [agent.uid],
  );
  expect(rows).toEqual([{ host_name: "clone-1" }]);
  const next = await obtain("leaves", token, { current: own });
  expect(await revoke(own)).toBe("already_invalid");
  await isRefused(own);
  expect(await Promise.all([next, neighbor, cloned, token].map(accepts))).toEqual([true, true, true, true]);
  expect(await audited("hosts.revoke", "leaves")).toEqual(["accepted"]);

  await lose(neighbor);
  expect([await revoke(neighbor), await isRefused(neighbor)]).toEqual(["revoked", true]);
});
