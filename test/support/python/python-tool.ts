/**
 * Installs the Python tools that tests use, each in its own virtual environment in the cache folder. `<name>.txt` next
 * to this file pins every package by hash.
 */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { cacheFolder } from "../../../src/embedded/tool-folders.mjs";

const run = promisify(execFile);
const INSTALL_MS = 300_000;

/** The program's path. If it is undefined, the tool is unavailable and `why` gives the reason. */
export type PythonTool = { path: string } | { path: undefined; why: string };

/** The environment variable `variable` overrides the program's path. */
export async function findPythonTool(program: string, variable: string): Promise<PythonTool> {
  const given = process.env[variable] ?? "";
  if (given !== "") return { path: given };
  const version = await run("python3", [
    "-c",
    "import venv, ensurepip, sys; print('%d.%d' % sys.version_info[:2])",
  ]).then(
    ({ stdout }) => stdout.trim(),
    () => undefined,
  );
  if (version === undefined)
    return {
      path: undefined,
      why: `there is no python3 with venv and pip; install it, or set ${variable} to the program`,
    };
  const requirements = fileURLToPath(new URL(`./${program}.txt`, import.meta.url));
  const pins = await readFile(requirements);
  const name = `${program}-${createHash("sha256").update(pins).update(version).digest("hex").slice(0, 12)}`;
  const folder = join(cacheFolder(), "tools", name);
  const path = join(folder, "bin", program);
  // This also compiles the modules that the program imports, which are far fewer than those that pip would compile.
  const answers = (): Promise<boolean> =>
    run(path, ["--version"], { env: { ...process.env, PYTHONDONTWRITEBYTECODE: "" } }).then(
      () => true,
      () => false,
    );
  if (await answers()) return { path };
  await install(folder, requirements);
  if (await answers()) return { path };
  return { path: undefined, why: `it does not run on Python ${version}; set ${variable} to one that does` };
}

/** Installs in place, because Python writes the folder's path into its programs. An interrupted install is repeated. */
async function install(folder: string, requirements: string): Promise<void> {
  await rm(folder, { recursive: true, force: true });
  await mkdir(dirname(folder), { recursive: true });
  await run("python3", ["-m", "venv", folder], { timeout: INSTALL_MS });
  const args = ["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--require-hashes", "--no-deps"];
  await run(join(folder, "bin", "python"), [...args, "--no-compile", "-r", requirements], {
    timeout: INSTALL_MS,
    maxBuffer: 16 * 1024 ** 2,
  });
}
