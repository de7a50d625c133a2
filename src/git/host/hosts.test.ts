/** Tests the commit status client and GitHub App tokens against mock Git hosts. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { eventually } from "../../../test/support/eventually.ts";
import { startGitea } from "../../../test/support/fakes/git-hosts/gitea.ts";
import { startGitHub } from "../../../test/support/fakes/git-hosts/github.ts";
import { startGitLab } from "../../../test/support/fakes/git-hosts/gitlab.ts";
import { refusal, type Reply } from "../../../test/support/fakes/git-hosts/host.ts";
import { clientFor, hostSettings } from "../../../test/support/worlds/git-host.ts";
import { createGitRepository } from "../../../test/support/worlds/git-repository.ts";
import { COMMIT_STATES } from "../../domain/commit/commit-state.ts";
import { checkNamedFiles } from "../../server/check-files.ts";
import { remoteOf } from "../../server/git-remote.ts";

const COMMIT = "a".repeat(40);
const START = { github: startGitHub, gitlab: startGitLab, gitea: startGitea };
const now = (): Date => new Date("2026-01-01T00:00:00Z");
const later = (minutes: number): Date => new Date(now().getTime() + minutes * 60_000);
afterEach(() => void vi.unstubAllEnvs().useRealTimers());

async function open<K extends keyof typeof START>(kind: K) {
  const host = await START[kind]({ now, ...(kind === "gitlab" && { repository: "acme/ops/fleet" }) });
  onTestFinished(host.close);
  vi.stubEnv("HOST_TOKEN", host.token);
  const client = clientFor(hostSettings(kind, host, { tokenEnv: "HOST_TOKEN" }), now);
  return { host: host as Awaited<ReturnType<(typeof START)[K]>>, ...client };
}

describe.each(["github", "gitlab", "gitea"] as const)("the status client for %s", (kind) => {
  test("posts every state repeatably, and reports only rolled_out and no_change as success", async () => {
    const { host, post, probe } = await open(kind);
    expect(await probe()).toBeUndefined();
    const successes = [];
    for (const state of COMMIT_STATES) {
      expect([await post(COMMIT, state), await post(COMMIT, state)]).toEqual([undefined, undefined]);
      if (host.statuses.at(-1)?.state === "success") successes.push(state);
    }
    expect(successes).toEqual(["rolled_out", "no_change"]);
    const url = `https://fleet.example.com/commits/${COMMIT}`;
    expect(host.statuses[0]).toMatchObject({ commit: COMMIT, name: "myriarch", url });
  });

  test("distinguishes a missing commit from an outage and a bad credential", async () => {
    const { host, post } = await open(kind);
    host.missingCommits.add(COMMIT);
    expect(await post(COMMIT, "pending")).toMatchObject({ kind: "missing_commit" });
    host.fail(refusal(500, ""));
    expect(await post(COMMIT, "pending")).toMatchObject({ kind: "unavailable" });
    host.fail(undefined);
    for (const token of ["expired", "two\nlines", undefined]) {
      vi.stubEnv("HOST_TOKEN", token);
      expect(await post(COMMIT, "pending")).toMatchObject({ kind: "denied" });
    }
  });
});

test.each(["github", "gitlab"] as const)("reads when the rate limit of %s ends", async (kind) => {
  const { host, post } = await open(kind);
  host.limitUntil(later(20));
  expect(await post(COMMIT, "pending")).toMatchObject({ kind: "rate_limited", waitMs: 1_200_000 });
});

test("waits a minute after GitHub's secondary rate limit", async () => {
  const { post } = await open("github");
  for (let n = 0; n < 80; n += 1) await post(COMMIT, "pending");
  expect(await post(COMMIT, "pending")).toMatchObject({ kind: "rate_limited", waitMs: 60_000 });
});

test.each<[Reply, string, string]>([
  [{ status: 200, body: "<html>Sign in</html>" }, "denied", "check gitops.apiUrl"],
  [{ status: 307, headers: { location: "/api/v3/moved" } }, "denied", "has moved"],
  [refusal(401, "no planted-github-token\u001b\u009bhere"), "denied", "(HTTP 401: no *** here)"],
  [{ status: 422, body: { message: "Failed", errors: [{ message: "too many" }] } }, "rejected", "Failed: too many"],
  [{ status: 502, body: "Bad Gateway" }, "unavailable", "HTTP 502"],
])("explains the response %j", async (reply, kind, text) => {
  const { host, post } = await open("github");
  host.fail(reply);
  expect(await post(COMMIT, "pending")).toMatchObject({ kind, message: expect.stringContaining(text) });
  expect(host.requests).toHaveLength(1);
});

describe("a GitHub App", () => {
  async function openApp() {
    vi.useFakeTimers({ toFake: ["Date"], now: now() });
    const repository = await createGitRepository();
    onTestFinished(() => repository.remove());
    const commit = await repository.push("first");
    const host = await startGitHub({ bare: repository.bare });
    onTestFinished(host.close);
    const privateKeyFile = join(repository.folder, "app.pem");
    await writeFile(privateKeyFile, host.app.privateKey().replaceAll("\n", "\r\n"));
    const settings = hostSettings("github", host, { githubApp: { id: host.app.id, privateKeyFile } });
    const remote = remoteOf(settings, join(repository.folder, "clone"));
    return { host, commit, settings, privateKeyFile, fetch: async () => (await remote.fetchHead()).commit };
  }

  test("fetches and posts with one narrow token each, and replaces them after a reinstallation", async () => {
    const { host, commit, settings, fetch } = await openApp();
    const { post } = clientFor(settings);
    expect([await fetch(), await fetch(), await post(commit, "pending")]).toEqual([commit, commit, undefined]);
    expect(host.requests.filter(({ path }) => path.endsWith("/access_tokens")).map(({ body }) => body)).toEqual([
      { repositories: ["fleet"], permissions: { contents: "read" } },
      { repositories: ["fleet"], permissions: { statuses: "write" } },
    ]);
    host.issued.clear();
    host.app.installationId += 1;
    await expect(fetch()).rejects.toMatchObject({ code: "sync_failed" });
    expect(await post(commit, "rolled_out")).toMatchObject({ status: 401 });
    expect([await fetch(), await post(commit, "rolled_out")]).toEqual([commit, undefined]);
  });

  test("fetches through an outage of the API until its token expires, and respects a rate limit", async () => {
    const { host, commit, fetch } = await openApp();
    await fetch();
    host.fail("hang");
    vi.setSystemTime(later(57));
    expect(await fetch()).toBe(commit);
    await eventually("the renewal", () => host.requests.length === 3);
    host.fail({ status: 429, headers: { "retry-after": "120" } });
    vi.setSystemTime(later(61));
    await expect.poll(() => fetch().catch(String)).toContain("rate limit");
    host.fail(undefined);
    await expect(fetch()).rejects.toThrow("rate limit");
    vi.setSystemTime(later(63));
    expect(await fetch()).toBe(commit);
  });

  test("reports clock skew, a missing permission, a missing installation and an invalid key", async () => {
    const { host, commit, settings, privateKeyFile, fetch } = await openApp();
    const problem = async (skew = 0) => (await clientFor(settings, () => later(skew)).probe())?.message;
    expect([await problem(-4), await problem(4), await checkNamedFiles(settings)]).toEqual([undefined, undefined, []]);
    expect(await problem(6)).toContain("clock");
    host.app.permissions = { contents: "read" };
    expect(await problem()).toContain('grant the App "Commit statuses: write"');
    expect(await fetch()).toBe(commit);
    host.app.installationId = 0;
    expect(await problem()).toContain("installed on acme/fleet");
    await writeFile(privateKeyFile, "a client secret");
    expect(await problem()).toContain("app.pem is not an RSA private key");
    expect((await checkNamedFiles(settings))[0]).toMatchObject({ severity: "error" });
  });
});
