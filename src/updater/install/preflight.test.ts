import { execFileSync } from "node:child_process";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { SAVED_BODIES, savedRemoteConfig } from "../../../test/support/saved-config.ts";
import { systemClock } from "../clock.ts";
import type { CollectorLaunch } from "./collector-launch.ts";
import { MAX_FOREIGN_BYTES, readForeignFile } from "../disk/files.ts";
import { readAsAccount } from "../host/account.ts";
import type { ServiceAccount } from "../host/service.ts";
import { hasForeignProviders, namesVersion, preflight, type Preflight } from "./preflight.ts";
import { savedConfigProblem } from "../recovery/saved-config.ts";

let root: string;
let logged: object[];
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "updater-preflight-"));
  logged = [];
});
afterEach(() => rmSync(root, { recursive: true, force: true }));
const log = {
  info: (fields: object) => void logged.push(fields),
  warn: (fields: object) => void logged.push(fields),
  error: () => undefined,
};
/** How often the binary ran with --version or validate: each run is logged with its output. */
const runs = (): number => logged.filter((fields) => "output" in fields).length;

/** A fake collector whose `validate` succeeds if the configuration contains "good" and it has the service's `TOKEN`. */
function binary(): string {
  const path = join(root, "otelcol");
  const script = `#!/bin/sh\ncase "$1" in --version) echo "otelcol version 0.161.0";;\nvalidate) grep -q good "$3" && [ "$TOKEN" = t ] || exit 7;; esac\n`;
  writeFileSync(path, script, { mode: 0o755 });
  return path;
}
const ours: ServiceAccount = {
  uid: process.getuid?.(),
  gid: process.getgid?.(),
  environment: { TOKEN: "t", PATH: "/usr/bin:/bin" },
};
const config = (text: string): string => {
  writeFileSync(join(root, "effective.yaml"), text);
  return join(root, "effective.yaml");
};
const check = async (effectiveConfig: string, account: CollectorLaunch = ours) =>
  await preflight(
    {
      binaryPath: binary(),
      version: "0.161.0",
      lastRemoteConfig: join(root, "none"),
      effectiveConfig,
      validate: async () => account,
    },
    systemClock,
    log,
  );

describe("the output of --version", () => {
  it.each([
    "otelcol-contrib version 0.161.0",
    "otelcol-contrib version v0.161.0\n",
    "version: 0.161.0, build 7",
    '{"version":"0.161.0"}',
  ])("%j matches 0.161.0", (output) => {
    expect(namesVersion(output, "0.161.0")).toBe(true);
  });
  it.each(["otelcol-contrib version 0.160.0", "0.161.01", "10.161.0", "0.161.0-rc.1", "0.161", ""])(
    "%j does not match 0.161.0",
    (output) => {
      expect(namesVersion(output, "0.161.0")).toBe(false);
    },
  );
});

describe("validate", () => {
  it("runs against the effective configuration with the service's environment [U70]", async () => {
    await check(config("good: true\n"));
    await expect(check(config("bad: true\n"))).rejects.toThrow(/^preflight: .*\bvalidate\b.*\b7\b/);
    await expect(check(config("good: true\n"), { ...ours, environment: {} })).rejects.toThrow(/^preflight: /);
  });

  it("gets the supervisor's agent.args", async () => {
    const binaryPath = join(root, "gated");
    const script = `#!/bin/sh\ncase "$1" in --version) echo 0.161.0;; validate) [ "$4" = --feature-gates=+x ];; esac\n`;
    writeFileSync(binaryPath, script, { mode: 0o755 });
    const base = {
      binaryPath,
      version: "0.161.0",
      lastRemoteConfig: join(root, "none"),
      effectiveConfig: config("a: 1"),
    };
    const run = async (args: string[]) =>
      await preflight({ ...base, validate: async () => ({ ...ours, args }) }, systemClock, log);
    await run(["--feature-gates=+x"]);
    await expect(run([])).rejects.toMatchObject({ failureClass: "preflight" });
  });

  it("is not run before the supervisor has written a configuration [U70]", async () => {
    await check(join(root, "absent.yaml"));
    await check(config(""));
    expect(runs()).toBe(2); // --version, twice
  });

  it("is skipped when the account is unknown and a provider other than env is used", async () => {
    const unknown = { uid: undefined, gid: undefined, environment: undefined };
    await check(config("bad: ${file:/etc/shadow}\n"), unknown);
    expect(runs()).toBe(1);
  });

  it.each([
    ["a: ${env:X}", false],
    ["a: ${X}", false],
    ["a: ${env:X:-http://y}", false],
    ["a: ${file:/x}", true],
    ["a: ${https://x}", true],
    ["a: ${yaml:b}", true],
  ])("the configuration %s uses a provider other than env: %s", (text, foreign) => {
    expect(hasForeignProviders(text)).toBe(foreign);
  });
});

describe("files of the supervisor's account", () => {
  it("are read only when they are regular, not linked and small", async () => {
    const file = config("x");
    expect((await readForeignFile(file))?.toString()).toBe("x");
    symlinkSync(file, join(root, "link"));
    mkdirSync(join(root, "folder"));
    writeFileSync(join(root, "large"), Buffer.alloc(MAX_FOREIGN_BYTES + 1));
    for (const name of ["link", "folder", "large", "absent"])
      expect(await readForeignFile(join(root, name)), name).toBeUndefined();
  });
});

describe("validate as the supervisor's account", () => {
  /** A fake collector that records its user, groups and environment, and whether it can read a file owned by root. */
  const teller = `#!/bin/sh
case "$1" in --version) echo "otelcol version 0.161.0";;
validate) { id -u; id -g; id -G; echo "$TOKEN"; cat $(dirname "$0")/root-only 2>/dev/null || echo refused; } > $(dirname "$0")/told;; esac
`;
  const nobody = (): ServiceAccount => ({
    uid: Number(execFileSync("id", ["-u", "nobody"]).toString()),
    gid: Number(execFileSync("id", ["-g", "nobody"]).toString()),
    environment: { TOKEN: "t", PATH: "/usr/bin:/bin" },
  });
  const root0 = process.getuid?.() === 0;
  const hasSetpriv = ["/usr/bin/setpriv", "/bin/setpriv"].some((path) => existsSync(path));

  it.runIf(root0 && hasSetpriv).each<[string, Partial<ServiceAccount>, string, string]>([
    ["its group alone", {}, "", "refused"],
    ["its supplementary groups", { groups: [4] }, " 4", "secret"],
    ["its ambient capabilities", { capabilities: ["dac_read_search"] }, "", "secret"],
  ])("runs with that user, its environment and %s, with any provider [U71]", async (_, more, groups, read) => {
    chmodSync(root, 0o755);
    writeFileSync(join(root, "otelcol"), teller);
    chmodSync(join(root, "otelcol"), 0o755);
    writeFileSync(join(root, "root-only"), "secret");
    chmodSync(join(root, "root-only"), 0o640);
    chownSync(join(root, "root-only"), 0, 4);
    const effectiveConfig = config("token: ${file:/etc/shadow}\n");
    const account = { ...nobody(), ...more };
    const { uid = 0, gid = 0 } = account;
    const told = join(root, "told");
    writeFileSync(told, "");
    chownSync(told, uid, gid);
    const files = { binaryPath: join(root, "otelcol"), lastRemoteConfig: join(root, "none"), effectiveConfig };
    await preflight({ ...files, version: "0.161.0", validate: async () => account }, systemClock, log);
    expect(readFileSync(told, "utf8").trim().split("\n")).toEqual([`${uid}`, `${gid}`, `${gid}${groups}`, "t", read]);
    const direct = await readAsAccount(account, join(root, "root-only"), systemClock);
    expect(direct ?? "refused").toBe(read);
  });

  it("runs without that account or environment only if the configuration uses no provider other than env [U71]", async () => {
    // Accounts that the updater cannot switch to, or whose environment is unknown.
    const foreign: ServiceAccount[] = [
      { uid: undefined, gid: undefined, environment: { TOKEN: "t" } },
      { ...ours, environment: undefined },
      ...(root0 ? [] : [{ uid: 0, gid: 0, environment: { TOKEN: "t" } }]),
    ];
    for (const account of foreign) {
      logged = [];
      await check(config("bad: ${file:/etc/shadow}\n"), account);
      expect(runs()).toBe(1);
      await expect(check(config("bad: ${env:TOKEN}\n"), account)).rejects.toThrow(/^preflight: .*\bvalidate\b/);
    }
  });
});

describe("components", () => {
  /** A fake collector that lists `components`. Its `validate` prints `says` and exits with `code`. */
  function build(components: string, code = 0, says = ""): string {
    const path = join(root, "otelcol");
    writeFileSync(join(root, "list.yaml"), components);
    writeFileSync(join(root, "says"), says);
    const script = `#!/bin/sh\ncase "$1" in --version) echo "otelcol version 0.161.0";;\ncomponents) echo "a warning" >&2; cat ${root}/list.yaml;;\nvalidate) cat ${root}/says; exit ${code};; esac\n`;
    writeFileSync(path, script, { mode: 0o755 });
    return path;
  }
  const listed = (receivers: string, exporters = "nop, otlp_http", extensions = "opamp, health_check") =>
    `buildinfo: {version: 0.161.0}\nreceivers: [${receivers}]\nprocessors:\n  - name: batch\n    module: m v1\nexporters: [${exporters}]\nextensions: [${extensions}]\n`;
  const wanted =
    "receivers: {otlp: {}, otlp/2: {}, kafka: {}}\nprocessors: {batch: {}}\nexporters: {otlphttp/x: {}}\nextensions: {opamp: {}}\n";
  const judge = async (binaryPath: string, text: string, over: Partial<Preflight> = {}) =>
    await preflight(
      {
        binaryPath,
        version: "0.161.0",
        lastRemoteConfig: join(root, "none"),
        effectiveConfig: config(text),
        validate: undefined,
        ...over,
      },
      systemClock,
      log,
    );

  it("that the effective configuration uses and the new build lacks are named", async () => {
    await judge(build(listed("otlp, kafka, nop")), wanted);
    await expect(judge(build(listed("otlp, nop", "nop")), wanted)).rejects.toThrow(
      /^preflight: .*exporters\/otlphttp, receivers\/kafka\b/,
    );
  });

  it("that are unlisted fail the preflight if validate rejects them, and pass if it accepts them", async () => {
    const validate = async () => ours;
    const unknownKafka = `'receivers' unknown type: "kafka" for id: "kafka"`;
    await expect(judge(build(listed("otlp, nop"), 1, unknownKafka), wanted, { validate })).rejects.toThrow(
      /^preflight: .*receivers\/kafka\b/,
    );
    await judge(build(listed("otlp, nop"), 0), wanted, { validate });
    expect(logged).toContainEqual({ missing: ["receivers/kafka"] });
  });

  it("are not blamed when validate fails for another reason, and its output stays on the host", async () => {
    const refusing = build(listed("otlp, nop"), 1, "exporters::otlphttp/x: open /etc/hunter2: permission denied");
    const message = await judge(refusing, wanted, { validate: async () => ours }).then(String, String);
    expect(message).toContain("exporters/otlphttp/x");
    expect(message).not.toMatch(/kafka|hunter2/);
  });

  it("that the supervisor needs are checked: a missing opamp extension fails, and a missing nop warns", async () => {
    const without = build(listed("otlp, kafka, nop", "nop", "health_check"));
    await expect(judge(without, "")).rejects.toThrow(/^preflight: .*extensions\/opamp\b/);
    await judge(build(listed("otlp, kafka", "otlp_http")), wanted);
    expect(logged).toContainEqual({ missing: ["receivers/nop", "exporters/nop"] });
  });

  it("are read to the end of a long list, and not checked for a build that prints none", async () => {
    const many = Array.from({ length: 9_000 }, (_, at) => `receiver_number_${at}`).join(", ");
    await judge(build(listed(`${many}, otlp, kafka, nop`)), wanted);
    await expect(judge(build(listed(`${many}, otlp, nop`)), wanted)).rejects.toThrow(
      /^preflight: .*receivers\/kafka\b/,
    );
    await judge(build("Error: unknown command\n"), wanted);
    expect(logged.at(-1)).toMatchObject({ code: 0, bytes: expect.any(Number) as number });
  });
});

describe("the supervisor's next start", () => {
  it.each(SAVED_BODIES)("is predicted correctly for a saved configuration with %s", async (_, body, problem) => {
    const path = join(root, "last_recv_remote_config.dat");
    writeFileSync(path, savedRemoteConfig("ok: 1\n", body));
    expect(await savedConfigProblem(path)).toBe(problem);
  });

  it("on a corrupt saved configuration is refused, before the stop", async () => {
    const lastRemoteConfig = join(root, "last_recv_remote_config.dat");
    writeFileSync(lastRemoteConfig, Buffer.from([0x0a, 0xff]));
    await expect(
      preflight({ binaryPath: binary(), version: "0.161.0", validate: undefined, lastRemoteConfig }, systemClock, log),
    ).rejects.toThrow(/^preflight: .*last_recv_remote_config\.dat/);
  });

  it("with a collector that it cannot run is refused, before the stop", async () => {
    const it = { binaryPath: binary(), version: "0.161.0", validate: undefined, lastRemoteConfig: join(root, "none") };
    const supervisorProblem = async (version: string) => `cannot run ${version}`;
    await expect(preflight({ ...it, supervisorProblem }, systemClock, log)).rejects.toThrow(
      "preflight: cannot run 0.161.0",
    );
  });

  it("with an unknown process on its port is refused, before the stop", async () => {
    const portProblem = async () => "port 8888 is used by process 7 (nginx)";
    const it = { binaryPath: binary(), version: "0.161.0", validate: undefined, lastRemoteConfig: join(root, "none") };
    await expect(preflight({ ...it, portProblem }, systemClock, log)).rejects.toThrow(
      /^preflight: .*port 8888 is used by process 7 \(nginx\)/,
    );
    await preflight({ ...it, portProblem: async () => undefined }, systemClock, log);
  });
});
