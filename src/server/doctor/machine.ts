/** Checks of the files and folders that the configuration names. */
import { access, constants, readdir, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { describeSecret, type Secret } from "../../domain/config/secret.ts";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { failed, ok, skipped } from "../../domain/doctor/findings.ts";
import { isFailure } from "../../domain/errors.ts";
import { cloneDirOf } from "../git-remote.ts";
import { secretOf } from "../secrets.ts";
import { bounded, messageOf, type Check } from "./check.ts";
import type { Role } from "../supervise.ts";

type ReadSecrets = { texts: string[]; problems: string[] };

/** Secrets are read even if their check is skipped, because their values must be redacted from the report. */
export async function readSecrets(secrets: readonly Secret[], timeoutMs: number): Promise<ReadSecrets> {
  const read: ReadSecrets = { texts: [], problems: [] };
  const readOne = (secret: Secret) =>
    bounded(timeoutMs, () => secretOf(secret)).then(
      (text) => read.texts.push(text),
      (error: unknown) =>
        read.problems.push(isFailure(error) ? messageOf(error) : `${describeSecret(secret)}: ${messageOf(error)}`),
    );
  await Promise.all(secrets.map(readOne));
  return read;
}

export const secretsCheck = ({ texts, problems }: ReadSecrets): Check => ({
  name: "secrets",
  fix: "Create each secret, and let the server's account read it.",
  run() {
    const found = [...new Set(problems)].toSorted().join("; ");
    return Promise.resolve(found === "" ? ok(`all ${texts.length} are readable`) : failed(found, this.fix));
  },
});

export const foldersCheck = (settings: ServerSettings, role: Role | undefined): Check => ({
  name: "folders",
  fix: "Let the server's account write to artifacts.stagingDir and gitops.cloneDir. If only the API runs here, pass --roles api.",
  async run() {
    const { stagingDir } = settings.artifacts;
    if (role === "api" && !(await hasEntries(stagingDir)))
      return skipped("the api role needs none; it accepts uploads only if it shares a worker's staging folder");
    const folders = role === "api" ? [stagingDir] : [stagingDir, cloneDirOf(settings)];
    for (const folder of folders) await assertWritable(resolve(folder));
    return ok(`${folders.join(" and ")} ${folders.length === 1 ? "is" : "are"} writable`);
  },
});

/** A worker writes its ID into its staging folder, so an empty one is not in use. */
const hasEntries = (folder: string): Promise<boolean> =>
  readdir(folder).then(
    ({ length }) => length > 0,
    (error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") throw error;
      return false;
    },
  );

/** The worker creates a missing folder, so its nearest existing ancestor must be writable. */
async function assertWritable(path: string): Promise<void> {
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  if (found === undefined) return assertWritable(dirname(path));
  if (!found.isDirectory()) throw new Error(`${path} is not a folder`);
  await access(path, constants.W_OK | constants.X_OK);
}
