import { X509Certificate } from "node:crypto";
import { appendFile, mkdir, mkdtemp, open, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { privateCaOf } from "../api/routes/agent/private-ca.ts";
import { readContexts } from "../cli/contexts.ts";
import {
  externalServices,
  layoutOf,
  listenAddressOf,
  serverConfigOf,
  type Layout,
  type Mapping,
  type Site,
} from "../domain/config/standalone.ts";
import { reserveAction } from "../domain/disk-space.ts";
import { movedHome } from "../embedded/postgres-files.ts";
import { publicTrustedRoot } from "../verify/public-root.ts";
import { ensureCertificate } from "./certificates.ts";
import { checkConfig, prepareFolder, readSettings } from "./configure.ts";
import { offerContext } from "./context.ts";
import { rotateLogs } from "./programs.ts";
import { checkFolder, readState, saveState } from "./state.ts";
import { checkUrls } from "./urls.ts";

const SITE = { git: "https://git.example.com/collectors.git", url: "https://fleet.example.com:8443" };
const addresses = {
  metrics: "127.0.0.1:1",
  depotControl: "127.0.0.1:2",
  depotRead: "127.0.0.1:3",
  temporal: { address: "127.0.0.1:4", uiUpstream: "http://127.0.0.1:5/temporal" },
};

let layout: Layout;
beforeEach(async () => {
  layout = layoutOf(await mkdtemp(join(tmpdir(), "myriarch-standalone-")));
  for (const name of ["DATABASE_URL", "TEMPORAL_ADDRESS"]) vi.stubEnv(name, "");
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(layout.folder, { recursive: true });
});

const configure = (settings: Mapping, site: Site = SITE) =>
  checkConfig(
    serverConfigOf({ layout, site, addresses, settings, external: externalServices(settings, {}) }),
    settings,
    layout,
  );

describe("the configuration", () => {
  test("is for production, with upstream's releases and Sigstore's public root", async () => {
    await prepareFolder(layout);
    const { server, warnings } = configure(await readSettings(layout.settings));
    expect(warnings).toEqual([]);
    expect(server).toMatchObject({ mode: "production", server: { listen: { host: "0.0.0.0", port: 8443 } } });
    expect(server.artifacts.sourceBaseUrl).toContain("github.com/open-telemetry/");
    expect(await readFile(server.artifacts.trustedRootFile, "utf8")).toBe(publicTrustedRoot());
  });

  test("is overridden by the operator's settings", () => {
    const { server } = configure({
      server: { tls: null, listen: "127.0.0.1:8080" },
      gitops: { branch: "production", webhookSecretEnv: "HOOK" },
      auth: { apiTokens: false },
      database: { url: "postgres://db.example.com/myriarch" },
    });
    expect(server.server.tls).toBeUndefined();
    expect(server.auth.loginLinks).toBeUndefined();
    expect(server.gitops).toMatchObject({ url: SITE.git, branch: "production", webhookSecret: { kind: "env" } });
    expect(server.database.url.kind).toBe("inline");
  });

  test.each([
    [{}, { url: "http://fleet.example.com" }, "--url: error"],
    [{}, { url: "fleet" }, "--url: error"],
    [{}, { git: "http://git.example.com/a.git" }, "--git: error"],
    [{}, { git: undefined, gitTokenFile: "/token" }, "--git: error"],
    [{ gitops: { url: "-x" } }, {}, "settings.yaml: error: gitops.url"],
    [{ gitops: { brunch: "x" } }, {}, "settings.yaml: error: gitops.brunch"],
    [{ server: 1 }, {}, "settings.yaml: error: server"],
  ])("refuses the settings %j with the options %j, and names the option or file to fix", (settings, site, expected) => {
    expect(() => configure(settings, { ...SITE, ...site })).toThrow(expected);
  });

  test.each(["a: [", "- a"])("refuses the settings file %j", async (text) => {
    await writeFile(layout.settings, text);
    await expect(readSettings(layout.settings)).rejects.toMatchObject({ code: "config_invalid" });
  });

  test.each([
    ["https://fleet.example.com", "0.0.0.0:443"],
    ["https://127.example.com:1", "0.0.0.0:1"],
    ["https://localhost:1", "127.0.0.1:1"],
    ["https://127.0.0.2:1", "127.0.0.2:1"],
    ["https://[::1]:1", "[::1]:1"],
    ["https://[2001:db8::1]:1", "[::]:1"],
  ])("for %s listens on %s", (url, expected) => {
    expect(listenAddressOf(url)).toBe(expected);
  });
});

test("options are remembered, and a later one replaces its predecessor", async () => {
  await saveState(layout.state, await readState(layout, {}));
  expect(await readState(layout, {})).not.toHaveProperty("git");
  await saveState(layout.state, await readState(layout, SITE));
  expect(await readState(layout, { url: "https://new.example.com" })).toMatchObject({
    git: SITE.git,
    url: "https://new.example.com",
  });
});

describe("an earlier URL", () => {
  const url = "https://new.example.com";

  test("keeps its port and its downloads, unless the operator chooses the ports", () => {
    const site = { url: "https://localhost", served: [SITE.url, url, "https://localhost"] };
    expect(configure({}, site).server).toMatchObject({
      server: { listen: { host: "0.0.0.0", port: 443 }, alsoListen: [{ host: "0.0.0.0", port: 8443 }] },
      artifacts: { agentBaseUrls: [SITE.url, url] },
    });
    for (const server of [{ listen: "127.0.0.1:443" }, { tls: null }]) {
      const { listen, alsoListen } = configure({ server }, site).server.server;
      expect([listen.host, alsoListen]).toEqual(["127.0.0.1", undefined]);
    }
  });

  test("is found in the files of a release and beside a damaged state, until it is dropped", async () => {
    await writeFile(layout.state, JSON.stringify({ url: `${SITE.url}/`, installation: "a" }));
    expect((await readState(layout, { url })).served).toEqual([SITE.url]);
    expect((await readState(layout, { url, dropUrl: [`${SITE.url}/`] })).served).toEqual([]);
    await writeFile(layout.state, "");
    await writeFile(layout.serverConfig, `server: {publicUrl: "${url}", earlierUrls: ["${SITE.url}"]}`);
    await expect(readState(layout, {})).rejects.toThrow(layout.state);
    expect((await readState(layout, { url })).served).toEqual([SITE.url, url]);
  });

  test("that hosts use must be in the certificate when the URL changes", async () => {
    const uses = [{ url: SITE.url, kind: "earlier" as const, hosts: ["web-1"], offline: [] }];
    const check = (isNewUrl: boolean) =>
      checkUrls(configure({}, { url }).server.server, uses, { isNewUrl, dropped: [] });
    await ensureCertificate(layout, [url, SITE.url], new Date());
    expect(await check(true)).toHaveLength(1);
    await ensureCertificate(layout, [url], new Date());
    await expect(check(true)).rejects.toThrow("web-1");
    expect(await check(false)).toHaveLength(2);
  });
});

test.each(["", "/var/li", "\0\0"])(
  "the path %j of a moved database is refused instead of getting a new cluster",
  async (text) => {
    await writeFile(join(layout.folder, "postgres-moved-to"), text);
    await expect(movedHome(layout.folder)).rejects.toThrow("postgres-moved-to");
  },
);

test("myrctl gets a context only if the user has none, and a broken file does not stop the start", async () => {
  const env = {
    MYRIARCH_CONFIG: join(layout.folder, "myrctl.yaml"),
    NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"],
  };
  const context = { server: SITE.url, tokenFile: layout.adminToken, caFile: layout.ca };
  const offer = (changes = {}) => offerContext({ ...context, ...changes }, env, () => undefined);
  expect([await offer(), await offer()]).toEqual([true, true]);
  expect([await offer({ tokenFile: "/other" }), await offer({ server: "https://other" })]).toEqual([false, false]);
  expect(await readContexts(env)).toMatchObject({ current: "standalone", byName: new Map([["standalone", context]]) });
  for (const text of ["contexts: {prod: {server: 'https://prod'}}", "a: ["]) {
    await writeFile(env.MYRIARCH_CONFIG, text);
    expect([await offer(), await readFile(env.MYRIARCH_CONFIG, "utf8")]).toEqual([false, text]);
  }
});

test("a folder with other content is refused", async () => {
  await mkdir(join(layout.folder, "Documents"));
  await expect(checkFolder(layout)).rejects.toThrow("Documents");
});

test("the certificate is replaced for a new name and when it ages, under the same CA", async () => {
  const after = async (days: number, url: string): Promise<X509Certificate> => {
    await ensureCertificate(layout, [url], new Date(Date.UTC(2030, 0, 1 + days)));
    return new X509Certificate(await readFile(layout.tls));
  };
  const first = await after(0, SITE.url);
  const ca = new X509Certificate(await readFile(layout.ca));
  expect(await readFile(layout.ca, "utf8")).not.toContain("PRIVATE");
  expect((await after(260, SITE.url)).serialNumber).toBe(first.serialNumber);
  const renewed = await after(280, SITE.url);
  expect(renewed.validToDate.getTime()).toBeGreaterThan(first.validToDate.getTime());
  const moved = await after(281, "https://[2001:db8::1]");
  expect(moved.checkIP("2001:db8::1")).toBeDefined();
  expect([first, renewed, moved].map((it) => it.verify(ca.publicKey))).toEqual([true, true, true]);
});

test("the API finds the CA and no key in the certificate's file, also after an upgrade", async () => {
  await ensureCertificate(layout, [SITE.url], new Date());
  const ca = await readFile(layout.ca, "utf8");
  const released = (await readFile(layout.tls, "utf8")).replace(ca, "");
  expect([released, released + rootCertificates[0]].map(privateCaOf)).toEqual([undefined, undefined]);
  await writeFile(layout.tls, released);
  await ensureCertificate(layout, [SITE.url], new Date());
  expect(privateCaOf(await readFile(layout.tls, "utf8"))).toBe(ca);
});

test("a long log is rotated while its program keeps writing", async () => {
  const file = join(layout.folder, "a.log");
  const writer = await open(file, "a");
  onTestFinished(() => writer.close());
  await appendFile(writer, "earlier");
  await rotateLogs(layout.folder, 3);
  await appendFile(writer, "new");
  await rotateLogs(layout.folder, 3);
  expect([await readFile(`${file}.1`, "utf8"), await readFile(file, "utf8")]).toEqual(["earlier", "new"]);
});

test.each([
  [31, 64, "release"],
  [0, 0, "missing"],
  [95, 0, "missing"],
  [95, 64, undefined],
  [300, 10, "fill"],
  [300, 64, undefined],
])("with %d MiB free, a reserve of %d MiB gets the action %s", (free, reserved, action) => {
  expect(reserveAction(free * 2 ** 20, reserved * 2 ** 20)).toBe(action);
});
