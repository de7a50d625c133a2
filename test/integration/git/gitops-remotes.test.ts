/**
 * Faults of real Git remotes. The status shows `sync_failed` with advice, the previous snapshot stays applied, and the
 * first poll after recovery applies.
 */
import { execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync } from "node:fs";
import { chmod, mkdir, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { MockActivityEnvironment } from "@temporalio/testing";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { createGitRemote } from "../../../src/git/remote.ts";
import type { GitRemoteSettings } from "../../../src/git/settings.ts";
import { createGitopsActivities } from "../../../src/activities/gitops/gitops.ts";
import { DEFAULT_LIMITS } from "../../../src/domain/gitops/repository-files.ts";
import { validateRevision } from "../../../src/domain/gitops/validate.ts";
import { findProcesses } from "../../../src/embedded/processes.ts";
import { readGitopsState, type GitopsState } from "../../../src/store/gitops/gitops.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { CONFIG, createGitRepository, object, type GitRepository } from "../../support/worlds/git-repository.ts";
import {
  createHttpsGitServer,
  createPlainGitServer,
  createSshGitServer,
  createSshKey,
  type GitServer,
  type HttpsGitServer,
  type SshGitServer,
} from "../../support/fakes/git-servers.ts";
import { eventually } from "../../support/eventually.ts";
import { mentioning } from "../../support/mentioning.ts";

const FETCHER = fileURLToPath(new URL("../../support/processes/git-fetcher.ts", import.meta.url));
const missing = (tool: string): boolean => spawnSync("sh", ["-c", `command -v ${tool}`]).status !== 0;
const noSsh = missing("ssh");
const noTmpfs = process.getuid?.() !== 0 || process.platform !== "linux";
if (noSsh) console.warn("skipped: reading over SSH, there is no ssh here");
if (noTmpfs) console.warn("skipped: a full disk, only root can mount a small one");

let database: TestDatabase;
let repository: GitRepository;
let settings: GitRemoteSettings;
let sync: () => Promise<string>;
let children: ChildProcess[] = [];

beforeAll(async () => {
  database = await createTestDatabase();
});
afterAll(() => database.drop());
beforeEach(async () => {
  await database.pool.query("delete from snapshots; delete from gitops_revisions; delete from gitops_issues");
  await database.pool.query("delete from gitops_state; insert into gitops_state default values");
  repository = await createGitRepository();
  settings = {
    url: repository.url,
    branch: "main",
    path: "",
    timeoutMs: 120_000,
    cloneDir: join(repository.folder, "clones"),
  };
  restart();
});
afterEach(async () => {
  vi.unstubAllEnvs();
  for (const child of children) child.kill("SIGKILL");
  children = [];
  await repository.remove();
});

/** Simulates a worker restart with these settings changed, and rebinds `sync` to the new worker. */
function restart(changes: Partial<GitRemoteSettings> = {}): void {
  settings = { ...settings, ...changes };
  const activities = createGitopsActivities({
    pool: database.pool,
    remote: createGitRemote(settings),
    limits: DEFAULT_LIMITS,
    validate: async (files, limits) => validateRevision(files, limits),
    now: () => new Date(),
    log: { info: () => undefined, warn: () => undefined },
  });
  const run = <A extends unknown[], R>(activity: (...args: A) => Promise<R>, ...args: A): Promise<R> =>
    new MockActivityEnvironment().run(activity, ...args);
  // Runs the activities of one iteration of the sync workflow.
  sync = async () => {
    try {
      const revision = await run(activities.fetchRevision, { again: false });
      if (revision.unchanged) return "unchanged";
      const judgement = await run(activities.validateRevision, revision);
      if (!judgement.valid) return `rejected: ${judgement.first}`;
      return (await run(activities.applyRevision, revision)).applied ? "applied" : "overtaken";
    } catch (error) {
      expect(error).toMatchObject({ type: "sync_failed", nonRetryable: true });
      await run(activities.recordSyncFailure, { message: (error as Error).message });
      return "failed";
    }
  };
}

const FILES = {
  "blueprints/base.yaml": object("Blueprint", "base", `{config: ${CONFIG}}`),
  "fleets/a.yaml": object("Fleet", "a", "{selector: {}, blueprint: base}"),
};
let pushes = 0;
const push = (): Promise<string> =>
  repository.push(`push ${(pushes += 1)}`, {
    ...FILES,
    "fleets/b.yaml": `# ${pushes}\n${object("Fleet", `b${pushes}`, "{selector: {}, blueprint: base, priority: 1}")}`,
  });
const state = (): Promise<GitopsState> => readGitopsState(database.pool);
const clones = (): string[] => (existsSync(settings.cloneDir) ? readdirSync(settings.cloneDir) : []);
const clone = (...path: string[]): string =>
  join(settings.cloneDir, clones().find((it) => it.endsWith(".git")) ?? "", ...path);

/**
 * Asserts that `fault` fails the sync with an error matching `says` and keeps the applied snapshot, and that the sync
 * recovers after `mend`.
 */
async function survives(says: RegExp, fault: () => unknown, mend: () => unknown): Promise<void> {
  const good = (await state()).appliedCommit;
  await fault();
  expect(await sync()).toBe("failed");
  const during = await state();
  expect(during).toMatchObject({ state: "error", errorCode: "sync_failed", appliedCommit: good });
  expect(during.errorMessage).toMatch(says);
  await mend();
  const next = await push();
  // The first sync may fail and discard a damaged clone. Then the second must succeed.
  const outcome = await sync();
  if (outcome === "failed") expect(await sync()).toBe("applied");
  else expect(outcome).toBe("applied");
  expect(await state()).toMatchObject({ state: "ok", errorCode: null, errorMessage: null, appliedCommit: next });
  expect(clones().filter((name) => name.endsWith(".part"))).toEqual([]);
}

/** Returns the PID and command line of each git or helper process whose arguments contain `text`. */
const processesWith = (text: string): string[] =>
  findProcesses(
    (args) => /^(?:\S*\/)?(?:git|ssh|git-remote-\w+) /.test(args.join(" ")) && args.join(" ").includes(text),
  ).map(({ pid, args }) => `${pid} ${args.join(" ")}`);

describe("repositories on this machine", () => {
  test.each(["file URL", "absolute path"])("a %s is read", async (kind) => {
    restart({ url: kind === "file URL" ? repository.url : repository.bare });
    const commit = await push();
    expect(await sync()).toBe("applied");
    expect((await state()).appliedCommit).toBe(commit);
  });

  type Fault = [string, RegExp, () => unknown, () => unknown];
  const aside = (path: string): string => `${path}.aside`;
  const faults: Fault[] = [
    [
      "the repository is gone",
      /no repository at gitops\.url/,
      () => rename(repository.bare, aside(repository.bare)),
      () => rename(aside(repository.bare), repository.bare),
    ],
    [
      "the branch is unknown",
      /branch does not exist.*correct gitops\.branch/,
      () => restart({ branch: "nope" }),
      () => restart({ branch: "main" }),
    ],
    [
      "the branch was deleted",
      /branch does not exist/,
      () => execFileSync("git", ["--git-dir", repository.bare, "update-ref", "-d", "refs/heads/main"]),
      () => undefined,
    ],
    [
      "gitops.path vanishes",
      /the path fleets is not a directory in this revision/,
      async () => {
        restart({ path: "fleets" });
        await repository.git("rm", "-rq", "fleets");
        await repository.push("without");
      },
      () => restart({ path: "" }),
    ],
    [
      "the last YAML file is removed",
      /no YAML files under the repository root/,
      async () => {
        await repository.git("rm", "-rq", ".");
        await repository.push("nothing left", { "README.md": "x" });
      },
      () => undefined,
    ],
    [
      "an object is missing at the remote",
      /run git fsck/,
      async () => {
        await push();
        const objects = join(repository.bare, "objects");
        await rename(objects, aside(objects));
        await mkdir(objects);
      },
      async () => {
        const objects = join(repository.bare, "objects");
        await rm(objects, { recursive: true });
        await rename(aside(objects), objects);
      },
    ],
    [
      "the clone's folder cannot be made",
      /ENOTDIR|EEXIST|not a directory/i,
      async () => {
        await writeFile(join(repository.folder, "file"), "");
        restart({ cloneDir: join(repository.folder, "file") });
      },
      () => restart({ cloneDir: join(repository.folder, "clones") }),
    ],
  ];
  test.each(faults)("the sync fails with advice if %s, and recovers afterwards [G51]", async (_, says, fault, mend) => {
    await push();
    expect(await sync()).toBe("applied");
    await survives(says, fault, mend);
  });

  test("a repository without commits fails the sync, instead of being applied as empty [G51]", async () => {
    expect(await sync()).toBe("failed");
    expect(await state()).toMatchObject({ state: "error", errorCode: "sync_failed", appliedCommit: null });
    expect((await state()).errorMessage).toEqual(mentioning("empty"));
    await push();
    expect(await sync()).toBe("applied");
  });

  test("another remote in the configuration is cloned afresh", async () => {
    await push();
    await sync();
    const other = await createGitRepository();
    try {
      const commit = await other.push("other", {
        ...FILES,
        "fleets/c.yaml": object("Fleet", "c", "{selector: {}, blueprint: base}"),
      });
      restart({ url: other.url });
      expect(await sync()).toBe("applied");
      expect((await state()).appliedCommit).toBe(commit);
    } finally {
      await other.remove();
    }
  });

  test("many pushes over a shallow clone leave few packs, also when one fetch skips many commits", async () => {
    await push();
    const remote = createGitRemote(settings);
    const script = `c=main; for n in $(seq 0 59); do
      c=$(git -c user.name=k -c user.email=k@x commit-tree -p $c -m $n 'main^{tree}'); echo $c; done`;
    const commits = execFileSync("sh", ["-ec", script], { cwd: repository.bare, encoding: "utf8" }).trim().split("\n");
    for (const [n, commit] of commits.entries()) {
      if (n >= 20 && n < 25) continue;
      await writeFile(join(repository.bare, "refs/heads/main"), `${commit}\n`);
      expect((await remote.fetchHead()).subject).toBe(String(n));
    }
    const packs = readdirSync(clone("objects", "pack")).filter((name) => name.endsWith(".pack"));
    expect(packs.length).toBeLessThanOrEqual(51);
    expect(await sync()).toBe("applied");
  }, 300_000);
});

describe("the clone", () => {
  const locks = [
    "index.lock",
    "shallow.lock",
    "HEAD.lock",
    "config.lock",
    "packed-refs.lock",
    "gc.pid.lock",
    "refs/myriarch/head.lock",
    "objects/maintenance.lock",
    "objects/info/commit-graphs/commit-graph-chain.lock",
  ];
  test("the locks of a dead git do not stop the sync", async () => {
    await push();
    await sync();
    for (const lock of locks) {
      await mkdir(join(clone(lock), ".."), { recursive: true });
      await writeFile(clone(lock), "");
    }
    await push();
    expect(await sync()).toBe("applied");
    expect(locks.filter((lock) => existsSync(clone(lock)))).toEqual([]);
  });

  const damages: [string, () => unknown][] = [
    ["its HEAD is empty", () => writeFile(clone("HEAD"), "")],
    ["its config file is malformed", () => writeFile(clone("config"), "[core\n")],
    ["its objects are gone", () => rm(clone("objects"), { recursive: true })],
    ["its shallow file is garbage", () => writeFile(clone("shallow"), "garbage\n")],
    ["its head ref names an unknown commit", () => writeFile(clone("refs/myriarch/head"), `${"1".repeat(40)}\n`)],
    ["its head ref is truncated", () => writeFile(clone("refs/myriarch/head"), "12")],
    [
      "it is a file",
      async () => {
        const folder = clone();
        await rm(folder, { recursive: true });
        await writeFile(folder, "");
      },
    ],
    ["it is gone", () => rm(clone(), { recursive: true })],
  ];
  test.each(damages)("recovers within two polls if %s", async (_, damage) => {
    const good = await push();
    await sync();
    await damage();
    await push();
    const outcome = await sync();
    if (outcome === "failed") {
      expect(await state()).toMatchObject({ errorCode: "sync_failed", appliedCommit: good });
      expect(await sync()).toBe("applied");
    } else expect(outcome).toBe("applied");
  });

  const fetcher = (more: Partial<GitRemoteSettings> = {}, rounds = 1): ChildProcess => {
    const child = spawn(process.execPath, [FETCHER, JSON.stringify({ ...settings, ...more }), String(rounds)], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    children.push(child);
    return child;
  };
  const ended = async (child: ChildProcess): Promise<{ code: number | null; said: string[] }> => {
    let [said, errors] = ["", ""];
    child.stdout?.on("data", (chunk: Buffer) => (said += chunk.toString()));
    child.stderr?.on("data", (chunk: Buffer) => (errors += chunk.toString()));
    const [code] = (await once(child, "close")) as [number | null];
    if (code !== 0) throw new Error(errors);
    return { code, said: said.trim().split("\n") };
  };

  test("three workers of one host share the folder and never disturb each other", async () => {
    await push();
    const workers = [fetcher({}, 15), fetcher({}, 15), fetcher({}, 15)].map(ended);
    for (let round = 0; round < 15; round += 1) await push();
    const last = await push();
    for (const { said } of await Promise.all(workers)) expect(said).toHaveLength(15);
    // Each worker had its own clone. The next process removes those clones.
    expect((await ended(fetcher())).said[0]).toContain(last);
    expect(clones()).toHaveLength(1);
  });

  test.each(["git", "the worker"])(
    "the next sync succeeds after %s is killed in the middle of a clone",
    async (who) => {
      await push();
      const server = await createPlainGitServer(repository.bare);
      try {
        server.behave({ kind: "silent", afterBytes: 400 });
        const stalled = server.stalled();
        restart({ url: server.url });
        const child = who === "git" ? undefined : fetcher();
        const running = who === "git" ? sync() : undefined;
        await stalled;
        expect(clones().map((name) => name.replace(/.*\./, ""))).toEqual(["part"]);
        expect(processesWith(String(server.port))).not.toEqual([]);
        if (child !== undefined) {
          child.kill("SIGKILL");
          await once(child, "exit");
        } else {
          for (const line of processesWith(String(server.port))) process.kill(Number.parseInt(line, 10), "SIGKILL");
          expect(await running).toBe("failed");
          expect((await state()).errorMessage).toContain("SIGKILL");
        }
        await eventually("no git is left", () => processesWith(String(server.port)).length === 0);
        server.behave({ kind: "serve" });
        expect(await sync()).toBe("applied");
        expect(clones().map((name) => name.replace(/.*\./, ""))).toEqual(["git"]);
      } finally {
        await server.close();
      }
    },
  );

  test.skipIf(noTmpfs)(
    "a full disk is reported and keeps the applied snapshot; with space the next poll applies [G51]",
    async () => {
      await push();
      await sync();
      const small = await mkdtemp(join(tmpdir(), "myriarch-small-"));
      execFileSync("mount", ["-t", "tmpfs", "-o", "size=1m", "tmpfs", small]);
      try {
        // Random text, so that Git cannot compress it.
        const noise = execFileSync("sh", ["-c", "head -c 1500000 /dev/urandom | base64 -w 70 | sed 's/^/# /'"], {
          maxBuffer: 2 ** 23,
        }).toString();
        await repository.push("large", { "noise.yaml": noise });
        await survives(
          /disk of gitops\.cloneDir is full: free some space/,
          () => restart({ cloneDir: small }),
          () => execFileSync("mount", ["-o", "remount,size=64m", small]),
        );
        // Fill the disk again, this time with an existing clone.
        await survives(
          /disk of gitops\.cloneDir is full/,
          async () => {
            await repository.push("larger", { "more.yaml": noise.replaceAll("a", "b") });
            execFileSync("sh", ["-c", `head -c 100000000 /dev/zero > '${small}/filler' 2>/dev/null || true`]);
          },
          () => rm(join(small, "filler")),
        );
      } finally {
        execFileSync("umount", [small]);
        await rm(small, { recursive: true });
      }
    },
  );
});

describe.skipIf(noSsh)("over SSH", () => {
  let server: SshGitServer;
  let keys: { private: string; public: string };
  // The space and `%h` check the quoting: ssh would otherwise split and expand the path.
  const file = (name: string): string => join(repository.folder, "with space %h", name);
  const writeKey = async (text: string, mode = 0o600): Promise<void> => {
    await rm(file("key"), { force: true });
    await writeFile(file("key"), text, { mode });
    await chmod(file("key"), mode);
  };
  const trustServer = (): Promise<void> => writeFile(file("known_hosts"), server.knownHost());

  beforeEach(async () => {
    server = await createSshGitServer(repository.bare);
    keys = createSshKey();
    server.allow(keys.public);
    await mkdir(file(""), { recursive: true });
    await writeKey(keys.private);
    await trustServer();
    restart({
      url: server.url,
      timeoutMs: 120_000,
      credentials: { sshKeyFile: file("key"), knownHostsFile: file("known_hosts") },
    });
    await push();
    expect(await sync()).toBe("applied");
  });
  afterEach(() => server.close());

  test("a valid key works, also with a user@host:path remote", async () => {
    await push();
    expect(await sync()).toBe("applied");
    expect(await sync()).toBe("unchanged");
    expect(server.visits()).toBe(3);
  });

  type Fault = [string, RegExp, () => unknown, () => unknown];
  const faults: Fault[] = [
    [
      "another key",
      /rejected the key in gitops\.credentials\.sshKeyFile/,
      () => writeKey(createSshKey().private),
      () => writeKey(keys.private),
    ],
    [
      "a key that the server forgot",
      /rejected the key/,
      () => server.allow(createSshKey().public),
      () => server.allow(keys.public),
    ],
    ["a key that others may read", /mode 0600/, () => writeKey(keys.private, 0o644), () => writeKey(keys.private)],
    ["a malformed key file", /sshKeyFile cannot be used/, () => writeKey("no key\n"), () => writeKey(keys.private)],
    ["no key file", /sshKeyFile cannot be used/, () => rm(file("key")), () => writeKey(keys.private)],
    [
      "an unknown host key",
      /not in gitops\.credentials\.knownHostsFile: add it/,
      () => writeFile(file("known_hosts"), ""),
      () => trustServer(),
    ],
    [
      "no known_hosts file",
      /not in gitops\.credentials\.knownHostsFile/,
      () => rm(file("known_hosts")),
      () => trustServer(),
    ],
    ["a changed host key", /SSH host key differs/, () => server.changeHostKey(), () => trustServer()],
    [
      "a server that dies in the middle",
      /connection was interrupted/,
      async () => {
        await push();
        server.behave({ kind: "cut", afterBytes: 600 });
      },
      () => server.behave({ kind: "serve" }),
    ],
    [
      "a server that is silent after the handshake",
      /no answer within 2 s/,
      async () => {
        restart({ timeoutMs: 2_000 });
        server.behave({ kind: "silent", afterBytes: 0 });
      },
      () => {
        expect(processesWith(String(server.port))).toEqual([]);
        restart({ timeoutMs: 60_000 });
        server.behave({ kind: "serve" });
      },
    ],
  ];
  test.each(faults)("%s fails the sync with advice, and the sync recovers", async (_, says, fault, mend) => {
    await survives(says, fault, mend);
    expect((await state()).errorMessage).toBeNull();
  });

  test("the error message does not contain the private key", async () => {
    await writeKey(createSshKey().private);
    await sync();
    const [, body = ""] = keys.private.split("\n");
    expect((await state()).errorMessage).not.toContain(body.slice(0, 20));
  });
});

describe("over HTTPS", () => {
  let server: HttpsGitServer;
  let token: string | undefined;
  const basic = (text: string, user = "x-access-token"): string =>
    `Basic ${Buffer.from(`${user}:${text}`).toString("base64")}`;
  const PLANTED = "planted-https-token";

  beforeEach(async () => {
    server = await createHttpsGitServer(repository.bare);
    server.allow(basic(PLANTED));
    token = PLANTED;
    // The environment may already point Git at another certificate authority.
    vi.stubEnv("GIT_SSL_CAINFO", undefined);
    vi.stubEnv("SSL_CERT_FILE", server.caFile);
    restart({ url: server.url, timeoutMs: 120_000, credentials: { token: async () => token ?? "" } });
    await push();
    expect(await sync()).toBe("applied");
  });
  afterEach(() => server.close());

  test("a valid token works, and is sent with the first request", async () => {
    expect(new Set(server.authorizations())).toEqual(new Set([basic(PLANTED)]));
    await push();
    expect(await sync()).toBe("applied");
  });

  test("a rotated token works at the next poll, without a restart", async () => {
    server.allow(basic("rotated"));
    token = "rotated\n";
    await push();
    expect(await sync()).toBe("applied");
  });

  test("a user name in the URL is used with the token", async () => {
    server.allow(basic(PLANTED, "oauth2"));
    restart({ url: server.url.replace("https://", "https://oauth2@") });
    await push();
    expect(await sync()).toBe("applied");
  });

  test("without a credential a public repository is read", async () => {
    server.allow(undefined);
    restart({ credentials: undefined });
    await push();
    expect(await sync()).toBe("applied");
    expect(server.authorizations().at(-1)).toBeUndefined();
  });

  type Fault = [string, RegExp, () => unknown, () => unknown];
  const faults: Fault[] = [
    [
      "another token",
      /rejected the credential: check gitops\.credentials\.tokenFile/,
      () => void (token = "wrong-token"),
      () => void (token = PLANTED),
    ],
    [
      "no token",
      /rejected the credential/,
      () => restart({ credentials: undefined }),
      () => restart({ credentials: { token: async () => PLANTED } }),
    ],
    [
      "a token file that cannot be read",
      /EACCES/,
      () => restart({ credentials: { token: () => Promise.reject(new Error("EACCES: /run/token")) } }),
      () => restart({ credentials: { token: async () => PLANTED } }),
    ],
    [
      "a server that refuses",
      /rejected the credential/,
      () => server.answer((_, response) => void response.writeHead(403).end()),
      () => server.answer(undefined),
    ],
    [
      "no such repository",
      /no repository at gitops\.url, or the credential has no access/,
      () => server.answer((_, response) => void response.writeHead(404).end()),
      () => server.answer(undefined),
    ],
    [
      "a server that fails",
      /500|503/,
      () => server.answer((_, response) => void response.writeHead(503).end("busy")),
      () => server.answer(undefined),
    ],
    [
      "an untrusted certificate authority",
      /certificate is not trusted: set SSL_CERT_FILE/,
      () => vi.stubEnv("SSL_CERT_FILE", undefined),
      () => vi.stubEnv("SSL_CERT_FILE", server.caFile),
    ],
    [
      "a server that dies in the middle",
      /connection was interrupted/,
      async () => {
        await push();
        server.behave({ kind: "cut", afterBytes: 100 });
      },
      () => server.behave({ kind: "serve" }),
    ],
    [
      "a server that is silent",
      /no answer within 2 s|too slow/,
      () => {
        restart({ timeoutMs: 2_000 });
        server.answer(() => undefined);
      },
      () => {
        expect(processesWith(String(server.port))).toEqual([]);
        restart({ timeoutMs: 60_000 });
        server.answer(undefined);
      },
    ],
  ];
  test.each(faults)(
    "%s fails the sync without leaking the token, and the sync recovers",
    async (_, says, fault, mend) => {
      await survives(says, fault, async () => {
        const { errorMessage } = await state();
        expect(errorMessage).not.toMatch(/planted|wrong-token/);
        expect(errorMessage).not.toContain(basic(PLANTED).slice(6));
        await mend();
      });
    },
  );

  test("a redirect to another origin is not followed, and the error says how to fix gitops.url", async () => {
    const other = await createHttpsGitServer(repository.bare);
    try {
      await survives(
        /set gitops\.url to the final URL/,
        () =>
          server.answer(
            (request, response) =>
              void response.writeHead(302, { location: `https://127.0.0.1:${other.port}${request.url}` }).end(),
          ),
        () => server.answer(undefined),
      );
      expect(other.visits()).toBe(0);
    } finally {
      await other.close();
    }
  });
});

test("the sync recovers after an outage of a plain HTTP server", async () => {
  const server: GitServer = await createPlainGitServer(repository.bare);
  try {
    restart({ url: server.url });
    await push();
    await sync();
    await survives(
      /connection was interrupted/,
      async () => {
        await push();
        server.behave({ kind: "cut", afterBytes: 600 });
      },
      () => server.behave({ kind: "serve" }),
    );
  } finally {
    await server.close();
  }
});
