/** Tests the server side of one WebSocket connection, over a real socket. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect, type AddressInfo, type Socket } from "node:net";
import { afterAll, afterEach, beforeEach, expect, it, vi } from "vitest";
import { WebSocket } from "ws";
import { createTestAuthority } from "../../../../test/support/fakes/certificates.ts";
import { encodeServerToAgent } from "../../../protocol/codec.ts";
import { createDeferredWrites } from "./deferred-writes.ts";
import { fastPathReply } from "../ingest/fast-path.ts";
import { createUpgrader, type WebSocketConnection, type WebSocketEvents } from "./websocket-connection.ts";

const UID = "0190a1b2-c3d4-7e8f-9a0b-1c2d3e4f5061";
const HANDSHAKE =
  "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
/** A close timeout longer than any test, so that no test passes just because it expired. */
const NEVER_MS = 3_600_000;
const entrant = {
  credential: { name: "token:x", title: "x", labels: {}, succeeds: [], endsAtMs: undefined },
  address: "127.0.0.1",
  serverAddress: null,
};
const server = createServer();
const said: unknown[][] = [];
let suspension: Promise<void> | undefined;
let gone: PromiseWithResolvers<number>;
let onFrame: WebSocketEvents["onFrame"] = () => undefined;
const events: WebSocketEvents = {
  endOfTurn: createDeferredWrites(),
  intake: { resumed: () => suspension },
  onFrame(connection, data, isBinary) {
    said.push(["frame", data.toString("hex"), isBinary]);
    onFrame(connection, data, isBinary);
  },
  onPong: () => void said.push(["pong"]),
  onFault: (_, { isTooLarge }) => void said.push(["fault", isTooLarge]),
  onFailed: () => void said.push(["failed"]),
  onSlowReader: () => void said.push(["slow"]),
  onClosed: (_, code) => gone.resolve(code),
};
let closeMs = NEVER_MS;
let ours: PromiseWithResolvers<WebSocketConnection>;
const upgrade = (request: IncomingMessage, socket: Socket, head: Buffer): void =>
  createUpgrader(events, closeMs)({ request, socket, head }, entrant, ours.resolve);
server.on("upgrade", upgrade);

beforeEach(async () => {
  said.length = 0;
  closeMs = NEVER_MS;
  gone = Promise.withResolvers();
  ours = Promise.withResolvers();
  onFrame = () => undefined;
  if (server.listening) return;
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
});
afterEach(async () => {
  const connection = await ours.promise;
  connection.cut();
  await connection.whenGone();
});
afterAll(() => server.close());

const port = (): number => (server.address() as AddressInfo).port;
async function opened(): Promise<{ client: WebSocket; connection: WebSocketConnection }> {
  const client = new WebSocket(`ws://127.0.0.1:${port()}`);
  await once(client, "open");
  return { client, connection: await ours.promise };
}
async function openedOverTls(): ReturnType<typeof opened> {
  const authority = await createTestAuthority();
  const secure = createTlsServer(await authority.issue({ commonName: "server", ip: ["127.0.0.1"] }));
  await once(secure.on("upgrade", upgrade).listen(0, "127.0.0.1"), "listening");
  const client = new WebSocket(`wss://127.0.0.1:${(secure.address() as AddressInfo).port}`, { ca: authority.ca });
  await once(client, "open");
  secure.close();
  return { client, connection: await ours.promise };
}
/** Connects a raw TCP client. The bytes in `then` are sent in the same write as the handshake. */
async function raw(then: Buffer = Buffer.alloc(0)): Promise<{ socket: Socket; received: () => Buffer }> {
  const socket = connect({ port: port(), host: "127.0.0.1", allowHalfOpen: true });
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  socket.write(Buffer.concat([Buffer.from(HANDSHAKE), then]));
  await ours.promise;
  const received = (): Buffer => {
    const all = Buffer.concat(chunks);
    return all.subarray(all.indexOf("\r\n\r\n") + 4);
  };
  return { socket, received };
}
/** A frame with a mask of zeros. */
const frame = (first: number, ...content: number[]): Buffer =>
  Buffer.of(first, 0x80 | content.length, 0, 0, 0, 0, ...content);

it("replies are flushed in order at the end of the event loop turn, one per message, before later sends", async () => {
  const offer = encodeServerToAgent({ instanceUid: UID, flags: 1n, capabilities: 0n });
  onFrame = (connection, data) => {
    connection.acknowledge(UID);
    if (data[0] === 2) connection.sendFrame(offer);
  };
  const { socket, received } = await raw(Buffer.concat([frame(0x82, 1), frame(0x82, 2), frame(0x82, 3)]));
  const answers = [fastPathReply(UID), fastPathReply(UID), Buffer.from(offer), fastPathReply(UID)];
  const expected = Buffer.concat(answers.flatMap((it) => [Buffer.of(0x82, it.length), it]));
  while (received().length < expected.length) await once(socket, "data");
  expect(received().toString("hex")).toBe(expected.toString("hex"));
  socket.destroy();
});

it("messages that arrive while the intake is suspended follow in order, before the close", async () => {
  const { socket } = await raw();
  await ours.promise;
  const ended = Promise.withResolvers<void>();
  suspension = ended.promise.finally(() => (suspension = undefined));
  const asked = vi.spyOn(events.intake, "resumed");
  socket.end(Buffer.concat([frame(0x82, 1), frame(0x82, 2)]));
  await expect.poll(() => asked.mock.calls.length).toBeGreaterThan(0);
  expect(said).toEqual([]);
  ended.resolve();
  await gone.promise;
  expect(said.map(([, content]) => content)).toEqual(["01", "02"]);
});

it("pending replies are sent before a close", async () => {
  onFrame = (connection) => {
    connection.acknowledge(UID);
    connection.close(1001, "going");
  };
  const { client } = await opened();
  const answered = once(client, "message");
  const end = once(client, "close");
  client.send(Buffer.of(1));
  expect(((await answered) as [Buffer])[0].equals(fastPathReply(UID))).toBe(true);
  expect(((await end) as [number, Buffer]).map(String)).toEqual(["1001", "going"]);
});

it("a close from the client is answered with the same close code", async () => {
  const { client, connection } = await opened();
  const end = once(client, "close");
  client.close(4_000, "why");
  expect(((await end) as [number])[0]).toBe(4_000);
  expect(await gone.promise).toBe(4_000);
  expect([connection.open, connection.sendFrame(Buffer.of(1))]).toEqual([false, false]);
  await connection.whenGone();
});

it("a close that the server starts completes when the peer answers", async () => {
  const { client, connection } = await opened();
  const end = once(client, "close");
  connection.close(1008, "the credential has ended");
  expect(connection.open).toBe(false);
  expect(((await end) as [number])[0]).toBe(1008);
  expect(await gone.promise).toBe(1008);
});

it.each([
  ["an unmasked frame", Buffer.of(0x82, 1, 1), 1002],
  ["a message of 2^63 bytes", Buffer.of(0x82, 0xff, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0), 1009],
])("after %s, the close frame reaches a client that keeps sending", async (_, bytes, code) => {
  const { socket, received } = await raw(bytes);
  const pieces = setInterval(() => socket.write(Buffer.alloc(64 * 1024)), 1);
  const end = once(socket, "end");
  while (received().length < 4) await once(socket, "data");
  await end;
  clearInterval(pieces);
  expect([received()[0], received().readUInt16BE(2)]).toEqual([0x88, code]);
  socket.end();
  expect(await gone.promise).toBe(1006);
  expect(said).toEqual([["fault", code === 1009]]);
});

it("a peer that ends or resets the socket without a close frame is disconnected", async () => {
  const { socket } = await raw(frame(0x02, 1));
  socket.end();
  expect(await gone.promise).toBe(1006);
  expect(said).toEqual([]);
});

it("pings are answered with their payload, even between fragments, and pongs are reported", async () => {
  const { client, connection } = await opened();
  const pinged = once(client, "ping");
  const ponged = once(client, "pong");
  connection.ping();
  await pinged;
  client.send(Buffer.of(1), { fin: false });
  client.ping("x");
  expect(String(((await ponged) as [Buffer])[0])).toBe("x");
  expect(connection.partial()?.bytes).toBeGreaterThan(0);
  client.send(Buffer.of(2), { fin: true });
  client.ping("y");
  await once(client, "pong");
  expect(said).toEqual([["pong"], ["frame", "0102", true]]);
  expect(connection.partial()).toBeUndefined();
});

it.each([
  ["TCP", opened],
  ["TLS", openedOverTls],
])("over %s, pings and pongs count as buffered bytes only while a message is incomplete", async (_, open) => {
  const { client, connection } = await open();
  const pingPong = async (): Promise<void> => {
    client.pong("abc");
    client.ping(Buffer.alloc(125));
    await once(client, "pong");
  };
  await pingPong();
  expect(connection.partial()).toBeUndefined();
  client.send(Buffer.of(1), { fin: false });
  await pingPong();
  const first = connection.partial();
  await pingPong();
  expect([first?.bytes, connection.partial()]).toEqual([7 + 140, { bytes: 7 + 2 * 140, sinceMs: first?.sinceMs }]);
});

it("the handshake accepts no extension and no subprotocol", async () => {
  const offers = "Sec-WebSocket-Protocol: chat\r\nSec-WebSocket-Extensions: permessage-deflate\r\n\r\n";
  const socket = connect({ port: port(), host: "127.0.0.1" });
  socket.write(HANDSHAKE.slice(0, -2) + offers);
  const answer = String(await once(socket, "data"));
  socket.destroy();
  expect(answer.match(/^Sec-WebSocket-.*/gm)).toEqual(["Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo="]);
});

it("a client that violates the protocol or sends text is dropped right after the close frame", async () => {
  const texts = await opened();
  onFrame = (connection) => connection.close(1007, "text");
  const end = once(texts.client, "close");
  texts.client.send("text");
  expect(((await end) as [number])[0]).toBe(1007);
  await gone.promise;
});

it("a text frame is reported, and nothing after it is read", async () => {
  const { socket } = await raw(Buffer.concat([frame(0x81, 0x61), frame(0x82, 1)]));
  socket.end();
  await gone.promise;
  expect(said).toEqual([["frame", "61", false]]);
});

it("a peer that does not answer a close is dropped", async () => {
  closeMs = 20;
  const { socket } = await raw();
  (await ours.promise).close(1001, "going");
  expect(await gone.promise).toBe(1006);
  socket.destroy();
});

it("nothing is read after termination, even from the same chunk", async () => {
  onFrame = (connection) => connection.cut();
  await raw(Buffer.concat([frame(0x82, 1), frame(0x82, 2)]));
  expect(await gone.promise).toBe(1006);
  expect(said).toEqual([["frame", "01", true]]);
});
