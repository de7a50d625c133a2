/** Reads the hash and the version of the collector in a container image. */
import { join } from "node:path";
import type { Collector } from "../../domain/updater/image-seed.ts";
import { StepError } from "../../domain/updater/step-error.ts";
import { normalizeVersion } from "../../domain/updater/version.ts";
import type { HostDeps } from "../install/install-deps.ts";
import { cannotRun } from "../install/preflight.ts";
import { runProgram } from "../host/run-program.ts";
import type { SeedMemory } from "./seed-memory.ts";

const VERSION_TIMEOUT_MS = 30_000;

export type ImageDeps = { host: HostDeps; memory: SeedMemory; imageDir: string };

export const imageBinary = ({ host, imageDir }: Omit<ImageDeps, "memory">): string =>
  join(imageDir, host.layout.settings.binary);

/** Hashes the image's binary, and runs it with `--version` only if the hash is new. Throws a `preflight` error. */
export async function readImage(deps: ImageDeps): Promise<Collector> {
  const { host, memory } = deps;
  const path = imageBinary(deps);
  const binarySha256 = await host.files.hash(path);
  if (binarySha256 === undefined)
    throw new StepError("preflight", `the image has no collector at ${path}; check container.imageDir`);
  const known = await memory.of(binarySha256);
  if (known !== undefined) return { version: known.version, binarySha256 };
  const collector = { version: await askVersion(path, host), binarySha256 };
  await memory.note(collector, "new");
  return collector;
}

export async function askVersion(path: string, { clock, log }: Pick<HostDeps, "clock" | "log">): Promise<string> {
  const result = await runProgram({ file: path, args: ["--version"], timeoutMs: VERSION_TIMEOUT_MS }, clock).catch(
    async (error: unknown) => {
      throw await cannotRun(path, path, error);
    },
  );
  const version = versionIn(result.output);
  if (result.code === 0 && version !== undefined) return version;
  log.error({ ...result }, "the image's collector did not print its version");
  throw new StepError("preflight", `${path} --version did not print a version like 0.161.0`);
}

/** The first word that is a version, without `v`: `otelcol-contrib version 0.161.0`. */
export function versionIn(output: string): string | undefined {
  return output
    .split(/[\s,;:()"'=]+/)
    .map((word) => normalizeVersion(word))
    .find((version) => version !== undefined);
}
