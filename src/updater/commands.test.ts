import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { stringify } from "yaml";
import { mentioning } from "../../test/support/mentioning.ts";
import { logOutput } from "../files/log-output.ts";
import { openFailedHashes } from "./install/failed-hashes.ts";
import { systemClock } from "./clock.ts";
import { overridablePaths as keysOf } from "../domain/config/strict-yaml.ts";
import { runCommand, type CommandContext } from "./commands.ts";
import { updaterSchema } from "./config.ts";
import { systemFiles } from "./disk/files.ts";
import { lockFolder } from "./disk/folder-lock.ts";

let root: string;
let config: string;
let out: string;
let err: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "updater-commands-"));
  config = join(root, "updater.yaml");
  out = "";
  err = "";
  vi.spyOn(process.stdout, "write").mockImplementation((text) => ((out += String(text)), true));
  vi.spyOn(process.stderr, "write").mockImplementation((text) => ((err += String(text)), true));
  vi.spyOn(logOutput("stderr"), "write").mockImplementation(() => undefined);
  configure({});
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(root, { recursive: true, force: true });
});

function configure(over: object): void {
  const settings = {
    server: { endpoint: "ws://127.0.0.1:1/v1/opamp", tokenFile: join(root, "token") },
    stateDir: join(root, "state"),
    installDir: join(root, "install"),
    supervisor: { manager: "systemd", service: "opampsupervisor", storageDir: join(root, "supervisor") },
    ...over,
  };
  writeFileSync(config, stringify(settings));
  writeFileSync(join(root, "token"), "hunter2", { mode: 0o600 });
}
const log = { info: () => undefined, warn: () => undefined, error: () => undefined };
const command = async (...argv: string[]): Promise<number> => await commandOf({ argv });
const commandOf = async (over: Pick<CommandContext, "argv" | "licences">): Promise<number> =>
  await runCommand({
    ...over,
    version: "1.2.3",
    program: ["/usr/bin/node", "/opt/my updater.ts"],
    env: {},
    signal: new AbortController().signal,
  });

describe("commands", () => {
  it("--help lists the commands and exit codes, and a usage error exits with 2 and names the problem", async () => {
    expect(await command("--help")).toBe(0);
    for (const name of ["run", "check-config", "status", "recover", "install-service", "verify-bundle", "--licences"])
      expect(out).toContain(name);
    expect(out).toMatch(/exit codes/i);
    expect(await command("--version")).toBe(0);
    expect(out).toContain("1.2.3\n");
    for (const [argv, answer] of [
      [["dance"], /dance/],
      [["status", "--jsno"], /--jsno[^]*--json/],
      [["run", "--config"], /--config/],
      [["run", "--config", join(root, "absent.yaml")], /absent\.yaml.*ENOENT/],
      [["--licences"], /licen[cs]e/i],
    ] as const) {
      err = "";
      expect(await command(...argv)).toBe(2);
      expect(err).toMatch(answer);
    }
    expect(await command()).toBe(2);
  });

  it("--licences prints the bundled license texts", async () => {
    expect(await commandOf({ argv: ["--licences"], licences: () => "the licence" })).toBe(0);
    expect(out).toBe("the licence\n");
  });

  it("run exits with 2 and names the setting if its file is missing", async () => {
    // Without a root file the program would ask Sigstore's public mirror.
    const update = { trustedRootFile: join(root, "trusted_root.json") };
    configure({ update });
    rmSync(join(root, "token"));
    expect(await command("run", "--config", config)).toBe(2);
    expect(err).toEqual(mentioning("server.tokenFile", join(root, "token"), "ENOENT"));
    const tls = { caFile: join(root, "ca.pem") };
    configure({ server: { endpoint: "wss://127.0.0.1:1/v1/opamp", token: "t", tls }, update });
    expect(await command("run", "--config", config)).toBe(2);
    expect(err).toEqual(mentioning("server.tls.caFile", tls.caFile, "ENOENT"));
  });

  it("reads a configuration and a token that PowerShell saved", async () => {
    for (const file of [config, join(root, "token")])
      writeFileSync(file, `\uFEFF${readFileSync(file, "utf8")}\n`.replaceAll("\n", "\r\n"), "utf16le");
    expect(await command("check-config", "--config", config)).toBe(0);
    expect(err).not.toContain("tokenFile");
  });

  it("check-config and run refuse a token file of several lines, without showing it", async () => {
    configure({ update: { trustedRootFile: join(root, "trusted_root.json") } }); // or `run` would fetch a root
    writeFileSync(join(root, "token"), "hunter2\n# for edge hosts\n");
    for (const [name, code] of [
      ["check-config", 1],
      ["run", 2],
    ] as const) {
      err = "";
      expect(await command(name, "--config", config)).toBe(code);
      expect(err).toEqual(mentioning("server.tokenFile", join(root, "token"), "several lines"));
      expect(err).not.toContain("hunter2");
    }
    expect(out).toBe("");
  });

  it("check-config refuses a CA file that is not PEM", async () => {
    const caFile = join(root, "ca.der");
    writeFileSync(caFile, Uint8Array.of(0x30, 0x82, 1, 2));
    configure({ server: { endpoint: "wss://127.0.0.1:1/v1/opamp", tokenFile: join(root, "token"), tls: { caFile } } });
    expect(await command("check-config", "--config", config)).toBe(1);
    expect(err).toEqual(mentioning("error: server.tls.caFile", caFile));
  });

  it("check-config prints ok for a valid file, and otherwise each issue with its file and line", async () => {
    expect(await command("check-config", "--config", config)).toBe(0);
    expect(out).toContain("ok");
    configure({ bniary: "x" });
    expect(await command("check-config", "--config", config)).toBe(1);
    expect(err).toMatch(/updater\.yaml:\d+:\d+: error: bniary: .*\bbinary\b/);
    expect(await command("check-config", "--config", join(root, "absent.yaml"))).toBe(2);
  });

  it("check-config warns about a missing or old trusted root, with file, line and key, but exits with 0", async () => {
    const trustedRootFile = join(root, "trusted_root.json");
    configure({ update: { trustedRootFile } });
    expect(await command("check-config", "--config", config)).toBe(0);
    expect(err).toMatch(/updater\.yaml:\d+:\d+: warning: update\.trustedRootFile: .*ENOENT/);
    writeFileSync(trustedRootFile, "{}");
    err = "";
    expect(await command("check-config", "--config", config)).toBe(0);
    expect(err).not.toContain("trustedRootFile");
    utimesSync(trustedRootFile, 0, 0);
    expect(await command("check-config", "--config", config)).toBe(0);
    expect(err).toMatch(/updater\.yaml:\d+:\d+: warning: update\.trustedRootFile: .*\b\d{5} days\b/);
  });

  it("check-config warns about each missing file, program and account, with file, line and key [H26]", async () => {
    const at = (name: string) => join(root, name);
    writeFileSync(at("empty"), "\n", { mode: 0o600 });
    configure({
      server: {
        endpoint: "ws://127.0.0.1:1/v1/opamp",
        tokenFile: at("empty"),
        tls: { caFile: at("ca.pem"), certFile: at("host.pem"), keyFile: at("host.key") },
      },
      supervisor: {
        manager: "process",
        command: [at("opampsupervisor"), "--config", at("supervisor.yaml")],
        storageDir: at("supervisor"),
        user: "nobody-of-this-name",
        environmentFile: at("supervisor.env"),
      },
      collector: { healthUrl: "http://127.0.0.1:1/" },
      update: { tufMirrorUrl: "https://tuf.example.com", tufRootFile: at("root.json") },
      container: { fallbackConfigFile: at("fallback.yaml") },
    });
    expect(await command("check-config", "--config", config)).toBe(0);
    const lines = readFileSync(config, "utf8").split("\n");
    const told = err.trimEnd().split("\n");
    const keys = told.map((line) => {
      const [, row = "", key = ""] = /updater\.yaml:(\d+):\d+: warning: ([\w.]+): /.exec(line) ?? [];
      expect([lines[Number(row) - 1], lines[Number(row) - 2]].join(), line).toContain(`${key.split(".").at(-1)}:`);
      return key;
    });
    const files = keysOf(updaterSchema).filter((key) => key.endsWith("File"));
    // The previous test covers the trusted root, and the supervisor creates the effective configuration file.
    const others = ["update.trustedRootFile", "collector.effectiveConfigFile"];
    expect(keys.toSorted()).toEqual(
      [...files.filter((key) => !others.includes(key)), "supervisor.command", "supervisor.user"].toSorted(),
    );
    expect(told[keys.indexOf("server.tokenFile")]).toContain(at("empty"));
    expect(told[0]).toEqual(mentioning(at("ca.pem"), "ENOENT"));
    err = "";
    configure({ collector: { healthUrl: "http://127.0.0.1:1/" } });
    chmodSync(join(root, "token"), 0o644);
    expect(await command("check-config", "--config", config)).toBe(0);
    expect(err).toMatch(/^\S+updater\.yaml:\d+:\d+: warning: server\.tokenFile: .*\/token\b.*\n$/);
    expect(err).not.toContain("hunter2");
  });

  it("status shows what is on disk; a manually installed version has no signed rollback archive", async () => {
    expect(await command("status", "--config", config)).toBe(0);
    expect(out).toMatchInlineSnapshot(`
      "updater:      not running
      server:       not connected
      active:       none
      on disk:      none
      journal:      none
      last attempt: none
      "
    `);
    mkdirSync(join(root, "install/versions/0.160.0"), { recursive: true });
    writeFileSync(join(root, "install/versions/0.160.0/otelcol-contrib"), "x");
    symlinkSync("versions/0.160.0", join(root, "install/current"));
    mkdirSync(join(root, "state"));
    writeFileSync(join(root, "state/journal.json"), "{}");
    out = "";
    expect(await command("status", "--config", config)).toBe(0);
    expect(out).toMatchInlineSnapshot(`
      "updater:      not running
      server:       not connected
      active:       v0.160.0 (installed manually, not from a signed archive)
      on disk:      v0.160.0
      journal:      open: an update was interrupted; start the updater or run \`myriarch-updater recover\` to repair the host
      last attempt: none
      "
    `);
    out = "";
    expect(await command("status", "--json", "--config", config)).toBe(0);
    expect(JSON.parse(out)).toMatchObject({
      active: { version: "0.160.0", marker: false },
      versions: ["0.160.0"],
      journal: {},
      lastAttempt: null,
    });
  });

  it("status shows the running process, the last attempt's end and active backoffs, also with --json", async () => {
    mkdirSync(join(root, "state"));
    const lock = await lockFolder(join(root, "state"));
    const folder = { folder: join(root, "state"), files: systemFiles, log };
    const failed = await openFailedHashes(folder, systemClock, 600_000);
    await failed.remember("ab".repeat(32), "preflight: it does not run");
    const statusNanos = "1700000000000000000";
    writeFileSync(
      join(root, "state/attempt.json"),
      JSON.stringify({ version: "0.162.0", status: "failed", error: "download: cut", statusNanos }),
    );
    expect(await command("status", "--config", config)).toBe(0);
    expect(out).toEqual(mentioning(process.pid));
    expect(out).toEqual(mentioning("v0.162.0", "failed", "2023-11-14 22:13:20 UTC", "download: cut"));
    expect(out.split("\n").find((line) => line.includes("abababababab"))).toMatch(
      /^(?=.*20\d\d-\S+ \S+ UTC).*preflight: it does not run/,
    );
    await lock.release();
    out = "";
    expect(await command("status", "--json", "--config", config)).toBe(0);
    expect(JSON.parse(out)).toMatchObject({
      updater: null,
      notBefore: [{ cause: "preflight: it does not run" }],
      unreadable: [],
    });
  });

  it("status reports corrupt files and never repairs them", async () => {
    mkdirSync(join(root, "state"));
    for (const name of ["attempt.json", "backoff.json", "journal.json"]) writeFileSync(join(root, "state", name), "{");
    expect(await command("status", "--config", config)).toBe(0);
    expect(out).toMatchInlineSnapshot(`
      "updater:      not running
      server:       not connected
      active:       none
      on disk:      none
      journal:      open: an update was interrupted; start the updater or run \`myriarch-updater recover\` to repair the host
      last attempt: unreadable; the updater quarantines the file at its next start
      "
    `);
    expect(readdirSync(join(root, "state")).toSorted()).toEqual(["attempt.json", "backoff.json", "journal.json"]);
  });

  it.skipIf(process.getuid?.() !== 0)(
    "status under another account lists the files that it cannot read, and exits with 1",
    async () => {
      mkdirSync(join(root, "state"), { mode: 0o700 });
      mkdirSync(join(root, "install/versions/0.160.0"), { recursive: true });
      writeFileSync(join(root, "install/versions/0.160.0/otelcol-contrib"), "x");
      for (const path of ["", "install", "install/versions", "install/versions/0.160.0"])
        chmodSync(join(root, path), 0o755);
      chmodSync(config, 0o644);
      process.seteuid?.(65_534);
      try {
        expect(await command("status", "--config", config)).toBe(1);
      } finally {
        process.seteuid?.(0);
      }
      expect(out.replaceAll(root, "<root>")).toMatchInlineSnapshot(`
        "updater:      unknown
        server:       unknown
        active:       none visible to this account
        on disk:      v0.160.0
        journal:      none visible to this account
        last attempt: none visible to this account
        unreadable:   <root>/state/lock; run as root or as the updater's account
        unreadable:   <root>/state/runtime.json; run as root or as the updater's account
        unreadable:   <root>/state/journal.json; run as root or as the updater's account
        unreadable:   <root>/state/attempt.json; run as root or as the updater's account
        unreadable:   <root>/state/backoff.json; run as root or as the updater's account
        "
      `);
    },
  );

  it("install-service writes the folders, the unit and the supervisor's drop-in, and only prints with --dry-run", async () => {
    expect(await command("install-service", "--dry-run", "--config", config)).toBe(0);
    expect(out).toContain('ExecStart=/usr/bin/node "/opt/my updater.ts" run --config');
    expect(existsSync(join(root, "state"))).toBe(false);
    expect(await command("install-service", "--root", join(root, "image"), "--config", config)).toBe(0);
    const etc = join(root, "image/etc/systemd/system");
    expect(readFileSync(join(etc, "myriarch-updater.service"), "utf8")).toContain("Type=notify");
    expect(readFileSync(join(etc, "opampsupervisor.service.d/50-myriarch-stop.conf"), "utf8")).toContain(
      "KillSignal=SIGINT",
    );
    expect(statSync(join(root, "image", root, "state")).mode & 0o777).toBe(0o700);
    expect(out).toContain("systemctl enable --now myriarch-updater.service");
    writeFileSync(join(root, "file"), "");
    expect(await command("install-service", "--root", join(root, "file"), "--config", config)).toBe(2);
  });

  it("verify-bundle exits with 2 if it cannot run the verification", async () => {
    vi.spyOn(console, "error").mockImplementation(() => undefined);
    expect(await command("verify-bundle", "--bundle", join(root, "absent"))).toBe(2);
  });
});
