/** Runs this checkout's updater on the files that a release's `enroll` wrote, without root and systemd. */
import { existsSync } from "node:fs";
import { cp, glob, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { PATHS } from "../../../src/domain/agents/enrollment-snippet.ts";
import { demoSoftware, FIRST_VERSION } from "../../../src/demo/stage/real-host.ts";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import { programPath, startProgram, type Program } from "../../../src/embedded/program.ts";
import { lowPort } from "../../support/low-port.ts";

/** The host on which `enroll` ran. Its first install waits for the end of a freeze. */
export const WAITING_HOST = "enrolled-1";
/** A host with a copy of `WAITING_HOST`'s configuration. The recorded release performed its first install. */
export const INSTALLED_HOST = "installed-1";
/** How long a host's program may take to start on a busy machine. */
export const READY_MS = 240_000;

/** The secret of a host that does not use the one in `enrolled`. Up to 0.6.0, both hosts used that one. */
export const ownSecretFile = (folder: string, name: string): string => join(folder, "tokens", name);

/** `hosts/NAME` in `folder` stands for the host's root directory. Its `etc` is copied from `enrolled` at each start. */
export async function startEnrolledHost(folder: string, name: string, serverUrl: string): Promise<Program> {
  const root = join(folder, "hosts", name);
  await cp(join(folder, "enrolled/etc"), join(root, "etc"), { recursive: true, verbatimSymlinks: true });
  await mkdir(join(root, "var/lib/opampsupervisor"), { recursive: true });
  await relocate(root, serverUrl);
  if (existsSync(ownSecretFile(folder, name))) await replaceSecret(root, ownSecretFile(folder, name));

  const updater = join(root, "etc/myriarch/updater.yaml");
  const supervisor = join(root, "etc/opampsupervisor/config.yaml");
  const software = demoSoftware(FIRST_VERSION);
  await editYaml(updater, ["hostName"], name);
  await editYaml(updater, ["supervisor", "manager"], "process");
  await editYaml(updater, ["supervisor", "service"], undefined);
  await editYaml(updater, ["supervisor", "command"], [...software.supervisor, "--config", supervisor]);
  await editYaml(updater, ["supervisor", "stateReadInterval"], "2s");
  await editYaml(updater, ["update", "healthInterval"], "200ms");
  // `enroll` removed this key for the current supervisor. The fake supervisor needs it, as older ones do.
  await editYaml(supervisor, ["capabilities", "reports_remote_config"], true);
  await editYaml(supervisor, ["agent", "args"], software.collectorArgs);
  await editYaml(supervisor, ["agent", "description", "non_identifying_attributes", "host.name"], name);
  return startProgram({
    name: `host-${name}`,
    script: programPath("myriarch-updater"),
    args: ["run", "--config", updater],
    dataDir: folder,
    readyMs: READY_MS,
    env: parseEnv(await readFile(join(root, "etc/opampsupervisor/myriarch.env"), "utf8")) as Record<string, string>,
  });
}

async function replaceSecret(root: string, secretFile: string): Promise<void> {
  const secret = await readFile(secretFile, "utf8");
  for (const file of [PATHS.token, PATHS.environment].map((path) => join(root, path)))
    await writeFile(file, (await readFile(file, "utf8")).replace(/myr_host_[\w-]+/, secret));
}

async function relocate(root: string, serverUrl: string): Promise<void> {
  const [collectorHealth, supervisorHealth] = [await lowPort(), await lowPort()];
  for await (const name of glob("etc/*/*.yaml", { cwd: root })) {
    const text = (await readFile(join(root, name), "utf8"))
      .replaceAll(/(?<= )\/(etc|opt|var)\//g, (path) => root + path)
      .replaceAll(
        /127\.0\.0\.1:1313([35])/g,
        (_, last) => `127.0.0.1:${last === "3" ? collectorHealth : supervisorHealth}`,
      )
      .replaceAll(/wss:\/\/[^/]+/g, serverUrl.replace("https", "wss"));
    await writeFile(join(root, name), text);
  }
}
