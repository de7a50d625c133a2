/** Moves a unit's sandbox and limits to the supervisor's service, with the few openings that the supervisor needs. */
import { CARRIED_SETTINGS, type Property } from "./collector-unit.ts";
import { expandUnitSpecifiers, type Assignment } from "./systemd-text.ts";

/** Settings that are carried over in another way, or that control starting and stopping, which the supervisor takes over. */
const HANDLED =
  /^(?:User|WorkingDirectory|Environment(?:File)?|Exec(?:Start|Reload)|Type|Restart\w*|Kill\w+|Timeout\w*|StartLimit\w+|Standard\w+|Syslog\w+|(?:State|Cache|Logs|Configuration)Directory)$/;
/**
 * Hooks and settings that describe the old main process, or that would hide the journal from the updater. Any setting
 * that is in neither list is copied, so that a restriction of a later systemd is kept too.
 */
const LEFT_BEHIND =
  /^(?:Exec(?:Condition|StartPre|StartPost|ReloadPost|Stop|StopPost|SearchPath)|(?:Permissions|RootDirectory)StartOnly|RemainAfterExit|GuessMainPID|PIDFile|BusName|ExitType|SuccessExitStatus|(?:Success|Failure)Action|NotifyAccess|Watchdog\w+|Runtime(?:Max|RandomizedExtra)Sec|Sockets|OpenFile|FileDescriptorStore\w+|NonBlocking|(?:Reload|FinalKill)Signal|SendSIG\w+|TTY\w+|Utmp\w+|Log(?:Namespace|LevelMax|FilterPatterns)|(?:State|Cache|Logs|Configuration)DirectoryMode)$/;

/** The settings of the old unit that the collector will run without. */
export const settingsLeftBehind = (settings: readonly string[]): string[] =>
  settings.filter((name) => LEFT_BEHIND.test(name));

/** The paths that the supervisor and its collector use. */
export type NeededPaths = { programs: readonly string[]; read: readonly string[]; written: readonly string[] };

/** Lines for a `[Service]` section. They are in the unit's order, because an empty value resets earlier ones. */
export function sandboxLines(
  { name, property }: { name: string; property: Property },
  assignments: readonly Assignment[],
  { programs, written }: NeededPaths,
): string[] {
  const copied = assignments
    .filter(([key]) => !HANDLED.test(key) && !LEFT_BEHIND.test(key) && !CARRIED_SETTINGS.includes(key))
    .map(([key, value]) => `${key}=${expandUnitSpecifiers(value, name)}`);
  const isReadOnly = property("ProtectSystem") === "strict" || property("ReadOnlyPaths") !== "";
  const list = (key: string, paths: readonly string[]): string[] =>
    paths.map((path) => `${key}=-${path.replaceAll("%", "%%").replaceAll(/[\s"'\\]/g, "\\$&")}`);
  return [
    ...copied,
    ...(isReadOnly ? list("ReadWritePaths", written) : []),
    // systemd mounts each of the ExecPaths= anew, without the read-only flag of the folder above it.
    // It would drop ReadOnlyPaths= there as redundant, together with the permission to execute.
    ...(property("NoExecPaths") === "" ? [] : [...list("ExecPaths", programs), ...list("BindReadOnlyPaths", programs)]),
  ];
}

/** Detects a sandbox that hides a needed path. Showing it again could also show what the unit must not see. */
export function hiddenPathProblem(property: Property, { programs, read, written }: NeededPaths): string | undefined {
  const isBelow = (key: string, path: string): boolean =>
    (property(key).match(/\S+/g) ?? [])
      .map((word) => word.replaceAll(/^[-+]+|\/*(?::.*)?$/g, ""))
      .some((folder) => `${path}/`.startsWith(`${folder}/`));
  for (const path of [...programs, ...read, ...written]) {
    const isBound = isBelow("BindPaths", path) || (!written.includes(path) && isBelow("BindReadOnlyPaths", path));
    if (isBelow("InaccessiblePaths", path))
      return `its InaccessiblePaths= hides ${path}, which the supervisor needs. Hide less`;
    if (isBelow("TemporaryFileSystem", path) && !isBound)
      return `its TemporaryFileSystem= hides ${path}, which the supervisor needs. Add BindPaths=-${path}`;
  }
  return undefined;
}
