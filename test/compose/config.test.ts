/** Validates the compose file with the real Docker Compose, which needs no container engine for this. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ensureCondaPackage } from "../../src/embedded/conda.ts";
import { CONDA } from "../containers/support/inputs.ts";
import { parseCompose } from "../support/compose-file.ts";
import { CLONE } from "../support/page-steps.ts";

const REQUIRED = {
  MYRIARCH_SECRETS: "/secrets",
  MYRIARCH_PUBLIC_URL: "https://fleet.example.com",
  MYRIARCH_GIT_URL: "https://git.example.com/collectors.git",
};

const bin = await ensureCondaPackage("docker-compose", CONDA["docker-compose"], {
  log: console.warn,
  env: process.env,
});

function config(variables: Record<string, string>) {
  if (bin === undefined) throw new Error("test:compose needs docker-compose from conda-forge");
  const env = { PATH: process.env["PATH"], HOME: process.env["HOME"], ...variables };
  const args = ["--env-file", "/dev/null", "config", "--format", "json"];
  const { error, status, stdout, stderr } = spawnSync(join(bin, "docker-compose"), args, {
    cwd: CLONE,
    env,
    encoding: "utf8",
  });
  if (error !== undefined) throw error;
  return { status, stdout, stderr };
}

test("Compose accepts the file without a warning, and reads it as our stand-in does", () => {
  const { status, stdout, stderr } = config(REQUIRED);
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  // Compose prints a valid compose file, so `$` is still escaped as `$$`.
  const theirs = JSON.parse(stdout.replaceAll("$$", "$")) as { services: Record<string, unknown> };
  const ours = parseCompose(readFileSync(join(CLONE, "docker-compose.yml"), "utf8"), REQUIRED);
  expect(Object.keys(theirs.services).toSorted()).toEqual(Object.keys(ours.services).toSorted());
  for (const [name, { command, entrypoint, environment, depends_on }] of Object.entries(ours.services))
    expect({ environment: {}, depends_on: {}, ...(theirs.services[name] as object) }).toMatchObject({
      ...(command && { command }),
      ...(entrypoint && { entrypoint }),
      environment,
      depends_on,
    });
});

test.each(Object.keys(REQUIRED))("Compose refuses to start without %s", (name) => {
  const { status, stderr } = config({ ...REQUIRED, [name]: "" });
  expect(status).not.toBe(0);
  expect(stderr).toContain(name);
});
