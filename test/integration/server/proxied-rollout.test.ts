/**
 * An installation whose server and host can connect out only through a real tinyproxy. Name resolution enforces this:
 * only the proxy resolves Git, the mirror, TUF, the receivers and the server, and only the server resolves its depot.
 */
import { once } from "node:events";
import { readdir, readFile, writeFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { request } from "undici";
import { expect, onTestFinished, test } from "vitest";
import { currentVersion, prepareRealHost } from "../../../src/demo/stage/real-host.ts";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import { logTail, startChild, type Child } from "../../../src/embedded/child.ts";
import { programPath } from "../../../src/embedded/program.ts";
import { createDispatcher } from "../../../src/net/dispatcher.ts";
import { registerDepot } from "../../../src/store/depot/depots.ts";
import { poke, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { eventually } from "../../support/eventually.ts";
import { createTestAuthority, type Issued } from "../../support/fakes/certificates.ts";
import { createHttpsGitServer } from "../../support/fakes/git-servers.ts";
import { startOtlpReceiver } from "../../support/fakes/otlp-receiver.ts";
import { serveTufRepository } from "../../support/fakes/tuf-repository.ts";
import { lowPort } from "../../support/low-port.ts";
import { myrctl } from "../../support/myrctl.ts";
import {
  canRunProxy,
  PROXY_PASSWORD,
  resolvingOnly,
  startForwardProxy,
} from "../../support/processes/forward-proxy.ts";
import { END_WITH_PARENT, prepareInstallation } from "../../support/worlds/small-installation.ts";

const NAMES = ["fleet", "git", "releases", "cdn", "hooks", "id", "tuf", "traces", "metrics"].map(
  (name) => `${name}.test`,
);
const SECRET = "planted-secret-".padEnd(32, "a");
const ONE = JSON.stringify({ status: "success", data: { resultType: "scalar", result: [0, "1"] } });
const CHECK = {
  name: "one",
  provider: "metrics",
  query: "1",
  condition: "result == 1",
  initialDelay: "0",
  count: 1,
  interval: "1s",
  inconclusiveLimit: 100,
};
const named = (url: string, name: string): string => url.replace("127.0.0.1", `${name}.test`);
const onEnd = (close: () => Promise<unknown>): void => onTestFinished(async () => void (await close()), 120_000);

/** One HTTPS server: a mirror that redirects to a CDN, a webhook receiver, an analysis provider, and an identity provider's metadata. */
async function serveSites(identity: Issued, mirror: string) {
  const visits: string[] = [];
  const answer = (
    { headers: { host = "", authorization }, url = "" }: IncomingMessage,
    response: ServerResponse,
  ): void => {
    const site = host.replace(/\..*/, "");
    visits.push(`${site} ${url}`);
    const issuer = `https://${host}`;
    if (site === "cdn")
      readFile(join(mirror, url)).then(
        (bytes) => response.end(bytes),
        () => response.writeHead(404).end(),
      );
    else if (site === "metrics") response.writeHead(authorization === `Bearer ${SECRET}` ? 200 : 401).end(ONE);
    else if (site === "releases" && url.endsWith("/")) response.end('<a href="v0.161.0/">v0.161.0/</a>');
    else if (site === "releases") response.writeHead(302, { location: issuer.replace(site, "cdn") + url }).end();
    else
      response
        .writeHead(200, { "content-type": "application/json" })
        .end(JSON.stringify({ issuer, authorization_endpoint: `${issuer}/authorize` }));
  };
  const server = createServer(identity, answer);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onEnd(async () => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { port, visits, url: (name: string) => `https://${name}.test:${port}` };
}

test.skipIf(!canRunProxy())(
  "a rollout completes through a proxy (skipped without tinyproxy)",
  async () => {
    const it = await prepareInstallation(["0.160.0", "0.161.0"], onEnd);
    const at = (name: string): string => join(it.root, name);
    const authority = await createTestAuthority();
    const identity = await authority.issue({ commonName: "sites", dns: NAMES, ip: ["127.0.0.1"] });
    const sites = await serveSites(identity, at("mirror"));
    const git = await createHttpsGitServer(at("git/origin.git"), identity);
    onEnd(() => git.close());
    const tuf = await serveTufRepository(await readFile(it.trustedRootFile, "utf8"));
    onEnd(() => tuf.close());
    const traces = await startOtlpReceiver();
    onEnd(() => traces.close());
    const port = Number(new URL(it.server.url).port);
    const publicUrl = `https://fleet.test:${port}`;
    const proxy = await startForwardProxy(NAMES, [port, sites.port, git.port]);
    onEnd(() => proxy.stop());
    const files = { ...identity, ca: authority.ca, "tuf-root": tuf.root, secret: SECRET };
    for (const [name, content] of Object.entries(files)) await writeFile(at(name), content, { mode: 0o600 });
    // SSL_CERT_FILE stands in for the system's CA store.
    const env = { https_proxy: proxy.url, HTTP_PROXY: proxy.url, SSL_CERT_FILE: at("ca"), GIT_SSL_CAINFO: at("ca") };

    const [controlUrl, readUrl] = [named(it.depot.controlUrl, "depot"), named(it.depot.readUrl, "depot")];
    await registerDepot(it.db.pool, { nodeId: it.depot.nodeId, zone: "", controlUrl, readUrl });
    for (const [key, value] of Object.entries({
      "server.publicUrl": publicUrl,
      "server.tls": { certFile: at("cert"), keyFile: at("key") },
      "gitops.url": named(git.url, "git"),
      "artifacts.sourceBaseUrl": sites.url("releases"),
      "telemetry.otlpEndpoint": named(traces.url, "traces"),
      auth: { oidc: { issuer: sites.url("id"), clientId: "myriarch", roles: { viewer: ["*"] } } },
      analysis: { providers: [{ name: "metrics", url: sites.url("metrics"), tokenFile: at("secret") }] },
      notifications: [{ name: "hook", type: "webhook", url: sites.url("hooks"), secretFile: at("secret") }],
    }))
      await editYaml(it.server.configFile, key.split("."), value);
    await it.repository.commit("Update at once", (work) =>
      editYaml(join(work, "policies/demo.yaml"), ["spec"], {
        waves: [{ name: "all", upTo: "100%", analysis: [CHECK] }],
        healthWait: "1s",
      }),
    );
    const launch = { env, prefix: await resolvingOnly(it.root, ["depot.test"]) };
    const children: Child[] = [await it.start("api", launch), await it.start("worker", launch)];

    const host = await prepareRealHost({
      name: "proxied",
      folder: at("host"),
      dataDir: it.root,
      serverUrl: publicUrl,
      enrollmentTokenFile: it.enrollmentTokenFile,
      trustedRootFile: "",
      ports: { supervisorHealth: await lowPort(), collectorHealth: await lowPort() },
      attributes: {},
    });
    await editYaml(host.updaterFile, ["update", "tufMirrorUrl"], named(tuf.url, "tuf"));
    await editYaml(host.updaterFile, ["update", "tufRootFile"], at("tuf-root"));
    await editYaml(host.updaterFile, ["update", "healthTimeout"], "3m");
    await editYaml(at("host/supervisor.yaml"), ["agent", "bootstrap_timeout"], "2m");

    // Unlike the real supervisor, the stand-in does not read the system's CA store.
    await writeFile(at("supervisor.env"), `NODE_EXTRA_CA_CERTS=${at("ca")}\n`);
    await editYaml(host.updaterFile, ["supervisor", "environmentFile"], at("supervisor.env"));
    const explain = async (): Promise<string> => {
      const supervisor = await readFile(join(host.paths.stateDir, "supervisor.log"), "utf8").catch(String);
      const states = await Promise.all(["rollouts", "artifacts"].map(async (what) => (await get(what)).out));
      return [...children.map((child) => logTail(child, 8)), supervisor, ...states, ...sites.visits].join("\n");
    };
    const until = <T>(what: string, look: () => T | Promise<T>) => eventually(what, look, 300_000, { explain });
    const viaProxy = { ...it.env, ...env, MYRIARCH_SERVER: publicUrl };
    const get = async (what: string) => await myrctl(["--ca-file", at("ca"), "get", what, "-o", "json"], viaProxy);
    await until("myrctl reaches the server", async () => (await get("agents")).code === 0);
    const [command, ...prefix] = await resolvingOnly(it.root, []);
    const updater = await startChild({
      name: "updater",
      command,
      args: [
        ...prefix,
        process.execPath,
        "--import",
        END_WITH_PARENT,
        programPath("myriarch-updater"),
        "run",
        "--config",
        host.updaterFile,
      ],
      env: {
        ...process.env,
        ...env,
        ...host.env,
        NODE_EXTRA_CA_CERTS: undefined,
        MYRIARCH_PARENT_PID: String(process.pid),
      },
      cwd: it.root,
      logFile: at("logs/updater.log"),
      stopSteps: [
        { signal: "SIGTERM", waitMs: 60_000 },
        { signal: "SIGKILL", waitMs: 5_000 },
      ],
      endsBy: "stdin",
    });
    onEnd(() => updater.stop());
    children.push(updater);

    const phases = async () => (await it.db.pool.query<{ phase: string }>("select phase from attempts")).rows;
    await until("the host has the new version", async () => (await currentVersion(host.paths)) === "0.161.0");
    await until("its attempts succeeded", async () => (await phases()).every(({ phase }) => phase === "succeeded"));
    await until("the rollout succeeded", async () => /"state": "succeeded"/.test((await get("rollouts")).out));

    const { rows } = await it.db.pool.query("select analysis from waves where n > 0 and state = 'ended'");
    expect(rows).toMatchObject([{ analysis: [{ state: "passed" }] }]);
    await until("a notification arrived", () => sites.visits.includes("hooks /"));
    // Wake release discovery, because its first check ran before any fleet existed.
    await it.client.workflow.getHandle(WORKFLOW_IDS.releaseDiscovery).signal(poke, { cause: "test" });
    await until("releases were discovered", () => sites.visits.includes("releases /"));
    await until("spans arrived", () => traces.spans.length > 0);
    expect(tuf.requests).toContain("/timestamp.json");
    const provider = await until("a sign-in starts", () => signInRedirect(publicUrl, authority.ca, viaProxy));
    expect(provider).toContain(`${sites.url("id")}/authorize?`);
    expect(sites.visits).toContain("id /.well-known/openid-configuration");
    const reached = (await proxy.requests()).map((line) => /^\S+ (?:http:\/\/)?([^:]+)/.exec(line)?.[1]);
    expect(new Set(reached)).toEqual(new Set(NAMES));
    for (const log of await readdir(at("logs")))
      for (const secret of [PROXY_PASSWORD, SECRET])
        expect(await readFile(at(`logs/${log}`), "utf8"), log).not.toContain(secret);
  },
  900_000,
);

/** Starts a sign-in, for which the server reads the provider's metadata. */
async function signInRedirect(publicUrl: string, ca: string, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const dispatcher = createDispatcher({ env, tls: { ca }, connectTimeoutMs: 120_000 });
  onEnd(() => dispatcher.destroy());
  const { headers } = await request(`${publicUrl}/login/oidc`, { dispatcher });
  return headers["location"]?.toString();
}
