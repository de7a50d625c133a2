/** The parts of enrollment that need no systemd. test/host runs the whole command. */
import { once } from "node:events";
import { chmod, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { BASE_CONFIG } from "../../domain/agents/base-config.ts";
import { REMOTE_CONFIG_STATUS } from "../../protocol/messages.ts";
import { decodeRemoteConfig, encodeRemoteConfig } from "../../protocol/remote-config.ts";
import { loadTrustedRoot } from "../../verify/policy.ts";
import { systemClock } from "../clock.ts";
import { CannotStart } from "../disk/host-folder.ts";
import { ADOPTED_FILE, keepAdoptedConfig, savedConfigPath } from "./adopted-config.ts";
import { Changes } from "./changes.ts";
import { serverOrigin } from "./command.ts";
import { probeServer } from "./probe-server.ts";
import { publicTrustedRoot } from "../../verify/public-root.ts";

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "enroll-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

describe("--server", () => {
  it.each([
    ["https://fleet.example.com/", "https://fleet.example.com"],
    ["wss://fleet.example.com:8443/v1/opamp", "https://fleet.example.com:8443"],
    ["http://127.0.0.1:8080", "http://127.0.0.1:8080"],
  ])("accepts %s", (value, origin) => expect(serverOrigin(value)).toBe(origin));

  it.each(["fleet.example.com", "ftp://a.test", "https://a.test/ui", "https://a.test/?", "https://me:secret@a.test"])(
    "refuses %s",
    (value) => expect(() => serverOrigin(value)).toThrow(CannotStart),
  );
});

it.each([401, 404, 302, 503])(
  "the server probe reports HTTP %i without the token, and then a refused connection",
  async (status) => {
    const server = createServer((_, response) => response.writeHead(status).end()).listen(0, "127.0.0.1");
    await once(server, "listening");
    const probe = { endpoint: `ws://127.0.0.1:${(server.address() as AddressInfo).port}`, token: "secret", tls: {} };
    const problem = await probeServer(probe);
    await once(server.close(), "close");
    expect(problem?.replace(probe.endpoint, "")).toContain(String(status));
    expect(problem).not.toContain("secret");
    expect(await probeServer(probe)).toContain("ECONNREFUSED");
  },
);

it("the built-in public trusted root can be loaded by the verifier", async () => {
  const file = join(await newFolder(), "trusted_root.json");
  await writeFile(file, publicTrustedRoot());
  expect((await loadTrustedRoot(file)).certificateAuthorities).not.toHaveLength(0);
});

it.skipIf(process.platform === "win32")("undoes changes to files, also when one undo fails", async () => {
  const folder = await newFolder();
  const [token, link] = [join(folder, "token"), join(folder, "link")];
  await writeFile(token, "old");
  await chmod(token, 0o640);
  await symlink(token, link);
  const state = async () => [await readFile(token, "utf8"), (await stat(token)).mode & 0o777];
  const changes = new Changes();
  expect(await changes.write(link, "new", 0o600)).toBe(true);
  expect(await changes.write(link, "new", 0o644)).toBe(false);
  await changes.write(join(folder, "a/b/file"), "new", 0o644);
  changes.onUndo(() => Promise.reject(new Error("stuck")));
  expect(await state()).toEqual(["new", 0o600]);

  expect(await changes.undo()).toEqual(["stuck"]);
  expect(await state()).toEqual(["old", 0o640]);
  expect(await readdir(folder)).toEqual(["link", "token"]);
});

describe("an adopted configuration", () => {
  const { applied, applying, failed } = REMOTE_CONFIG_STATUS;
  const base = BASE_CONFIG.body;
  it.each([
    [
      "stays available when the first configuration from Git fails",
      "git",
      failed,
      true,
      { open: true, runs: "git", restarts: 0 },
    ],
    [
      "is dropped when the first configuration from Git is applied",
      "git",
      applied,
      true,
      { open: false, runs: "git", restarts: 0 },
    ],
    [
      "is not restored while the base configuration is still being applied",
      base,
      applying,
      true,
      { open: true, runs: base, restarts: 0 },
    ],
    [
      "replaces the applied base configuration, with one restart",
      base,
      applied,
      true,
      { open: true, runs: "adopted", restarts: 1 },
    ],
    ["leaves a stopped supervisor stopped", base, applied, false, { open: true, runs: base, restarts: 0 }],
  ])("%s", async (_, body, status, isRunning, expected) => {
    const folder = await newFolder();
    const settings = { stateDir: folder, supervisor: { storageDir: folder } };
    const configHash = Buffer.from("12e4", "hex");
    const config = new Map([["", { body: Buffer.from(body), contentType: "" }]]);
    await writeFile(join(folder, ADOPTED_FILE), JSON.stringify(["adopted"]));
    await writeFile(savedConfigPath(settings), encodeRemoteConfig({ config, configHash }));
    const state = `last_remote_config_status:\n  status: ${status}\n  last_remote_config_hash: 12e4\n`;
    await writeFile(join(folder, "persistent_state.yaml"), state);
    let restarts = 0;
    const service = { isRunning: async () => isRunning, stop: async () => {}, start: async () => void restarts++ };
    const log = { info: () => {}, warn: () => {}, error: () => {} };
    const deps = { settings, host: { service, clock: systemClock, log } };

    await keepAdoptedConfig(deps);
    const open = await keepAdoptedConfig(deps);

    const saved = decodeRemoteConfig(await readFile(savedConfigPath(settings)));
    const runs = Array.from(saved.config.values(), (file) => Buffer.from(file.body).toString()).join();
    expect({ open, runs, restarts }).toEqual(expected);
    expect(Buffer.from(saved.configHash)).toEqual(configHash);
  });
});
