/** Warnings and actions of the updater's real startup code. */
import { chmodSync, mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { stringify } from "yaml";
import { serveTufRepository } from "../../test/support/fakes/tuf-repository.ts";
import { openSigningAuthority } from "../demo/signing/authority.ts";
import { mentioning } from "../../test/support/mentioning.ts";
import { parseUpdaterConfig } from "./config.ts";
import { recoverOnce, run, type RunOptions } from "./run.ts";

let root: string;
let said: string[];
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "updater-run-"));
  said = [];
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const note = (fields: object, text: string): void => void said.push(`${text} ${JSON.stringify(fields)}`);
const log = { info: () => undefined, warn: note, error: note };

/** Writes a configuration file and returns the options to run the updater with it. */
function options(server: object, update: object = {}, mode = 0o600): RunOptions {
  const configFile = join(root, "updater.yaml");
  const text = stringify({
    server: { endpoint: "ws://127.0.0.1:1/v1/opamp", ...server },
    stateDir: join(root, "state"),
    installDir: join(root, "install"),
    supervisor: { manager: "process", command: ["/bin/sleep", "1000"], storageDir: join(root, "supervisor") },
    update,
  });
  writeFileSync(configFile, text);
  chmodSync(configFile, mode);
  const read = parseUpdaterConfig(text, configFile);
  if (!read.ok) throw new Error(JSON.stringify(read.issues));
  return { settings: read.settings, configFile, version: "1.2.3", log, env: {} };
}
const started = async (it: RunOptions) => await recoverOnce(it, new AbortController().signal);

describe("startup warns", () => {
  it("of an inline token in a configuration file that others may read or write, by setting and path [U98]", async () => {
    const it = options({ token: "hunter2" }, {}, 0o646);
    await started(it);
    expect(said).toEqual([
      mentioning("server.token", it.configFile, "writable"),
      mentioning("server.token", it.configFile, "readable"),
    ]);
    expect(said.join()).not.toContain("hunter2");
  });

  it("of a world-readable token file, but not of a configuration file without a token", async () => {
    const tokenFile = join(root, "token");
    writeFileSync(tokenFile, "hunter2");
    chmodSync(tokenFile, 0o644);
    await started(options({ tokenFile }, {}, 0o644));
    expect(said).toEqual([mentioning("server.tokenFile", tokenFile, "readable")]);
  });

  it("of a trusted root file that is older than 90 days", async () => {
    const trustedRootFile = join(root, "trusted_root.json");
    writeFileSync(trustedRootFile, "{}");
    const now = Date.now() / 1_000;
    utimesSync(trustedRootFile, now, now - 89 * 86_400);
    await started(options({ token: "x" }, { trustedRootFile }));
    expect(said).toEqual([]);
    utimesSync(trustedRootFile, now, now - 91.5 * 86_400);
    await started(options({ token: "x" }, { trustedRootFile }));
    expect(said).toEqual([mentioning("update.trustedRootFile", trustedRootFile, 91)]);
  });
});

it("without a root file, the updater fetches the trusted root through TUF at startup, into a private folder [U100]", async () => {
  const authority = await openSigningAuthority(join(root, "authority"));
  const repository = await serveTufRepository(authority.trustedRoot());
  try {
    const tufRootFile = join(root, "first-root.json");
    writeFileSync(tufRootFile, repository.root);
    const ending = new AbortController();
    const fetched = new Promise<void>((resolve) => {
      repository.answered = (path) => path.startsWith("/targets/") && resolve();
    });
    const running = run(
      options({ token: "x" }, { tufMirrorUrl: repository.url, tufRootFile }),
      ending.signal,
      () => undefined,
    );
    await fetched;
    ending.abort(new Error("over"));
    await running;
    expect(statSync(join(root, "state", "tuf")).mode & 0o777).toBe(0o700);
  } finally {
    await repository.close();
  }
});
