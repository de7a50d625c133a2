import { randomBytes, randomUUID } from "node:crypto";
import { open, readFile } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { join } from "node:path";
import { fastify, type FastifyInstance } from "fastify";
import { serializerCompiler, validatorCompiler } from "fastify-type-provider-zod";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { pokeReplication } from "../../../src/activities/artifact/artifacts.ts";
import { createDepotClients } from "../../../src/activities/replication/depot-clients.ts";
import type { OpenRange } from "../../../src/api/downloads/archive-cache.ts";
import { mintDownloadToken } from "../../../src/api/downloads/download-token.ts";
import { answerProblems } from "../../../src/api/http/problem.ts";
import { createCorruptCopyReport } from "../../../src/api/downloads/report-corrupt-copy.ts";
import { artifactContentRoutes } from "../../../src/api/routes/artifact/artifact-content.ts";
import { createArtifactStreams, type SourceFault } from "../../../src/api/downloads/stream-artifact.ts";
import { createDepotReader, type DepotReader } from "../../../src/depot/client.ts";
import { artifactFor, type ArtifactRow } from "../../../src/store/artifact/artifacts.ts";
import { downloadSources } from "../../../src/store/artifact/downloads.ts";
import { createArtifactWorld, type ArtifactWorld } from "../../support/worlds/artifact-world.ts";
import { digest } from "../../support/worlds/depot.ts";
import { TOKENS, PATIENT } from "../../support/processes/depot-process.ts";
import { flipByte } from "../../support/flip-byte.ts";
import { eventually } from "../../support/eventually.ts";

const key = randomBytes(32);
const TTL_MS = 60_000;
let world: ArtifactWorld;
let row: ArtifactRow & { sha256: string; sizeBytes: number };
let reader: DepotReader;
let app: FastifyInstance;
let base: string;
let agent: string;
let clockMs = 0;
let chance = 0;
const wrong: SourceFault[] = [];
const reports: Promise<void>[] = [];
const failed: object[] = [];
/** Responses that the server has not finished. Each download among them counts toward the limit. */
const unfinished = new Set<ServerResponse>();
/** While it is pending, admitted downloads wait for their first byte. */
let barrier: Promise<void> = Promise.resolve();
let admitted = 0;
let createStreams: (cacheBytes: number) => OpenRange;
/** Tests use the cache, unless they replace `streams` to reach the depots. */
let cached: OpenRange;
let streams: OpenRange;
const closing: (() => Promise<void>)[] = [];
const now = (): Date => new Date(Date.UTC(2027, 0, 1) + clockMs);

beforeAll(async () => {
  world = await createArtifactWorld({ depots: 3 });
  await world.register();
  await world.startWorker();
  await world.fetch(await world.publish("0.161.0", {}, 16_000_000));
  await world.until("staging is released", async () => {
    const { rows } = await world.pool.query("select from staging");
    return rows.length === 0;
  });
  row = (await artifactFor(world.pool, "otelcol-contrib", "0.161.0", "linux", "amd64")) as typeof row;
  reader = createDepotReader({ token: TOKENS.read, ...PATIENT });
  const clients = createDepotClients(TOKENS, PATIENT);
  closing.push(() => clients.close());
  const report = createCorruptCopyReport({
    pool: world.pool,
    depotClient: (address) => clients.of(address),
    wakeReplication: (cause) => pokeReplication(world.client, cause),
    log: { error: (fields) => void ("err" in fields && failed.push(fields)) },
  });
  createStreams = (cacheBytes) =>
    createArtifactStreams({
      reader,
      sources: (sha256) => downloadSources(world.pool, sha256),
      stagingDir: world.stagingDir,
      nowMs: () => now().getTime(),
      cacheBytes,
      onFull: () => undefined,
      onSwitch: () => undefined,
      onWrong: (fault) => {
        wrong.push(fault);
        reports.push(report(fault));
      },
    });
  cached = streams = createStreams(row.sizeBytes);
  app = fastify();
  app.setValidatorCompiler(validatorCompiler);
  app.setSerializerCompiler(serializerCompiler);
  answerProblems(app);
  app.server.on("request", (_, response) => {
    unfinished.add(response);
    response.once("close", () => unfinished.delete(response));
  });
  await app.register(
    artifactContentRoutes({
      pool: world.pool,
      keys: [key],
      streams: async (piece, signal) => {
        admitted += 1;
        await barrier;
        return streams(piece, signal);
      },
      downloadTokenTtlMs: TTL_MS,
      maxConcurrentDownloads: 2,
      now,
      chance: () => chance,
    }),
    { prefix: "/api/v1" },
  );
  base = await app.listen({ host: "127.0.0.1", port: 0 });
});
afterAll(async () => {
  for (const close of closing) await close();
  await app.close();
  await reader.close();
  await world.close();
});
beforeEach(async () => {
  agent = randomUUID();
  admitted = 0;
  streams = cached;
  await offer(agent);
});
// An unread body keeps its download slot until it is garbage collected, so the next test would get 503.
afterEach(async () => {
  for (const response of unfinished) response.destroy();
  await allFinished();
});
const allFinished = () => eventually("the server has finished every answer", () => unfinished.size === 0);

async function offer(recipient: string): Promise<void> {
  await world.pool.query(
    `insert into offers (host, recipient, kind, direction, fleet, n, attempt, version, artifact)
     values ($1, $2, 'package', 'forward', 'demo', 1, 1, '0.161.0', $3)`,
    [randomUUID(), recipient, row.id],
  );
}
const token = (claims: Partial<{ artifact: string; agent: string; issuedAtMs: number }> = {}): string =>
  mintDownloadToken(key, { artifact: row.id, agent, issuedAtMs: now().getTime(), ...claims });
const get = (
  bearer: string | undefined,
  headers: Record<string, string> = {},
  path = `${row.id}/content/${row.fileName}`,
  method = "GET",
) =>
  fetch(`${base}/api/v1/artifacts/${path}`, {
    method,
    headers: { ...(bearer && { authorization: `Bearer ${bearer}` }), ...headers },
  });
const refused = async (answer: Promise<Response>): Promise<[number, string]> => {
  const response = await answer;
  return [response.status, ((await response.json()) as { code: string }).code];
};
/** Checks the status first: the digest of an error's body would look like wrong bytes. */
async function digestOf(answer: Promise<Response> | Response): Promise<string> {
  const response = await answer;
  expect(response.status).toBe(200);
  return digest(new Uint8Array(await response.arrayBuffer()));
}
const audited = async (): Promise<string[]> =>
  (
    await world.pool.query<{ because: string }>(
      "select detail->>'because' as because from audit where action = 'artifact.download' and principal = $1 order by seq",
      [`agent:${agent}`],
    )
  ).rows.map((entry) => entry.because);

async function readRange(path: string, at: number, length: number): Promise<Buffer> {
  const file = await open(path, "r");
  const { buffer } = await file.read(Buffer.alloc(length), 0, length, at);
  await file.close();
  return buffer;
}

describe("a download", () => {
  test("with the token of an open offer returns the exact bytes", async () => {
    const answer = await get(token());
    expect([answer.status, answer.headers.get("etag"), answer.headers.get("content-length")]).toEqual([
      200,
      `"${row.sha256}"`,
      String(row.sizeBytes),
    ]);
    expect(await digestOf(answer)).toBe(row.sha256);
  });

  test("resumes with Range, and restarts if If-Range does not match", async () => {
    const whole = Buffer.from(await (await get(token())).arrayBuffer());
    const rest = await get(token(), { range: "bytes=1000000-", "if-range": `"${row.sha256}"` });
    expect([rest.status, rest.headers.get("content-range")]).toEqual([
      206,
      `bytes 1000000-${row.sizeBytes - 1}/${row.sizeBytes}`,
    ]);
    expect(Buffer.from(await rest.arrayBuffer()).equals(whole.subarray(1_000_000))).toBe(true);
    const changed = await get(token(), { range: "bytes=1000000-", "if-range": '"other"' });
    expect(changed.status).toBe(200);
    expect((await changed.arrayBuffer()).byteLength).toBe(row.sizeBytes);
    expect((await get(token(), { range: `bytes=${row.sizeBytes}-` })).status).toBe(416);
    expect((await get(token(), { "if-match": '"other"' })).status).toBe(412);
  });

  test("has the same headers and conditions for HEAD as for GET, without a body", async () => {
    const head = (bearer: string | undefined, headers: Record<string, string> = {}) =>
      get(bearer, headers, undefined, "HEAD");
    const whole = await head(token());
    expect([whole.status, whole.headers.get("content-length"), whole.headers.get("etag")]).toEqual([
      200,
      String(row.sizeBytes),
      `"${row.sha256}"`,
    ]);
    const part = await head(token(), { range: "bytes=10-19" });
    expect([part.status, part.headers.get("content-length")]).toEqual([206, "10"]);
    expect((await head(undefined)).status).toBe(401);
    expect((await head(token({ agent: randomUUID() }))).status).toBe(403);
  });

  test("finishes if its token expires midway, and resumes with a fresh token if interrupted [U36]", async () => {
    const old = token();
    const [running, cut] = await Promise.all([get(old), get(old)]);
    const stream = cut.body?.getReader();
    const first = Buffer.from((await stream?.read())?.value ?? []);
    clockMs += TTL_MS + 1;
    expect(await digestOf(running)).toBe(row.sha256);
    await stream?.cancel();
    const range = { range: `bytes=${first.length}-`, "if-range": `"${row.sha256}"` };
    expect(await refused(get(old, range))).toEqual([403, "download_refused"]);
    const rest = await get(token(), range);
    expect(rest.status).toBe(206);
    expect(digest(Buffer.concat([first, Buffer.from(await rest.arrayBuffer())]))).toBe(row.sha256);
  });

  test.each([
    ["an empty cache", 1024 ** 3],
    ["no cache", 0],
  ])("with %s fails over from a corrupt depot without serving a wrong byte [A6]", async (_, cacheBytes) => {
    streams = createStreams(cacheBytes);
    // Once the checksums of its chunks are known, the server finds the mismatch. In a first read, the depot does.
    if (cacheBytes === 0) expect(await digestOf(get(token()))).toBe(row.sha256);
    wrong.length = 0;
    await world.pool.query("delete from replication_history");
    for (const depot of world.depots.slice(0, 2))
      for (const disk of depot.disks) await flipByte(join(disk, "artifacts", row.sha256), 5_000_000);
    expect(await digestOf(get(token()))).toBe(row.sha256);
    expect(wrong.map(({ node }) => node).toSorted()).toEqual(["depot-1", "depot-2"]);
    const part = await get(token(), { range: "bytes=4999999-5000001" });
    expect(digest(Buffer.from(await part.arrayBuffer()))).toBe(
      digest(await readRange(join(world.depots[2]?.disks[0] ?? "", "artifacts", row.sha256), 4_999_999, 3)),
    );
    await Promise.all(reports);
    expect(failed).toEqual([]);
    const { rows } = await world.pool.query<{ node: string }>(
      "select distinct node_id as node from replication_history where kind = 'corrupt' order by 1",
    );
    expect(rows.map(({ node }) => node)).toEqual(["depot-1", "depot-2"]);
    await world.until("the rotten copies are replaced", async () => {
      const copies = world.depots.flatMap(({ disks }) => disks.map((disk) => join(disk, "artifacts", row.sha256)));
      const read = await Promise.all(copies.map((path) => readFile(path).catch(() => Buffer.alloc(0))));
      return read.every((bytes) => digest(bytes) === row.sha256);
    });
    await world.until(
      "all depots are sources again",
      async () => (await downloadSources(world.pool, row.sha256)).length === 3,
    );
  });

  test("with a stale or invalid token is refused [U34][U36]", async () => {
    expect(await refused(get(undefined))).toEqual([401, "unauthenticated"]);
    expect(await refused(get("nonsense"))).toEqual([403, "download_refused"]);
    expect(await refused(get(mintDownloadToken(randomBytes(32), { artifact: row.id, agent, issuedAtMs: 0 })))).toEqual([
      403,
      "download_refused",
    ]);
    expect(await refused(get(token({ artifact: randomUUID() })))).toEqual([403, "download_refused"]);
    expect(await refused(get(token({ agent: randomUUID() })))).toEqual([403, "download_refused"]);
    expect(await refused(get(token({ issuedAtMs: now().getTime() - TTL_MS - 1 })))).toEqual([403, "download_refused"]);
    expect(await refused(get(token(), {}, `${row.id}/content/other.tar.gz`))).toEqual([404, "not_found"]);
    const unknown = randomUUID();
    expect(await refused(get(token({ artifact: unknown }), {}, `${unknown}/content/x`))).toEqual([404, "not_found"]);
    await world.pool.query("update offers set closed_at = now() where recipient = $1", [agent]);
    expect(await refused(get(token()))).toEqual([403, "download_refused"]);
    await offer(agent);
    await world.pool.query("update releases set revoked_at = now(), revoked_reason = 'bad'");
    expect(await refused(get(token()))).toEqual([403, "download_refused"]);
    await world.pool.query("update releases set revoked_at = null");
    await world.pool.query("update artifacts set state = 'failed'");
    expect(await refused(get(token()))).toEqual([404, "not_found"]);
    await world.pool.query("update artifacts set state = 'verified'");
    expect(await digestOf(get(token()))).toBe(row.sha256);
  });

  test("that is refused repeatedly is recorded at most once a minute per agent and cause", async () => {
    for (let i = 0; i < 5; i++) await get(token({ issuedAtMs: 0 }));
    await get(token({ artifact: randomUUID() }));
    const causes = await audited();
    expect([causes.length, new Set(causes).size]).toEqual([2, 2]);
    clockMs += 60_000;
    await get(token({ issuedAtMs: 0 }));
    expect(await audited()).toHaveLength(3);
  });

  test("over the limit is refused with Retry-After", async () => {
    const opening = Promise.withResolvers<void>();
    barrier = opening.promise;
    onTestFinished(() => opening.resolve());
    const held = [get(token()), get(token())];
    await eventually("both are admitted", () => admitted === 2);
    for (const [drawn, retryAfter] of [
      [0, "5"],
      [0.999, "14"],
    ] as const) {
      chance = drawn;
      const answer = await get(token());
      expect([answer.status, answer.headers.get("retry-after")]).toEqual([503, retryAfter]);
      expect(await answer.json()).toMatchObject({ code: "downloads_busy" });
    }
    // A HEAD request uses no download slot.
    expect((await get(token(), {}, undefined, "HEAD")).status).toBe(200);
    opening.resolve();
    expect(await Promise.all(held.map(digestOf))).toEqual([row.sha256, row.sha256]);
    await allFinished();
    expect(await digestOf(get(token()))).toBe(row.sha256);
  });

  test("whose host disconnects during the token check uses no slot", async () => {
    const locking = await world.pool.connect();
    await locking.query("begin; lock table offers");
    const left = Promise.allSettled([get(token()), get(token())]);
    await eventually("both are being checked", () => unfinished.size === 2);
    for (const response of unfinished) response.destroy();
    await Promise.all([left, allFinished()]);
    await locking.query("commit");
    locking.release();
    for (let i = 0; i < 3; i++) expect(await digestOf(get(token()))).toBe(row.sha256);
  });

  test("too large for the cache fails over when a depot dies; with none left, only the cache serves", async () => {
    expect(await digestOf(get(token()))).toBe(row.sha256);
    streams = createStreams(row.sizeBytes - 1);
    const answer = await get(token());
    expect(answer.status).toBe(200);
    const stream = answer.body?.getReader();
    const first = await stream?.read();
    const pieces = [Buffer.from(first?.value ?? [])];
    await world.depots[0]?.kill();
    await world.depots[1]?.kill();
    for (let piece = await stream?.read(); piece?.done === false; piece = await stream?.read())
      pieces.push(Buffer.from(piece.value));
    expect(digest(Buffer.concat(pieces))).toBe(row.sha256);
    expect(await digestOf(get(token()))).toBe(row.sha256);
    await world.depots[2]?.kill();
    expect(await refused(get(token()))).toEqual([503, "artifact_unavailable"]);
    streams = createStreams(row.sizeBytes);
    expect(await refused(get(token()))).toEqual([503, "artifact_unavailable"]);
    streams = cached;
    expect(await digestOf(get(token()))).toBe(row.sha256);
  });
});
