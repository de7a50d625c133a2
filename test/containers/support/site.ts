/** The services that collectors in the box can reach: a Myriarch server behind a private CA, and an OTLP backend. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { z } from "zod";
import { openDemoRepository } from "../../../src/demo/stage/repository.ts";
import type { agentPage } from "../../../src/domain/api-schemas/agent.ts";
import type { GitopsStatus } from "../../../src/domain/api-schemas/gitops.ts";
import { openInstallation } from "../../host/support/installation.ts";
import { createBackend, createProxy, listen, type Export } from "../../host/support/network.ts";
import type { Issued } from "../../support/fakes/certificates.ts";
import { CLONE } from "../../support/page-steps.ts";
import { ADDRESSES, box, boxFolder } from "./box.ts";
import { sh, succeeds, until, writeFiles } from "./shell.ts";

export type Agent = z.output<typeof agentPage>["items"][number];
type Repository = Awaited<ReturnType<typeof openDemoRepository>>;
export type Site = {
  /** The operator's folder. It has `deploy`, `ca.crt` and `trusted_root.json`; `../collectors` is the fleet repository. */
  cwd: string;
  /** The environment variables that authenticate myrctl. */
  env: Record<string, string>;
  backendCertificate: string;
  exports: Export[];
  sh(script: string): Promise<string>;
  api<T>(path: string): Promise<T>;
  /** The agents whose host name contains this text. */
  agents(host: string): Promise<Agent[]>;
  /** Resolves when the server has applied the commit. */
  commit(files: Record<string, string>): Promise<void>;
  /** Runs `action` while the server is stopped and its address refuses connections. */
  duringOutage(action: () => Promise<unknown>): Promise<void>;
  /** Runs `action` while the backend refuses connections. */
  withoutBackend(action: () => Promise<unknown>): Promise<void>;
};
/** Registers a cleanup function. Cleanups run in reverse order. */
export type OnEnd = (stop: () => Promise<unknown>) => void;

export async function openSite(onEnd: OnEnd): Promise<Site> {
  const folder = await boxFolder("site");
  const { installation, withoutServer } = await openInstallation(join(folder, "server"), box().releases, onEnd);
  const { url, adminToken, adminTokenFile, gitFolder, trustedRootFile } = installation;
  const repository = await openDemoRepository(gitFolder);
  const [serverTls, backendTls] = [await selfSigned(folder, "fleet"), await selfSigned(folder, "otlp")];
  await sh(
    `mkdir clone; ln -s "${repository.work}" collectors; cp -r "${CLONE}/deploy" clone
cp fleet.crt clone/ca.crt; install -m 644 "${trustedRootFile}" clone/trusted_root.json`,
    { cwd: folder },
  );

  const exports: Export[] = [];
  const openBackend = () => listen(createBackend(backendTls, exports), { host: ADDRESSES.backend, port: 443 });
  let closeBackend = await openBackend();
  onEnd(() => closeBackend());
  const openProxy = () => listen(createProxy(url, serverTls), { host: ADDRESSES.server, port: 443 });
  let closeProxy = await openProxy();
  onEnd(() => closeProxy());

  const api = async <T>(path: string, method = "GET"): Promise<T> => {
    const response = await fetch(`${url}/api/v1${path}`, {
      method,
      headers: { authorization: `Bearer ${adminToken}` },
    });
    if (!response.ok) throw new Error(`${method} ${path} answered ${response.status}: ${await response.text()}`);
    return (await response.json()) as T;
  };
  const operator = {
    cwd: join(folder, "clone"),
    env: { HOME: folder, MYRIARCH_SERVER: url, MYRIARCH_TOKEN_FILE: adminTokenFile },
  };
  return {
    ...operator,
    backendCertificate: join(folder, "otlp.crt"),
    exports,
    sh: (script) => sh(script, operator),
    api,
    async agents(host) {
      const { items } = await api<z.output<typeof agentPage>>("/agents?limit=200");
      return items.filter(({ hostName }) => hostName.includes(host));
    },
    commit: committer(repository, api),
    async withoutBackend(action) {
      await closeBackend();
      try {
        await action();
      } finally {
        closeBackend = await openBackend();
      }
    },
    async duringOutage(action) {
      await closeProxy();
      try {
        await withoutServer(action);
      } finally {
        closeProxy = await openProxy();
      }
    },
  };
}

/** Serializes commits, because concurrent tests share the repository. */
function committer(repository: Repository, api: <T>(path: string, method?: string) => Promise<T>): Site["commit"] {
  const apply: Site["commit"] = async (files) => {
    const commit = await repository.commit("Change the fleets", (work) => writeFiles(work, files));
    await api("/gitops/sync", "POST");
    await until("the server has applied the commit", async () => {
      const { appliedCommit, state, issuesCommit, issues } = await api<GitopsStatus>("/gitops/status");
      if (state === "error" && issuesCommit === commit) throw new Error(`invalid commit: ${JSON.stringify(issues)}`);
      return appliedCommit === commit;
    });
  };
  let last = Promise.resolve();
  return (files) => (last = succeeds(last).then(() => apply(files)));
}

/** Resolves with what `start` made, and a function that stops its parts. A failed start stops them too. */
export async function withEnds<T>(start: (onEnd: OnEnd) => Promise<T>): Promise<T & { stop(): Promise<void> }> {
  const ends: Parameters<OnEnd>[0][] = [];
  const stop = async (): Promise<void> => {
    const errors: unknown[] = [];
    for (const end of ends.toReversed()) await end().catch((error: unknown) => errors.push(error));
    if (errors.length > 0) throw errors[0];
  };
  try {
    return { ...(await start((end) => ends.push(end))), stop };
  } catch (error) {
    await succeeds(stop());
    throw error;
  }
}

async function selfSigned(cwd: string, name: string): Promise<Issued> {
  const subject = `-subj /CN=${name} -addext subjectAltName=DNS:${name}.example.com`;
  await sh(`openssl req -x509 -newkey rsa:2048 -nodes ${subject} -keyout ${name}.key -out ${name}.crt`, { cwd });
  return {
    cert: await readFile(join(cwd, `${name}.crt`), "utf8"),
    key: await readFile(join(cwd, `${name}.key`), "utf8"),
  };
}
