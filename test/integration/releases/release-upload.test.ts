/** Uploads are verified like fetches, are durable before they are acknowledged, and are all or nothing. */
import { createHash } from "node:crypto";
import { copyFile, readdir, readFile, rm, stat, truncate, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import type { ApiDeps } from "../../../src/api/app.ts";
import { transaction } from "../../../src/store/database.ts";
import { readWantedSet } from "../../../src/store/depot/depots.ts";
import { releasable } from "../../../src/store/artifact/staging.ts";
import { noteDraining } from "../../../src/store/workers.ts";
import { removeFromDesiredSet } from "../../../src/store/artifact/desired-set.ts";
import {
  createUploadWorld,
  HOLDER,
  startCuttingProxy,
  uploadStore,
  type UploadWorld,
} from "../../support/worlds/uploads.ts";
import { createTestApi } from "../../support/worlds/api.ts";
import { mentioning } from "../../support/mentioning.ts";
import { readDepotPins } from "../../../src/store/artifact/depot-pins.ts";

let world: UploadWorld;
beforeAll(async () => {
  world = await createUploadWorld();
});
afterAll(() => world.close());
afterEach(async () => {
  vi.restoreAllMocks();
  await world.pool.query(
    "delete from artifacts; delete from releases; delete from uploads; delete from staging; delete from depots",
  );
  for (const name of await readdir(world.stagingDir))
    if (name !== "staging-id") await rm(join(world.stagingDir, name), { recursive: true });
  world.poked.length = 0;
});

type Row = { os: string; state: string; wanted: boolean; sha256: string; identity: string };
async function artifacts(): Promise<Row[]> {
  const { rows } = await world.pool.query<Row>(
    `select os, state, wanted, encode(sha256, 'hex') as sha256, verification->>'identity' as identity from artifacts
     order by os, arch`,
  );
  return rows;
}
const generation = async (): Promise<number> => (await readWantedSet(world.pool)).generation;
const sha256 = async (path: string): Promise<string> =>
  createHash("sha256")
    .update(await readFile(path))
    .digest("hex");
const archive = (folder: string, version: string, platform = "linux_amd64"): string =>
  join(folder, `otelcol-contrib_${version}_${platform}.tar.gz`);
async function describeFiles(folder: string) {
  const names = (await readdir(folder)).filter((name) => name.endsWith(".tar.gz"));
  return Promise.all(
    names.map(async (fileName) => ({
      fileName,
      sizeBytes: (await stat(join(folder, fileName))).size,
      checksum: await readFile(join(folder, `${fileName}.sha256`), "utf8"),
      bundle: await readFile(join(folder, `${fileName}.sigstore.json`), "utf8"),
    })),
  );
}
async function open(folder: string, version: string, change: object = {}) {
  const files = (await describeFiles(folder)).map((file) => ({ ...file, ...change }));
  return world.api.app.inject({
    method: "POST",
    url: "/api/v1/releases",
    headers: world.api.as.admin,
    payload: { distribution: "otelcol-contrib", version, files },
  });
}

describe("a folder", () => {
  test("of all platforms is verified, staged and audited as one release, and triggers replication [R2]", async () => {
    const before = await generation();
    const folder = await world.publish("0.162.0", { platforms: ["linux_amd64", "windows_arm64"] });
    const said = await world.myrctl(["artifacts", "upload", folder]);
    expect(said).toMatchObject({
      code: 0,
      out: mentioning("0.162.0", 2),
    });
    expect(said.err).toMatch(/linux_amd64\.tar\.gz.*\n.*windows_arm64/s);
    const identity = expect.stringMatching(/@refs\/tags\/v0\.162\.0$/) as string;
    const digests = [
      await sha256(archive(folder, "0.162.0")),
      await sha256(archive(folder, "0.162.0", "windows_arm64")),
    ];
    expect(await artifacts()).toEqual([
      { os: "linux", state: "verified", wanted: true, sha256: digests[0], identity },
      { os: "windows", state: "verified", wanted: true, sha256: digests[1], identity },
    ]);
    expect(await generation()).toBe(before + 1);
    for (const digest of digests) expect(await sha256(join(world.stagingDir, digest))).toBe(digest);
    expect((await world.pool.query("select holder from staging")).rows).toEqual([
      { holder: HOLDER },
      { holder: HOLDER },
    ]);
    expect(world.poked).toEqual(["upload of otelcol-contrib 0.162.0"]);
    const audit = await world.pool.query(
      "select principal, action, outcome, detail->'files'->0->>'sha256' as sha from audit where action like 'release.upload%' order by seq desc limit 2",
    );
    expect(audit.rows).toEqual([
      { principal: "admin-owner", action: "release.upload", outcome: "accepted", sha: digests[0] },
      { principal: "admin-owner", action: "release.upload.open", outcome: "accepted", sha: digests[0] },
    ]);
  });

  test("that is uploaded again keeps the generation, is staged again, and triggers replication", async () => {
    const folder = await world.publish("0.162.0");
    await world.myrctl(["artifacts", "upload", folder]);
    const at = await generation();
    // Simulate a lost artifact: its row exists, but neither staging nor a depot has the bytes.
    await world.pool.query("delete from staging");
    const again = await world.myrctl(["artifacts", "upload", folder]);
    expect(again).toMatchObject({ code: 0, out: mentioning("already") });
    expect(await generation()).toBe(at);
    expect((await world.pool.query("select from staging")).rowCount).toBe(1);
    expect(world.poked).toHaveLength(2);
  });

  test("of a deleted release brings it back, with a higher generation", async () => {
    const folder = await world.publish("0.162.0");
    await world.myrctl(["artifacts", "upload", folder]);
    await transaction(world.pool, (tx) =>
      removeFromDesiredSet(tx, { distribution: "otelcol-contrib", version: "0.162.0" }, "test"),
    );
    const at = await generation();
    expect(await artifacts()).toMatchObject([{ state: "removed", wanted: false }]);
    expect(await world.myrctl(["artifacts", "upload", folder])).toMatchObject({ code: 0 });
    expect(await artifacts()).toMatchObject([{ state: "verified", wanted: true }]);
    expect(await generation()).toBe(at + 1);
  });
});

describe("an interruption", () => {
  test("loses only the bytes in transit, and the upload resumes", async () => {
    const folder = await world.publish("0.162.0", { bytes: 3_000_000 });
    const proxy = await startCuttingProxy(world.server, 1_500_000);
    try {
      const said = await world.myrctl(["artifacts", "upload", folder], { server: proxy.url });
      expect(said).toMatchObject({ code: 0, err: expect.stringContaining("retrying") as string });
      expect(proxy.sent()).toBeLessThan(4_400_000);
    } finally {
      proxy.close();
    }
    const digest = await sha256(archive(folder, "0.162.0"));
    expect(await sha256(join(world.stagingDir, digest))).toBe(digest);
  });

  test("never exposes a partial release", async () => {
    const folder = await world.publish("0.162.0", { platforms: ["linux_amd64", "linux_arm64"] });
    const opened = (await open(folder, "0.162.0")).json<{ id: string }>();
    const put = await world.api.app.inject({
      method: "PUT",
      url: `/api/v1/uploads/${opened.id}/otelcol-contrib_0.162.0_linux_amd64.tar.gz?offset=0`,
      headers: { ...world.api.as.admin, "content-type": "application/octet-stream" },
      payload: await readFile(archive(folder, "0.162.0")),
    });
    expect(put.json()).toMatchObject({ staged: true });
    const finish = () =>
      world.api.app.inject({ method: "POST", url: `/api/v1/uploads/${opened.id}/finish`, headers: world.api.as.admin });
    expect((await finish()).json()).toMatchObject({
      code: "upload_unfinished",
      detail: expect.stringContaining("linux_arm64") as string,
    });
    expect(await artifacts()).toEqual([]);
    const { json } = await world.api.app.inject({ url: "/api/v1/releases", headers: world.api.as.viewer });
    expect(json()).toEqual({ items: [] });
    // The staged part of an unfinished upload is not released as unneeded, and a new upload completes it.
    const proof = { execution: "e", generation: await generation(), minCopies: 3 };
    expect(await releasable(world.pool, HOLDER, proof)).toEqual([]);
    expect(await world.myrctl(["artifacts", "upload", folder])).toMatchObject({ code: 0 });
    expect(await artifacts()).toHaveLength(2);
    expect((await finish()).statusCode).toBe(404);
  });

  test("between the last byte and the rename is repaired by an empty chunk [R45]", async () => {
    const folder = await world.publish("0.162.0");
    const digest = await sha256(archive(folder, "0.162.0"));
    await open(folder, "0.162.0");
    await uploadStore(world.stagingDir, world.pool).append(
      {
        fileName: "x",
        sha256: digest,
        sizeBytes: 1e9,
        offset: 0,
        body: chunks(await readFile(archive(folder, "0.162.0"))),
      },
      HOLDER,
    );
    expect((await open(folder, "0.162.0")).json()).toMatchObject({ files: [{ staged: false }] });
    expect(await world.myrctl(["artifacts", "upload", folder])).toMatchObject({ code: 0 });
  });

  test("that left corrupt bytes restarts the upload", async () => {
    const folder = await world.publish("0.162.0", { bytes: 5_000 });
    const digest = await sha256(archive(folder, "0.162.0"));
    await uploadStore(world.stagingDir, world.pool).append(
      { fileName: "x", sha256: digest, sizeBytes: 1e9, offset: 0, body: chunks(Buffer.alloc(1_000)) },
      HOLDER,
    );
    const said = await world.myrctl(["artifacts", "upload", folder]);
    expect(said).toMatchObject({ code: 0, err: expect.stringContaining("expected") as string });
    expect(await sha256(join(world.stagingDir, digest))).toBe(digest);
  });

  test("that lasts a day removes the partial upload", async () => {
    const folder = await world.publish("0.162.0");
    const store = uploadStore(world.stagingDir, world.pool);
    for (const digest of ["a".repeat(64), "b".repeat(64)])
      await store.append(
        { fileName: "x", sha256: digest, sizeBytes: 10, offset: 0, body: chunks(Buffer.alloc(1)) },
        HOLDER,
      );
    const old = new Date(Date.now() - 25 * 3_600_000);
    await utimes(join(world.stagingDir, "partial", `upload-${"a".repeat(64)}`), old, old);
    await open(folder, "0.162.0");
    expect(await readdir(join(world.stagingDir, "partial"))).toEqual([`upload-${"b".repeat(64)}`]);
  });

  test("of two concurrent uploads of one archive, the second fails with upload_busy", async () => {
    const store = uploadStore(world.stagingDir, world.pool);
    const piece = { fileName: "x.tar.gz", sha256: "c".repeat(64), sizeBytes: 10, offset: 0 };
    let begun = (): void => undefined;
    let goOn = (): void => undefined;
    const first = new Promise<void>((resolve) => (begun = resolve));
    const held = new Promise<void>((resolve) => (goOn = resolve));
    async function* slowly() {
      yield Buffer.alloc(1);
      begun();
      await held;
      yield Buffer.alloc(1);
    }
    const writing = store.append({ ...piece, body: slowly() }, HOLDER);
    await first;
    await expect(store.append({ ...piece, body: chunks(Buffer.alloc(1)) }, HOLDER)).rejects.toMatchObject({
      code: "upload_busy",
    });
    goOn();
    expect(await writing).toBe(2);
  });
});

describe("an upload is refused with its cause before any byte is sent", () => {
  const refusal = async (folder: string, more: string[] = []) => {
    const said = await world.myrctl(["artifacts", "upload", folder, ...more]);
    expect(await artifacts()).toEqual([]);
    expect(await readdir(world.stagingDir)).toEqual(["staging-id"]);
    return said;
  };

  test.each([
    [".sha256", /0_linux_amd64\.tar\.gz\.sha256(?![.]\w)/],
    [".sigstore.json", /0_linux_amd64\.tar\.gz\.sigstore\.json(?![.]\w)/],
    ["", /0_linux_amd64\.tar\.gz(?![.]\w)/],
  ])("for a folder that lacks the file ARCHIVE%s", async (suffix, expected) => {
    const folder = await world.publish("0.162.0");
    await rm(archive(folder, "0.162.0") + suffix);
    expect(await refusal(folder)).toMatchObject({ code: 2, err: expect.stringMatching(expected) as string });
  });

  test("for a corrupt archive", async () => {
    const folder = await world.publish("0.162.0");
    await truncate(archive(folder, "0.162.0"), 100);
    expect(await refusal(folder)).toMatchObject({ code: 2, err: expect.stringContaining("is corrupt") as string });
  });

  test.each([
    [
      "signed for another version",
      { tag: "v0.161.0" },
      /signed a release other than v0\.162\.0 \(identity_version_mismatch\)/,
    ],
    [
      "signed by somebody else",
      { identity: "https://github.com/someone/else/.github/workflows/base-release.yaml@refs/tags/v0.162.0" },
      /is not accepted \(identity_mismatch\)/,
    ],
  ])("for an archive that is %s", async (_, sign: { tag?: string; identity?: string }, expected) => {
    const folder = await world.publish("0.162.0", { sign });
    const said = await refusal(folder.replace(/v0\.162\.0$/, sign.tag ?? "v0.162.0"));
    expect(said).toMatchObject({ code: 1, err: expect.stringMatching(expected) as string });
    expect(said.err).toEqual(mentioning("otelcol-contrib_0.162.0_linux_amd64.tar.gz"));
    const { rows } = await world.pool.query("select outcome, code from audit order by seq desc limit 1");
    expect(rows).toEqual([{ outcome: "refused", code: "upload_refused" }]);
  });

  test.each([
    ["solaris_sparc", /platform solaris_sparc/],
    ["linux_x64", /platform linux_x64/],
  ])("for the unknown platform %s", async (platform, expected) => {
    const folder = await world.publish("0.162.0", { platforms: [platform] });
    expect(await refusal(folder)).toMatchObject({ code: 2, err: expect.stringMatching(expected) as string });
  });

  test("for a folder that has two versions, is empty, has a misnamed archive or does not exist", async () => {
    const folder = await world.publish("0.162.0");
    const other = await world.publish("0.163.0");
    for (const name of await readdir(other)) await copyFile(join(other, name), join(folder, name));
    expect((await refusal(folder)).err).toEqual(mentioning("0.162.0", "0.163.0"));
    const empty = await world.publish("0.164.0", { platforms: [] });
    expect((await refusal(empty)).err).toEqual(mentioning(empty));
    await writeFile(join(empty, "collector.tar.gz"), "");
    expect((await refusal(empty)).err).toEqual(mentioning("collector.tar.gz"));
    expect((await refusal(join(empty, "nowhere"))).err).toEqual(mentioning(join(empty, "nowhere")));
  });

  test("for a file name with another version, an archive above 1 GiB or a malformed checksum", async () => {
    const folder = await world.publish("0.162.0");
    expect((await open(folder, "0.163.0")).json()).toMatchObject({ code: "invalid_request" });
    expect((await open(folder, "0.162.0", { sizeBytes: 1024 ** 3 + 1 })).json()).toMatchObject({
      code: "artifact_too_large",
    });
    expect((await open(folder, "0.162.0", { checksum: "none" })).json()).toMatchObject({ code: "checksum_malformed" });
  });

  test("for a known version with different bytes, even after that version was deleted", async () => {
    await world.myrctl(["artifacts", "upload", await world.publish("0.162.0")]);
    const other = await world.publish("0.162.0");
    const refused = { code: 1, err: expect.stringContaining("artifact_changed") as string };
    expect(await world.myrctl(["artifacts", "upload", other])).toMatchObject(refused);
    await transaction(world.pool, (tx) =>
      removeFromDesiredSet(tx, { distribution: "otelcol-contrib", version: "0.162.0" }, "t"),
    );
    expect(await world.myrctl(["artifacts", "upload", other])).toMatchObject(refused);
  });

  test("for a user without the admin role", async () => {
    const folder = await world.publish("0.162.0");
    expect(await world.myrctl(["artifacts", "upload", folder], { role: "operator" })).toMatchObject({ code: 1 });
    const put = await world.api.app.inject({
      method: "PUT",
      url: `/api/v1/uploads/${"0".repeat(32)}/x?offset=0`,
      headers: world.api.as.operator,
    });
    expect(put.statusCode).toBe(403);
  });

  test("for a release that does not fit in staging or on the depots", async () => {
    const folder = await world.publish("0.162.0");
    vi.spyOn(world.store, "freeBytes").mockResolvedValueOnce(64 * 1024 ** 2);
    expect((await open(folder, "0.162.0")).json()).toMatchObject({
      status: 507,
      code: "upload_no_room",
      detail: mentioning("staging", "64.0 MiB"),
    });
    await world.pool.query(
      `insert into depots (node_id, control_url, read_url, answered_at, disks) values
         ('d1', 'http://d1', 'http://d1', now(), '[{"path": "/a", "state": "ok", "freeBytes": 10}]'),
         ('d2', 'http://d2', 'http://d2', now(), '[{"path": "/a", "state": "ok", "freeBytes": 9}, {"path": "/b", "state": "ok", "freeBytes": 1000000}]')`,
    );
    expect((await open(folder, "0.162.0")).json()).toMatchObject({
      status: 507,
      detail: mentioning(2, "d1", "0.0 MiB"),
    });
    // An unreachable depot is left out of the free space check.
    await world.pool.query("update depots set error = 'away' where node_id = 'd1'");
    expect((await open(folder, "0.162.0")).statusCode).toBe(200);
  });

  test("on a server whose worker is missing or draining", async () => {
    const folder = await world.publish("0.162.0");
    const { id } = world.worker;
    await noteDraining(world.pool, id, new Date(), new Date());
    const expected = { status: 503, code: "no_staging_here" };
    expect((await open(folder, "0.162.0")).json()).toMatchObject(expected);
    await world.pool.query("update workers set draining_since = null, id = gen_random_uuid()::text where id = $1", [
      id,
    ]);
    expect((await open(folder, "0.162.0")).json()).toMatchObject(expected);
    await world.pool.query("update workers set id = $1, staging = gen_random_uuid()", [id]);
    expect((await open(folder, "0.162.0")).json()).toMatchObject(expected);
    await world.pool.query("update workers set staging = $1", [await world.store.stagingId()]);
    expect((await open(folder, "0.162.0")).statusCode).toBe(200);
  });
});

test("the system's status counts a draining worker's archives by the configured number of copies", async () => {
  await world.myrctl(["artifacts", "upload", await world.publish("0.162.0")]);
  await world.pool.query(
    `insert into depots (node_id, control_url, read_url) values ('d1', 'http://d1', 'http://d1'), ('d2', 'http://d2', 'http://d2');
     insert into copies (node_id, sha256, disks) select 'd1', sha256, 1 from artifacts`,
  );
  await noteDraining(world.pool, world.worker.id, new Date(), new Date());
  onTestFinished(async () => void (await world.pool.query("update workers set draining_since = null")));
  const settings = { artifacts: { minCopies: 1 } } as ApiDeps["settings"];
  const shared = { database: world.api.database, controls: {} as ApiDeps["controls"] };
  const other = await createTestApi({ world: shared, settings, tokens: false });
  onTestFinished(() => other.close());
  const request = { url: "/api/v1/system", headers: world.api.as.admin };
  const answers = await Promise.all([world.api, other].map(({ app }) => app.inject(request)));
  expect(answers.map((it) => it.json().workers[0].draining.archives)).toEqual([1, 0]);
});

async function* chunks(...parts: Buffer[]): AsyncGenerator<Uint8Array> {
  yield* parts;
}

test("the command in the refusal lets an admin accept republished archives, once no offer names the earlier ones", async () => {
  const platforms = ["linux_amd64", "linux_arm64"];
  const [first, second] = [
    await world.publish("0.162.0", { platforms }),
    await world.publish("0.162.0", { platforms }),
  ];
  const digestsOf = (folder: string) => Promise.all(platforms.map((it) => sha256(archive(folder, "0.162.0", it))));
  const [old, digests] = [await digestsOf(first), await digestsOf(second)];
  const upload = (folder: string) => world.myrctl(["artifacts", "upload", folder]);
  const accept = ["releases", "accept", "otelcol-contrib", "0.162.0", "--sha256", ...digests, "--reason", "TEXT"];
  await upload(first);
  expect(await world.myrctl(accept)).toMatchObject({ code: 1, err: mentioning("not_found") });
  expect((await upload(second)).err).toContain(`myrctl ${accept.join(" ")}`);
  expect(await world.myrctl(accept, { role: "operator" })).toMatchObject({ code: 1 });
  await world.pool.query(
    `insert into offers (host, recipient, kind, direction, fleet, n, artifact)
     select gen_random_uuid(), gen_random_uuid(), 'package', 'forward', 'edge', 1, id from artifacts where arch = 'arm64'`,
  );
  expect(await world.myrctl(accept)).toMatchObject({ code: 1, err: mentioning("artifact_offered") });
  expect(await artifacts()).toMatchObject(old.map((it) => ({ sha256: it, wanted: true })));
  await world.pool.query("delete from offers");
  const before = await generation();
  expect(await world.myrctl(accept)).toMatchObject({ code: 0 });
  expect(await generation()).toBe(before + 1);
  expect(await upload(second)).toMatchObject({ code: 0 });
  expect(await world.myrctl(accept)).toMatchObject({ code: 0 });
  expect(await artifacts()).toMatchObject(digests.map((it) => ({ sha256: it, state: "verified", wanted: true })));
  expect((await readDepotPins(world.pool)).released).toEqual(old.toSorted());
  expect(await upload(first)).toMatchObject({ code: 1, err: mentioning("artifact_changed") });
  const audit = await world.pool.query(
    "select detail from audit where action = 'release.accept' and detail->>'changed' = 'true'",
  );
  const files: unknown = expect.arrayContaining([
    expect.objectContaining({ previousSha256: old[0], sha256: digests[0] }),
  ]);
  expect(audit.rows).toMatchObject([{ detail: { reason: "TEXT", files } }]);
});
