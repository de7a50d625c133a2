/**
 * Tests the updater's single-file executable on a host without Node, and runs the commands of deploy/systemd/README.md.
 */
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { CONTRACT_DEFAULTS } from "../../src/domain/brand.ts";
import { writeSum } from "../../scripts/build-executable.ts";
import { BUILD_MS, sharedExecutable } from "../support/processes/executable.ts";
import { absentNotifyTool, openNotifySocket } from "../support/fakes/notify-socket.ts";
import type { SigningAuthority } from "../../src/demo/signing/authority.ts";
import {
  openTestAuthority,
  removeAuthority,
  serveArchives,
  type Archive,
  type ArchiveServer,
} from "../support/worlds/updater-host.ts";
import { demoArchive, ProcessHost } from "../support/processes/updater-process.ts";

const page = readFileSync(join(import.meta.dirname, "../../deploy/systemd/README.md"), "utf8");
let executable: string;
let authority: SigningAuthority;
let good: Archive;
let archives: ArchiveServer;
let host: ProcessHost;

beforeAll(async () => void (executable = await sharedExecutable()), BUILD_MS);
beforeAll(async () => {
  authority = await openTestAuthority();
  good = await demoArchive(authority, "0.161.0");
  archives = await serveArchives([good]);
});
afterAll(async () => {
  removeAuthority(authority);
  await archives.close();
});
beforeEach(async () => void (host = await ProcessHost.create(archives, authority)));
afterEach(async () => await host.destroy());

/**
 * An environment with no Node on the PATH, and `NODE_OPTIONS` that would crash Node. The executable must not depend on
 * either.
 */
const BARE = { PATH: "", NODE_OPTIONS: "--require /nowhere/to/be/found.cjs" };
const bare = (...args: string[]) => spawnSync(executable, args, { cwd: "/", env: BARE, encoding: "utf8" });

describe("the executable, on a host without Node", () => {
  it("contains no fault injection", () => {
    const bytes = readFileSync(executable);
    expect(bytes.includes("prepare-supervisor")).toBe(true); // the script is stored as readable text
    expect(bytes.includes("MYRIARCH_FAULT")).toBe(false);
  });

  it("is one file that prints its version and licenses, checks a configuration and verifies a bundle", () => {
    expect(basename(executable)).toMatch(/^myriarch-updater-\d+\.\d+\.\d+-\w+-\w+$/);
    expect(bare("--version")).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/^\d+\.\d+\.\d+\n$/) as string,
    });
    expect(bare("check-config", "--config", host.config)).toMatchObject({ status: 0 });
    const [bundle, archive] = [join(host.root, "bundle.json"), join(host.root, "archive")];
    writeFileSync(bundle, good.signature);
    writeFileSync(archive, good.bytes);
    const rule = ["--identity-regexp", CONTRACT_DEFAULTS.identityPattern, "--issuer", CONTRACT_DEFAULTS.oidcIssuer];
    const asked = ["verify-bundle", "--bundle", bundle, ...rule, "--trusted-root", authority.trustedRootFile];
    expect(bare(...asked, "--version", "0.161.0", archive)).toMatchObject({ status: 0, stderr: "" });
    expect(bare(...asked, "--version", "0.162.0", archive).status).toBe(1);
    const { stdout } = bare("--licences");
    for (const name of ["myriarch (Apache-2.0)", "undici", "@sigstore/verify", "OpenSSL", "V8"])
      expect(stdout).toContain(name);
    expect(bare("dance")).toMatchObject({ status: 2, stderr: expect.stringContaining("dance") as string });
  });
});

/** The README's shell code blocks, in order. */
const blocks = Array.from(page.matchAll(/^```sh\n(.*?)^```/gms), ([, text = ""]) => text);

/**
 * Adapts a README block to the test host: replaces paths and addresses, and runs the supervisor as a child process
 * instead of a service.
 */
function onFolder(block: string, folder: string): string {
  const { server, supervisor, collector, update } = parse(readFileSync(host.config, "utf8")) as {
    server: { endpoint: string };
    supervisor: { command: string[]; storageDir: string; healthUrl: string };
    collector: { healthUrl: string };
    update: { allowedUrlPrefixes: string[] };
  };
  // The demo collector is a Node script, so the supervisor's environment file puts `node` on its PATH.
  const child = `  manager: process\n  command: ${JSON.stringify(supervisor.command)}\n  environmentFile: ${folder}/supervisor.env\n`;
  const replaced: readonly (readonly [string, string])[] = [
    ["  manager: systemd\n  service: opampsupervisor\n", child],
    ["update:\n", "update:\n  healthInterval: 300ms\n"],
    ["wss://fleet.example.com/v1/opamp", server.endpoint],
    ["https://fleet.example.com/api/v1/artifacts/", update.allowedUrlPrefixes[0] ?? ""],
    ["http://127.0.0.1:13135/health", supervisor.healthUrl],
    ["http://127.0.0.1:13133/", collector.healthUrl],
    ["/var/lib/opampsupervisor", supervisor.storageDir],
    ["/var/lib/myriarch-updater", host.stateDir],
    ["/opt/otelcol", host.installDir],
    ["/usr/local/bin", `${folder}/usr/local/bin`],
    ["/etc/myriarch", `${folder}/etc/myriarch`],
    ["updater-NEW-linux-x64", basename(executable).replace("myriarch-", "")],
    ["check-config &&", `check-config --config ${folder}/etc/myriarch/updater.yaml &&`],
    ["install-service --config", `install-service --root ${folder} --config`],
  ];
  return replaced.reduce((text, [from, to]) => text.replaceAll(from, to), block);
}

describe("the systemd README", () => {
  it("has commands that set up and update a new host, without Node on the PATH [H27]", async () => {
    for (const path of [host.installDir, host.stateDir]) rmSync(path, { recursive: true });
    const folder = join(host.root, "page");
    const here = join(folder, "here"); // the operator's working directory
    mkdirSync(here, { recursive: true });
    copyFileSync(executable, join(here, basename(executable)));
    await writeSum(join(here, basename(executable)));
    copyFileSync(authority.trustedRootFile, join(here, "trusted_root.json"));
    writeFileSync(join(here, "token"), "enrollment-token\n");
    writeFileSync(join(folder, "supervisor.env"), `PATH=${dirname(process.execPath)}:/usr/bin:/bin\n`);
    mkdirSync(join(folder, "shims"));
    mkdirSync(join(folder, "only-notify"));
    symlinkSync("/usr/bin/systemd-notify", join(folder, "only-notify/systemd-notify"));
    // A fake systemctl logs its calls to this file. The test starts the unit's command itself, below.
    const asked = join(folder, "systemctl-asked");
    writeFileSync(join(folder, "shims/systemctl"), `#!/bin/sh\necho "$@" >> ${asked}\n`, { mode: 0o755 });
    chmodSync(join(folder, "shims/systemctl"), 0o755);
    const env = { PATH: `${folder}/shims:${folder}/usr/local/bin:/usr/bin:/bin` };
    const runBlock = (block: string) => {
      const script = onFolder(block, folder);
      const ran = spawnSync("/bin/sh", ["-eu"], { cwd: here, env, input: script, encoding: "utf8" });
      expect(ran, script).toMatchObject({ status: 0 });
      return ran.stdout;
    };

    expect(blocks).toHaveLength(5);
    const [program = "", files = "", service = "", status = "", newVersion = ""] = blocks;
    runBlock(program);
    expect(runBlock(files)).toContain("updater.yaml: ok");
    expect(statSync(join(folder, "etc/myriarch/enrollment-token")).mode & 0o777).toBe(0o600);
    runBlock(service);
    expect(readFileSync(asked, "utf8")).toBe("daemon-reload\nenable --now myriarch-updater.service\n");

    const unit = readFileSync(join(folder, "etc/systemd/system/myriarch-updater.service"), "utf8");
    host.command = (/^ExecStart=(.*)$/m.exec(unit)?.[1] ?? "").split(" ");
    const socket = absentNotifyTool() === undefined ? await openNotifySocket() : undefined;
    host.env = {
      PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
      NOTIFY_SOCKET: socket?.path,
      WATCHDOG_USEC: "180000000",
    };
    try {
      await host.start();
      expect([(await socket?.nextState())?.text, (await socket?.nextState())?.text]).toEqual(
        socket === undefined ? [undefined, undefined] : ["READY=1", "WATCHDOG=1"],
      );
      expect(runBlock(status)).toMatch(/updater: +running \(process \d+\)\nserver: .*\nactive: +none\n/);
      await host.opamp.until("updater", () => host.opamp.stateOf(true).instanceUid !== undefined);
      host.offer(good);
      await host.attemptEnds("succeeded", "0.161.0");
      const after = runBlock(status);
      expect(after).toContain("v0.161.0 (installed from package)");
      expect(after).toContain("last attempt: v0.161.0 succeeded");
      await host.opamp.until("collector 0.161.0", () => host.reportedVersion === "0.161.0");
      expect(host.journalExists).toBe(false);
      for (const name of readdirSync(host.stateDir)) expect(page).toContain(name.replace(/-\d+-\d+\.sock$/, ".…sock"));
      expect(runBlock(newVersion)).toContain("updater.yaml: ok");
      expect(readFileSync(asked, "utf8")).toContain("restart myriarch-updater\n");
      expect(runBlock(status)).toMatch(/updater: +running \(process \d+\)\n/); // still the replaced executable
      expect(await host.signal("SIGTERM")).toBe(0);
      await host.untilProcesses({ supervisors: 0, collectors: 0 });
      if (socket !== undefined) expect((await socket.nextState()).text).toBe("STOPPING=1");
    } finally {
      socket?.close();
    }
  });
});
