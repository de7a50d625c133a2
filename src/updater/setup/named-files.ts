/**
 * Checks the files, the supervisor program and the account that the configuration refers to, for `check-config`.
 * Problems are only warnings, because the check may run on another machine. Each warning states the consequence.
 */
import { access, constants } from "node:fs/promises";
import { headerProblem, tokenProblem } from "../../domain/text/secret-text.ts";
import { readSecretText } from "../../files/read.ts";
import type { UpdaterSettings } from "../config.ts";
import { tokenFileWarnings } from "../disk/host-folder.ts";
import { lookUpAccount } from "../host/process.ts";
import { ROOT_FILE_SETTING, rootFileWarnings } from "./trusted-root-file.ts";

export type NamedFileWarning = { path: readonly string[]; message: string };

const NO_START = "the updater cannot start without it";

/** The settings that name a file that the updater reads, each with the consequence if it is unreadable. */
const READ: readonly (readonly [path: string, consequence: string])[] = [
  ["server.tokenFile", NO_START],
  ["server.tls.caFile", NO_START],
  ["server.tls.certFile", NO_START],
  ["server.tls.keyFile", NO_START],
  ["supervisor.environmentFile", "the supervisor cannot start without it"],
  ["update.tufRootFile", "signed archives are rejected without it"],
  ["container.fallbackConfigFile", "a new container has no pipelines while the server is unreachable"],
];

/** The warnings name a file's path, never its content. */
export async function namedFileWarnings(settings: UpdaterSettings): Promise<NamedFileWarning[]> {
  const found: NamedFileWarning[] = [];
  for (const [setting, consequence] of READ) {
    const path = setting.split(".");
    const file = valueAt(settings, path);
    if (file === undefined || file === "") continue;
    const problem = await problemOf(file);
    if (problem !== undefined) found.push({ path, message: `${file} ${problem}; ${consequence}` });
  }
  found.push(...(await tokenWarnings(settings)));
  found.push(...(await supervisorWarnings(settings)));
  for (const text of await rootFileWarnings(settings))
    found.push({ path: ROOT_FILE_SETTING, message: text.replace(`${ROOT_FILE_SETTING.join(".")}: `, "") });
  return found;
}

/** Warns if a readable token file has no usable token or is accessible to others. */
async function tokenWarnings({ server: { tokenFile } }: UpdaterSettings): Promise<NamedFileWarning[]> {
  if (tokenFile === undefined || (await problemOf(tokenFile)) !== undefined) return [];
  const path = ["server", "tokenFile"];
  const texts = await tokenFileWarnings(path.join("."), tokenFile);
  const messages = texts.map((text) => text.replace(`${path.join(".")}: `, ""));
  const token = await readSecretText(tokenFile).catch(() => "");
  // A token that is invalid in a header is reported elsewhere, as an error.
  const problem = headerProblem(token) === undefined ? tokenProblem(token) : undefined;
  if (token === "") messages.push(`${tokenFile} is empty; the server rejects connections without a token`);
  else if (problem !== undefined) messages.push(`${tokenFile} ${problem}`);
  return messages.map((message) => ({ path, message }));
}

function valueAt(tree: unknown, path: readonly string[]): string | undefined {
  const value = path.reduce<unknown>((at, key) => (at as Record<string, unknown> | undefined)?.[key], tree);
  return typeof value === "string" ? value : undefined;
}

async function problemOf(file: string): Promise<string | undefined> {
  try {
    await access(file, constants.R_OK);
    return undefined;
  } catch (error) {
    return `cannot be read (${String((error as NodeJS.ErrnoException).code)})`;
  }
}

/** Checks the program and account of a supervisor that runs as the updater's child. */
async function supervisorWarnings({ supervisor }: UpdaterSettings): Promise<NamedFileWarning[]> {
  const { manager, command: [program = ""] = [], user } = supervisor;
  if (manager !== "process") return [];
  const found: NamedFileWarning[] = [];
  const runs =
    !program.includes("/") ||
    (await access(program, constants.X_OK).then(
      () => true,
      () => false,
    ));
  if (!runs)
    found.push({
      path: ["supervisor", "command"],
      message: `${program} is missing or not executable, so the supervisor cannot start`,
    });
  const isKnown =
    user === undefined ||
    (await lookUpAccount(user).then(
      () => true,
      () => false,
    ));
  if (!isKnown)
    found.push({
      path: ["supervisor", "user"],
      message: `the account ${user} does not exist, so the supervisor cannot start`,
    });
  return found;
}
