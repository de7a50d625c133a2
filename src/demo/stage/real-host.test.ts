/** Tests a demo host whose folder was created by an earlier version of the quickstart. */
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { demoBinary, runningPlatform } from "../host/binary.ts";
import { prepareRealHost } from "./real-host.ts";

let root: string;
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), "real-host-"))));
afterEach(() => rmSync(root, { recursive: true, force: true }));

const SET = "--set=service.telemetry.metrics.level=none";
const collectorOf = (version: string): string => join(root, "install/versions", version, "otelcol-contrib");

/** The demo collector as it was before it supported `--set`. */
async function oldBinary(version: string): Promise<string> {
  const old = (await demoBinary({ version }, runningPlatform()))
    .split("\n")
    .filter((line) => !line.includes('"--set"'))
    .join("\n")
    .replace("(?:feature-gates|set=)", "feature-gates");
  expect(old).not.toContain("set=");
  return old;
}
function put(version: string, text: string): void {
  mkdirSync(join(root, "install/versions", version), { recursive: true });
  writeFileSync(collectorOf(version), text);
  chmodSync(collectorOf(version), 0o755);
}

async function prepared(): Promise<{ args: string[]; said: string[] }> {
  const said: string[] = [];
  writeFileSync(join(root, "token"), "t\n");
  await prepareRealHost({
    name: "real-1",
    folder: root,
    dataDir: root,
    serverUrl: "http://127.0.0.1:8080",
    enrollmentTokenFile: join(root, "token"),
    trustedRootFile: join(root, "trusted_root.json"),
    ports: { supervisorHealth: 1, collectorHealth: 2 },
    attributes: {},
    log: (line) => void said.push(line),
  });
  const { agent } = parse(readFileSync(join(root, "supervisor.yaml"), "utf8")) as { agent: { args: string[] } };
  return { args: agent.args, said };
}

/**
 * Runs a collector with a missing configuration file, and returns its error. If it accepts `args`, the error is about
 * the file.
 */
const complaintOf = (version: string, args: readonly string[]): string =>
  spawnSync(collectorOf(version), [...args, "--config", join(root, "absent.yaml")], { encoding: "utf8" }).stderr;

describe("a demo host", () => {
  it("from this release passes --set to its collector, which accepts it", async () => {
    const { args, said } = await prepared();
    expect([args, said]).toEqual([[SET], []]);
    expect(complaintOf("0.160.0", args)).toBe("Error: cannot read the configuration: ENOENT\n");
  });

  it("repairs folders that an earlier start made writable for the group", async () => {
    await prepared();
    const folders = ["install", "install/versions"].map((name) => join(root, name));
    for (const folder of folders) chmodSync(folder, 0o775);
    await prepared();
    expect(folders.map((folder) => statSync(folder).mode & 0o777)).toEqual([0o755, 0o755]);
  });

  it("with an old collector omits --set, leaves the binary unchanged, and prints a notice", async () => {
    const old = await oldBinary("0.161.0");
    put("0.161.0", old);
    put("0.160.0", await demoBinary({ version: "0.160.0" }, runningPlatform()));
    symlinkSync("versions/0.161.0", join(root, "install/current"));
    expect(complaintOf("0.161.0", [SET])).toBe(`Error: unknown flag: ${SET}\n`);
    const { args, said } = await prepared();
    expect(complaintOf("0.161.0", args)).toBe("Error: cannot read the configuration: ENOENT\n");
    expect(said).toEqual([expect.stringMatching(/real-1.*0\.161\.0.*8888/)]);
    expect(readFileSync(collectorOf("0.161.0"), "utf8")).toBe(old);
  });
});
