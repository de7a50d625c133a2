/** API, worker and one depot as processes that a test stops and starts, with Git, a signed mirror and simulated hosts. */
import { mkdir, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, NamespaceNotFoundError, WorkflowNotFoundError } from "@temporalio/client";
import { startChild, type Child } from "../../../src/embedded/child.ts";
import { buildDemoMirror } from "../../../src/demo/host/archives.ts";
import { programPath } from "../../../src/embedded/program.ts";
import { openCredentials } from "../../../src/demo/stage/credentials.ts";
import { opampOf } from "../../../src/demo/stage/real-host.ts";
import { editYaml, openDemoRepository, type DemoRepository } from "../../../src/demo/stage/repository.ts";
import { prepareServer } from "../../../src/demo/stage/server.ts";
import { openSigningAuthority } from "../../../src/demo/signing/authority.ts";
import type { JournalEntry } from "../../../src/sim/journal.ts";
import { startSimulation } from "../../../src/sim/run.ts";
import { parseScenario } from "../../../src/sim/scenario.ts";
import { registerDepot } from "../../../src/store/depot/depots.ts";
import { poke, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { createTestDatabase } from "../database.ts";
import { startDepots } from "../processes/depot-process.ts";
import { lowPort } from "../low-port.ts";
import { openNamespace } from "../own-namespace.ts";
import { ownServices } from "../own-services.ts";
import type { ServiceAddresses } from "../setup/services.ts";

export type SmallInstallation = Awaited<ReturnType<typeof prepareInstallation>>;
/** `prefix` is a wrapper command that runs its remaining arguments. */
type Launch = { prefix?: readonly string[]; env?: NodeJS.ProcessEnv };
type OnEnd = (close: () => Promise<unknown>) => void;

export const END_WITH_PARENT = new URL("../../../src/embedded/end-with-parent.ts", import.meta.url).href;

/**
 * Starts only the depot; the test starts the API and the worker. Hosts begin at the first of `versions`. The caller
 * must run the functions passed to `onEnd` in reverse order.
 */
export async function prepareInstallation(
  versions: readonly [string, ...string[]],
  onEnd: OnEnd,
  { databaseUrl, temporalAddress }: Pick<ServiceAddresses, "databaseUrl" | "temporalAddress"> = ownServices(),
) {
  const root = await mkdtemp(join(tmpdir(), "myriarch-small-"));
  onEnd(() => rm(root, { recursive: true, force: true }));
  await mkdir(join(root, "logs"));
  const db = await createTestDatabase(databaseUrl);
  onEnd(() => db.drop());
  const { namespace, connection } = await openNamespace(temporalAddress);
  onEnd(() => connection.close());
  const group = await startDepots(1);
  onEnd(() => group.remove());
  const [depot] = group.depots;
  if (depot?.disks[0] === undefined) throw new Error("there is no depot");
  await registerDepot(db.pool, { ...depot, zone: "" });
  const tokens = join(depot.disks[0], "../..");
  const credentials = await openCredentials(db.pool, root, () => new Date());
  const client = new Client({ connection, namespace });
  const repository = withSync(await openDemoRepository(join(root, "git")), client);
  const published = await publish(root, versions);
  const server = await prepareServer({
    ...published,
    dataDir: root,
    port: await lowPort(),
    metricsPort: await lowPort(),
    databaseUrl: db.url,
    temporalAddress,
    temporalUiUrl: undefined,
    gitUrl: repository.url,
    pollInterval: "15s",
    webhookSecretFile: join(root, "server", "webhook-secret"),
    depots: { controlTokenFile: join(tokens, "control"), readTokenFile: join(tokens, "read") },
  });
  await editYaml(server.configFile, ["artifacts", "minCopies"], 1);
  await editYaml(server.configFile, ["temporal", "namespace"], namespace);
  const start = async (role: "api" | "worker", launch: Launch = {}): Promise<Child> => {
    const child = await startRole(role, server.configFile, root, launch);
    onEnd(() => child.stop());
    return child;
  };
  const simulate = async (hosts: number, journal: (entry: JournalEntry) => void) => {
    const read = parseScenario(
      `{seed: 1, hosts: ${hosts}, groups: [{name: host, share: 100%, version: ${versions[0]}, step: 100ms}]}`,
      "test",
    );
    if (!read.ok) throw new Error(read.issues.map(({ message }) => message).join("; "));
    const token = (await readFile(credentials.enrollmentTokenFile, "utf8")).trim();
    const log = { info: () => undefined, warn: () => undefined };
    const simulation = await startSimulation({
      server: opampOf(server.url),
      token,
      scenario: read.scenario,
      journal,
      log,
    });
    onEnd(() => simulation.stop());
    return simulation;
  };
  const env = { MYRIARCH_SERVER: server.url, MYRIARCH_TOKEN_FILE: credentials.adminTokenFile };
  const files = { trustedRootFile: published.trustedRootFile, enrollmentTokenFile: credentials.enrollmentTokenFile };
  return {
    ...files,
    root,
    db,
    depot,
    repository,
    server,
    env,
    client,
    start,
    simulate,
  };
}

/** Each commit wakes the Git sync, as a webhook would. Polling every second would cost more than the rollouts. */
function withSync(repository: DemoRepository, client: Client): DemoRepository & { sync(): Promise<void> } {
  const sync = (): Promise<void> =>
    client.workflow
      .getHandle(WORKFLOW_IDS.gitSync)
      .signal(poke, { cause: "test" })
      .catch((error: unknown) => {
        // The Git sync is not running yet, and will fetch when it starts.
        if (!(error instanceof WorkflowNotFoundError || error instanceof NamespaceNotFoundError)) throw error;
      });
  const commit: DemoRepository["commit"] = async (message, edit) => {
    const id = await repository.commit(message, edit);
    await sync();
    return id;
  };
  return { ...repository, commit, sync };
}

async function publish(root: string, names: readonly string[]) {
  const authority = await openSigningAuthority(join(root, "authority"));
  const mirror = join(root, "mirror");
  const versions = names.map((version) => ({ version }));
  await buildDemoMirror({ folder: mirror, authority, versions, platforms: ["linux_amd64"] });
  return { mirror, trustedRootFile: authority.trustedRootFile };
}

/**
 * `stop` kills the process; send a signal for a graceful shutdown. The service addresses in the test's environment are
 * unset, so that they do not override the configuration file.
 */
const startRole = (role: string, configFile: string, root: string, { prefix = [], env }: Launch): Promise<Child> =>
  startChild({
    name: role,
    command: prefix[0] ?? process.execPath,
    args: [
      ...[...prefix, process.execPath].slice(1),
      "--import",
      END_WITH_PARENT,
      programPath("myriarchd"),
      "--config",
      configFile,
      "--roles",
      role,
    ],
    env: {
      ...process.env,
      ...env,
      DATABASE_URL: undefined,
      TEMPORAL_ADDRESS: undefined,
      MYRIARCH_PARENT_PID: String(process.pid),
    },
    cwd: root,
    logFile: join(root, "logs", `${role}.log`),
    stopSteps: [{ signal: "SIGKILL", waitMs: 5_000 }],
    endsBy: "stdin",
  });
