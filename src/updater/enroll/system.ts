/** What enrollment needs from an operating system. `linux.ts` and `windows.ts` provide it. */
import type { Environment } from "../../net/proxy-settings.ts";
import type { UpdaterSettings } from "../config.ts";
import type { Changes } from "./changes.ts";

export const SUPERVISOR = "opampsupervisor";

export type PlannedFile = { path: string; content: string; mode: number };

/** The two flags describe the service before enrollment. */
export type Service = {
  isActive: boolean;
  /** Whether it starts at boot. */
  isEnabled: boolean;
  /** Tells the user where to look after a failure. */
  seeLog: string;
  enable: (changes: Changes) => Promise<void>;
  start: () => Promise<void>;
  stop: () => Promise<void>;
};

export type System = {
  /** Why this host cannot be enrolled. */
  problems: string[];
  supervisor: Service;
  /** Undefined if the supervisor's service is unusable; `problems` then has the reason. */
  supervisorCommand: readonly string[] | undefined;
  updater: Service;
  /** The proxy variables that the updater will have. */
  env: Environment;
  files: PlannedFile[];
  /** If `account` is given, it owns the supervisor's storage folder instead of the supervisor's account. */
  makeFolders: (changes: Changes, account: { uid: number; gid: number } | undefined) => Promise<void>;
  /** Makes the service manager read changed files. */
  reload: () => Promise<unknown>;
};

/** Changes nothing. `program` is how this program is started. */
export type InspectSystem = (settings: UpdaterSettings, program: readonly string[]) => Promise<System>;
