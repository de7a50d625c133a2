/** A stopping replica disconnects its agents gradually, and leaves none marked as connected. */
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { encodeAgentToServer } from "../../../src/protocol/codec.ts";
import { createTestApi } from "../../support/worlds/api.ts";
import { createTestDatabase } from "../../support/database.ts";
import { httpAgent } from "../../support/fakes/http-agent.ts";
import { eventually } from "../../support/eventually.ts";
import { description, newUid, startOpamp } from "../../support/worlds/opamp.ts";

const SOCKETS = 9;
const PER_SECOND = 10;
const capabilities = 0x7807n;
const named = (host: string) => ({
  agentDescription: description({ "service.name": "otelcol-contrib" }, { "host.name": host }),
});

test("a drain closes sockets gradually, tells polling agents when to retry, and updates every row", async () => {
  const db = await createTestDatabase();
  onTestFinished(() => db.drop());
  const opamp = await startOpamp(db, { acceptRate: PER_SECOND });
  const { token } = await opamp.enroll("drain");
  const connected = async () => (await db.pool.query("select from agents where connected")).rowCount;
  const polling = httpAgent({ endpoint: opamp.endpoint, token, uid: newUid(), capabilities });
  await polling.say(named("polls"));
  const closes = Array.from({ length: SOCKETS }, async (_, i) => {
    const socket = new WebSocket(opamp.endpoint, { headers: { authorization: `Bearer ${token}` } });
    await once(socket, "open");
    socket.send(
      encodeAgentToServer({ instanceUid: newUid(), sequenceNum: 0n, capabilities, flags: 0n, ...named(`h${i}`) }),
    );
    const [code] = (await once(socket, "close")) as [number];
    return { code, at: performance.now() };
  });
  await eventually("all are connected", async () => (await connected()) === SOCKETS + 1, 120_000);

  const since = performance.now();
  const [, refused] = await Promise.all([opamp.server.close(), polling.say()]);
  const left = await connected();
  await opamp.stop();
  expect(left).toBe(0);
  expect(refused.status).toBe(503);
  expect(Number(refused.headers["retry-after"])).toBeGreaterThanOrEqual(5);
  // Check only the earliest time of each close, with one slot of slack, because a busy machine may close late.
  for (const [i, { code, at }] of (await Promise.all(closes)).toSorted((a, b) => a.at - b.at).entries()) {
    expect(code).toBe(1001);
    expect(at - since).toBeGreaterThan(((i - 1) * 1000) / PER_SECOND);
  }
});

test("a draining replica is live but not ready", async () => {
  const ending = new AbortController();
  const api = await createTestApi({ ending: ending.signal });
  onTestFinished(() => api.close());
  await expect.poll(async () => (await api.app.inject("/readyz")).statusCode).toBe(200);
  ending.abort();
  expect((await api.app.inject("/readyz")).statusCode).toBe(503);
  expect((await api.app.inject("/healthz")).statusCode).toBe(200);
});
