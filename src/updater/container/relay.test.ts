import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { createTestAuthority } from "../../../test/support/fakes/certificates.ts";
import type { SupervisorConnection } from "../../domain/updater/container-supervisor.ts";
import { openRelay, type RelayDeps } from "./relay.ts";

const ignore = (): void => undefined;
const headers = { authorization: "Bearer token" };

/** A relay to a server that has a private CA and requires a client certificate. Without a token it returns 429. */
async function setUp(over: SupervisorConnection["tls"] = {}, deliver: RelayDeps["deliver"] = async (it) => it.send()) {
  const { ca, issue } = await createTestAuthority();
  const own = await issue({ commonName: "server", dns: ["fleet.example.com"] });
  const client = await issue({ commonName: "pod" });
  const https = createServer({ ...own, ca, requestCert: true });
  const server = new WebSocketServer({
    server: https,
    verifyClient: ({ req }, done) =>
      done(req.headers.authorization === headers.authorization, 429, "", { "Retry-After": "7" }),
  });
  await once(https.listen(0, "127.0.0.1"), "listening");
  const endpoint = `wss://127.0.0.1:${(https.address() as AddressInfo).port}/v1/opamp`;
  const tls = { ca_pem: ca, cert_pem: client.cert, key_pem: client.key, server_name_override: "fleet.example.com" };
  const relay = await openRelay({
    connection: () => ({ endpoint, tls: { ...tls, ...over }, environment: {} }),
    deliver,
    onConnecting: ignore,
    onUnreachable: ignore,
    log: { info: ignore, warn: ignore, error: ignore },
  });
  onTestFinished(() => {
    relay.close();
    https.close();
  });
  return { url: relay.url, server };
}

async function refusalOf(socket: WebSocket): Promise<IncomingMessage> {
  const [, response] = (await once(socket, "unexpected-response")) as [unknown, IncomingMessage];
  socket.on("error", ignore).terminate();
  return response;
}

describe("the relay", () => {
  it("passes pings while it delays a message, and keeps the order of messages and the close", async () => {
    const held = Promise.withResolvers<undefined>();
    const { url, server } = await setUp({}, async ({ frame, send }) => {
      if (frame.toString() === "held") await held.promise;
      send();
    });
    const received: string[] = [];
    const supervisor = new WebSocket(url, { headers }).on("message", (it: Buffer) => received.push(it.toString()));
    const [peer] = (await once(server, "connection")) as [WebSocket];
    peer.send("held");
    peer.send("next");
    peer.ping();
    await once(peer, "pong");
    peer.close(1013);
    await once(peer, "close");
    expect(received).toEqual([]);
    held.resolve(undefined);
    expect((await once(supervisor, "close"))[0]).toBe(1013);
    expect(received).toEqual(["held", "next"]);
  });

  it("passes a refusal on with its Retry-After", async () => {
    const refusal = await refusalOf(new WebSocket((await setUp()).url));
    expect([refusal.statusCode, refusal.headers["retry-after"]]).toEqual([429, "7"]);
  });

  it.each([{ server_name_override: "other.example.com" }, { ca_file: "/no/such/file" }])(
    "returns 502 with the unusable TLS settings %j",
    async (tls) => {
      expect((await refusalOf(new WebSocket((await setUp(tls)).url, { headers }))).statusCode).toBe(502);
    },
  );

  it("serves only its own path", async () => {
    const url = new URL("/v1/opamp", (await setUp()).url);
    expect((await refusalOf(new WebSocket(url, { headers }))).statusCode).toBe(404);
  });
});
