/** Reads and validates `container.fallbackConfigFile`. */
import { join } from "node:path";
import { hasRealPipelines } from "../../domain/updater/readiness.ts";
import { readText } from "../../files/read.ts";
import { ownerOf } from "../host/account.ts";
import type { Log } from "../host/service.ts";
import { composeConfig, parseConfig, type CollectorLaunch } from "../install/collector-launch.ts";
import type { HostDeps } from "../install/install-deps.ts";
import { rejectionOf } from "../install/preflight.ts";

function ignore(file: string, problem: string, log: Log): "" {
  log.error({ file, problem }, "container.fallbackConfigFile is unusable and is ignored");
  return "";
}

/** Applies the checks that need no collector. Logs the cause and returns an empty text if one fails. */
export async function readFallback(file: string, log: Log): Promise<string> {
  let text: string;
  try {
    text = await readText(file);
  } catch (error) {
    return ignore(file, `the file cannot be read (${(error as NodeJS.ErrnoException).code})`, log);
  }
  const config = parseConfig(text);
  if (config === undefined) return ignore(file, "the file is not valid YAML", log);
  return hasRealPipelines(config) ? text : ignore(file, "service.pipelines has no pipeline that receives data", log);
}

type Collector = { binaryPath: string; launch: () => Promise<CollectorLaunch> };

/** Like `readFallback`, and the collector validates it too, so that a bad fallback causes no crash loop. */
export async function loadFallback(file: string, { binaryPath, launch }: Collector, host: HostDeps): Promise<string> {
  const { files, layout, clock, log } = host;
  const text = await readFallback(file, log);
  if (text === "") return "";
  const candidate = join(layout.settings.installDir, "fallback-check.yaml");
  try {
    const account = await launch();
    const config = new Map([["", { body: Buffer.from(text), contentType: "text/yaml" }]]);
    const composed = await composeConfig(account, { config, configHash: new Uint8Array() }, host);
    await files.writeDurably(candidate, composed, 0o600, ownerOf(account));
    const collector = { binaryPath, runnable: host.preflight.runnable, validate: launch };
    const rejection = await rejectionOf({ ...collector, effectiveConfig: candidate }, clock, log);
    await files.remove(candidate);
    if (rejection !== undefined) return ignore(file, `the collector rejects it: ${rejection}`, log);
  } catch (error) {
    log.warn({ file, error: String(error) }, "cannot validate the fallback configuration; using it anyway");
  }
  return text;
}
