/** Decides whether a systemd service runs a collector that the supervisor can run in the same way. */

/** A property as `systemctl show` prints it; empty if it is not set. */
export type Property = (name: string) => string;

/** Settings of the old unit that decide what its collector may read, write and bind. A slice can have limits. */
export const CARRIED_SETTINGS = ["Group", "SupplementaryGroups", "AmbientCapabilities", "RuntimeDirectory", "Slice"];
/** Where systemd creates the folders that it names in variables such as `STATE_DIRECTORY`. */
const FOLDERS = { State: "/var/lib", Cache: "/var/cache", Logs: "/var/log", Configuration: "/etc" };
const LAUNCHERS =
  /^(?:(?:ba|da|z|k|a)?sh|env|sudo|su|runuser|setpriv|chroot|nice|ionice|taskset|nohup|flock|ip|nsenter|docker|podman|nerdctl|ctr|snap|python[\d.]*|perl)$/;
const ISOLATION = ["DynamicUser", "PrivateNetwork", "NetworkNamespacePath", "RootDirectory", "RootImage"];

/** Detects a script or launcher in place of the collector. `head` is the first bytes of the program's file. */
export function wrapperProblem(program: string, head: string): string | undefined {
  if (head.startsWith("\x7FELF") && !LAUNCHERS.test(program.split("/").at(-1) ?? "")) return undefined;
  return (
    `it starts ${program}, which is a wrapper and not the collector. ` +
    "Set ExecStart= to the collector's binary, and move the wrapper's variables to EnvironmentFile="
  );
}

/** Detects a service that runs from the folders that the updater replaces, and that `unenroll` deletes. */
export function folderProblem(
  unit: string,
  command: readonly string[],
  folders: readonly string[],
): string | undefined {
  const paths = command.map((word) => word.replace(/^(?:--config=)?(?:file:)?/, ""));
  const used = folders.find((folder) => paths.some((path) => path.startsWith(`${folder}/`)));
  if (used === undefined) return undefined;
  return `${unit} uses files in ${used}, which the updater replaces and deletes. Move them to another folder first.`;
}

/** Why the collector would not run the same way outside this unit. `settings` are the names that its files set. */
export function unitProblem(property: Property, settings: readonly string[]): string | undefined {
  if (property("Transient") === "yes")
    return "it is a transient unit, which could not be restored. Give it a unit file";
  if (["oneshot", "forking"].includes(property("Type")))
    return `it has Type=${property("Type")}, so its command is not the collector's process. Use Type=simple`;
  if (/ ; flags=[^;]*(?:privileged|no-setuid)/.test(property("ExecStartEx")))
    return "its ExecStart= ignores User= through the prefix + or !. Remove the prefix, and set the account that it needs";
  const isolation = ISOLATION.find((name) => !["", "no"].includes(property(name)));
  if (isolation !== undefined)
    return `it uses ${isolation}=, which the supervisor's service cannot take over. Run the collector without it first`;
  const credential = settings.find((name) => /^(?:Load|Set|Import)Credential/.test(name));
  if (credential !== undefined)
    return `it uses ${credential}=, whose files exist only while that unit runs. Use EnvironmentFile= or plain files`;
  const dependents = ["RequiredBy", "BoundBy", "ConsistsOf"]
    .flatMap((name) => property(name).split(" "))
    .filter((name) => name !== "");
  if (dependents.length === 0) return undefined;
  return `${[...new Set(dependents)].join(", ")} would stop with it. Replace that dependency with Wants=`;
}

/**
 * The old unit's values of `STATE_DIRECTORY` and similar variables. Without them the collector would use the
 * supervisor's folders and leave a persistent queue behind.
 */
export const folderVariables = (property: Property): [name: string, value: string][] =>
  Object.entries(FOLDERS).flatMap(([kind, root]): [string, string][] => {
    const paths = (property(`${kind}Directory`).match(/\S+/g) ?? []).map((name) => `${root}/${name}`);
    return paths.length === 0 ? [] : [[`${kind.toUpperCase()}_DIRECTORY`, paths.join(":")]];
  });

/** Throws for an option that would keep overriding the configuration from Git, or that is not a local file. */
export function readCollectorOptions(options: readonly string[]): { configFiles: string[]; args: string[] } {
  const configFiles: string[] = [];
  const args: string[] = [];
  const rest = [...options];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const [, name = "", inline] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    // The word may be a secret, or the rest of a quoted value.
    if (!/^--?[\w.-]+$/.test(name))
      throw new Error(
        "its command has an argument other than --config and --feature-gates. If a path has spaces, start the unit first",
      );
    if (name !== "--config" && name !== "--feature-gates")
      throw new Error(`it uses the option ${name}. Move that setting into its configuration file`);
    const value = inline ?? rest.shift() ?? "";
    const scheme = /^([a-z][a-z0-9+.-]+):/i.exec(value)?.[1] ?? "file";
    if (name === "--feature-gates") args.push(`${name}=${value}`);
    else if (scheme === "file") configFiles.push(value.replace(/^file:/, ""));
    else throw new Error(`its configuration comes from "${scheme}:". Put it into a local file`);
  }
  if (configFiles.length === 0) throw new Error("its command has no --config option");
  return { configFiles, args };
}
