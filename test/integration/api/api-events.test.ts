import { get, type ClientRequest, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { notify, transaction } from "../../../src/store/database.ts";
import { announce } from "../../../src/store/rollout/announce.ts";
import { appendEvent, EVENTS_KEPT_MS, pruneEvents } from "../../../src/store/events.ts";
import { insertRollout } from "../../support/rows/api-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";

type Received = { id?: string; event: string; data: Record<string, unknown> };
type Stream = { status: number; events: Received[]; ended: Promise<void>; close: () => void };

let api: TestApi;
let port: number;
beforeAll(async () => {
  api = await createTestApi();
  await api.app.listen({ host: "127.0.0.1", port: 0 });
  port = (api.app.server.address() as AddressInfo).port;
});
afterAll(() => api.close());

const open = (headers: Record<string, string> = {}, query = ""): Promise<Stream> =>
  new Promise((resolve, reject) => {
    const request: ClientRequest = get(
      { host: "127.0.0.1", port, path: `/api/v1/events${query}`, headers: { ...api.as.viewer, ...headers } },
      (response: IncomingMessage) => {
        const events: Received[] = [];
        let rest = "";
        response.setEncoding("utf8").on("data", (chunk: string) => {
          const parts = (rest + chunk).split("\n\n");
          rest = parts.pop() ?? "";
          events.push(...parts.map(parse));
        });
        const ended = new Promise<void>((done) => void response.on("close", () => done()));
        resolve({ status: response.statusCode ?? 0, events, ended, close: () => request.destroy() });
      },
    );
    request.on("error", reject);
  });

const parse = (text: string): Received => {
  const fields = new Map(
    text
      .split("\n")
      .map((line) =>
        line.split(": ", 2).length === 2
          ? ([line.slice(0, line.indexOf(": ")), line.slice(line.indexOf(": ") + 2)] as const)
          : ([line, ""] as const),
      ),
  );
  const id = fields.get("id");
  return {
    ...(id !== undefined && { id }),
    event: fields.get("event") ?? "",
    data: JSON.parse(fields.get("data") ?? "{}"),
  };
};
const changes = (stream: Stream): Received[] => stream.events.filter(({ event }) => event === "change");
const numbers = (stream: Stream): unknown[] => changes(stream).map(({ data }) => data["k"]);
const emit = (k: number, topic = "rollout:demo/1") => appendEvent(api.database.pool, topic, { k });

describe("the event stream", () => {
  it("starts with the server's time, then sends each change with an ID to resume from", async () => {
    const stream = await open();
    expect(stream.status).toBe(200);
    await expect
      .poll(() => stream.events[0])
      .toMatchObject({ event: "ping", data: { at: api.clock.now.toISOString() } });
    await emit(1);
    await expect
      .poll(() => changes(stream))
      .toMatchObject([{ id: expect.stringMatching(/^\d+-\d+$/), data: { topic: "rollout:demo/1", k: 1 } }]);
    stream.close();
  });

  it.each([
    ["header", (id: string) => open({ "last-event-id": id })],
    ["query", (id: string) => open({}, `?lastEventId=${id}`)],
  ])("resumes after the ID in the %s, without losing or repeating events", async (_where, resume) => {
    const first = await open();
    await emit(10);
    await expect.poll(() => numbers(first)).toEqual([10]);
    const id = changes(first)[0]?.id ?? "";
    await emit(11);
    await emit(12);
    const second = await resume(id);
    await emit(13);
    await expect.poll(() => numbers(second)).toEqual([11, 12, 13]);
    // A resumed stream reads ahead of the shared reader, which must not pass these events to the next test.
    await expect.poll(() => numbers(first)).toEqual([10, 11, 12, 13]);
    first.close();
    second.close();
  });

  it("delivers the event of a transaction that commits after a later one", async () => {
    const stream = await open();
    let release: () => void = () => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    let written: () => void = () => undefined;
    const inserted = new Promise<void>((resolve) => (written = resolve));
    const older = transaction(api.database.pool, async (tx) => {
      await appendEvent(tx, "rollout:demo/1", { k: 20 });
      written();
      await held;
    });
    await inserted;
    await emit(21);
    await emit(22);
    release();
    await older;
    await expect.poll(() => numbers(stream)).toEqual([20, 21, 22]);
    stream.close();
  });

  it("sends a reset event if the ID is too old, and continues with new events", async () => {
    const first = await open();
    await emit(30);
    await expect.poll(() => numbers(first)).toEqual([30]);
    const id = changes(first)[0]?.id ?? "";
    first.close();
    await pruneEvents(api.database.pool, new Date(Date.now() + EVENTS_KEPT_MS + 1_000));
    const second = await open({ "last-event-id": id });
    await expect.poll(() => second.events.map(({ event }) => event)).toContain("reset");
    await emit(31);
    await expect.poll(() => numbers(second)).toEqual([31]);
    second.close();
  });

  it("rejects an invalid event ID", async () => {
    expect((await open({ "last-event-id": "yesterday" })).status).toBe(400);
  });

  it("coalesces agent changes into one event per second", async () => {
    const stream = await open();
    // One transaction, so that they arrive together on any machine. PostgreSQL would merge equal payloads.
    await transaction(api.database.pool, async (tx) => {
      for (let i = 0; i < 50; i++) await notify(tx, CHANNELS.agents, String(i));
    });
    await expect.poll(() => changes(stream).filter(({ data }) => data["topic"] === "agents").length).toBeGreaterThan(0);
    expect(changes(stream).filter(({ data }) => data["topic"] === "agents").length).toBeLessThanOrEqual(2);
    stream.close();
  });

  it("sends an event when the Git state changes in the database", async () => {
    const stream = await open();
    await api.database.pool.query("update gitops_state set state = 'error', error_message = 'x', checked_at = now()");
    await expect
      .poll(() => changes(stream).map(({ data }) => data))
      .toMatchObject([{ topic: "gitops", state: "error" }]);
    await api.database.pool.query("update gitops_state set checked_at = now()");
    await emit(40);
    await expect.poll(() => changes(stream).length).toBe(2);
    stream.close();
  });

  it("includes the rollout's revision, so that clients can skip a refetch", async () => {
    const { pool } = api.database;
    await insertRollout(pool);
    const rev = async (): Promise<number> =>
      (await api.app.inject({ url: "/api/v1/rollouts/demo/1", headers: api.as.viewer })).json<{ rev: number }>().rev;
    const before = await rev();
    const stream = await open();
    await transaction(pool, (tx) => announce(tx, "demo", 1, "waiting_approval"));
    await expect.poll(() => changes(stream).map(({ data }) => data)).toMatchObject([{ fleet: "demo", n: 1 }]);
    const told = changes(stream)[0]?.data["rev"];
    expect(told).toBeGreaterThan(before);
    expect(await rev()).toBe(told);
    stream.close();
  });

  it("delivers all events of a burst to every reader in the same order", async () => {
    const streams = await Promise.all([open(), open(), open()]);
    await Promise.all(Array.from({ length: 700 }, (_, k) => emit(1_000 + k)));
    for (const stream of streams) {
      await expect.poll(() => numbers(stream).length).toBe(700);
      expect(new Set(numbers(stream)).size).toBe(700);
    }
    const [first, ...others] = streams.map(numbers);
    for (const other of others) expect(other).toEqual(first);
    for (const stream of streams) stream.close();
  });

  it("recovers after the LISTEN connection is lost", async () => {
    const stream = await open();
    await api.database.pool.query(
      "select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and application_name like 'myriarch-listen %'",
    );
    await emit(50);
    // A reconnect also sends hints, which have no ID, a second later.
    await expect.poll(() => changes(stream).filter(({ id }) => id !== undefined)).toMatchObject([{ data: { k: 50 } }]);
    stream.close();
  });

  it("ends when the server closes", async () => {
    const stream = await open();
    await api.app.close();
    await stream.ended;
  });
});
