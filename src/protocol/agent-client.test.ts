import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { eventually } from "../../test/support/eventually.ts";
import { stopMonotonicClock } from "../../test/support/fakes/monotonic-clock.ts";
import { WebSocketServer, type WebSocket } from "ws";
import { createAgentClient, type AgentClient, type AgentClientOptions, type CustomSender } from "./agent-client.ts";
import { decodeAgentToServer, encodeServerToAgent } from "./codec.ts";
import type { AgentToServer, ServerToAgent } from "./messages.ts";

const UID = "0190a1b2-c3d4-7e8f-9a0b-1c2d3e4f5061";
const OTHER = "0190a1b2-c3d4-7e8f-9a0b-1c2d3e4f5062";
const HEALTH = {
  healthy: true,
  startTimeUnixNano: 1n,
  lastError: "",
  status: "",
  statusTimeUnixNano: 0n,
  componentHealthMap: new Map(),
};
const DESCRIPTION = { identifyingAttributes: new Map([["service.name", "x"]]), nonIdentifyingAttributes: new Map() };

/** A scripted OpAMP server that records the messages it receives. */
type Script = {
  endpoint: string;
  heard: AgentToServer[];
  upgrades: IncomingMessage[];
  sockets: WebSocket[];
  closes: number[];
  refuse: { status: number; headers: Record<string, string> }[];
  answer: (message: AgentToServer) => Partial<ServerToAgent> | undefined;
  stop(): Promise<void>;
};

async function startScript(): Promise<Script> {
  const http = createServer();
  const wss = new WebSocketServer({ noServer: true });
  const script: Omit<Script, "endpoint" | "stop"> = {
    heard: [],
    upgrades: [],
    sockets: [],
    closes: [],
    refuse: [],
    answer: () => ({}),
  };
  http.on("upgrade", (request, socket, head) => {
    script.upgrades.push(request);
    const refusal = script.refuse.shift();
    if (refusal !== undefined) {
      const headers = Object.entries(refusal.headers).map(([key, value]) => `${key}: ${value}\r\n`);
      socket.end(`HTTP/1.1 ${refusal.status} No\r\n${headers.join("")}Content-Length: 0\r\nConnection: close\r\n\r\n`);
      return;
    }
    wss.handleUpgrade(request, socket, head, (websocket) => {
      script.sockets.push(websocket);
      websocket.on("close", (code) => script.closes.push(code));
      websocket.on("message", (data) => {
        const message = decodeAgentToServer(data as Buffer);
        script.heard.push(message);
        const answer = script.answer(message);
        if (answer !== undefined) websocket.send(encodeServerToAgent(reply(message.instanceUid, answer)));
      });
    });
  });
  await new Promise<void>((resolve) => http.listen(0, "127.0.0.1", resolve));
  const { port } = http.address() as AddressInfo;
  return Object.assign(script, {
    endpoint: `ws://127.0.0.1:${port}/v1/opamp`,
    async stop() {
      for (const socket of script.sockets) socket.terminate();
      await new Promise((resolve) => http.close(resolve));
    },
  });
}
const reply = (instanceUid: string, more: Partial<ServerToAgent> = {}): ServerToAgent => ({
  instanceUid,
  flags: 0n,
  capabilities: 0x1fn,
  ...more,
});

let server: Script;
let client: (AgentClient & CustomSender) | undefined;
let received: ServerToAgent[];
const log = { info: () => undefined, warn: () => undefined };

beforeEach(async () => {
  server = await startScript();
  received = [];
});
afterEach(async () => {
  await client?.stop();
  await server.stop();
});

function start(more: Partial<AgentClientOptions> = {}): AgentClient & CustomSender {
  client = createAgentClient({
    endpoint: server.endpoint,
    headers: { Authorization: "Bearer secret" },
    instanceUid: UID,
    capabilities: 0x2819n,
    state: () => ({ agentDescription: DESCRIPTION, health: HEALTH }),
    onMessage: (message) => void received.push(message),
    log,
    chance: () => 0,
    ...more,
  });
  client.start();
  return client;
}
const partsOf = ({ sequenceNum, agentDescription, health }: AgentToServer) => [
  Number(sequenceNum),
  agentDescription !== undefined,
  health !== undefined,
];

describe("an agent sends", () => {
  it("full state first, then changes, then only heartbeats", async () => {
    // The change follows the first message before any timer can fire.
    const onConnected = () => queueMicrotask(() => agent.update(["health"]));
    stopMonotonicClock(); // or a pause of three heartbeats would end the connection
    const agent: AgentClient = start({ heartbeatIntervalMs: 60, onConnected });
    await eventually("a heartbeat", () => server.heard.length >= 3);
    expect(server.heard.slice(0, 3).map(partsOf)).toEqual([
      [0, true, true],
      [1, false, true],
      [2, false, false],
    ]);
    expect(server.upgrades[0]?.headers.authorization).toBe("Bearer secret");
  });

  it("a custom message every minute instead of every second heartbeat", async () => {
    const agent = start();
    await eventually("the first message", () => server.heard.length === 1);
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    try {
      for (let minute = 0; minute < 2; minute++) {
        agent.sendCustom({ capability: "c", type: "t", data: Buffer.of(1) });
        vi.advanceTimersByTime(60_200);
      }
    } finally {
      vi.useRealTimers();
    }
    await eventually("two minutes of messages", () => server.heard.length >= 5);
    expect(server.heard.slice(1).map(({ customMessage }) => customMessage?.type)).toEqual([
      "t",
      undefined,
      "t",
      undefined,
    ]);
  });

  it("only changes after a reconnect, and continues its sequence", async () => {
    // The client reconnects immediately, so `onDisconnected` is the only chance to make a change while it is offline.
    const agent: AgentClient = start({ onDisconnected: () => agent.update(["health"]) });
    await eventually("the first message", () => server.heard.length === 1);
    server.sockets[0]?.terminate();
    await eventually("the second connection", () => server.heard.length === 2);
    expect(server.heard.map(partsOf)).toEqual([
      [0, true, true],
      [1, false, true],
    ]);
  });

  it("nothing on a closing connection, so that the sequence has no gap after the reconnect", async () => {
    const opamp = { destinationEndpoint: "", heartbeatIntervalSeconds: 1n };
    start();
    await eventually("the first message", () => server.heard.length === 1);
    const [socket] = server.sockets;
    socket?.send(encodeServerToAgent(reply(UID, { connectionSettings: { hash: Buffer.of(1), opamp } })));
    // A server that begins to close and never finishes.
    socket?.close(1001);
    socket?.pause();
    await eventually("the second connection", () => server.heard.length >= 2);
    expect(server.heard[1]?.sequenceNum).toBe(1n);
  });

  it("full state once when the server requests it", async () => {
    server.answer = ({ sequenceNum }) => ({ flags: sequenceNum === 0n ? 1n : 0n });
    start();
    await eventually("the answer", () => received.length === 2);
    expect(server.heard.map(partsOf)).toEqual([
      [0, true, true],
      [1, true, true],
    ]);
  });

  it("nothing in answer to a message that asks for nothing", async () => {
    const agent = start();
    await eventually("the answer", () => received.length === 1);
    agent.update(["health"]);
    await eventually("what was asked for by us", () => received.length === 2);
    expect(server.heard.map(partsOf)).toEqual([
      [0, true, true],
      [1, false, true],
    ]);
  });

  it("a disconnect message when it is stopped, and closes with 1000", async () => {
    const agent = start();
    await eventually("the first message", () => server.heard.length === 1);
    await agent.stop();
    await eventually("the close", () => server.closes.length === 1);
    expect(server.heard.at(-1)?.agentDisconnect).toBe(true);
    expect(server.closes).toEqual([1000]);
  });

  it("heartbeats at the interval that the server sets, and none if that is 0", async () => {
    const off = (heartbeatIntervalSeconds: bigint) => ({
      connectionSettings: { hash: Buffer.of(1), opamp: { destinationEndpoint: "", heartbeatIntervalSeconds } },
    });
    server.answer = ({ instanceUid, sequenceNum }) => (instanceUid === UID ? off(sequenceNum < 1n ? 1n : 0n) : {});
    const heardOf = (uid: string) => server.heard.filter(({ instanceUid }) => instanceUid === uid).length;
    stopMonotonicClock(); // or a pause of three heartbeats would end the connection
    const witness = start({ heartbeatIntervalMs: 300, instanceUid: OTHER });
    start({ heartbeatIntervalMs: 60_000 });
    await eventually("one heartbeat", () => heardOf(UID) === 2);
    const before = heardOf(OTHER);
    await eventually("more than a second of the witness's heartbeats", () => heardOf(OTHER) >= before + 4);
    expect(heardOf(UID)).toBe(2);
    await witness.stop();
  });
});

describe("another instance UID", () => {
  it("assigned by the server is used on the same connection, with a continued sequence and full state", async () => {
    server.answer = ({ instanceUid }) =>
      instanceUid === UID ? { agentIdentification: { newInstanceUid: OTHER } } : {};
    const agent = start();
    await eventually("the second message", () => server.heard.length === 2);
    expect(server.heard.map(({ instanceUid }) => instanceUid)).toEqual([UID, OTHER]);
    expect(server.heard.map(partsOf)).toEqual([
      [0, true, true],
      [1, true, true],
    ]);
    expect(agent.instanceUid).toBe(OTHER);
    expect(server.upgrades).toHaveLength(1);
  });

  it("in a server message causes that message to be ignored", async () => {
    server.answer = () => undefined;
    start();
    await eventually("the first message", () => server.heard.length === 1);
    server.sockets[0]?.send(encodeServerToAgent(reply(OTHER, { command: { type: 0 } })));
    server.sockets[0]?.send(encodeServerToAgent(reply(UID)));
    await eventually("its own", () => received.length === 1);
    expect(received[0]?.command).toBeUndefined();
  });
});

describe("a server that refuses", () => {
  it.each([503, 429])("with %i is not retried before its Retry-After", async (status) => {
    server.refuse = [{ status, headers: { "Retry-After": "1" } }];
    const began = performance.now();
    start();
    await eventually("the second try", () => server.heard.length === 1);
    expect(performance.now() - began).toBeGreaterThanOrEqual(1_000);
  });

  it("with 401 is retried with the current credential", async () => {
    server.refuse = [{ status: 401, headers: {} }];
    let token = "old";
    start({
      headers: () => ({ Authorization: `Bearer ${token}` }),
      onDisconnected: () => {
        token = "new";
      },
    });
    await eventually("the second try", () => server.heard.length === 1);
    expect(server.upgrades.map(({ headers }) => headers.authorization)).toEqual(["Bearer old", "Bearer new"]);
  });

  it("with a redirect is retried, and the credential is not sent to the redirect's target", async () => {
    const elsewhere = await startScript();
    server.refuse = [{ status: 302, headers: { Location: elsewhere.endpoint } }];
    start();
    await eventually("the second try", () => server.heard.length === 1);
    expect(elsewhere.upgrades).toHaveLength(0);
    await elsewhere.stop();
  });

  it("with UNAVAILABLE is not retried before the delay that it requested", async () => {
    server.answer = ({ sequenceNum }) =>
      sequenceNum === 0n
        ? { errorResponse: { type: 2, errorMessage: "busy", retryAfterNanoseconds: 700_000_000n } }
        : {};
    const began = performance.now();
    start();
    await eventually("the second connection", () => server.heard.length === 2);
    expect(server.upgrades).toHaveLength(2);
    expect(performance.now() - began).toBeGreaterThanOrEqual(700);
  });

  it("a malformed server message causes a reconnect", async () => {
    server.answer = ({ sequenceNum }) => (sequenceNum === 0n ? undefined : {});
    start();
    await eventually("the first message", () => server.heard.length === 1);
    server.sockets[0]?.send(Buffer.from("05aa", "hex"));
    await eventually("the second connection", () => server.heard.length === 2);
    await expect.poll(() => server.closes).toEqual([1007]);
  });

  it("a server that is silent for three heartbeats counts as gone, even if TCP stays open", async () => {
    server.answer = () => undefined;
    start({ heartbeatIntervalMs: 50 });
    await eventually("another connection", () => server.upgrades.length >= 2);
  });

  it("a message handler that throws does not stop later messages", async () => {
    const agent = start({
      onMessage: (message) => {
        received.push(message);
        throw new Error("handler");
      },
    });
    await eventually("the first answer", () => received.length === 1);
    agent.update(["health"]);
    await eventually("the second answer", () => received.length === 2);
  });
});
