/** A real supervisor, collector and updater that report their data flow and share their logs. */
import { copyFile, mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { parseDocument } from "yaml";
import { startRealHost } from "../../../src/demo/stage/real-host.ts";
import type { Stage } from "../../../src/demo/stage/stage.ts";
import { COUNTS_PORT_VARIABLE } from "../../../src/domain/fleet/count-services.ts";
import { enrollmentSnippet } from "../../../src/domain/agents/enrollment-snippet.ts";
import { metricsArgs } from "../processes/peers.ts";

export type Software = Record<"supervisor" | "collector" | "version", string>;

function withLogs(settings: string): string {
  const document = parseDocument(settings);
  document.setIn(["diagnostics", "logs"], true);
  return document.toString();
}

/** Returns the port in its attribute `otlp.port`. */
export async function startFlowHost(
  stage: Stage,
  name: string,
  { supervisor, collector, version }: Software,
  attributes: Record<string, string> = {},
): Promise<number> {
  const { path, ports } = stage.services.folder;
  const take = (what: string): Promise<number> => ports.take(`${name}-${what}`);
  const [folder, otlpPort] = [join(path, name), await take("otlp")];
  await mkdir(folder);
  const snippet = enrollmentSnippet({ publicUrl: stage.server.url, transport: "websocket" });
  // The current supervisor rejects this setting. On a real host, `myriarch-updater setup` removes it.
  const files = snippet.files.map((it) => ({
    ...it,
    content: it.name === "updater" ? withLogs(it.content) : it.content.replace(/^ *reports_remote_config: true\n/m, ""),
  }));
  const writeCollector = async (file: string): Promise<void> => {
    await mkdir(dirname(file), { recursive: true });
    await copyFile(collector, file);
  };
  const host = await startRealHost({
    name,
    folder,
    dataDir: path,
    serverUrl: stage.server.url,
    enrollmentTokenFile: stage.credentials.enrollmentTokenFile,
    trustedRootFile: join(path, "authority", "trusted_root.json"),
    ports: { supervisorHealth: await take("supervisor"), collectorHealth: await take("health") },
    attributes: { "otlp.port": String(otlpPort), ...attributes },
    snippet: { ...snippet, files },
    env: { [COUNTS_PORT_VARIABLE]: String(await take("counts")) },
    software: {
      supervisor: [supervisor],
      collectorArgs: metricsArgs(await take("metrics")),
      version,
      writeCollector,
    },
  });
  stage.hosts.push(host);
  return otlpPort;
}
