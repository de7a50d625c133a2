/** Release discovery from web servers and folders, and its notices in the API, events and myrctl. */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { createArtifactSource } from "../../../src/activities/artifact/artifact-source.ts";
import { createArtifactActivities } from "../../../src/activities/artifact/artifacts.ts";
import type { ArtifactDeps } from "../../../src/activities/artifact/artifact-download.ts";
import { createDiscoveryActivities, type DiscoveryDeps } from "../../../src/activities/artifact/release-discovery.ts";
import { createReleaseIndex } from "../../../src/activities/artifact/release-index.ts";
import type { Distribution } from "../../../src/domain/artifact/distribution.ts";
import { secretOf } from "../../../src/server/secrets.ts";
import { choosableVersions } from "../../../src/store/fleet/choices-read.ts";
import type { noticePage } from "../../../src/domain/api-schemas/notice.ts";
import { transaction } from "../../../src/store/database.ts";
import { openNotice } from "../../../src/store/notify/notices.ts";
import { revokeRelease, unrevokeRelease } from "../../../src/store/artifact/releases.ts";
import type { z } from "zod";
import {
  RELEASES_PATH,
  serveReleases,
  type FakeGithub,
  type FakeRelease,
} from "../../support/fakes/github-releases.ts";
import { insertHosts, insertSnapshot } from "../../support/rows/api-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { myrctl } from "../../support/myrctl.ts";
import { mentioning } from "../../support/mentioning.ts";

let api: TestApi;
let folder: string;
let web: Server;
let base: string;
let answer: (request: IncomingMessage, response: ServerResponse) => void;
const asked: string[] = [];
const logged: unknown[] = [];
const source = createArtifactSource({ idleTimeoutMs: 60_000 });
let index = createReleaseIndex({ now: () => api.clock.now });
const quiet = (): undefined => undefined;
const EVERY_MS = 21_600_000;
const DIST = "otelcol-contrib";
const SIGNER = { trustedRootFile: "", certificateIdentityRegexp: "", certificateOidcIssuer: "" };

beforeAll(async () => {
  api = await createTestApi();
  await insertHosts(api.database.pool);
  await insertSnapshot(api.database.pool); // the desired version of fleet demo is otelcol-contrib 0.162.0
  await api.app.listen({ host: "127.0.0.1", port: 0 });
  folder = await mkdtemp(join(tmpdir(), "myriarch-discovery-"));
  await writeFile(join(folder, "token"), api.tokens.operator, { mode: 0o600 });
  web = createServer((request, response) => {
    asked.push(`${request.method} ${request.url}`);
    answer(request, response);
  });
  await new Promise<void>((resolve) => web.listen(0, "127.0.0.1", resolve));
  base = `http://127.0.0.1:${(web.address() as AddressInfo).port}`;
});
afterAll(async () => {
  web.closeAllConnections();
  await new Promise((resolve) => web.close(resolve));
  await Promise.all([source.close(), index.close()]);
  await rm(folder, { recursive: true });
  await api.close();
});
beforeEach(() => {
  asked.length = 0;
  logged.length = 0;
});
afterEach(async () => {
  await api.database.pool.query("delete from notices");
  await api.database.pool.query("delete from release_discovery");
  await api.database.pool.query("delete from releases");
});

const look = (settings: Partial<DiscoveryDeps["settings"]> = {}) =>
  createDiscoveryActivities({
    pool: api.database.pool,
    now: () => api.clock.now,
    log: { info: quiet, warn: (...args: unknown[]) => void logged.push(args), error: quiet },
    index,
    source,
    secretOf,
    settings: { ...SIGNER, sourceBaseUrl: `${base}/mirror`, discoverEveryMs: EVERY_MS, ...settings },
  }).discoverReleases();
type Page = z.output<typeof noticePage>;
const notices = async (query = ""): Promise<Page> => {
  const response = await api.app.inject({ url: `/api/v1/notices${query}`, headers: api.as.viewer });
  expect(response.statusCode).toBe(200);
  return response.json();
};
const ctl = (...argv: string[]) => {
  const { port } = api.app.server.address() as AddressInfo;
  return myrctl(argv, { MYRIARCH_SERVER: `http://127.0.0.1:${port}`, MYRIARCH_TOKEN_FILE: join(folder, "token") });
};

/** Returns a mirror's request handler that lists these versions. Those in `bare` are listed but have no files yet. */
function mirror(versions: readonly string[], { bare = [] as readonly string[], distribution = DIST } = {}) {
  const files = new Set(
    versions
      .filter((version) => !bare.includes(version))
      .flatMap((version) => {
        const asset = `/mirror/v${version}/${distribution}_${version}_linux_amd64.tar.gz`;
        return [`${asset}.sha256`, `${asset}.sigstore.json`];
      }),
  );
  const listing = `<html><pre>${versions.map((version) => `<a href="v${version}/">v${version}/</a>`).join("\n")}</pre></html>`;
  const etag = `"${versions.join("-")}"`;
  return (request: IncomingMessage, response: ServerResponse): void => {
    if (files.has(request.url ?? "")) return void response.end("content");
    if (request.url !== "/mirror/") return void response.writeHead(404).end();
    if (request.headers["if-none-match"] === etag) return void response.writeHead(304, { etag }).end();
    response.writeHead(200, { etag, "content-type": "text/html" }).end(listing);
  };
}

describe("a newer release", () => {
  test("is announced once with the outdated fleets, and is not fetched", async () => {
    answer = mirror(["0.161.0", "0.162.0", "0.163.0"]);
    expect(await look()).toEqual({
      state: "looked",
      releases: 3,
      told: [{ distribution: DIST, version: "0.163.0" }],
      againMs: EVERY_MS,
    });
    const { items, discovery } = await notices();
    expect(items).toMatchObject([
      {
        kind: "release_available",
        state: "open",
        text: mentioning("otelcol-contrib", "0.163.0", "demo", "0.162.0"),
        fleets: [{ fleet: "demo", version: "0.162.0" }],
        acknowledged: null,
      },
    ]);
    expect(discovery).toMatchObject({ source: `${base}/mirror/`, newest: "0.163.0", error: null });
    expect(await look()).toMatchObject({ told: [] });
    expect((await notices()).items).toHaveLength(1);
    expect(asked.filter((line) => line.endsWith(".tar.gz"))).toEqual([]);
    const { rows } = await api.database.pool.query("select from artifacts union all select from releases");
    expect(rows).toEqual([]);
  });

  test("supersedes the previous one, and an unchanged source keeps its cached list", async () => {
    answer = mirror(["0.163.0"]);
    await look();
    expect(await look()).toMatchObject({ state: "looked", releases: 1 }); // 304
    answer = mirror(["0.163.0", "0.164.0"]);
    await look();
    const { items } = await notices("?state=all");
    expect(items.map(({ version, state }) => [version, state])).toEqual([
      ["0.164.0", "open"],
      ["0.163.0", "superseded"],
    ]);
    expect(items[1]?.supersededBy).toBe(items[0]?.id);
    answer = mirror(["0.163.0"]); // the newest release disappears; the older one is not announced again
    expect(await look()).toMatchObject({ told: [] });
  });

  test("is announced only once its files exist", async () => {
    answer = mirror(["0.163.0", "0.164.0"], { bare: ["0.164.0"] });
    expect(await look()).toMatchObject({ told: [{ version: "0.163.0" }] });
    answer = mirror(["0.163.0", "0.164.0"]);
    expect(await look()).toMatchObject({ told: [{ version: "0.164.0" }] });
  });

  test("of a distribution that no fleet uses is not requested", async () => {
    answer = mirror(["0.163.0"], { distribution: "otelcol" });
    expect(await look()).toMatchObject({ state: "looked", told: [] });
    expect(asked).toEqual(["GET /mirror/", expect.stringContaining(`/v0.163.0/${DIST}_`)]);
  });

  test("that was revoked is ignored", async () => {
    const release = { distribution: DIST, version: "0.163.0" };
    const entry = { at: api.clock.now.toISOString(), by: "ada", reason: "eats disks" };
    await transaction(api.database.pool, (tx) => revokeRelease(tx, release, entry, api.clock.now));
    answer = mirror(["0.163.0"]);
    expect(await look()).toMatchObject({ told: [] });
  });

  test("has its notice resolved as soon as Git is updated, without another poll", async () => {
    answer = mirror(["0.163.0"]);
    await look();
    const move = (version: string) =>
      api.database.pool.query(
        `update snapshots set objects = jsonb_set(objects, '{0,spec,version,target}', $1::jsonb)`,
        [JSON.stringify(version)],
      );
    await move("0.163.0");
    expect((await notices()).items).toEqual([]);
    expect((await notices("?state=settled")).items).toMatchObject([{ settled: mentioning("otelcol-contrib") }]);
    await move("0.162.0");
    expect((await notices()).items).toHaveLength(1);
  });
});

describe("a source", () => {
  test("that is a folder is read, with no server and no feed", async () => {
    for (const version of ["0.162.0", "0.163.0"]) {
      const release = join(folder, "carried in", `v${version}`);
      await mkdir(release, { recursive: true });
      for (const end of [".sha256", ".sigstore.json"])
        await writeFile(join(release, `${DIST}_${version}_linux_amd64.tar.gz${end}`), "content");
    }
    const sourceBaseUrl = pathToFileURL(join(folder, "carried in")).href;
    expect(await look({ sourceBaseUrl })).toMatchObject({ releases: 2, told: [{ version: "0.163.0" }] });
    expect(await look({ sourceBaseUrl: pathToFileURL(join(folder, "gone")).href })).toMatchObject({
      state: "failed",
      code: "artifact_unreachable",
    });
  });

  test("with a configured feed is polled through that feed", async () => {
    const files = mirror(["0.163.0"]);
    answer = (request, response) =>
      request.url === "/releases.atom"
        ? response.end('<feed><entry><link href="https://git.example/o/r/releases/tag/v0.163.0"/></entry></feed>')
        : files(request, response);
    expect(await look({ releasesFeedUrl: `${base}/releases.atom` })).toMatchObject({ told: [{ version: "0.163.0" }] });
    expect(asked).not.toContain("GET /mirror/");
    // A feed has only a few entries, which nightly tags soon fill.
    answer = (request, response) =>
      request.url === "/releases.atom" ? response.end("<feed></feed>") : files(request, response);
    await look({ releasesFeedUrl: `${base}/releases.atom` });
    expect((await notices()).discovery?.newest).toBe("0.163.0");
  });

  test.each([
    ["lists nothing", 404, "", "release_index_missing"],
    ["requires a credential", 403, "", "release_index_missing"],
    ["is broken", 500, "", "artifact_unreachable"],
    ["is rate limited", 429, "", "artifact_unreachable"],
    ["returns an unrelated page", 200, "please sign in", "release_index_malformed"],
    ["returns an oversized page", 200, `<html>${" ".repeat(5 * 1024 ** 2)}</html>`, "release_index_malformed"],
  ])(
    "that %s fails with its cause, is polled again sooner, and keeps its known releases",
    async (_, status, body, code) => {
      answer = mirror(["0.163.0"]);
      await look();
      answer = (_request, response) => void response.writeHead(status).end(body);
      expect(await look()).toMatchObject({ state: "failed", code, againMs: 900_000 });
      const { items, discovery } = await notices();
      expect(items).toHaveLength(1);
      expect(discovery).toMatchObject({ newest: "0.163.0", error: { code } });
      const said = await ctl("notices", "list");
      expect(said.out).toContain(`(${code})`);
      answer = mirror(["0.163.0"]);
      expect(await look()).toMatchObject({ state: "looked" });
      expect((await notices()).discovery?.error).toBeNull();
    },
  );

  test("that never finishes its response times out", async () => {
    answer = (_request, response) => void response.writeHead(200).write("<html>");
    const patient = index;
    index = createReleaseIndex({ maxMs: 200 });
    onTestFinished(async () => {
      await index.close();
      index = patient;
    });
    expect(await look()).toMatchObject({ state: "failed", code: "artifact_unreachable" });
  });

  test("that redirects to another URL scheme is not followed", async () => {
    answer = (_request, response) => void response.writeHead(302, { location: "file:///etc/passwd" }).end();
    expect(await look()).toMatchObject({ state: "failed", code: "artifact_redirect_refused" });
  });

  test("is not polled when discovery is disabled, or no fleet has a version", async () => {
    expect(await look({ discoverEveryMs: 0 })).toEqual({ state: "off", againMs: 0 });
    await api.database.pool.query("update snapshots set objects = objects #- '{0,spec,version}'");
    expect(await look()).toEqual({ state: "unused", againMs: 900_000 });
    await api.database.pool.query("delete from snapshots");
    await insertSnapshot(api.database.pool);
    expect(asked).toEqual([]);
  });
});

describe("GitHub's releases API", () => {
  const TOKEN = "github_pat_planted";
  const releasesToken = { kind: "inline", value: TOKEN } as const;
  const nightlies = (count: number): FakeRelease[] =>
    Array.from({ length: count }, (_, n) => ({ tag: `v0.165.0-nightly.${202611010000 + n}`, prerelease: n % 2 === 0 }));
  const release = (minor: number, assets = 0): FakeRelease[] => [
    { tag: `cmd/opampsupervisor/v0.${minor}.0` },
    { tag: `cmd/builder/v0.${minor}.0` },
    { tag: `v0.${minor}.0`, assets },
  ];
  const history = Array.from({ length: 30 }, (_, n) => release(162 - n)).flat();
  const pages = (): number => asked.splice(0).filter((line) => line.includes("/api/v3/")).length;
  const check = (settings: Partial<DiscoveryDeps["settings"]> = {}) =>
    look({ releasesFeedUrl: base + RELEASES_PATH, ...settings });
  function serve(releases: FakeRelease[]): FakeGithub {
    const github = { releases, token: TOKEN, remaining: 60, resetAt: new Date("2026-11-29T03:00:00Z") };
    const files = mirror(["0.163.0", "0.164.0", "0.165.0"]);
    answer = (request, response) =>
      request.url?.startsWith("/api/") ? serveReleases(github, request, response) : files(request, response);
    return github;
  }

  test("is paged past nightlies, drafts and pre-releases, and later only up to the newest known release", async () => {
    const unready = [
      { tag: "v0.165.0", draft: true },
      { tag: "v0.164.0", prerelease: true },
    ];
    // 3,000 assets make one page larger than a directory listing may be.
    const github = serve([...unready, ...nightlies(25), ...release(163, 3_000), ...history]);
    expect(await check({ releasesToken })).toMatchObject({ releases: 11, told: [{ version: "0.163.0" }] });
    expect(pages()).toBe(6);

    expect(await check({ releasesToken })).toMatchObject({ releases: 11, told: [] });
    expect([pages(), github.remaining]).toEqual([1, 54]);

    github.releases = [...release(164), ...release(163), ...history];
    expect(await check({ releasesToken })).toMatchObject({ releases: 12, told: [{ version: "0.164.0" }] });
    expect(pages()).toBe(1);

    github.releases = [...release(163), ...history];
    await check({ releasesToken });
    expect((await notices()).discovery?.newest).toBe("0.163.0");
  });

  test("is read for a limited number of pages, and the known versions stay", async () => {
    const github = serve(release(163));
    await check();
    pages();
    github.releases = [...nightlies(500), ...release(163)];
    expect(await check()).toMatchObject({ state: "looked", releases: 1 });
    expect(pages()).toBe(20);
  });

  test.each([0, 1])("is not polled until its rate limit resets, with %i requests left", async (remaining) => {
    const github = Object.assign(serve([...nightlies(10), ...release(163)]), { remaining });
    const againMs = github.resetAt.getTime() - api.clock.now.getTime();
    const limited = { state: "failed", code: "release_index_rate_limited", againMs };
    expect(await check()).toMatchObject(limited);
    expect(await check()).toMatchObject(limited);
    expect(pages()).toBe(1);

    const before = api.clock.now;
    onTestFinished(() => void (api.clock.now = before));
    api.clock.now = github.resetAt;
    github.remaining = 60;
    expect(await check()).toMatchObject({ told: [{ version: "0.163.0" }] });
  });

  test.each([
    ["You have exceeded a secondary rate limit.", "release_index_rate_limited"],
    ["Resource not accessible by personal access token", "release_index_refused"],
  ])("has its 403 classified by the message: %s", async (message, code) => {
    answer = (_request, response) => void response.writeHead(403).end(JSON.stringify({ message }));
    expect(await check({ releasesToken })).toMatchObject({ code, againMs: 900_000 });
  });

  test("may not expand a compressed page without limit", async () => {
    const page = gzipSync(Buffer.alloc(33 * 1024 ** 2, " "), { level: 1 });
    answer = (_request, response) => void response.writeHead(200, { "content-encoding": "gzip" }).end(page);
    expect(await check()).toMatchObject({ code: "release_index_malformed", message: mentioning(32 * 1024 ** 2) });
  });

  test("refuses a wrong token, which appears in no result, log or row", async () => {
    serve(release(163)).token = "another";
    const result = await check({ releasesToken });
    expect(result).toMatchObject({ state: "failed", code: "release_index_refused" });
    const { rows } = await api.database.pool.query("select * from release_discovery");
    expect(logged).toHaveLength(1);
    expect(JSON.stringify([result, logged, rows, await notices()])).not.toContain(TOKEN);
  });

  test("gets the token, but the download source, a redirect's origin and a link's origin do not", async () => {
    const seen: [string | undefined, string | undefined][] = [];
    const files = mirror(["0.163.0"]);
    const other = createServer((request, response) => {
      seen.push([request.url, request.headers.authorization]);
      if (request.url === "/moved") response.end('[{"tag_name":"v0.163.0"}]');
      else files(request, response);
    });
    await new Promise<void>((resolve) => other.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => other.close().closeAllConnections());
    const elsewhere = `http://127.0.0.1:${(other.address() as AddressInfo).port}`;
    const settings = { releasesToken, sourceBaseUrl: `${elsewhere}/mirror` };

    answer = (_request, response) => void response.writeHead(301, { location: `${elsewhere}/moved` }).end();
    expect(await check(settings)).toMatchObject({ told: [{ version: "0.163.0" }] });
    answer = (_request, response) => void response.writeHead(200, { link: `<${elsewhere}/2>; rel="next"` }).end("[]");
    expect(await check(settings)).toMatchObject({ state: "looked", releases: 1 });
    expect(seen.map(([url]) => url)).not.toContain("/2");
    expect(new Set(seen.map(([, authorization]) => authorization))).toEqual(new Set([undefined]));
  });
});

test("a distribution on GitLab has its own list, token and versions, and survives another source's failure", async () => {
  const { pool } = api.database;
  await pool.query(
    `update snapshots set objects = objects || jsonb_set(objects->0 || '{"name": "acme"}', '{spec,version}',
       '{"distribution": "acme", "target": "1.0.0"}')`,
  );
  onTestFinished(async () => void (await pool.query("update snapshots set objects = objects - -1")));
  const project = "/api/v4/projects/7";
  const acme: Distribution = {
    name: "acme",
    sourceBaseUrl: `${base}${project}/packages/generic/acme`,
    archivePath: "{version}/acme_{version}_{arch}.tar.gz",
    binary: "acme",
    credentials: { token: { kind: "inline", value: "glpat-1" } },
    trust: { publicKeys: "" },
  };
  let upstream = mirror(["0.163.0"]);
  answer = (request, response) => {
    if (!request.url?.startsWith(project)) return upstream(request, response);
    if (request.headers.authorization !== "Bearer glpat-1") return void response.writeHead(404).end();
    const releases = [
      { tag_name: "1.2.0", upcoming_release: true },
      { tag_name: "1.1.0", upcoming_release: false },
    ];
    if (request.url.startsWith(`${project}/releases?`)) return void response.end(JSON.stringify(releases));
    response.writeHead(request.url.includes("/acme/1.1.0/acme_1.1.0_amd64.tar.gz.") ? 200 : 404).end("content");
  };
  const working = upstream;
  upstream = (_request, response) => void response.writeHead(500).end();
  expect(await look({ distributions: [acme] })).toMatchObject({ state: "failed", againMs: 900_000 });
  expect(await notices()).toMatchObject({
    items: [{ distribution: "acme", version: "1.1.0" }],
    discovery: { source: `${base}/mirror/`, error: { code: "artifact_unreachable" } },
    discoveries: [{ distributions: [DIST] }, { distributions: ["acme"], newest: "1.1.0", error: null }],
  });
  expect((await ctl("notices", "list")).out).toEqual(mentioning("artifact_unreachable", `${base}${project}/releases`));

  upstream = working;
  expect(await look({ distributions: [acme] })).toMatchObject({ state: "looked", releases: 2 });
  const frame = { range: "*", default: "1.0.0" };
  const choosable = await choosableVersions(pool, { fleet: "acme", distribution: "acme", frame });
  expect(choosable.map(({ version }) => version)).toEqual(["1.1.0", "1.0.0"]);

  await look();
  expect((await notices()).discoveries).toMatchObject([{ distributions: ["acme", DIST] }]);
});

describe("a notice", () => {
  const acknowledge = (id: string, role: "viewer" | "operator", body?: object) =>
    api.app.inject({
      method: "POST",
      url: `/api/v1/notices/${id}/acknowledge`,
      headers: api.as[role],
      ...(body && { payload: body }),
    });
  const open = async (kind: Parameters<typeof openNotice>[1], version: string): Promise<string> => {
    await transaction(api.database.pool, (tx) => openNotice(tx, kind, { distribution: DIST, version }, api.clock.now));
    const { rows } = await api.database.pool.query<{ id: bigint }>("select max(id) as id from notices");
    return String(rows[0]?.id);
  };

  test("is acknowledged by an operator, once, and audited; a viewer may not", async () => {
    const id = await open("release_available", "0.163.0");
    expect((await acknowledge(id, "viewer")).statusCode).toBe(403);
    const first = await acknowledge(id, "operator", { comment: "next week" });
    expect(first.json()).toMatchObject({
      changed: true,
      notice: { state: "acknowledged", acknowledged: { by: "operator-owner", comment: "next week" } },
    });
    expect((await acknowledge(id, "operator", { comment: "again" })).json()).toMatchObject({
      changed: false,
      notice: { acknowledged: { comment: "next week" } },
    });
    expect((await notices()).items).toEqual([]);
    expect((await notices("?state=acknowledged")).items).toHaveLength(1);
    const { rows } = await api.database.pool.query(
      "select principal, outcome, detail->>'changed' as changed from audit where object = $1 order by seq",
      [`notice/${id}`],
    );
    expect(rows).toEqual([
      { principal: "operator-owner", outcome: "accepted", changed: "true" },
      { principal: "operator-owner", outcome: "accepted", changed: "false" },
    ]);
    expect((await acknowledge("999999", "operator")).json()).toMatchObject({ status: 404, code: "not_found" });
    expect((await acknowledge("x", "operator")).statusCode).toBe(400);
    expect((await acknowledge(id, "operator", { coment: "typo" })).statusCode).toBe(400);
  });

  test("emits an event when it opens and when it is acknowledged", async () => {
    const seen: Record<string, unknown>[] = [];
    const stop = await api.hub.subscribe((event) => {
      if (event.kind === "stored" && event.event.topic === "notices") seen.push({ ...event.event.data });
    });
    onTestFinished(() => stop());
    const id = await open("release_available", "0.163.0");
    expect((await acknowledge(id, "operator")).statusCode).toBe(200);
    const what = { id, kind: "release_available", distribution: DIST, version: "0.163.0" };
    // The hub may still be delivering the events of earlier tests.
    await expect
      .poll(() => seen.filter((it) => it["id"] === id))
      .toEqual([
        { ...what, state: "open" },
        { ...what, state: "acknowledged" },
      ]);
  });

  test("of a revoked release shows what runs it, and reopens on a second revocation", async () => {
    const release = { distribution: DIST, version: "0.162.0" };
    const entry = { at: api.clock.now.toISOString(), by: "ada", reason: "eats disks" };
    const { pool } = api.database;
    await transaction(pool, (tx) => revokeRelease(tx, release, entry, api.clock.now));
    const [first] = (await notices()).items;
    expect(first).toMatchObject({
      kind: "release_revoked",
      text: mentioning("0.162.0", "ada", "eats disks", 1, "demo"),
      hosts: [{ fleet: "demo", hosts: 1 }],
    });
    await acknowledge(first?.id ?? "", "operator");
    await transaction(pool, (tx) => unrevokeRelease(tx, release, entry, api.clock.now));
    expect((await notices("?state=settled")).items.map(({ settled }) => settled)).toMatchInlineSnapshot(`
      [
        "the revocation was lifted",
      ]
    `);
    await transaction(pool, (tx) => revokeRelease(tx, release, { ...entry, reason: "still" }, api.clock.now));
    expect((await notices()).items).toMatchObject([{ id: first?.id, acknowledged: null }]);
    await transaction(pool, (tx) => revokeRelease(tx, release, entry, api.clock.now)); // changes nothing
    expect((await notices()).items).toHaveLength(1);
  });

  test("of an uninstallable release opens when its fetch ends, and closes when its files arrive", async () => {
    const { pool } = api.database;
    const { rows } = await pool.query<{ id: string }>(
      `insert into artifacts (distribution, version, os, arch, file_name, source_url)
       values ($1, '0.162.0', 'linux', 'amd64', 'x.tar.gz', 'file:///x') returning id`,
      [DIST],
    );
    const id = rows[0]?.id ?? "";
    const log = { info: quiet, warn: quiet, error: quiet };
    const { giveUpArtifact } = createArtifactActivities({
      pool,
      log,
      source,
      now: () => api.clock.now,
    } as unknown as ArtifactDeps);
    await giveUpArtifact(id, { code: "digest_mismatch", message: "other bytes" });
    expect((await notices()).items).toEqual([]);
    const message = "release too old or incomplete: .sigstore.json of x.tar.gz does not exist";
    await giveUpArtifact(id, { code: "artifact_incomplete", message });
    expect((await notices()).items).toMatchObject([
      {
        kind: "release_too_old",
        text: mentioning("0.162.0", message, "demo"),
      },
    ]);
    await pool.query("update artifacts set state = 'fetching', error_code = null, error_message = null");
    expect((await notices()).items).toHaveLength(1); // a retry alone does not close the notice
    await pool.query("update artifacts set state = 'verified'");
    expect((await notices("?state=settled")).items.map(({ settled }) => settled)).toMatchInlineSnapshot(`
      [
        "the release is now complete",
      ]
    `);
    await pool.query("delete from artifacts");
  });

  test("is paged across mixed states", async () => {
    for (let patch = 0; patch < 7; patch++) {
      const id = await open("release_available", `0.163.${patch}`);
      if (patch % 3 === 1) await acknowledge(id, "operator");
    }
    const versions: string[] = [];
    for (let cursor: string | null = ""; cursor !== null;) {
      const { items, next }: Page = await notices(`?limit=2${cursor === "" ? "" : `&cursor=${cursor}`}`);
      versions.push(...items.map(({ version }) => version ?? ""));
      cursor = next;
    }
    expect(versions).toEqual(["0.163.6", "0.163.5", "0.163.3", "0.163.2", "0.163.0"]);
    expect((await notices("?kind=release_revoked&state=all")).items).toEqual([]);
  });

  test("is listed and acknowledged with myrctl", async () => {
    expect((await ctl("notices", "list")).out).toMatchInlineSnapshot(`
      "No open notices.

      The server has not checked for new releases yet.
      "
    `);
    answer = mirror(["0.163.0"]);
    await look();
    const listed = await ctl("notices", "list");
    const id = (await notices()).items[0]?.id ?? "";
    expect(listed.out).toEqual(
      mentioning(id, "2026-11-29 02:14:07 UTC", "open", "release_available", "0.163.0", `${base}/mirror/`),
    );
    expect(await ctl("notices", "ack", id, "--comment", "next week")).toMatchObject({
      code: 0,
      out: mentioning(id, "0.163.0"),
    });
    expect((await ctl("notices", "ack", id)).out).toEqual(mentioning("operator-owner"));
    expect((await ctl("notices", "ack", "999999")).code).toBe(1);
    expect((await ctl("notices", "list", "--state", "new")).code).toBe(2);
    const json = await ctl("--json", "notices", "list", "--state", "all");
    expect(JSON.parse(json.out)).toMatchObject({ items: [{ id, state: "acknowledged" }] });
  });
});
