/** The Compose example of deploy/container/README.md. */
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import { blockOf } from "../../support/page-commands.ts";
import { yamlOf } from "./guide.ts";
import { sh, writeFiles } from "./shell.ts";

const PAGE = "deploy/container/README.md";

/** Edits for `fleetFile`, for one container outside Kubernetes. */
export const forContainer = (host: string): Record<string, unknown> => ({
  "Fleet.selector": { matchLabels: { "host.name": host } },
  "Fleet.hosts": undefined,
  "Blueprint.config.receivers.otlp.protocols": { http: { endpoint: "0.0.0.0:4318" } },
});

/**
 * Runs the example until the test ends, and resolves with its folder. The box has no public CA and no Sigstore, so the
 * container gets `ca` as its system store, and a trusted root.
 */
export async function startExample(
  operator: (script: string) => Promise<string>,
  { ca, trustedRoot, networks }: { ca: string; trustedRoot: string; networks?: object },
): Promise<string> {
  const cwd = await operator(`${blockOf(PAGE, "tokens create")}pwd`);
  const volumes = [`${ca}:/etc/ssl/certs/ca-certificates.crt:ro`, `${trustedRoot}:/etc/trusted_root.json:ro`];
  await writeFiles(cwd, {
    "compose.yaml": yamlOf("Compose", PAGE),
    "compose.override.yaml": JSON.stringify({ services: { otelcol: { volumes } }, networks }),
  });
  await editYaml(join(cwd, "updater.yaml"), ["update", "trustedRootFile"], "/etc/trusted_root.json");
  onTestFinished(async () => void (await sh("docker compose down --volumes --timeout 0", { cwd })));
  await sh(blockOf(PAGE, "docker compose up"), { cwd });
  return cwd;
}
