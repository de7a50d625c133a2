import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, statSync } from "node:fs";
import { chmod, mkdir, readFile, symlink, truncate, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { createGitRepository, type GitRepository } from "../../test/support/worlds/git-repository.ts";
import { DEFAULT_LIMITS } from "../domain/gitops/repository-files.ts";
import { listProcesses } from "../updater/host/processes.ts";
import { gitAccess } from "./environment.ts";
import { createGitRemote, type GitRemote } from "./remote.ts";
import type { GitRemoteSettings } from "./settings.ts";

let repository: GitRepository;
let closing: (() => void)[] = [];

const remote = (more: Partial<GitRemoteSettings> = {}): GitRemote =>
  createGitRemote({
    url: repository.url,
    branch: "main",
    path: "",
    timeoutMs: 60_000,
    cloneDir: join(repository.folder, "clones"),
    ...more,
  });
const cloneFolder = (): string => {
  const [name = ""] = readdirSync(join(repository.folder, "clones")).filter((it) => it.endsWith(".git"));
  return join(repository.folder, "clones", name);
};
const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true }).flatMap((entry) =>
    entry.isFile() ? join(entry.parentPath, entry.name) : [],
  );
const noise = (bytes: number): string => randomBytes(bytes).toString("base64");
const names = async (from: GitRemote, commit: string): Promise<string[]> =>
  (await from.readRevision(commit, DEFAULT_LIMITS)).map(
    ({ path, mode, bytes }) => `${mode} ${path}${bytes === undefined ? "" : " read"}`,
  );

describe("with a repository", () => {
  beforeEach(async () => {
    repository = await createGitRepository();
  });
  afterEach(async () => {
    for (const close of closing) close();
    closing = [];
    await repository.remove();
  });

  test("the head's commit, author and subject are fetched, and exactly the files of validation are read", async () => {
    const commit = await repository.push("Ünïcode subject\n\nbody", {
      "fleets/a.yaml": "a: 1\n",
      "README.md": "x",
      "samples/agents/s.yml": "name: s\n",
      ".ci/x.yaml": "x",
    });
    const from = remote();
    expect(await from.fetchHead()).toEqual({ commit, author: "Kim Tester", subject: "Ünïcode subject" });
    expect(await names(from, commit)).toEqual([
      "100644 .ci/x.yaml read", // searched for objects that are skipped by mistake
      "100644 README.md",
      "100644 fleets/a.yaml read",
      "100644 samples/agents/s.yml read",
    ]);
    const [file] = (await from.readRevision(commit, DEFAULT_LIMITS)).filter(({ path }) => path === "fleets/a.yaml");
    expect(Buffer.from(file?.bytes ?? []).toString()).toBe("a: 1\n");
  });

  test("binary and empty files are read byte for byte", async () => {
    const odd = Buffer.from([0xff, 0xfe, 0, 10, 13, 10, 0x80]);
    await repository.write({ "empty.yaml": "" });
    await writeFile(join(repository.work, "odd.yaml"), odd);
    const commit = await repository.push("odd");
    const files = await remote().readRevision(commit, DEFAULT_LIMITS);
    expect(files.map(({ bytes }) => Buffer.from(bytes ?? [1]).toString("hex"))).toEqual(["", odd.toString("hex")]);
  });

  test("a force-pushed commit becomes the new head, without a merge or an error", async () => {
    const first = await repository.push("one", { "a.yaml": "a: 1\n" });
    const from = remote();
    expect((await from.fetchHead()).commit).toBe(first);
    await repository.write({ "a.yaml": "a: 2\n" });
    await repository.git("commit", "-q", "-a", "--amend", "-m", "rewritten");
    await repository.git("push", "-q", "--force", "origin", "HEAD:main");
    const head = await from.fetchHead();
    expect(head.subject).toBe("rewritten");
    const [file] = await from.readRevision(head.commit, DEFAULT_LIMITS);
    expect(Buffer.from(file?.bytes ?? []).toString()).toBe("a: 2\n");
  });

  test("locks that a dead git left are removed before the next fetch", async () => {
    await repository.push("one", { "a.yaml": "a: 1\n" });
    const from = remote();
    await from.fetchHead();
    for (const lock of ["index.lock", "shallow.lock", "refs/myriarch/head.lock", "packed-refs.lock", "config.lock"]) {
      await writeFile(join(cloneFolder(), lock), "");
    }
    const second = await repository.push("two", { "a.yaml": "a: 2\n" });
    expect((await from.fetchHead()).commit).toBe(second);
  });

  test.each(["HEAD", "config", "shallow", "refs/myriarch/head", ".pack", ".idx"])(
    "an emptied or truncated %s fails no sync, with or without a new commit",
    async (name) => {
      const text = `# ${noise(3_000)}\n`;
      let commit = await repository.push("one", { "a.yaml": text });
      const from = remote();
      await from.fetchHead();
      for (const [share, isNew] of [
        [0, false],
        [0, true],
        [0.5, false],
        [0.5, true],
      ] as const) {
        const files = filesIn(cloneFolder()).filter((path) => path.endsWith(name));
        expect(files).not.toEqual([]);
        for (const path of files) {
          await chmod(path, 0o600); // Git makes its objects read-only
          await truncate(path, Math.floor(statSync(path).size * share));
        }
        if (isNew) commit = await repository.push("next", { "a.yaml": `${text}a: ${share}\n` });
        expect((await from.fetchHead()).commit).toBe(commit);
        expect(await names(from, commit)).toEqual(["100644 a.yaml read"]);
      }
    },
  );

  test("a damaged clone inside another repository fetches nothing into that one", async () => {
    await repository.push("one", { "a.yaml": "a: 1\n" });
    await repository.git("init", "-q", repository.folder);
    const outer = filesIn(join(repository.folder, ".git"));
    const from = remote();
    await from.fetchHead();
    await writeFile(join(cloneFolder(), "HEAD"), "");
    await from.fetchHead();
    expect(filesIn(join(repository.folder, ".git"))).toEqual(outer);
  });

  test("edits of a large file outside gitops.path keep the clone below twice one commit, plus 1 MiB", async () => {
    const from = remote({ path: "deploy" });
    for (let edit = 0; edit < 8; edit += 1) {
      const commit = await repository.push("edit", { "deploy/a.yaml": "a: 1\n", large: noise(400_000) });
      expect((await from.fetchHead()).commit).toBe(commit);
      const bytes = filesIn(cloneFolder()).reduce((sum, path) => sum + statSync(path).size, 0);
      expect(bytes).toBeLessThan(2 * 420_000 + 1024 ** 2);
    }
  });

  test("polls without a new commit add no file, and keep the ancestors that were fetched", async () => {
    for (let edit = 0; edit < 2; edit += 1) await repository.push("edit", { "a.yaml": edit ? "" : noise(1_200_000) });
    const from = remote();
    await from.readHistory((await from.fetchHead()).commit, 20);
    const files = filesIn(join(cloneFolder(), "objects"));
    await from.fetchHead();
    await from.fetchHead();
    expect(filesIn(join(cloneFolder(), "objects"))).toEqual(files);
  });

  test("a fetch that is killed in the middle of a pack leaves no part of it", async () => {
    const stalling = createServer((socket) => {
      const daemon = spawn("git", ["daemon", "--inetd", "--export-all", `--base-path=${repository.bare}`]);
      closing.push(() => daemon.stdin.end());
      socket.on("error", () => undefined).pipe(daemon.stdin.on("error", () => undefined));
      daemon.stdout.on("data", (chunk: Buffer) => socket.bytesWritten < 200_000 && socket.write(chunk));
      daemon.on("close", () => socket.bytesWritten < 200_000 && socket.end());
    });
    await new Promise<void>((resolve) => stalling.listen(0, "127.0.0.1", resolve));
    closing.push(() => stalling.close());
    await repository.push("one", { "a.yaml": "a: 1\n" });
    const from = remote({ url: `git://127.0.0.1:${(stalling.address() as { port: number }).port}/` });
    await from.fetchHead();
    const files = filesIn(cloneFolder());
    await repository.push("many", Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`f${i}`, noise(5_000)])));
    // A timeout kills git in the same way.
    const abort = new AbortController();
    const fetching = from.fetchHead(abort.signal);
    await expect.poll(() => filesIn(cloneFolder()).some((path) => path.includes("tmp_pack"))).toBe(true);
    abort.abort();
    await expect(fetching).rejects.toMatchObject({ code: "sync_failed" });
    expect(filesIn(cloneFolder())).toEqual(files);
  });

  test("a clone that was interrupted leaves nothing behind", async () => {
    // 4194305 is above Linux's maximum PID, so no process has it.
    const left = `${"0".repeat(16)}-${hostname()}-4194305-00000000`;
    for (const name of [`${left}.part`, `${left}.git`])
      await mkdir(join(repository.folder, "clones", name), { recursive: true });
    await repository.push("one", { "a.yaml": "a: 1\n" });
    await remote().fetchHead();
    expect(readdirSync(join(repository.folder, "clones"))).toEqual([cloneFolder().split("/").at(-1)]);
    await expect(remote({ url: `file://${repository.folder}/nowhere.git` }).fetchHead()).rejects.toThrow();
    expect(readdirSync(join(repository.folder, "clones"))).toHaveLength(1);
  });

  const unreadable: [string, Partial<GitRemoteSettings>, string][] = [
    ["an unknown branch", { branch: "nope" }, "nope"],
    ["a path that does not exist", { path: "deploy" }, "deploy"],
    ["a path that is a file", { path: "a.yaml" }, "a.yaml"],
    ["a path without YAML", { path: "docs" }, "no YAML file"],
  ];
  test.each(unreadable)("%s is sync_failed, never an empty revision", async (_, settings, message) => {
    await repository.push("one", { "a.yaml": "a: 1\n", "docs/x.md": "x" });
    const from = remote(settings);
    const reading = from.fetchHead().then(({ commit }) => from.readRevision(commit, DEFAULT_LIMITS));
    await expect(reading).rejects.toMatchObject({
      code: "sync_failed",
      message: expect.stringContaining(message) as string,
    });
  });

  test("only entries under gitops.path are listed, including symbolic links and submodules with their modes [G13][G31]", async () => {
    await repository.write({ "deploy/a.yaml": "a: 1\n", "b.yaml": "b: 1\n" });
    await symlink("a.yaml", join(repository.work, "deploy", "link.yaml"));
    await repository.git("add", "-A");
    await repository.git("update-index", "--add", "--cacheinfo", `160000,${"1".repeat(40)},deploy/sub`);
    await repository.git("commit", "-q", "-m", "links");
    await repository.git("push", "-q", "origin", "HEAD:main");
    const from = remote({ path: "deploy" });
    const { commit } = await from.fetchHead();
    expect(await names(from, commit)).toEqual(["100644 a.yaml read", "120000 link.yaml", "160000 sub"]);
  });

  describe("the branch that is passed to git", () => {
    test("a branch that is an option is refused before any process starts", async () => {
      const mark = join(repository.folder, "pwned");
      expect(() => remote({ branch: `--upload-pack=touch ${mark}` })).toThrow("gitops.branch");
      expect(existsSync(mark)).toBe(false);
    });
    test.each(["lb-auto-voc", "feature/x_1", "release-1.2", "ünï"])("the harmless branch %s works", async (branch) => {
      await repository.push("one", { "a.yaml": "a: 1\n" });
      await repository.git("push", "-q", "origin", `HEAD:refs/heads/${branch}`);
      expect((await remote({ branch }).fetchHead()).subject).toBe("one");
    });
  });

  test("the clone is bare and has no hooks", async () => {
    await repository.push("one", { "a.yaml": "a: 1\n" });
    const from = remote();
    await from.fetchHead();
    const config = await readFile(join(cloneFolder(), "config"), "utf8");
    expect(config).toContain("bare = true");
    expect(existsSync(join(cloneFolder(), "hooks"))).toBe(false);
  });

  describe("a Git server that accepts connections but never responds", () => {
    const silent = async (): Promise<{ server: Server; port: number }> => {
      const server = createServer(() => undefined);
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
      closing.push(() => server.close());
      return { server, port: (server.address() as { port: number }).port };
    };
    const children = async (port: number): Promise<string[]> =>
      (await listProcesses())
        .map(({ args }) => `${args.join(" ")} `)
        .filter((line) => /git|ssh/.test(line) && new RegExp(`127\\.0\\.0\\.1:${port}/|-p ${port} `).test(line));

    test.each(["git", "http", "ssh"])("over %s, the fetch times out and leaves no child process", async (scheme) => {
      const { port } = await silent();
      const from = remote({ url: `${scheme}://127.0.0.1:${port}/x.git`, timeoutMs: 500 });
      // The peer never answers, so only the time limit can end the fetch.
      await expect(from.fetchHead()).rejects.toMatchObject({ code: "sync_failed" });
      await expect.poll(() => children(port)).toEqual([]);
    });

    test("an aborted fetch leaves no child process, and a later fetch from a working remote succeeds", async () => {
      const { port } = await silent();
      const abort = new AbortController();
      const fetching = remote({ url: `git://127.0.0.1:${port}/x.git` }).fetchHead(abort.signal);
      abort.abort();
      await expect(fetching).rejects.toMatchObject({ code: "sync_failed" });
      await expect.poll(() => children(port)).toEqual([]);
      await repository.push("back", { "a.yaml": "a: 1\n" });
      expect((await remote().fetchHead()).subject).toBe("back");
    });
  });

  test("a token goes to its own origin as a header, never into arguments, errors or redirects", async () => {
    const requests: string[] = [];
    const { createServer: createHttp } = await import("node:http");
    const http = createHttp((request, response) => {
      requests.push(`${request.url} ${request.headers.authorization ?? "-"}`);
      response.writeHead(302, { location: "http://127.0.0.1:1/elsewhere" }).end();
    });
    await new Promise<void>((resolve) => http.listen(0, "127.0.0.1", resolve));
    closing.push(() => http.close());
    const { port } = http.address() as { port: number };
    const credentials = { token: async () => "s3cr3t-t0ken\n" };
    const error: unknown = await remote({ url: `http://127.0.0.1:${port}/x.git`, credentials })
      .fetchHead()
      .catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: "sync_failed" });
    expect(JSON.stringify([error, String(error)])).not.toContain("s3cr3t");
    expect(requests).toEqual([
      `/x.git/info/refs?service=git-upload-pack Basic ${Buffer.from("x-access-token:s3cr3t-t0ken").toString("base64")}`,
    ]);
  });
});

describe("validation of the settings", () => {
  const create = (more: Partial<GitRemoteSettings>): GitRemote =>
    createGitRemote({
      url: "file:///srv/x.git",
      branch: "main",
      path: "",
      timeoutMs: 60_000,
      cloneDir: tmpdir(),
      ...more,
    });

  test.each(["-u", "", "a b", "a..b", "a~1", "x.lock", "a/.b", "@", "a@{1}", "refs/*", "a\nb", "/a", "a/"])(
    "the branch %j is rejected",
    (branch) => {
      expect(() => create({ branch })).toThrow("gitops.branch");
    },
  );
  test.each([
    "ext::sh -c touch% /tmp/x",
    "ext::sh",
    "--upload-pack=x",
    "-x",
    "https://u:p@x/y",
    "ftp://x/y",
    "ssh://-oProxyCommand=x/y",
    "",
    "not a url",
    "x",
    "https://x/\n",
  ])("the URL %j is rejected", (url) => {
    expect(() => create({ url })).toThrow("gitops.url");
  });
  test.each(["../x", "/x", "x/", "a//b", "./a"])("the path %j is rejected", (path) => {
    expect(() => create({ path })).toThrow("gitops.path");
  });
  test.each([
    "https://git.example.com/a/b.git",
    "ssh://git@host:22/x.git",
    "git@host:team/x.git",
    "/srv/git/x.git",
    "/srv/git and more/x.git",
    "https://user@git.example.com/x.git",
    "file:///srv/x.git",
    "git://host/x",
  ])("the URL %s is accepted", (url) => {
    expect(() => create({ url })).not.toThrow();
  });
});

test.each([
  ["https://github.com/a/b.git", "t0ken", `Basic ${btoa("x-access-token:t0ken")}`],
  ["https://bitbucket.org/a/b.git", "t0ken", `Basic ${btoa("x-token-auth:t0ken")}`],
  ["https://ada%40example.com@bitbucket.org/a/b.git", "t0ken", `Basic ${btoa("ada@example.com:t0ken")}`],
  ["https://bitbucket.example.com/scm/a/b.git", "Bearer t0ken\n", "Bearer t0ken"],
])("the token for %s is sent in the form that the host accepts", async (url, token, header) => {
  const { env, secrets } = await gitAccess({ url, timeoutMs: 1_000, credentials: { token: async () => token } });
  expect(env["GIT_CONFIG_VALUE_0"]).toBe(`Authorization: ${header}`);
  expect(secrets).toEqual(expect.arrayContaining(["t0ken", header.split(" ")[1]]));
});
