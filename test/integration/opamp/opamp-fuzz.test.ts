/** Random and damaged frames at a live server. MYRIARCH_SEED (a number, or "random") gives other frames. */
import { once } from "node:events";
import { afterAll, beforeAll, expect, it } from "vitest";
import { WebSocket } from "ws";
import { decodeHealth, encodeAgentToServer } from "../../../src/protocol/codec.ts";
import { uuidV7 } from "../../../src/protocol/uid.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { eventually } from "../../support/eventually.ts";
import { description, health, silentLog, startAgent, startOpamp } from "../../support/worlds/opamp.ts";
import type { OpampSetup } from "../../support/worlds/opamp.ts";
import { seededChance } from "../../support/seeded-chance.ts";

const wanted = process.env["MYRIARCH_SEED"] ?? "20261130";
const SEED = wanted === "random" ? Date.now() % 2 ** 31 : Number(wanted);
const ATTACKERS = 8;
const CONNECTIONS = 40;
const FRAMES = 20;
const COLLECTOR = 0x3c07n;

let db: TestDatabase;
let opamp: OpampSetup;
let token: string;
const errors: unknown[] = [];
let aheadMs = 0;

beforeAll(async () => {
  db = await createTestDatabase();
  opamp = await startOpamp(db, {
    now: () => new Date(Date.now() + aheadMs),
    offlineAfterMs: 3_600_000,
    log: { ...silentLog, error: (...said: unknown[]) => void errors.push(said) },
  });
  ({ token } = await opamp.enroll("fuzz"));
});
afterAll(async () => {
  await opamp?.stop();
  await db?.drop();
});

const collector = (host: string) => ({
  agentDescription: description({ "service.name": "otelcol" }, { "host.name": host }),
  health: health(true),
});
const rowOf = async (uid: string): Promise<{ connected: boolean; health: Buffer } | undefined> =>
  (await db.pool.query("select connected, health from agents where uid = $1", [uid])).rows[0];

/** Connects and sends up to `FRAMES` corrupted frames, stopping if the server closes the connection. */
async function attack(chance: () => number): Promise<void> {
  const socket = new WebSocket(opamp.endpoint, { headers: { Authorization: `Bearer ${token}` } });
  await once(socket, "open");
  const ended = new Promise<void>((resolve) => {
    socket.once("close", () => resolve());
    socket.on("error", () => socket.terminate());
  });
  const pick = (below: number): number => Math.floor(chance() * below);
  const uid = uuidV7(0, Buffer.from(Array.from({ length: 10 }, () => pick(256))));
  for (let said = 0; said < FRAMES && socket.readyState === WebSocket.OPEN; said++) {
    const message = { instanceUid: uid, sequenceNum: BigInt(said), capabilities: COLLECTOR, flags: 0n };
    const frame = Buffer.from(encodeAgentToServer({ ...message, ...(pick(2) === 0 && collector(`fuzz-${pick(9)}`)) }));
    for (let changes = pick(4); changes > 0; changes--) frame[pick(frame.length)] = pick(256);
    const cut = pick(8) === 0 ? pick(frame.length) : frame.length;
    socket.send(frame.subarray(0, cut), { binary: pick(50) !== 0 });
    if (pick(4) === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  // Unlike terminating, this lets the server read everything first.
  socket.close();
  await ended;
}

it("corrupt frames close at most their own connection, without errors, leaks or effects on other agents [A4]", async () => {
  console.info(`fuzz seed ${SEED}`);
  const neighbour = startAgent({ endpoint: opamp.endpoint, token, capabilities: COLLECTOR, state: collector("good") });
  const { instanceUid } = neighbour.client;
  await eventually("the neighbour's row", async () => (await rowOf(instanceUid))?.connected);
  const before = process.memoryUsage().rss;
  let attacking = ATTACKERS;
  let reports = 0;
  const attacks = Array.from({ length: ATTACKERS }, async (_, attacker) => {
    try {
      for (let at = 0; at < CONNECTIONS; at++) await attack(seededChance(SEED + attacker * CONNECTIONS + at));
    } finally {
      attacking -= 1;
    }
  });
  await eventually("the end of the attacks", async () => {
    const answered = neighbour.received.length;
    neighbour.report({ health: health(true, { statusTimeUnixNano: BigInt(++reports) }) });
    await eventually("the neighbour's answer", () => neighbour.received.length > answered);
    return attacking === 0;
  });
  await Promise.all(attacks);
  expect(errors).toEqual([]);
  expect(process.memoryUsage().rss - before).toBeLessThan(256 * 1024 ** 2);
  // The good agent was never renamed, refused or disconnected. Its row has its last report, even though only the
  // timestamp changed.
  expect(neighbour.client.instanceUid).toBe(instanceUid);
  expect(neighbour.received.every((message) => message.errorResponse === undefined)).toBe(true);
  const written = await eventually("its last report", async () => {
    aheadMs += 2_000; // Health timestamps are written only every 16 s.
    const row = await rowOf(instanceUid);
    return row?.connected === true && decodeHealth(row.health).statusTimeUnixNano === BigInt(reports) && row;
  });
  expect(written.connected).toBe(true);
  const { rows } = await db.pool.query("select 1 from agent_connections where uid = $1", [instanceUid]);
  expect(rows).toHaveLength(1);
  await eventually("the others gone", () => opamp.server.connections() === 1);
  await neighbour.stop();
});
