import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { readSupervisorBuild, readSupervisorVersion } from "./supervisor-version.ts";

const folder = await mkdtemp(join(tmpdir(), "supervisor-version-"));
afterAll(async () => await rm(folder, { recursive: true }));

const MODULE = "github.com/open-telemetry/opentelemetry-collector-contrib/cmd/opampsupervisor";
const CORE = "dep\tgo.opentelemetry.io/collector/service\tv0.164.0\th1:x=\n";
const info = (own: string): string => `path\t${MODULE}\nmod\t${MODULE}\t${own}\t\n${CORE}`;

async function binary(text: string, offset = 1_000): Promise<string> {
  const path = join(folder, "opampsupervisor");
  await writeFile(path, Buffer.concat([Buffer.alloc(offset), Buffer.from(text), Buffer.alloc(1_000)]));
  return path;
}

it.each([
  ["built from the module", info("v0.164.1"), "0.164.1"],
  ["built from a checkout", info("(devel)"), "0.164.0"],
  ["with a pseudo-version", info("v0.0.0-20261101000000-0123456789ab+dirty"), "0.164.0"],
  ["that is a collector", `path\tgo.opentelemetry.io/collector/cmd/builder\n${CORE}`, undefined],
])("reads the version of a binary %s", async (_, text, version) => {
  expect(await readSupervisorVersion(await binary(text))).toBe(version);
});

it("finds a version that crosses the border between two reads", async () => {
  for (let before = 0; before <= 200; before += 20)
    expect(await readSupervisorVersion(await binary(info("v0.149.0"), 256 * 1024 - before))).toBe("0.149.0");
});

it("detects whether the crash log snippet is supported", async () => {
  const tag = 'mapstructure:"collector_crash_log_snippet_kib"';
  expect(await readSupervisorBuild(await binary(tag + info("v0.164.1")))).toMatchObject({ hasCrashLogSnippet: true });
  expect(await readSupervisorBuild(await binary(info("v0.149.0")))).toMatchObject({ hasCrashLogSnippet: false });
});

it("has no version for a missing file", async () => {
  expect(await readSupervisorVersion(join(folder, "missing"))).toBeUndefined();
});
