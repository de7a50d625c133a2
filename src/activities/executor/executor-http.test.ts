/** Requests to executors, their errors, and the rules on which secrets they may carry. */
import { once } from "node:events";
import { createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { createAwxServer, type AwxServer } from "../../../test/support/fakes/awx-server.ts";
import { createWebReceiver } from "../../../test/support/fakes/receivers.ts";
import { mentioning } from "../../../test/support/mentioning.ts";
import { failure } from "../../domain/errors.ts";
import { whyNotLaunchable } from "../../domain/executor/awx.ts";
import { SPECS } from "../../domain/gitops/kinds.ts";
import { createAwx, type Awx } from "./awx-client.ts";
import { NO_SECRETS_ALLOWED, createExecutorCheck } from "./executor-check.ts";
import { createExecutorHttp, ExecutorTrouble, isFinal, type ExecutorHttp } from "./executor-http.ts";

const TOKEN = "marked-awx-token";
const TEMPLATE = { api: "awx", id: 7 } as const;
let http: ExecutorHttp;
let server: AwxServer;
beforeAll(() => void (http = createExecutorHttp(() => new Date(0))));
afterAll(() => http.close());
beforeEach(async () => void (server = await createAwxServer(["h0"])));
afterEach(() => server.close());

const specOf = (more: Record<string, unknown> = {}) => {
  const { awx } = SPECS.Executor.parse({
    type: "awx",
    awx: { url: server.url, jobTemplate: "install-otelcol", tokenEnv: "AWX_TOKEN", ...more },
  });
  if (awx === undefined) throw new Error("it is an awx executor");
  return awx;
};
const awxOf = (more: Record<string, unknown> = {}, token = TOKEN, timeoutMs = 60_000): Awx =>
  createAwx({ http, executor: "awx", spec: specOf(more), token, timeoutMs });

async function trouble(work: Promise<unknown>): Promise<ExecutorTrouble> {
  const error: unknown = await work.catch((it: unknown) => it);
  if (!(error instanceof ExecutorTrouble)) throw new Error("it worked", { cause: error });
  expect(error.failure.message).not.toContain("marked");
  return error;
}

test("no redirect is followed, and the token goes nowhere else [V43]", async () => {
  const elsewhere = await createWebReceiver();
  server.fault = () => ({ status: 302, headers: { location: `${elsewhere.url}/steal` } });
  const error = await trouble(awxOf().findTemplate());
  expect([isFinal(error), error.failure.message]).toEqual([true, expect.stringMatching(/awx.*302/)]);
  expect(elsewhere.got).toEqual([]);
  await elsewhere.close();
});

test("pages are requested by number, and links in a response are not followed", async () => {
  for (let at = 0; at < 450; at += 1) await awxOf().launch(TEMPLATE, ["h0"], { myriarch_job: `job-${at}` });
  const found = await awxOf().findLaunched(TEMPLATE, "job-3", new Date(0));
  expect(found.map(({ id }) => id)).toEqual(["103"]);
  const pages = server.calls.filter(({ path }) => path.endsWith("/jobs/")).map(({ query }) => query.get("page"));
  expect(pages).toEqual(["1", "2", "3"]);
});

test.each<[string, () => void, string, boolean]>([
  ["a wrong token", () => (server.token = "other"), "executor_refused", true],
  ["503", () => (server.fault = () => ({ status: 503, body: "marked" })), "executor_unreachable", false],
  ["no answer", () => (server.fault = () => "hangs"), "executor_unreachable", false],
  ["a cut connection", () => (server.fault = () => "cut"), "executor_unreachable", false],
  ["no JSON", () => (server.fault = () => ({ status: 200, body: "<marked>" })), "executor_refused", true],
])("%s gets the right error code and retry behavior", async (name, breakIt, code, final) => {
  breakIt();
  const error = await trouble(awxOf({}, TOKEN, name === "no answer" ? 100 : undefined).findTemplate());
  expect([error.failure.code, isFinal(error)]).toEqual([code, final]);
});

const redirectLaunch: AwxServer["fault"] = ({ path }) =>
  path.endsWith("/launch/") ? { status: 302, headers: { location: `${server.url}/elsewhere` } } : undefined;

test.each<[string, () => void, string]>([
  ["a missing template", () => (server.template.name = "other"), mentioning("install-otelcol")],
  ["a missing variable", () => (server.template.needs = ["ticket"]), mentioning("ticket", "extraVars")],
  ["a redirect of the launch", () => (server.fault = redirectLaunch), mentioning(302)],
  ["a page instead of the API", () => (server.fault = () => ({ status: 200, body: "<html>" })), mentioning("API")],
])("%s is a permanent error, includes advice, and launches nothing [V43]", async (_name, breakIt, says) => {
  breakIt();
  const awx = awxOf();
  const error = await trouble(awx.findTemplate().then((template) => awx.launch(template, ["h0"], {})));
  expect([isFinal(error), error.failure.message, server.launches()]).toEqual([true, says, 0]);
});

test("a template without an inventory cannot be launched [V43]", async () => {
  server.template.inventory = null;
  expect(whyNotLaunchable(await awxOf().findTemplate(), "install-otelcol")).toEqual(mentioning("inventory"));
});

test("Retry-After is respected", async () => {
  server.fault = () => ({ status: 429, headers: { "retry-after": "90" } });
  expect((await trouble(awxOf().findTemplate())).askedMs).toBe(90_000);
});

test("a launch with an unknown outcome is distinguished from a rejected one", async () => {
  server.fault = () => "lost";
  expect(await trouble(awxOf().launch(TEMPLATE, ["h0"], {}))).toMatchObject({ status: null });
  expect(server.launches()).toBe(1);
  server.fault = () => ({ status: 201, body: "half an ans" });
  const unread = await trouble(awxOf().launch(TEMPLATE, ["h0"], {}));
  expect([isFinal(unread), unread.status]).toEqual([false, null]);
  server.fault = () => undefined;
  server.template.needs = ["ticket"];
  const refused = await trouble(awxOf().launch(TEMPLATE, ["h0"], {}));
  expect(isFinal(refused)).toBe(true);
  expect(refused.failure.message).toContain("is missing variables_needed_to_start: ticket");
});

test("a template name with no match or two matches is rejected", async () => {
  expect((await trouble(awxOf({ jobTemplate: "other" }).findTemplate())).failure.message).toMatchInlineSnapshot(
    `"executor awx rejected the request: job template other does not exist, or the token's user cannot see it"`,
  );
  server.fault = () => ({ status: 200, body: { results: [{ id: 1 }, { id: 2 }], next: null } });
  expect((await trouble(awxOf().findTemplate())).failure.message).toMatchInlineSnapshot(
    `"executor awx rejected the request: 2 job templates are named install-otelcol; use the id instead"`,
  );
});

test("a silent server times out", async () => {
  const silent = createServer(() => undefined).listen(0, "127.0.0.1");
  await once(silent, "listening");
  const { port } = silent.address() as AddressInfo;
  const error = await trouble(awxOf({ url: `http://127.0.0.1:${port}` }, TOKEN, 100).findTemplate());
  expect(error.failure.message).toContain("0.1 s");
  silent.close();
});

describe.each([
  ["awx", false],
  ["gateway", true],
] as const)("with the API paths of %s", (api, isGateway) => {
  beforeEach(() => void Object.assign(server, { isGateway, hosts: new Set(["h0", "h1", "h2"]) }));
  const launch = async (slices: number) => {
    server.template.job_slice_count = slices;
    const template = await awxOf().findTemplate();
    return { template, job: await awxOf().launch(template, ["h0", "h1"], { myriarch_job: "mark" }) };
  };

  test.each([7, "install-otelcol"])("the template %s and its hosts are found", async (jobTemplate) => {
    const template = await awxOf({ jobTemplate }).findTemplate();
    expect(template).toMatchObject({ api, id: 7 });
    expect((await awxOf().findHosts(template, ["h0", "x"])).hosts).toEqual(new Set(["h0"]));
    expect(server.calls.some(({ path }) => path === "/api/")).toBe(isGateway);
    expect(await trouble(awxOf({ jobTemplate: 8 }).findTemplate())).toMatchObject({ status: 404 });
  });

  test.each([
    [1, "job"],
    [3, "workflow_job"],
  ])("with %i slices, a launch is one %s that is found again and cancelled", async (slices, kind) => {
    const { template, job } = await launch(slices);
    expect(job).toMatchObject({ api, kind, id: "100" });
    expect(await awxOf().findLaunched(template, "mark", new Date(0))).toMatchObject([{ api, kind, id: "100" }]);
    await awxOf().cancel(job);
    expect(await awxOf().readStatus(job)).toBe("canceled");
    expect(server.jobs.filter(({ limit, status }) => limit !== "" && status !== "canceled")).toEqual([]);
    await awxOf().cancel(job);
  });

  test("a sliced job runs until its last slice has ended, and has the results of all slices", async () => {
    const { job } = await launch(3);
    const [first, second] = server.jobs;
    Object.assign(first ?? {}, { status: "successful", hosts: new Map([["h0", "ok"]]) });
    Object.assign(server.workflows[0] ?? {}, { status: "failed" });
    expect(await awxOf().readStatus(job)).toBe("running");
    Object.assign(second ?? {}, { status: "failed", hosts: new Map([["h1", "failed"]]), isProcessed: false });
    expect(await awxOf().readStatus(job)).toBe("failed");
    const h0 = { host: "h0", failed: false };
    expect(await awxOf().readResults(job)).toEqual({ summaries: [h0], isComplete: false });
    Object.assign(second ?? {}, { isProcessed: true });
    expect(await awxOf().readResults(job)).toEqual({ summaries: [h0, { host: "h1", failed: true }], isComplete: true });
  });
});

test("a 503 from a gateway's API root is retryable, and is not mistaken for a missing template", async () => {
  server.isGateway = true;
  server.fault = ({ path }) => (path === "/api/" ? { status: 503 } : undefined);
  expect(isFinal(await trouble(awxOf().findTemplate()))).toBe(false);
});

describe("the executor check", () => {
  const rules = [{ kind: "env" as const, name: "AWX_TOKEN", urlPrefixes: ["https://awx.example.com/a/"] }];
  const executorCheck = createExecutorCheck({
    rules,
    secretOf: async () => {
      throw failure("config_invalid", { issues: "the environment variable AWX_TOKEN is not set" });
    },
  });
  const executor = (url: string) => ({
    name: "awx",
    spec: SPECS.Executor.parse({ type: "awx", awx: { url, jobTemplate: 7, tokenEnv: "AWX_TOKEN" } }),
    params: {},
  });
  test.each([
    ["https://awx.example.com/a/b", "is not set"],
    ["https://awx.example.com/b", "matches none of its urlPrefixes"],
    ["https://evil.example.com/a/", "matches none of its urlPrefixes"],
    ["http://awx.example.com/a/", "matches none of its urlPrefixes"],
  ])("rejects an executor at %s with the reason '%s'", async (url, says) => {
    expect(await executorCheck.whyUnusable(executor(url))).toContain(says);
  });

  test("allows only the updater on a worker without secrets", async () => {
    expect(await NO_SECRETS_ALLOWED.whyUnusable({ name: "updater", spec: { type: "updater" }, params: {} })).toBeNull();
    expect(await NO_SECRETS_ALLOWED.whyUnusable(executor("https://awx.example.com/a/"))).toMatchInlineSnapshot(
      `"the server's configuration does not allow the environment variable AWX_TOKEN; the executor cannot be used"`,
    );
    expect(await NO_SECRETS_ALLOWED.whyUnusable({ name: "gone", spec: null, params: {} })).toContain("Executor gone");
  });
});
