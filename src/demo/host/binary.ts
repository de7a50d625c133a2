/**
 * The demo collector binaries: one script per version and platform, generated from `collector.mjs`. Each has different
 * content, and none contains a path of the build machine.
 */
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeFolder } from "../../files/make-folder.ts";
import { writeWhole } from "../signing/keys.ts";

export const DEMO_DISTRIBUTION = "otelcol-contrib";

export type DemoVersion = {
  version: string;
  /**
   * The number of health checks that get 200 before all later ones get 503. If absent, the collector is always healthy.
   */
  healthyAnswers?: number;
};

/**
 * The versions of the quickstart's mirror. Hosts start with the first one. The last one passes only one health check, so
 * hosts roll it back.
 */
export const DEMO_VERSIONS: readonly DemoVersion[] = [
  { version: "0.160.0" },
  { version: "0.161.0" },
  { version: "0.162.0" },
  { version: "0.163.0", healthyAnswers: 1 },
];

const GO_SYSTEMS: Readonly<Record<string, string>> = { win32: "windows" };
const GO_MACHINES: Readonly<Record<string, string>> = { x64: "amd64", ia32: "386", arm: "armv7" };

/** The platform of this process as archives name it, for example `linux_amd64`. */
export function runningPlatform(): string {
  return `${GO_SYSTEMS[process.platform] ?? process.platform}_${GO_MACHINES[process.arch] ?? process.arch}`;
}

export async function demoBinary(demo: DemoVersion, platform: string): Promise<string> {
  const template = await readFile(join(import.meta.dirname, "collector.mjs"), "utf8");
  return template
    .replace('"@VERSION@"', JSON.stringify(demo.version))
    .replace('"@PLATFORM@"', JSON.stringify(platform))
    .replace('"@HEALTHY_ANSWERS@"', JSON.stringify(String(demo.healthyAnswers ?? "")));
}

/** Whether an installed demo collector supports `--set`. Early versions exit on it. */
export async function knowsSet(collector: string): Promise<boolean> {
  try {
    return (await readFile(collector, "utf8")).includes('"--set"');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return true; // A missing collector cannot reject the flag.
  }
}

/** Puts an executable binary at `path`, like a manual install: no archive, no marker. */
export async function writeDemoBinary(path: string, version: string): Promise<void> {
  const demo = DEMO_VERSIONS.find((known) => known.version === version) ?? { version };
  await makeFolder(dirname(path), 0o755);
  await writeWhole(path, await demoBinary(demo, runningPlatform()), 0o755);
}
