import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect, test } from "vitest";
import { createListener } from "../../../src/store/listen.ts";
import { createTestDatabase } from "../../support/database.ts";
import { eventually } from "../../support/eventually.ts";

test("the listener reconnects one attempt at a time, and has one connection after an outage [A3]", async () => {
  const db = await createTestDatabase();
  const real = new URL(db.url);
  const sockets = new Set<Socket>();
  const refusedAt: number[] = [];
  let isAway = false;
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    if (isAway) {
      refusedAt.push(performance.now());
      socket.destroy();
      return;
    }
    const upstream = connect(Number(real.port), real.hostname);
    upstream.on("error", () => socket.destroy()).on("close", () => socket.destroy());
    socket.on("close", () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
    sockets.add(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = new URL(db.url);
  url.port = String((server.address() as AddressInfo).port);
  const listener = await createListener({ url: url.href, channels: ["t"], onError: () => undefined });
  try {
    const heard: (string | undefined)[] = [];
    listener.on("t", (payload) => heard.push(payload));
    isAway = true;
    for (const socket of sockets) socket.destroy();
    await eventually("five refusals", () => refusedAt.length >= 5);
    isAway = false;
    await eventually("it is back", () => heard.includes(undefined));
    // Each attempt starts half a second after the previous one failed.
    const gaps = refusedAt.slice(1).map((at, i) => at - (refusedAt[i] ?? 0));
    expect(Math.min(...gaps)).toBeGreaterThan(400);
    await db.pool.query("select pg_notify('t', 'news')");
    await eventually("the news", () => heard.includes("news"));
    const { rows } = await db.pool.query(
      "select count(*)::int as n from pg_stat_activity where application_name = 'myriarch-listen ' || $1",
      [listener.id],
    );
    expect(rows).toEqual([{ n: 1 }]);
  } finally {
    await listener.close();
    server.close();
    await db.drop();
  }
});
