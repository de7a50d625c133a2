/** Checks a demo host without asking the server: its files, its binary's version, and its processes. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { findProcesses } from "../../embedded/processes.ts";
import { binaryPath, currentVersion, type RealHost } from "../stage/real-host.ts";

const run = promisify(execFile);

/** Lists the signs that the host does not run `version` correctly. */
export async function hostComplaints(host: RealHost, version: string, byHand = false): Promise<string> {
  const wrong: string[] = [];
  const current = await currentVersion(host);
  if (current !== version) wrong.push(`current points to ${current}`);
  const said = await binaryVersion(host);
  if (!said.endsWith(` ${version}`)) wrong.push(`--version prints "${said}"`);
  const running = collectorsOf(host);
  if (running !== 1) wrong.push(`${running} collector processes are running`);
  if (await exists(join(host.stateDir, "journal.json"))) wrong.push("the journal is not cleared");
  wrong.push(...(byHand ? await unmarked(host, version) : await markerComplaints(host, version)));
  return wrong.map((text) => `${host.name}: ${text}`).join("; ");
}

/** The output of the active binary's `--version`. */
export async function binaryVersion(host: Pick<RealHost, "installDir">): Promise<string> {
  // The demo binary is a script. Run it with this Node.js, not the one on PATH.
  const { stdout } = await run(process.execPath, [binaryPath(host), "--version"], { timeout: 10_000 });
  return stdout.trim();
}

export const collectorsOf = (host: Pick<RealHost, "installDir">): number =>
  findProcesses((args) => args.includes(binaryPath(host)) && args.some((arg) => arg.startsWith("--config"))).length;

async function unmarked(host: RealHost, version: string): Promise<string[]> {
  const marked = await exists(join(host.installDir, "versions", version, "install.json"));
  return marked ? ["a manually installed version has an install marker"] : [];
}

async function markerComplaints(host: RealHost, version: string): Promise<string[]> {
  const folder = join(host.installDir, "versions", version);
  const marker = JSON.parse(await readFile(join(folder, "install.json"), "utf8")) as Record<string, unknown>;
  const bytes = await readFile(binaryPath(host));
  const wrong: string[] = [];
  if (marker["version"] !== version) wrong.push(`the marker says ${String(marker["version"])}`);
  if (marker["binarySha256"] !== createHash("sha256").update(bytes).digest("hex"))
    wrong.push("the binary's hash does not match the install marker");
  if (marker["source"] !== "package") wrong.push(`the marker's source is ${String(marker["source"])}`);
  return wrong;
}

const exists = (path: string): Promise<boolean> =>
  stat(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return false;
      throw error;
    },
  );
