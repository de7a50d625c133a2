#!/usr/bin/env node
/**
 * Starts any program of this repository on the Node that the repository pins, from any newer Node and with nothing
 * installed: `node scripts/launch.mjs <program> [argument…]`. Keeps the caller's working directory. No dependencies.
 * The commands of the installed package start here too, and run the built programs in `lib/`.
 *
 * The launcher remains the parent, because Node 20 has no exec. Both share a process group, so Ctrl-C on the
 * terminal reaches both. The launcher ignores SIGINT, forwards SIGTERM and SIGHUP, and exits as the program did.
 */
import { spawn } from "node:child_process";
import { existsSync, readFileSync, readdirSync, realpathSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const OTHER_PROGRAMS = {
  quickstart: "src/demo/quickstart.ts",
  build: "scripts/build-web.ts",
  test: "scripts/test.ts",
  check: "scripts/check.ts",
  bench: "bench/main.ts",
  "build-updater": "scripts/build-executable.ts",
  "build-release": "scripts/build-release.ts",
  "build-deb": "scripts/build-deb.ts",
  "build-rpm": "scripts/build-rpm.ts",
  "build-myrctl": "scripts/build-myrctl.ts",
  "build-package": "scripts/build-package.ts",
  chaos: "chaos/main.ts",
  conformance: "scripts/conformance.ts",
  screenshots: "scripts/screenshots/main.ts",
  scorecard: "test/scorecard/traffic/main.ts",
  "scorecard-record": "test/scorecard/record/main.ts",
};

/** Programs that need the web UI to be built first. The quickstart builds it itself, while its services start. */
const WITH_PAGES = ["myriarchd", "test", "bench"];
const WITH_SERVICES = ["myriarchd", "test", "quickstart"];

/** Runs the program, then exits with the same exit code or signal. */
export async function launch(program, args) {
  if (Number(process.versions.node.split(".")[0]) < 20)
    return fail(`Node.js ${process.version} is too old. Install version 20 or later, for example with: nvm install 24`);
  // Only a clone has the lock file, because npm never packs it.
  return existsSync(join(ROOT, "package-lock.json")) ? launchInClone(program, args) : launchInstalled(program, args);
}

/** Prints everything that the machine lacks for this command. `folder` has the product's code. */
async function hasPrerequisites(folder, program, args) {
  if (!WITH_SERVICES.includes(program)) return true;
  const { findMissing } = await import(`../${folder}/embedded/prerequisites.mjs`);
  const missing = await findMissing(program, args);
  for (const message of missing) fail(message);
  return missing.length === 0;
}

/** Starts a program of the installed package, without writing below ROOT. */
async function launchInstalled(program, args) {
  const file = join(ROOT, "lib", "bin", `${program}.js`);
  if (!existsSync(file))
    return fail(`${file} is missing, because the package was packed or installed from Git with scripts turned off`);
  if (!(await hasPrerequisites("lib", program, args))) return undefined;
  const { isRecentNode, NODE_VERSION, nodePackage } = await import("./pinned-node.mjs");
  if (program === "myrctl" || isRecentNode(process.versions.node)) return import(pathToFileURL(file).href);
  const needs = `${program} needs Node.js ${NODE_VERSION} or later, and this is ${process.version}`;
  const pin = nodePackage();
  if (pin === undefined) return fail(`${needs}. Install a newer Node.js.`);
  const { ensureNpmPackage } = await import("../lib/embedded/npm-download.mjs");
  try {
    return run(join(await ensureNpmPackage(pin, say), "bin"), file, args);
  } catch (error) {
    return fail(`${needs}. Install it, or fix the download (MYRIARCH_CACHE sets its folder): ${error.message}`);
  }
}

async function launchInClone(program, args) {
  const { ensureInstalled, InstallError, nodePath } = await import("./install.mjs");
  const { ensureWebBuilt } = await import("../src/embedded/web-build.mjs");
  const file = program === undefined ? undefined : fileOf(program);
  if (file === undefined || !existsSync(file)) return fail(usage(program));
  if (!(await hasPrerequisites("src", program, args))) return;
  try {
    await ensureInstalled(ROOT);
  } catch (error) {
    if (error instanceof InstallError) return fail(error.message);
    throw error;
  }
  if (WITH_PAGES.includes(program) && !(await ensureWebBuilt(ROOT)))
    say("the web UI could not be built; the API works without it");
  // Compiling is half of what a start costs. Node keys the cache by its version and by each file's content, and runs
  // without it where the folder cannot be written.
  const cache = { NODE_COMPILE_CACHE: join(ROOT, "node_modules", ".cache", "compiled") };
  run(dirname(nodePath(ROOT)), file, args, cache);
}

function fileOf(program) {
  if (!/^[\w-]+$/.test(program)) return undefined;
  return join(ROOT, OTHER_PROGRAMS[program] ?? join("src", "bin", `${program}.ts`));
}

function usage(program) {
  const binFolder = join(ROOT, "src", "bin");
  const bins = existsSync(binFolder) ? readdirSync(binFolder).filter((name) => /^[\w-]+\.ts$/.test(name)) : [];
  const names = [...Object.keys(OTHER_PROGRAMS), ...bins.map((name) => name.slice(0, -3))].join(", ");
  return `${program === undefined ? "no program given." : `unknown program "${program}".`} One of: ${names}`;
}

/** `bin` is the folder with the pinned Node. */
function run(bin, file, args, defaults = {}) {
  // Without "--", Node takes an --env-file among the arguments for its own option.
  const child = spawn(join(bin, "node"), ["--", file, ...args], {
    stdio: "inherit",
    env: {
      ...defaults,
      ...process.env,
      PATH: `${bin}${delimiter}${process.env.PATH ?? ""}`,
      MYRIARCH_LAUNCHER_PID: String(process.pid),
    },
  });
  const handlers = { SIGINT: () => {}, SIGTERM: () => child.kill("SIGTERM") };
  if (!hangupIsIgnored()) handlers.SIGHUP = () => child.kill("SIGHUP");
  for (const [signal, handler] of Object.entries(handlers)) process.on(signal, handler);
  child.once("error", (error) => fail(`cannot start ${file}: ${error.message}`));
  child.once("exit", (code, signal) => {
    // The handlers stay, so that one more keystroke does not replace the exit code.
    if (signal === null) {
      process.exitCode = code;
      return;
    }
    for (const [name, handler] of Object.entries(handlers)) process.off(name, handler);
    process.kill(process.pid, signal);
  });
}

/** Under `nohup` the signal is ignored from the start; a handler of ours would undo that. */
function hangupIsIgnored() {
  if (process.platform !== "linux") return false;
  const mask = /^SigIgn:\s*([0-9a-f]+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "0";
  return (BigInt(`0x${mask}`) & 1n) === 1n;
}

function fail(message) {
  say(message);
  process.exitCode = 1;
}

function say(line) {
  process.stderr.write(`myriarch: ${line}\n`);
}

if (process.argv[1] !== undefined && realpathSync(process.argv[1]) === fileURLToPath(import.meta.url))
  await launch(process.argv[2], process.argv.slice(3));
