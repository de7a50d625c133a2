/** Unpacks the recorded data folder of an installation, with this machine's paths and free ports in its files. */
import { execFile } from "node:child_process";
import { chmod, glob, mkdtemp, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { demoSoftware, FIRST_VERSION } from "../../../src/demo/stage/real-host.ts";
import { lowPort } from "../../support/low-port.ts";
import { fixturePath } from "./releases.ts";

export type Unpacked = { path: string; ports: Record<string, number>; remove(): Promise<void> };

/** The placeholders that replace machine-specific paths in the recorded files. */
export function placeholders(dataDir: string): [placeholder: string, path: string][] {
  const [node = "", supervisor = ""] = demoSoftware(FIRST_VERSION).supervisor;
  return [
    ["/DATA", dataDir],
    ["/SUPERVISOR", supervisor],
    ["/NODE", node],
  ];
}

/** Rewrites the files that name paths or ports: configurations, and the remotes of the Git clones. */
export async function rewriteSettings(dataDir: string, rewrite: (text: string) => string): Promise<void> {
  const patterns = ["{.,data}/*.json", "{server,data,depots/*}/*.yaml", "{hosts,interrupted}/*/{.,supervisor}/*.yaml"];
  for await (const name of glob([...patterns, "git/work/.git/config", "{server,data/work}/clone/**/config"], {
    cwd: dataDir,
  }))
    await writeFile(join(dataDir, name), rewrite(await readFile(join(dataDir, name), "utf8")));
}

export async function unpackDataFolder(release: string, archive = "data-folder.tar.gz"): Promise<Unpacked> {
  const path = await realpath(await mkdtemp(join(tmpdir(), "myriarch-compat-")));
  await promisify(execFile)("tar", ["-xpzf", fixturePath(release, archive), "--no-same-owner", "-C", path]);
  await chmod(path, 0o711); // PostgreSQL's user must be able to traverse it
  const recorded = JSON.parse(await readFile(join(path, "ports.json"), "utf8")) as Record<string, number>;
  const ports: Record<string, number> = {};
  for (const name of Object.keys(recorded)) ports[name] = await lowPort();
  const moved = new Map(Object.entries(recorded).map(([name, port]) => [String(port), String(ports[name])]));
  await rewriteSettings(path, (text) =>
    placeholders(path).reduce(
      (result, [placeholder, real]) => result.replaceAll(placeholder, real),
      text.replaceAll(/(?<=:|: |: ")\d{4,5}\b/g, (port) => moved.get(port) ?? port),
    ),
  );
  return { path, ports, remove: () => rm(path, { recursive: true, force: true }) };
}
