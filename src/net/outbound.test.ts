/** Each HTTP client of the product against a real tinyproxy. The destinations have names that only the proxy resolves. */
import { execFile } from "node:child_process";
import dns from "node:dns";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { syncBuiltinESMExports } from "node:module";
import { connect, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import tls from "node:tls";
import { inspect, promisify } from "node:util";
import { request } from "undici";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { WebSocketServer } from "ws";
import { createArtifactSource } from "../activities/artifact/artifact-source.ts";
import { createExecutorHttp } from "../activities/executor/executor-http.ts";
import { gitAccess } from "../git/environment.ts";
import { callGitHost } from "../git/host/http.ts";
import { createDispatcher, type DispatcherOptions } from "./dispatcher.ts";
import { createFetch } from "./fetch.ts";
import { proxyErrorIn } from "./proxy-error.ts";
import { systemClock } from "../updater/clock.ts";
import { systemFiles } from "../updater/disk/files.ts";
import { createDownloader } from "../updater/install/download.ts";
import { probeServer } from "../updater/enroll/probe-server.ts";
import { createTestAuthority, type Issued } from "../../test/support/fakes/certificates.ts";
import { lowPort } from "../../test/support/low-port.ts";
import { myrctl } from "../../test/support/myrctl.ts";
import {
  BLOCKED,
  canRunProxy,
  PROXY_PASSWORD,
  resolvingOnly,
  startForwardProxy,
  type ForwardProxy,
} from "../../test/support/processes/forward-proxy.ts";

const CERTIFIED = ["site.test", "cdn.test", "public.test", "private.test", "vault.internal", "mirror.corp"];
/** What this process resolves, in place of DNS. Nothing connects to the documentation address. */
const LOCAL_DNS: Record<string, string> = {
  "127.0.0.1": "127.0.0.1",
  "direct.test": "127.0.0.1",
  "private.test": "127.0.0.1",
  "public.test": "203.0.113.1",
};

let proxy: ForwardProxy;
let ca: string;
let identity: Issued;
let ports: { http: number; https: number; ws: number };
let seen: IncomingMessage[] = [];
const servers: Server[] = [];
const defaultCas = tls.getCACertificates("default");

/** Redirects to `?to=`, or echoes the method and body. */
function answer(incoming: IncomingMessage, response: ServerResponse): void {
  seen.push(incoming);
  const location = new URL(incoming.url ?? "", "http://site").searchParams.get("to");
  if (location !== null) return void response.writeHead(302, { location }).end();
  void incoming.toArray().then((body) => response.end(`${incoming.method}${body.join("")}`));
}

async function listen(server: Server): Promise<number> {
  servers.push(server);
  new WebSocketServer({ server }).on("connection", (socket) => socket.on("error", () => undefined));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

function lookUp(name: string, options: dns.LookupOptions, done: (...answer: unknown[]) => void): void {
  const address = LOCAL_DNS[name];
  if (address === undefined) setImmediate(done, Object.assign(new Error("not found"), { code: "ENOTFOUND" }));
  else if (options.all === true) setImmediate(done, null, [{ address, family: 4 }]);
  else setImmediate(done, null, address, 4);
}

async function makeFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-outbound-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

const at = (scheme: "http" | "https", host: string): string => `${scheme}://${host}:${ports[scheme]}/`;
const through = (url: string) => ({ HTTPS_PROXY: url, http_proxy: url, NO_PROXY: "direct.test" });

async function viaUndici(url: string, env: NodeJS.ProcessEnv, options: DispatcherOptions = {}): Promise<string> {
  const dispatcher = createDispatcher({ ...options, env, connectTimeoutMs: 120_000 });
  onTestFinished(() => dispatcher.destroy());
  return await (await request(url, { dispatcher, method: "POST", body: " body" })).body.text();
}
const viaNode = async (url: string, env: NodeJS.ProcessEnv): Promise<string> =>
  await (await createFetch(new URL(url), undefined, env)(url, { method: "POST", body: " body" })).text();
const failureOf = (work: Promise<unknown>): Promise<unknown> => work.catch((error: unknown) => error);

describe.skipIf(!canRunProxy())("outbound requests (skipped without tinyproxy)", () => {
  beforeAll(async () => {
    const authority = await createTestAuthority();
    ca = authority.ca;
    identity = await authority.issue({ commonName: "site", dns: [...CERTIFIED, "direct.test"], ip: ["127.0.0.1"] });
    ports = {
      http: await listen(createServer(answer)),
      https: await listen(createTlsServer({ ...identity, ca, requestCert: true, rejectUnauthorized: false }, answer)),
      ws: await listen(createServer()),
    };
    proxy = await startForwardProxy([...CERTIFIED, "uncertified.test"], [ports.https, ports.ws]);
    tls.setDefaultCACertificates([ca]);
    vi.spyOn(dns, "lookup").mockImplementation(lookUp as unknown as typeof dns.lookup);
    syncBuiltinESMExports();
  });
  afterAll(async () => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    tls.setDefaultCACertificates(defaultCas);
    await proxy?.stop();
    for (const server of servers) server.close().closeAllConnections();
  });
  beforeEach(() => {
    seen = [];
    for (const [name, value] of Object.entries(through(proxy.url))) vi.stubEnv(name, value);
  });
  afterEach(() => void vi.unstubAllEnvs());

  describe.each([
    ["undici", viaUndici],
    ["node:http", viaNode],
  ])("the %s client", (_, send) => {
    it.each(["http", "https"] as const)("reaches an %s site, which never sees the credentials", async (scheme) => {
      await expect(send(at(scheme, "site.test"), {})).rejects.toThrow();
      expect(await send(at(scheme, "site.test"), through(proxy.url))).toBe("POST body");
      expect(seen.map(({ url, headers }) => [url, headers.host, headers["proxy-authorization"]])).toEqual([
        ["/", `site.test:${ports[scheme]}`, undefined],
      ]);
    });

    it.each(["127.0.0.1", "direct.test"])("reaches %s directly", async (host) => {
      const env = through(`http://127.0.0.1:${await lowPort()}`);
      for (const scheme of ["http", "https"] as const) expect(await send(at(scheme, host), env)).toBe("POST body");
    });

    it("verifies the certificate inside the tunnel", async () => {
      const error = await failureOf(send(at("https", "uncertified.test"), through(proxy.url)));
      expect(inspect(error)).toContain("ERR_TLS_CERT_ALTNAME_INVALID");
    });

    it("speaks TLS to an https proxy", async () => {
      const front = tls.createServer(identity, (socket) => {
        const back = connect(proxy.port, "127.0.0.1").on("error", () => socket.destroy());
        socket.on("error", () => back.destroy());
        socket.pipe(back).pipe(socket);
      });
      onTestFinished(() => void front.close());
      await once(front.listen(0, "127.0.0.1"), "listening");
      const env = through(`https://ana:${PROXY_PASSWORD}@127.0.0.1:${(front.address() as AddressInfo).port}`);
      for (const scheme of ["http", "https"] as const)
        expect(await send(at(scheme, "site.test"), env)).toBe("POST body");
    });

    it("reports why the proxy failed, without revealing credentials or the destination", async () => {
      const anonymous = `http://127.0.0.1:${proxy.port}`;
      const site = at("https", "site.test");
      for (const [url, proxyUrl, code] of [
        [site, anonymous, "PROXY_AUTHENTICATION"],
        [at("http", "site.test"), anonymous, "PROXY_AUTHENTICATION"],
        [site, proxy.url.replace("ana", "bob"), "PROXY_AUTHENTICATION"],
        [at("https", BLOCKED), proxy.url, "PROXY_REFUSED"],
        [at("https", "unknown.test"), proxy.url, "PROXY_UNREACHABLE"],
        [site, proxy.url.replace(/\d+$/, String(await lowPort())), "PROXY_UNREACHABLE"],
        [site, proxy.url.replace("http", "socks5"), "PROXY_INVALID"],
        [at("http", "site.test"), proxy.url.replace("http", "socks5"), "PROXY_INVALID"],
      ] as const) {
        const error = await failureOf(send(url, through(proxyUrl)));
        expect(proxyErrorIn(error)?.code, `${url} through ${proxyUrl}`).toBe(code);
        expect(proxyErrorIn(error)?.message).not.toContain(".test");
        expect(inspect(error, { depth: null })).not.toMatch(new RegExp(`${PROXY_PASSWORD}|Basic `));
      }
      expect(seen).toEqual([]);
    });
  });

  it("presents a client certificate to the destination", async () => {
    await viaUndici(at("https", "site.test"), through(proxy.url), { tls: { ca, ...identity } });
    expect(seen.map(({ socket }) => (socket as tls.TLSSocket).authorized)).toEqual([true]);
  });

  it("tunnels the enrollment probe, and distinguishes the proxy's refusal from the server's", async () => {
    const probe = (endpoint: string) => probeServer({ endpoint, token: "token", tls: { ca } });
    expect(await probe(`wss://site.test:${ports.https}/`)).toBeUndefined();
    expect(await probe(`ws://site.test:${ports.ws}/`)).toBeUndefined();
    vi.stubEnv("HTTPS_PROXY", proxy.url.replace("ana", "bob"));
    expect(await probe(`wss://site.test:${ports.https}/`)).toContain("HTTPS_PROXY");
  });

  it("reaches an executor, and names the proxy if the proxy refuses", async () => {
    const http = createExecutorHttp(() => new Date());
    onTestFinished(() => http.close());
    const ask = (host: string, verifyTls: boolean) =>
      http.ask({ executor: "awx", method: "GET", url: at("https", host), headers: {}, timeoutMs: 120_000, verifyTls });
    expect(await ask("uncertified.test", false)).toMatchObject({ status: 200, text: "GET" });
    await expect(ask("uncertified.test", true)).rejects.toThrow("ERR_TLS_CERT_ALTNAME_INVALID");
    await expect(ask(BLOCKED, true)).rejects.toThrow(/HTTPS_PROXY.*403/);
  });

  it("reaches the API of a Git host", async () => {
    const call = callGitHost({ url: at("https", "site.test"), token: "planted", now: () => new Date() });
    await expect(call).rejects.toThrow("HTTP 200 without a JSON object");
    expect(seen.map(({ headers }) => headers.authorization)).toEqual(["Bearer planted"]);
  });

  it("gives up on a proxy that never answers", async () => {
    const silent = createServer().on("connect", (_, socket) =>
      socket
        .on("error", () => undefined)
        .on("end", () => socket.destroy())
        .resume(),
    );
    const env = through(`http://127.0.0.1:${await listen(silent)}`);
    const dispatcher = createDispatcher({ env, connectTimeoutMs: 100 });
    onTestFinished(() => dispatcher.destroy());
    await expect(request(at("https", "site.test"), { dispatcher })).rejects.toMatchObject({
      code: "PROXY_UNREACHABLE",
    });
  });

  it("keeps the updater's downloads on its allow list, and names the proxy that refuses", async () => {
    const folder = await makeFolder();
    const clock = { ...systemClock, sleep: () => Promise.resolve() };
    const download = (url: string, name: string) =>
      createDownloader({ files: systemFiles, clock, log: { info: () => undefined } })({
        url,
        headers: () => [],
        allowedUrlPrefixes: [at("https", "site.test"), at("https", BLOCKED)],
        spoolFile: join(folder, name),
        maxBytes: 100,
        idleTimeoutMs: 120_000,
        signal: new AbortController().signal,
      });
    const redirected = download(`${at("https", "site.test")}a?to=${at("https", "cdn.test")}a`, "redirected");
    await expect(redirected).rejects.toThrow("policy_refused");
    expect(seen).toHaveLength(1);
    await expect(download(`${at("https", BLOCKED)}a`, "blocked")).rejects.toThrow(/HTTPS_PROXY.*403/);
  });

  it("makes Git follow the same proxy and NO_PROXY rules", async () => {
    const ask = async (url: string): Promise<string[]> => {
      seen = [];
      const { env } = await gitAccess({ url, timeoutMs: 120_000 });
      const [command, ...prefix] = await resolvingOnly(await makeFolder(), ["direct.test"]);
      await promisify(execFile)(command, [...prefix, "git", "ls-remote", url], { env }).catch(() => undefined);
      return [...new Set(seen.map(({ headers }) => (headers.via === undefined ? "direct" : "proxied")))];
    };
    vi.stubEnv("http_proxy", undefined);
    vi.stubEnv("HTTP_PROXY", proxy.url);
    vi.stubEnv("NO_PROXY", `direct.test:${ports.http}`);
    expect(await ask(at("http", "site.test"))).toEqual(["proxied"]);
    expect(await ask(at("http", "direct.test"))).toEqual(["direct"]);
    expect(await ask(at("http", "127.0.0.1"))).toEqual(["direct"]);
  });

  it("makes myrctl name the proxy that refuses", async () => {
    const tokenFile = join(await makeFolder(), "token");
    await writeFile(tokenFile, "token");
    const env = { ...through(proxy.url), MYRIARCH_SERVER: at("https", BLOCKED), MYRIARCH_TOKEN_FILE: tokenFile };
    const { code, err } = await myrctl(["get", "agents"], env);
    expect(code).not.toBe(0);
    expect(err).toMatch(/HTTPS_PROXY.*403/);
  });

  it.each([
    ["https", "site.test", "https", "cdn.test", true],
    ["http", "site.test", "http", "site.test", true],
    ["http", "site.test", "http", "public.test", true],
    ["https", "mirror.corp", "https", "vault.internal", true],
    ["https", "private.test", "https", "127.0.0.1", true],
    ["http", "site.test", "http", "cdn.test", false],
    ["https", "site.test", "https", "private.test", false],
    ["https", "public.test", "https", "vault.internal", false],
    ["https", "site.test", "https", "direct.test", false],
    ["https", "site.test", "https", "127.0.0.1", false],
  ] as const)("a download from %s://%s may redirect to %s://%s: %s", async (scheme, host, toScheme, to, allowed) => {
    const source = createArtifactSource();
    onTestFinished(() => source.close());
    const result = await failureOf(source.readSmall(`${at(scheme, host)}?to=${at(toScheme, to)}`, 100));
    expect(result).toMatchObject(allowed ? Buffer.from("GET") : { code: "artifact_redirect_refused" });
    expect(seen).toHaveLength(allowed ? 2 : 1);
  });
});
