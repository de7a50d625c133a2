/** Which role `doctor` checks for, and what that role needs. */
import { readFile } from "node:fs/promises";
import type { Secret } from "../../domain/config/secret.ts";
import { secretsIn, type ServerSettings } from "../../domain/config/server-config.ts";
import { ROLES, type Role } from "../supervise.ts";

/** Checks that only one role needs, by their first word. The API fetches Git for previews and verifies uploads. */
export const ONLY_FOR: Readonly<Record<string, Role>> = {
  certificate: "api",
  "sign-in": "api",
  releases: "worker",
  analysis: "worker",
  "commit-status": "worker",
};

/** The role of `--roles`, or else of the container's main process. Undefined means both. */
export async function findRole(given: string | undefined): Promise<Role | undefined> {
  if (given === undefined) return roleOfCommand(await readFile("/proc/1/cmdline", "utf8").catch(() => ""));
  const role = ROLES.find((it) => it === given);
  if (role === undefined) throw new Error(`--roles must be api or worker, not ${given}`);
  return role;
}

/**
 * The `--roles` value in a command line, which may start with an init process or a shell. Undefined unless every
 * myriarchd in it has the same role.
 */
export function roleOfCommand(cmdline: string): Role | undefined {
  const starts = cmdline
    .replaceAll("\0", " ")
    .split(/\bmyriarchd(?:\.\w+)?(?= )/)
    .slice(1);
  const given = starts.map((words) => / --roles[ =](\w+)/.exec(words)?.[1]);
  return ROLES.find((role) => given.length > 0 && given.every((it) => it === role));
}

/** The secrets to check for `role`: all except the ones that only the other role reads. */
export function secretsFor(settings: ServerSettings, role: Role | undefined): Secret[] {
  const { auth, gitops, artifacts, analysis, notifications, executors } = settings;
  if (role === undefined) return secretsIn(settings);
  const unused: unknown[] =
    role === "api" ? [artifacts, analysis, notifications, gitops.commitStatus] : [auth.oidc, gitops.webhookSecret];
  return secretsIn(role === "api" ? { ...settings, executors: { ...executors, secrets: [] } } : settings, unused);
}
