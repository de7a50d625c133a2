/** Monitoring and the rotation of secrets, on one installation of real processes that is never restarted. */
import { createHmac, randomBytes, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { mintDownloadToken } from "../../../src/api/downloads/download-token.ts";
import { PATHS } from "../../../src/depot/wire.ts";
import { writeFileWhole } from "../../../src/embedded/files.ts";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import { createTourApi, type TourApi } from "../../../src/demo/tour/api.ts";
import { commitPolicy } from "../../../src/demo/tour/commit-policy.ts";
import { createFacts } from "../../../src/demo/tour/facts.ts";
import { setVersion } from "../../../src/demo/tour/parts.ts";
import { createWorkerMetrics } from "../../../src/telemetry/worker-metrics.ts";
import { httpAgent } from "../../support/fakes/http-agent.ts";
import { startInstallation, type Installation } from "../../support/worlds/observed-installation.ts";
import { description, newUid } from "../../support/worlds/opamp.ts";

type Secrets = Installation["secretFiles"];
const NAMES = ["key", "webhook", "control", "read"] as const;
const secretsBy = (make: (name: keyof Secrets) => string) =>
  Object.fromEntries(NAMES.map((name) => [name, make(name)])) as Secrets;
const { until } = createFacts(
  () => undefined,
  () => performance.now(),
);
const closers: (() => unknown)[] = [];
const next = secretsBy(() => randomBytes(24).toString("hex"));
let old: Secrets;
let it: Installation;
let api: TourApi;
let commit: string;

beforeAll(async () => {
  it = await startInstallation((close) => void closers.push(close));
  api = createTourApi(it.replicas[0], it.credentials.adminToken);
  old = secretsBy((name) => readFileSync(it.secretFiles[name], "utf8").trim());
  await until("both hosts are linked", async () => {
    const agents = await api.agents();
    return agents.filter(({ kind, link }) => kind === "updater" && link.state === "linked").length === 2;
  });
  await until("the worker is ready", async () => it.logged("worker ready").length > 0, { seen: it.logText });
  commit = await push("0.161.0", { waves: [{ name: "all", upTo: 2, approval: "required" }] });
  expect(await deliver(it.replicas[0], old.webhook, commit)).toBe(202);
  await reaches(1, "waiting_approval");
  await createTourApi(it.replicas[1], it.credentials.adminToken).control("demo", 1, "approve", { wave: "all" });
  await reaches(1, "succeeded");
}, 600_000);
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

const push = (version: string, policy = {}): Promise<string> =>
  it.repository.commit(`Run ${version}`, async (work) => {
    await setVersion(work, version);
    await editYaml(join(work, "policies/demo.yaml"), ["spec"], { healthWait: "1s", maxConcurrent: 2, ...policy });
  });

const reaches = (n: number, state: string) =>
  until(`rollout ${n} is ${state}`, async () => (await api.rollout("demo", n)).state === state, {
    seen: async () => JSON.stringify(await api.rollout("demo", n)),
  });

async function call(url: string, token: string, method = "GET", body?: object) {
  const headers = { authorization: `Bearer ${token}`, ...(body && { "content-type": "application/json" }) };
  const answer = await fetch(url, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  return { status: answer.status, text: await answer.text() };
}

async function deliver(replica: string, secret: string, after?: string): Promise<number> {
  const body = JSON.stringify({ after });
  const signature = `sha256=${createHmac("sha256", secret).update(body).digest("hex")}`;
  const headers = { "content-type": "application/json", "x-hub-signature-256": signature };
  const answer = await fetch(`${replica}/api/v1/gitops/webhook`, { method: "POST", headers, body });
  await answer.text();
  return answer.status;
}

const onBoth = <T>(ask: (replica: string) => Promise<T>): Promise<T[]> => Promise.all(it.replicas.map(ask));
/** The spans of the commit's trace, except those of the catch-up, which runs the same activities as a wave. */
const trace = () =>
  it.spans.filter(
    ({ traceId, attributes }) => commit.startsWith(traceId) && attributes["myriarch.rollout"] !== "demo/0",
  );
const spanNamed = (name: string) => until(name, async () => trace().find((span) => span.name === name));

test.each([
  ["POST /api/v1/gitops/webhook", "commit", "api"],
  ["activity fetchRevision", "commit", "worker"],
  ["activity validateRevision", "commit", "worker"],
  ["activity applyRevision", "commit", "worker"],
  ["activity planFleets", "commit", "worker"],
  ["workflow artifactFetch", "commit", "worker"],
  ["workflow rollout", "commit", "worker"],
  ["POST /api/v1/rollouts/:fleet/:n/:control", "commit", "api"],
  ["workflow wave", "workflow rollout", "worker"],
  ["activity observeWave", "workflow wave", "worker"],
])("the commit's trace has %s below %s", async (name, parentName, role) => {
  const span = await spanNamed(name);
  expect(span).toMatchObject({ service: `myriarchd-${role}`, attributes: { "vcs.ref.head.revision": commit } });
  const parent = await until("its parent", async () => trace().find(({ spanId }) => spanId === span.parentSpanId));
  expect(parent.name).toBe(parentName);
});

test("log lines carry the ids of their spans", async () => {
  const [request, activity] = [
    await spanNamed("POST /api/v1/gitops/webhook"),
    await spanNamed("activity validateRevision"),
  ];
  const lineOf = (msg: string) => until(msg, async () => it.logged(msg).find((line) => line["commit"] === commit));
  expect(await lineOf("request")).toMatchObject({ reqId: request.attributes["myriarch.request_id"] });
  expect(await lineOf("revision validated")).toMatchObject({
    workflowId: "git-sync",
    runId: activity.attributes["temporal.run_id"],
    activityType: "validateRevision",
  });
});

test("the worker exports the metrics of Temporal's SDK, with no empty labels", async () => {
  const text = await (await fetch(String(it.logged("serving metrics")[0]?.["metrics"]))).text();
  const names = createWorkerMetrics()
    .registry.getMetricsAsArray()
    .map(({ name }) => name);
  for (const name of names.filter((one) => /temporal(?!.*failures)/.test(one)))
    expect(text).toMatch(new RegExp(`^${name}(_count)?\\{.+\\} \\d`, "m"));
  expect(text).not.toMatch(/^myriarch_temporal.*=""/m);
});

/** Opens a package offer for the whole test. Returns a function that downloads it with a token signed by `key`. */
async function openDownload(): Promise<(replica: string, key: string) => Promise<number>> {
  const { rows } = await it.pool.query<{ id: string; file: string }>("select id, file_name as file from artifacts");
  const [{ id, file } = { id: "", file: "" }] = rows;
  const agent = randomUUID();
  await it.pool.query(
    "insert into offers (host, recipient, kind, direction, fleet, n, artifact) values ($1, $1, 'package', 'forward', 'other', 1, $2)",
    [agent, id],
  );
  return async (replica, key) => {
    const token = mintDownloadToken(Buffer.from(key), { artifact: id, agent, issuedAtMs: Date.now() });
    return (await call(`${replica}/api/v1/artifacts/${id}/content/${file}`, token)).status;
  };
}

/** Reloads per rotation: three server processes reload the key and both depot tokens, and three depots both tokens. */
const RELOADS = 3 * 3 + 3 * 2;

/** Writes all four files, and sends requests that depend on them until every process has reloaded them. */
async function rotateTo(text: (name: keyof Secrets) => string, download: (replica: string) => Promise<number>) {
  const before = it.logged("secret reloaded").length;
  for (const name of NAMES) await writeFileWhole(it.secretFiles[name], `${text(name)}\n`, 0o600);
  const askDepot = async (replica: string): Promise<number> =>
    (await call(`${replica}/api/v1/depots/depot-1/status`, it.credentials.adminToken)).status;
  const answers = new Set<unknown>();
  await until("every process has reloaded", async () => {
    const isDone = it.logged("secret reloaded").length === before + RELOADS;
    for (const ask of [download, askDepot])
      for (const answer of await onBoth((replica) => ask(replica).catch(String))) answers.add(answer);
    return isDone;
  });
  expect([...answers]).toEqual([200]);
}

test("key, depot tokens and webhook secret are rotated and no request fails", { timeout: 600_000 }, async () => {
  const download = await openDownload();
  const passes = () => it.logged("stored configurations are encrypted with the current key").length;
  await rotateTo(
    (name) => `${old[name]}\naccept: ${next[name]}`,
    (replica) => download(replica, old.key),
  );
  for (const { key, webhook } of [old, next]) {
    expect(await onBoth((replica) => download(replica, key))).toEqual([200, 200]);
    expect(await onBoth((replica) => deliver(replica, webhook))).toEqual([202, 202]);
  }
  await until("both replicas have looked at the stored configurations", async () => passes() === 2);
  await rotateTo(
    (name) => `${next[name]}\naccept: ${old[name]}`,
    (replica) => download(replica, old.key),
  );
  await until("both replicas have re-encrypted them", async () => passes() === 4);
  await rotateTo(
    (name) => next[name],
    (replica) => download(replica, next.key),
  );

  expect(await onBoth((replica) => download(replica, old.key))).toEqual([403, 403]);
  expect(await onBoth((replica) => deliver(replica, old.webhook))).toEqual([401, 401]);
  for (const { controlUrl, readUrl } of it.depots) {
    expect((await call(controlUrl + PATHS.status, old.control)).status).toBe(401);
    expect((await call(readUrl + PATHS.read("0".repeat(64)), old.read)).status).toBe(401);
  }
  for (const { uid } of await api.collectors())
    expect(await api.get(`/api/v1/agents/${uid}/config`)).toMatchObject({ effective: { files: [{}] } });
  // This rollout succeeds only if the worker has the new depot tokens and offers are signed with the new key.
  await commitPolicy({ stage: it, api }, "No approval", (work) =>
    editYaml(join(work, "policies/demo.yaml"), ["spec", "waves"], undefined),
  );
  await push("0.162.0");
  await reaches(2, "succeeded");
});

async function createToken(path: string, body: object): Promise<{ id: string; token: string }> {
  const { status, text } = await call(`${api.url}/api/v1/tokens/${path}`, it.credentials.adminToken, "POST", body);
  expect(status).toBe(201);
  return JSON.parse(text) as { id: string; token: string };
}
const revoke = (path: string) => call(`${api.url}/api/v1/tokens/${path}`, it.credentials.adminToken, "DELETE");

test("an API token and its successor both work until the first is revoked", async () => {
  const read = ({ token }: { token: string }) =>
    onBoth(async (replica) => (await call(`${replica}/api/v1/fleets`, token)).status);
  const first = await createToken("api", { name: "ci-1", role: "viewer" });
  const second = await createToken("api", { name: "ci-2", role: "viewer" });
  expect([await read(first), await read(second)].flat()).toEqual([200, 200, 200, 200]);
  await revoke(`api/${first.id}`);
  expect([await read(first), await read(second)].flat()).toEqual([401, 401, 200, 200]);
});

test("an agent keeps its identity when it changes to the successor of its enrollment token", async () => {
  const uid = newUid();
  const agentDescription = description({ "service.name": "otelcol-contrib" }, { "host.name": "late" });
  let sequence = 0n;
  const poll = async ({ token }: { token: string }) => {
    const agent = httpAgent({ endpoint: `${api.url}/v1/opamp`, token, uid, capabilities: 1n, sequence: sequence++ });
    return { status: (await agent.say({ agentDescription })).status, uid: agent.uid() };
  };
  const first = await createToken("enrollment", { name: "site" });
  expect(await poll(first)).toEqual({ status: 200, uid });
  const second = await createToken(`enrollment/${first.id}/rotate`, {});
  expect(await poll(first)).toEqual({ status: 200, uid });
  expect(await poll(second)).toEqual({ status: 200, uid });
  await revoke(`enrollment/${first.id}`);
  expect(await poll(second)).toEqual({ status: 200, uid });
  await until("the old token is refused", async () => (await poll(first)).status === 401);
});

test("no secret is in a log or a span", () => {
  const written = it.logText() + JSON.stringify(it.spans);
  const secrets = [...Object.values(old), ...Object.values(next), it.credentials.adminToken];
  expect(secrets.filter((secret) => written.includes(secret))).toEqual([]);
});
