/** Rolls out a repository that is full of secrets, then reads every GET route, the commands that show them, and the logs. */
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { myrctl } from "../../support/myrctl.ts";
import { allowingSecrets, BROKEN_FILES, LEAK, plantedFiles } from "../../support/planted-secrets.ts";
import { CONFIG, object } from "../../support/worlds/git-repository.ts";
import { prepareInstallation, type SmallInstallation } from "../../support/worlds/small-installation.ts";

const PATIENCE = { timeout: 180_000, interval: 200 };
const closers: (() => Promise<unknown>)[] = [];
let site: SmallInstallation;
let token = "";
let uid = "";

const ask = (path: string): Promise<Response> =>
  fetch(`${site.server.url}/api/v1${path}`, { headers: { authorization: `Bearer ${token}` } });
const get = async <T>(path: string): Promise<T> => (await (await ask(path)).json()) as T;

/** Replaces the repository's contents with these files, but keeps the existing policies. */
async function write(files: Record<string, string>): Promise<void> {
  const { work } = site.repository;
  for (const folder of ["blueprints", "executors", "fleets", "inventory", "samples"])
    await rm(join(work, folder), { recursive: true, force: true });
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(work, name)), { recursive: true });
    await writeFile(join(work, name), text);
  }
}

async function push(files: Record<string, string>, isValid = true): Promise<string> {
  const commit = await site.repository.commit("Change the fleet", () => write(files));
  await expect.poll(() => get("/gitops/status"), PATIENCE).toMatchObject({ issuesCommit: commit });
  if (!isValid) return commit;
  expect(await get("/gitops/issues?severity=error")).toMatchObject({ items: [] });
  await expect.poll(() => get("/gitops/status"), PATIENCE).toMatchObject({ appliedCommit: commit });
  return commit;
}

const withPolicy = (files: Record<string, string>, spec: string): Record<string, string> => ({
  ...files,
  "policies/default.yaml": object("RolloutPolicy", "default", spec),
});
const GATED = "{waves: [{name: all, upTo: 100%, approval: required}]}";

async function rollOut(): Promise<void> {
  await expect.poll(() => get("/agents?kind=collector"), PATIENCE).toMatchObject({ items: [{ connected: true }] });
  uid = (await get<{ items: [{ uid: string }] }>("/agents?kind=collector")).items[0].uid;
  await push(
    withPolicy(
      allowingSecrets(plantedFiles("old")),
      "{waves: [], healthWait: 1s, dataFlow: {window: 3s, maxWait: 1m}}",
    ),
  );
  await expect.poll(() => get("/rollouts/web/0"), PATIENCE).toMatchObject({ counts: { succeeded: 1 } });
  await push(withPolicy(allowingSecrets(plantedFiles("new")), GATED));
  await expect.poll(() => get("/rollouts/web/1"), PATIENCE).toMatchObject({ state: "waiting_approval" });
  await expect.poll(() => get("/rollouts/web/1/changes"), PATIENCE).toMatchObject({ configuration: { hosts: 1 } });
}

beforeAll(async () => {
  site = await prepareInstallation(["0.160.0", "0.161.0"], (close) => closers.unshift(close));
  token = (await readFile(site.env.MYRIARCH_TOKEN_FILE, "utf8")).trim();
  await Promise.all([site.start("api"), site.start("worker")]);
  await site.simulate(1, () => undefined);
}, 300_000);
afterAll(async () => {
  for (const close of closers) await close();
}, 120_000);

/** Reads every route but the event stream, and expects a masked value in each route of `masking`. */
async function expectNoLeak(commit: string, masking: string[]): Promise<void> {
  const { paths } = await get<{ paths: Record<string, object> }>("/openapi.json");
  const values: Record<string, string> = { uid, host: uid, commit, sha: commit, n: "1" };
  const urls = Object.entries(paths)
    .filter(([path, methods]) => "get" in methods && path.startsWith("/api/v1/") && !path.endsWith("/events"))
    .flatMap(([path]) => ["Blueprint", "Fleet", "Inventory"].map((kind) => path.replace("{kind}", kind)))
    .map((path) => path.replace("/api/v1", "").replaceAll(/\{(\w+)\}/g, (_, name: string) => values[name] ?? "web"));
  const masked: string[] = [];
  for (const url of new Set(urls)) {
    const text = await (await ask(/\/(?:render|pipelines)$/.test(url) ? `${url}?agent=${uid}` : url)).text();
    expect(text, url).not.toMatch(LEAK);
    if (text.includes("[masked]")) masked.push(url);
  }
  expect(masked).toEqual(expect.arrayContaining(masking));
}

async function expectNoLeakInCommands(): Promise<void> {
  const lines = ["gitops status", "gitops issues", "describe fleet web", "describe rollout web/1", "audit list"];
  for (const line of [...lines, `describe agent ${uid}`, `explain agent ${uid}`, `agents config ${uid}`]) {
    for (const format of ["table", "json"]) {
      const { out, err } = await myrctl([...line.split(" "), "-o", format], site.env);
      expect(out, `${line}: ${err}`).not.toBe("");
      expect(out + err, line).not.toMatch(LEAK);
    }
  }
}

test("no route, command or log shows a secret from Git", async () => {
  await rollOut();
  const changed = { diff: expect.stringContaining("+      key: [masked]") };
  expect(await get(`/fleets/web/render?agent=${uid}&against=runs`)).toMatchObject(changed);
  expect(await get("/rollouts/web/1/changes")).toMatchObject({ configuration: { groups: [changed] } });

  await write(allowingSecrets(plantedFiles("planned")));
  const plan = await myrctl(
    ["plan", "--format", "markdown", "--folder", site.repository.work, "--collector", "false"],
    site.env,
  );
  expect(plan.out, plan.err).toContain("+      key: [masked]");
  expect(plan.out).not.toMatch(LEAK);

  const running = [`/agents/${uid}/config`, "/fleets/web/render", "/fleets/web/pipelines"];
  const objects = ["Blueprint", "Fleet", "Inventory"].map((kind) => `/gitops/objects/${kind}/web`);
  await expectNoLeak(await site.repository.head(), [...running, ...objects, "/rollouts/web/1/changes"]);

  // After this commit removes the secrets from Git, the host's running configuration still contains them.
  const clean = {
    "blueprints/web.yaml": object("Blueprint", "web", `{config: ${CONFIG}}`),
    "fleets/web.yaml": object("Fleet", "web", "{selector: {}, blueprint: web}"),
  };
  await expectNoLeak(await push(clean), running);

  await expectNoLeak(await push({ ...plantedFiles("bad"), ...BROKEN_FILES }, false), ["/gitops/issues"]);
  await expectNoLeakInCommands();

  // Release 0.2.0 stored unmasked excerpts like this one, which lacks the parent key `api:`.
  await site.db.pool.query("update gitops_issues set excerpt = $1", [{ first: 9, lines: ["  key: QZQZQZ"] }]);
  expect(await get("/gitops/issues?limit=1")).toMatchObject({ items: [{ excerpt: { lines: ["  key: [masked]"] } }] });

  for (const role of ["api", "worker"])
    expect(await readFile(join(site.root, "logs", `${role}.log`), "utf8")).not.toMatch(LEAK);
}, 600_000);
