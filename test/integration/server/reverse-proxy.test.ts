/** Checks docs/install.md#reverse-proxy with `deploy/proxy/nginx.conf` in a real nginx, in front of two replicas. */
import { spawnSync } from "node:child_process";
import { chmod, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { connect, type ClientHttp2Session } from "node:http2";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { logTail, startChild, type Child } from "../../../src/embedded/child.ts";
import { createAgentClient, type AgentClient } from "../../../src/protocol/agent-client.ts";
import { appendEvent } from "../../../src/store/events.ts";
import { createApiToken } from "../../../src/store/auth/tokens.ts";
import { agentRowWhere, type AgentRow } from "../../support/rows/agent-rows.ts";
import { createTestAuthority, type TestAuthority } from "../../support/fakes/certificates.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { lowPort } from "../../support/low-port.ts";
import { eventually } from "../../support/eventually.ts";
import { description, health, newUid, silentLog } from "../../support/worlds/opamp.ts";
import { ownServices } from "../../support/own-services.ts";
import { enroll, startReplicas, type Replicas } from "../../support/processes/replicas.ts";

const SITE = fileURLToPath(new URL("../../../deploy/proxy/nginx.conf", import.meta.url));
const hasNginx = spawnSync("nginx", ["-v"]).status === 0;
/** A loopback address that differs from the proxy's. Replicas trust forwarded headers only from the proxy's address. */
const CLIENT = "127.0.0.2";
const MIB = 1024 ** 2;
const FORGED = "198.51.100.7";

// Only Linux has the loopback address of `CLIENT`.
describe.runIf(hasNginx && process.platform === "linux")("two replicas behind nginx (skipped without nginx)", () => {
  let db: TestDatabase;
  let folder: string;
  let authority: TestAuthority;
  let replicas: Replicas;
  let nginx: Child;
  let ports: { plain: number; tls: number };
  let apiToken: string;
  const agents: AgentClient[] = [];

  beforeAll(async () => {
    db = await createTestDatabase();
    authority = await createTestAuthority();
    folder = await mkdtemp(join(tmpdir(), "myriarch-nginx-"));
    await chmod(folder, 0o711); // If root starts nginx, its workers run as another user.
    ports = { plain: await lowPort(), tls: await lowPort() };
    replicas = await startReplicas({
      databaseUrl: db.url,
      temporalAddress: ownServices().temporalAddress,
      count: 2,
      env: { MYRIARCH_SERVER_PUBLIC_URL: "https://fleet.example.com", MYRIARCH_SERVER_TRUSTED_PROXIES: "127.0.0.1" },
    });
    const made = { name: "proxy", owner: "ana", role: "operator", createdBy: "test", expiresAt: null } as const;
    apiToken = (await createApiToken(db.pool, { ...made, at: new Date() }))?.token ?? "";
    nginx = await startNginx();
  });
  afterAll(async () => {
    await Promise.all(agents.map((agent) => agent.stop()));
    await nginx?.stop();
    await replicas?.stop();
    if (folder !== undefined) await rm(folder, { recursive: true, force: true });
    await db?.drop();
  });

  async function startNginx(): Promise<Child> {
    const own = await authority.issue({ commonName: "proxy", dns: ["fleet.example.com"], ip: ["127.0.0.1"] });
    await writeFile(join(folder, "fleet.pem"), own.cert);
    await writeFile(join(folder, "fleet.key"), own.key, { mode: 0o600 });
    const [one, two] = replicas.all;
    const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
      (of) => `${of}_temp_path ${folder}/${of};`,
    );
    const places: [string, string][] = [
      ["pid /run/nginx.pid;", `pid ${folder}/nginx.pid;`],
      ["\nhttp {\n", `\nhttp {\n${temporary.join("\n")}\n`],
      ["server 10.0.0.11:8080 ", `server 127.0.0.1:${one.port} `],
      ["server 10.0.0.12:8080 ", `server 127.0.0.1:${two?.port} `],
      ["listen 80;", `listen 127.0.0.1:${ports.plain};`],
      ["listen 443 ssl http2;", `listen 127.0.0.1:${ports.tls} ssl http2;`],
      ["/etc/nginx/tls/fleet.pem", join(folder, "fleet.pem")],
      ["/etc/nginx/tls/fleet.key", join(folder, "fleet.key")],
    ];
    let site = await readFile(SITE, "utf8");
    for (const [from, to] of places) {
      expect(site).toContain(from);
      site = site.replaceAll(from, to);
    }
    await writeFile(join(folder, "nginx.conf"), site);
    const child = await startChild({
      name: "nginx",
      command: "nginx",
      args: ["-p", folder, "-c", join(folder, "nginx.conf"), "-e", "stderr", "-g", "daemon off;"],
      env: process.env,
      cwd: folder,
      logFile: join(folder, "nginx.log"),
      stopSteps: [
        { signal: "SIGTERM", waitMs: 10_000 },
        { signal: "SIGKILL", waitMs: 5_000 },
      ],
    });
    await eventually("nginx answers", async () => {
      if (child.exit() !== undefined) throw new Error(`nginx ended:\n${logTail(child)}`);
      return (await ask("GET", "/healthz").catch(() => undefined))?.status === 200;
    });
    return child;
  }

  type Answer = { status: number; headers: Record<string, unknown> };
  const ask = (method: string, path: string, headers: object = {}, body?: Uint8Array): Promise<Answer> =>
    new Promise((resolve, reject) => {
      const to = { host: "127.0.0.1", port: ports.tls, localAddress: CLIENT, ca: authority.ca, agent: false };
      const asked = request({ ...to, method, path, headers: { ...headers } }, (response) => {
        response.resume().on("end", () => resolve({ status: response.statusCode ?? 0, headers: response.headers }));
      });
      asked.on("error", reject).end(body);
    });
  const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

  it("a server-sent event arrives over HTTP/2 at once, without buffering", async () => {
    const session: ClientHttp2Session = connect(`https://127.0.0.1:${ports.tls}`, { ca: authority.ca });
    try {
      const stream = session.request({ ":path": "/api/v1/events", ...bearer(apiToken) });
      let text = "";
      stream.setEncoding("utf8").on("data", (part: string) => (text += part));
      await eventually("the first sign of life", () => text.includes("event: ping"));
      await appendEvent(db.pool, "rollout:demo/1", { k: 4711 });
      // No later data could flush a buffered event: a ping is only 60 bytes, and comes every 15 seconds.
      await eventually("the event", () => text.includes('"k":4711'));
    } finally {
      session.destroy();
    }
  });

  it("the audit log has the client's own address, whatever it writes into X-Forwarded-For; its cookie is Secure", async () => {
    const forged = { "x-forwarded-for": FORGED, forwarded: `for=${FORGED}` };
    const opened = await ask("POST", "/api/v1/session", { ...bearer(apiToken), ...forged });
    expect(opened.status).toBe(201);
    expect(String(opened.headers["set-cookie"])).toMatch(/^__Host-myriarch_session=.*; Secure$/);
    expect((await ask("GET", "/api/v1/me", { ...bearer("wrong"), ...forged })).status).toBe(401);
    const { rows } = await db.pool.query<{ outcome: string; address: string }>(
      "select outcome, detail->>'address' as address from audit where detail ? 'address' order by seq",
    );
    expect(rows).toEqual([
      { outcome: "accepted", address: CLIENT },
      { outcome: "refused", address: CLIENT },
    ]);
  });

  it("the replicas enforce the size limits of messages and archives", async () => {
    const headers = { ...bearer(await enroll(db.pool, "polls")), "content-type": "application/x-protobuf" };
    const message = await ask("POST", "/v1/opamp", headers, new Uint8Array(17 * MIB));
    // The 413 must come from the replica. nginx would send an HTML page, which agents cannot parse.
    expect([message.status, message.headers["content-type"]]).toEqual([413, "application/x-protobuf"]);
    // A 403 for the token's role shows that nginx passed the request on without waiting for its body.
    const large = { ...bearer(apiToken), "content-length": 1024 * MIB };
    expect((await ask("PUT", `/api/v1/uploads/${"0".repeat(64)}/x.tar.gz?offset=0`, large)).status).toBe(403);
  });

  it("agents connect to both replicas; if one is killed, its agent moves and requests continue", async () => {
    const rows = [await startAgent("web-1"), await startAgent("web-2")];
    // nginx sent the second agent to the replica with fewer connections.
    expect(new Set(rows.map((row) => row["replica"])).size).toBe(2);
    await replicas.all[0].kill();
    const reads = await Promise.all(Array.from({ length: 10 }, () => ask("GET", "/api/v1/me", bearer(apiToken))));
    expect(new Set(reads.map(({ status }) => status))).toEqual(new Set([200]));
    expect((await ask("POST", "/api/v1/session", bearer(apiToken))).status).toBe(201);
    await eventually("both agents on the other replica", async () => {
      const { rows: now } = await db.pool.query<AgentRow>("select replica from agents where connected");
      return now.length === 2 && now[0]?.["replica"] === now[1]?.["replica"];
    });
  });

  /** Starts an agent that connects through nginx. Resolves with its database row once it is connected. */
  async function startAgent(host: string): Promise<AgentRow> {
    const agentDescription = description({ "service.name": "otelcol" }, { "host.name": host });
    const state = { agentDescription, health: health(true) };
    const agent = createAgentClient({
      endpoint: `wss://127.0.0.1:${ports.tls}/v1/opamp`,
      headers: bearer(await enroll(db.pool, host)),
      tls: { ca: authority.ca },
      instanceUid: newUid(),
      capabilities: 0x7807n,
      state: () => state,
      onMessage: () => undefined,
      log: silentLog,
      chance: () => 0,
    });
    agents.push(agent);
    agent.start();
    return agentRowWhere(db.pool, agent.instanceUid, "the agent's row", (row) => row["connected"] === true);
  }
});
