/**
 * The updater as a process: signals, arguments, exit code. It runs from source, or as the executable that
 * `npm run build:updater` makes, which carries its version and licenses as assets.
 */
import { readFileSync } from "node:fs";
import { getAsset, isSea } from "node:sea";
import { fileURLToPath } from "node:url";
import { runCommand, type CommandContext } from "./commands.ts";
import type { CreatePorts } from "./host-ports.ts";

type Program = Pick<CommandContext, "version" | "program" | "licences">;

function ownSource(entryUrl: string): Program {
  const packageFile = fileURLToPath(new URL("../../package.json", import.meta.url));
  const { version } = JSON.parse(readFileSync(packageFile, "utf8")) as { version: string };
  return { version, program: [process.execPath, fileURLToPath(entryUrl)], licences: undefined };
}

const executable = (): Program => ({
  version: getAsset("version", "utf8"),
  program: [process.execPath],
  licences: () => getAsset("licences", "utf8"),
});

/** `entryUrl` is the entry point's `import.meta.url`. */
export async function main(entryUrl: string, createPorts?: CreatePorts): Promise<void> {
  const ending = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    process.on(signal, () => ending.abort(new Error(`received ${signal}`)));
  process.exitCode = await runCommand({
    ...(isSea() ? executable() : ownSource(entryUrl)),
    argv: process.argv.slice(2),
    env: process.env,
    signal: ending.signal,
    createPorts,
  });
}
