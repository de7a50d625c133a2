/** Creates a myrctl context for a standalone installation, so that a new user need not run `config set-context`. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { programPath } from "../embedded/program.ts";

type Connection = { server: string; tokenFile: string; caFile?: string };
/** A row of `myrctl config get-contexts`. */
type Listed = { name: string; current: boolean; server: string; token: string };

const NAME = "standalone";

/**
 * Creates the context only if the user has none, and returns whether myrctl now reaches this installation. A failure
 * must not stop the server, so it is only logged.
 */
export async function offerContext(
  { server, tokenFile, caFile }: Connection,
  env: NodeJS.ProcessEnv,
  log: (line: string) => void,
): Promise<boolean> {
  // Skip this under systemd, because users do not run myrctl from the service's account.
  if (env["JOURNAL_STREAM"] !== undefined && !process.stdout.isTTY) return false;
  const config = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, [programPath("myrctl"), "config", ...args], { env })).stdout;
  try {
    const listed = JSON.parse(await config("get-contexts", "-o", "json")) as Listed[];
    const options = [
      "--server",
      server,
      "--token-file",
      tokenFile,
      ...(caFile === undefined ? [] : ["--ca-file", caFile]),
    ];
    if (listed.length === 0) log((await config("set-context", NAME, ...options, "--use")).trim());
    else if (!listed.some((it) => it.current && it.server === new URL(server).origin && it.token === tokenFile))
      return false;
    // These variables take precedence over the current context.
    return env["MYRIARCH_SERVER"] === undefined && env["MYRIARCH_DATA"] === undefined;
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: string };
    log(`Could not connect myrctl: ${stderr?.trim() || message}`);
    return false;
  }
}
