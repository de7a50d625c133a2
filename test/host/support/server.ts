/** The shared server as an operator uses it: REST API, myrctl and Git. */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { z } from "zod";
import type { agentDetail, agentPage, explanation } from "../../../src/domain/api-schemas/agent.ts";
import type { GitopsStatus } from "../../../src/domain/api-schemas/gitops.ts";
import { lock } from "../../../src/embedded/lock-file.mjs";
import { openDemoRepository } from "../../../src/demo/stage/repository.ts";
import { eventually } from "../../support/eventually.ts";
import { runShell } from "../../support/page-commands.ts";
import { site } from "./site.ts";

export type Agent = z.output<typeof agentDetail>;
export type Explanation = z.output<typeof explanation>;

/**
 * `eventually` at a pace that costs little CPU. One wait may span two installs with the default health check, which take
 * 80 s on an idle machine and several times as long beside other hosts.
 */
export function until<T>(
  what: string,
  probe: () => Promise<T | undefined | false> | T | undefined | false,
  explain?: () => string,
): Promise<T> {
  let pauses = 0;
  const pause = (): Promise<void> => delay(Math.min(1_500, 250 * ++pauses));
  return eventually(what, probe, 480_000, { pause, ...(explain && { explain }) });
}

/** Calls `/api/v1` + `path` as an admin; throws unless the status is 2xx. */
export async function api<T>(path: string, method = "GET", body?: object, more: object = {}): Promise<T> {
  const { url, adminToken } = site().installation;
  const response = await fetch(`${url}/api/v1${path}`, {
    method,
    headers: { authorization: `Bearer ${adminToken}`, ...(body && { "content-type": "application/json" }), ...more },
    ...(body && { body: JSON.stringify(body) }),
  });
  if (!response.ok) throw new Error(`${method} ${path} answered ${response.status}: ${await response.text()}`);
  return (await response.json()) as T;
}

/** Runs commands on the operator's machine, where `npx myrctl` is signed in as an admin and `~` is `home`. */
export function operator(commands: string, home = site().folder): Promise<string> {
  const { url, adminTokenFile } = site().installation;
  return runShell(commands, home, { HOME: home, MYRIARCH_SERVER: url, MYRIARCH_TOKEN_FILE: adminTokenFile });
}

/** The host's agent of this kind; undefined while the server knows none. */
export async function agentOf(hostName: string, kind: "collector" | "updater"): Promise<Agent | undefined> {
  const { items } = await api<z.output<typeof agentPage>>(`/agents?kind=${kind}&host=${hostName}`);
  const named = items.filter((agent) => agent.hostName === hostName);
  const uid = (named.find(({ connected }) => connected) ?? named[0])?.uid;
  return uid === undefined ? undefined : await api<Agent>(`/agents/${uid}`);
}

/** Pushes these files and resolves when the server has applied the commit. A lock serializes concurrent tests. */
export async function commitFiles(message: string, files: Readonly<Record<string, string>>): Promise<string> {
  const { gitFolder } = site().installation;
  const held = await lock(`${gitFolder}.lock`, message);
  try {
    const repository = await openDemoRepository(gitFolder);
    const commit = await repository.commit(message, async (work) => {
      for (const [path, text] of Object.entries(files)) {
        await mkdir(dirname(join(work, path)), { recursive: true });
        await writeFile(join(work, path), text);
      }
    });
    await api("/gitops/sync", "POST");
    const status = await until(`the server has read "${message}"`, async () => {
      const now = await api<GitopsStatus>("/gitops/status");
      return (now.appliedCommit === commit || (now.state === "error" && now.issuesCommit === commit)) && now;
    });
    if (status.appliedCommit === commit) return commit;
    // An invalid commit would block the fleets of all other tests.
    await repository.revert(1);
    throw new Error(`the server refused "${message}": ${JSON.stringify(status.issues)}`);
  } finally {
    held.release();
  }
}
