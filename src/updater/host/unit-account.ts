/** The identity, environment and command that a systemd unit will start with, from its `systemctl show` properties. */
import { execFile } from "node:child_process";
import { globSync } from "node:fs";
import { promisify } from "node:util";
import { inlineEnvironment, splitWords } from "../../domain/adoption/systemd-text.ts";
import { parseEnvironmentFile } from "../../domain/agents/environment-file.ts";
import { readText } from "../../files/read.ts";
import { lookUpAccount } from "./process.ts";
import type { ServiceAccount } from "./service.ts";
import { environmentFilesOf } from "./unit-properties.ts";

export const ACCOUNT_PROPERTIES = [
  "User",
  "Group",
  "SupplementaryGroups",
  "AmbientCapabilities",
  "WorkingDirectory",
  "Environment",
  "EnvironmentFiles",
  "ExecStart",
] as const;

type Shown = ReadonlyMap<string, string>;

export const SYSTEMD_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const wordsOf = (text: string | undefined): string[] => text?.match(/\S+/g) ?? [];

export async function unitAccount(shown: Shown): Promise<ServiceAccount> {
  const user = shown.get("User") ?? "";
  const { uid, gid } = user === "" ? { uid: 0, gid: 0 } : await lookUpAccount(user);
  const [primary = gid] = await groupIds(wordsOf(shown.get("Group")));
  const memberOf = user === "" ? [] : wordsOf(await outputOf("id", ["-G", "--", user])).map(Number);
  const groups = new Set([...memberOf, ...(await groupIds(wordsOf(shown.get("SupplementaryGroups"))))]);
  const login = user === "" ? {} : await loginVariables(user);
  const own = await environmentOf(shown);
  const environment: Record<string, string> | undefined = own && { PATH: SYSTEMD_PATH, ...login, ...own };
  // a leading "!" or "-" marks the folder as optional
  const folder = (shown.get("WorkingDirectory") ?? "").replace(/^[!-]/, "");
  return {
    uid,
    gid: primary,
    groups: [...groups].filter((id) => id !== primary),
    capabilities: wordsOf(shown.get("AmbientCapabilities")).map((name) => name.replace(/^cap_/, "")),
    workingDirectory: (folder === "~" ? environment?.["HOME"] : folder) || "/",
    environment,
    command: commandOf(shown.get("ExecStart") ?? "", environment ?? {}),
  };
}

/** Returns an empty string if the program fails. systemd itself reports an unknown group when the unit starts. */
const outputOf = async (file: string, args: readonly string[]): Promise<string> =>
  await promisify(execFile)(file, args).then(
    ({ stdout }) => stdout,
    () => "",
  );

async function groupIds(names: readonly string[]): Promise<number[]> {
  const ids = names.map(async (name) =>
    /^\d+$/.test(name) ? name : (await outputOf("getent", ["group", name])).split(":")[2],
  );
  return (await Promise.all(ids)).filter((id) => id !== undefined).map(Number);
}

async function loginVariables(user: string): Promise<Record<string, string>> {
  const entry = (await outputOf("getent", ["passwd", user])) || user;
  const [name = user, , , , , home = "/"] = entry.split(":");
  return { USER: name, LOGNAME: name, HOME: home };
}

/** Expands a command line as systemd does: `$NAME` alone becomes several words, `${NAME}` stays one. */
export function commandOf(execStart: string, environment: Readonly<Record<string, string>>): string[] {
  const [, path, argv] = /\{ path=(.*?) ; argv\[\]=(.*?) ; ignore_errors=/.exec(execStart) ?? [];
  if (path === undefined) return [];
  const args = wordsOf(argv).flatMap((word) =>
    /^\$\w+$/.test(word)
      ? splitWords(environment[word.slice(1)] ?? "")
      : [word.replaceAll(/\$\{(\w+)\}/g, (_, name: string) => environment[name] ?? "")],
  );
  return [path, ...args.slice(1)];
}

/** The unit's environment files in order, with wildcards expanded. A pattern without a match stays, as a missing file. */
export const environmentPathsOf = (shown: Shown): { file: string; isOptional: boolean }[] =>
  environmentFilesOf(shown).flatMap(({ file, isOptional }) => {
    const matches = /[*?[]/.test(file) ? globSync(file).toSorted() : [];
    return (matches.length > 0 ? matches : [file]).map((path) => ({ file: path, isOptional }));
  });

/** The unit's environment: `Environment=` first, then each file. Undefined if a required file cannot be read. */
export async function environmentOf(shown: Shown): Promise<Record<string, string> | undefined> {
  let environment = Object.fromEntries(inlineEnvironment(shown.get("Environment") ?? "").variables);
  for (const { file, isOptional } of environmentPathsOf(shown)) {
    const read = await readText(file).then(parseEnvironmentFile, (error: NodeJS.ErrnoException) => {
      if (error.code === undefined) throw error;
      return undefined;
    });
    if (read === undefined && !isOptional) return undefined;
    environment = { ...environment, ...read };
  }
  return environment;
}
