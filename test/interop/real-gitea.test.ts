/** Fetches from a real Gitea and posts statuses and plans to it, and compares its errors with those of the mock. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { chown, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { COMMIT_STATES } from "../../src/domain/commit/commit-state.ts";
import { startChild } from "../../src/embedded/child.ts";
import { ensureCondaPackage } from "../../src/embedded/conda.ts";
import { remoteOf } from "../../src/server/git-remote.ts";
import { eventually } from "../support/eventually.ts";
import { startGitea } from "../support/fakes/git-hosts/gitea.ts";
import { lowPort } from "../support/low-port.ts";
import { myrctl } from "../support/myrctl.ts";
import { clientFor, hostSettings } from "../support/worlds/git-host.ts";

const bin = await ensureCondaPackage("gitea", "1.25.5", { log: console.error, env: process.env });
const MISSING = "1".repeat(40);

const configuration = (port: number): string => `[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
[oauth2]
JWT_SIGNING_ALGORITHM = HS256
[cron.update_checker]
ENABLED = false
`;

let stopGitea: (() => Promise<unknown>) | undefined;

async function startRealGitea(cwd: string) {
  const [port, config, logFile] = [await lowPort(), join(cwd, "app.ini"), join(cwd, "gitea.log")];
  await writeFile(config, configuration(port));
  // Gitea refuses to run as root.
  const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
  if (user) for (const path of [cwd, config]) await chown(path, user.uid, user.gid);
  const [command, env] = [`${bin}/gitea`, { PATH: `${bin}:/usr/bin:/bin`, HOME: cwd, GITEA_WORK_DIR: cwd }];
  const stopSteps = [{ signal: "SIGKILL", waitMs: 5_000 }] as const;
  const child = await startChild({ name: "gitea", command, args: ["-c", config], cwd, env, logFile, user, stopSteps });
  stopGitea = () => child.stop();
  const apiUrl = `http://127.0.0.1:${port}/api/v1`;
  await eventually("Gitea", () => fetch(`${apiUrl}/version`).catch(() => false), 90_000, {
    explain: () => readFile(logFile, "utf8"),
  });
  const admin = async (line: string): Promise<string> => {
    const args = ["-c", config, "admin", "user", ...line.split(" "), "--username", "acme"];
    return (await promisify(execFile)(command, args, { cwd, env, ...user })).stdout.trim();
  };
  await admin("create --email acme@example.com --random-password --must-change-password=false");
  const createToken = (scope: string) => admin(`generate-access-token --raw --token-name ${scope} --scopes ${scope}`);
  return { apiUrl, cloneUrl: `http://127.0.0.1:${port}/acme/fleet.git`, createToken };
}

const send = (url: string, token: string, body?: object): Promise<Response> =>
  fetch(url, {
    headers: { authorization: `token ${token}`, "content-type": "application/json" },
    ...(body && { method: "POST", body: JSON.stringify(body) }),
  });

let folder: string;
let gitea: Awaited<ReturnType<typeof startRealGitea>>;
let owner: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "myriarch-gitea-"));
  if (bin === undefined) return;
  gitea = await startRealGitea(folder);
  owner = await gitea.createToken("all");
}, 120_000);
afterAll(async () => {
  await stopGitea?.();
  await rm(folder, { recursive: true, force: true, maxRetries: 10 });
});

test.skipIf(bin === undefined)("Gitea shows each commit status, and returns the same errors as its mock", async () => {
  const created = await send(`${gitea.apiUrl}/user/repos`, owner, { name: "fleet", private: true, auto_init: true });
  expect(created.status).toBe(201);
  const tokenFile = join(folder, "token");
  await writeFile(tokenFile, await gitea.createToken("read:repository"));
  const settings = hostSettings("gitea", gitea, { tokenFile });
  const { post, probe } = clientFor(settings);
  const { commit } = await remoteOf(settings, join(folder, "clone")).fetchHead();
  expect(await post(commit, "pending")).toMatchObject({
    kind: "denied",
    message: expect.stringContaining("write:repository"),
  });

  await writeFile(tokenFile, await gitea.createToken("write:repository"));
  expect(await probe()).toBeUndefined();
  const shown: Record<string, unknown> = {};
  for (const state of COMMIT_STATES) {
    expect(await post(commit, state)).toBeUndefined();
    shown[state] = await (await send(`${gitea.apiUrl}/repos/acme/fleet/commits/${commit}/status`, owner)).json();
  }
  const link = `https://fleet.example.com/commits/${commit}`;
  expect(shown).toMatchObject({
    rolling_out: { state: "pending" },
    rolled_out: { state: "success", statuses: [{ context: "myriarch", description: "Rolled out", target_url: link }] },
    stopped: { state: "failure" },
    superseded: { statuses: [{ status: "error" }] },
  });
  expect(await post(MISSING, "pending")).toMatchObject({ kind: "missing_commit" });

  const mock = await startGitea();
  onTestFinished(mock.close);
  mock.missingCommits.add(MISSING);
  for (const [path, token] of [
    [`fleet/statuses/${MISSING}`],
    [`other/statuses/${commit}`],
    [`fleet/statuses/${commit}`, "wrong"],
  ]) {
    const statusAt = async (apiUrl: string, valid: string): Promise<number> =>
      (await send(`${apiUrl}/repos/acme/${path}`, token ?? valid, { state: "pending" })).status;
    expect(await statusAt(mock.apiUrl, mock.token), path).toBe(await statusAt(gitea.apiUrl, owner));
  }
});

async function asOwner<T>(path: string, body?: object): Promise<T> {
  const response = await send(`${gitea.apiUrl}${path}`, owner, body);
  expect(response.ok, `${path}: ${await response.clone().text()}`).toBe(true);
  return (await response.json()) as T;
}

/** Takes the repository's next job as a runner does, and returns the variables that Gitea's runner gives its steps. */
async function takeJob(repository: string): Promise<NodeJS.ProcessEnv> {
  const call = async <T>(method: string, body: object, headers = {}): Promise<T> => {
    const url = new URL(`/api/actions/runner.v1.RunnerService/${method}`, gitea.apiUrl);
    const json = { ...headers, "content-type": "application/json" };
    return (await (await fetch(url, { method: "POST", headers: json, body: JSON.stringify(body) })).json()) as T;
  };
  const { token } = await asOwner<{ token: string }>(`${repository}/actions/runners/registration-token`, {});
  const registration = { name: "test", token, labels: ["ubuntu-latest"] };
  const { runner } = await call<{ runner: { uuid: string; token: string } }>("Register", registration);
  const login = { "x-runner-uuid": runner.uuid, "x-runner-token": runner.token };
  type Task = { context: { api_url: string; graphql_url: string; repository: string; token: string; event: object } };
  const { context } = await eventually(
    "a job",
    async () => (await call<{ task?: Task }>("FetchTask", {}, login)).task,
    60_000,
  );
  await writeFile(join(folder, "event.json"), JSON.stringify(context.event));
  return {
    GITEA_ACTIONS: "true",
    GITHUB_ACTIONS: "true",
    GITHUB_API_URL: context.api_url,
    GITHUB_GRAPHQL_URL: context.graphql_url,
    GITHUB_REPOSITORY: context.repository,
    GITHUB_EVENT_PATH: join(folder, "event.json"),
    GITHUB_TOKEN: context.token,
  };
}

const WORKFLOW = `on: {pull_request: , merge_group: }
jobs: {plan: {runs-on: ubuntu-latest, steps: [{run: myrctl plan --folder . --comment}]}}
`;

/** Stands in for Myriarch's server: a plan for the revision `change`, and an error for any other. */
async function servePlans(): Promise<NodeJS.ProcessEnv> {
  const plan = { revision: "change", commit: null, valid: true, agents: 0, unassigned: 0 };
  const body = JSON.stringify({ ...plan, issues: [], fleets: [], cancelled: [], dropped: [] });
  const server = createServer((request, response) => {
    void text(request).then((asked) =>
      response.writeHead(asked.includes('"change"') ? 200 : 404, { "content-type": "application/json" }).end(body),
    );
  });
  const port = await lowPort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  await writeFile(join(folder, "viewer"), "unchecked");
  return { MYRIARCH_SERVER: `http://127.0.0.1:${port}`, MYRIARCH_TOKEN_FILE: join(folder, "viewer") };
}

test.skipIf(bin === undefined)("a job of Gitea Actions posts the plan, and updates only its own comment", async () => {
  const repository = "/repos/acme/plans";
  await asOwner("/user/repos", { name: "plans", private: true, auto_init: true });
  await asOwner(`${repository}/contents/.github/workflows/plan.yml`, { content: btoa(WORKFLOW), new_branch: "change" });
  await asOwner(`${repository}/pulls`, { title: "A change", base: "main", head: "change" });
  const quoted = await asOwner(`${repository}/issues/1/comments`, { body: "<!-- myriarch-plan: default --> copied" });
  const env = { ...(await takeJob(repository)), ...(await servePlans()) };
  const comments = () => asOwner<{ id: number; body: string }[]>(`${repository}/issues/1/comments`);

  expect(await myrctl(["plan", "nowhere", "--comment"], env)).toMatchObject({
    code: 3,
    err: expect.stringContaining("is up to date"),
  });
  const [, first] = await comments();
  expect(first).toMatchObject({ user: { login: "gitea-actions" }, body: expect.stringContaining("could not be") });
  expect(await myrctl(["plan", "change", "--comment"], env)).toMatchObject({ code: 0 });
  expect(await comments()).toEqual([quoted, expect.objectContaining({ id: first?.id })]);
  expect((await comments())[1]?.body).toMatch(/^<!-- myriarch-plan: default -->\n(?![^]*could not be)/);
});
