/**
 * Runs the README of examples/automation outside the checkout, with the packed client, Node.js 20 and a real server.
 */
import { once } from "node:events";
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { buildClientPackage } from "../../../scripts/packaging/client-package.ts";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import type { Child } from "../../../src/embedded/child.ts";
import { signals, workflowIds } from "../../../src/sdk/temporal.ts";
import { eventually } from "../../support/eventually.ts";
import { lowPort } from "../../support/low-port.ts";
import { ownServices } from "../../support/own-services.ts";
import {
  CLONE,
  killGroup,
  outputOf,
  PATIENCE_MS,
  startScript,
  stepOf,
  untilPrinted,
} from "../../support/page-steps.ts";
import { MACHINE_PATH } from "../../support/processes/machine-node.ts";
import { hasNode20, node20Folder } from "../../support/processes/node20.ts";
import { prepareInstallation, type SmallInstallation } from "../../support/worlds/small-installation.ts";

const step = (heading: string): string => stepOf("examples/automation/README.md", heading);
const WAIT = step("Wait for a commit in CI");
const APPROVE = step("Approve a wave from your own Temporal workflow");
const HOSTS = 2;

const closers: (() => Promise<unknown>)[] = [];
let folder: string;
let env: NodeJS.ProcessEnv;
let site: SmallInstallation;

async function start(script: string, more: NodeJS.ProcessEnv = {}): Promise<Child> {
  const child = await startScript(
    { cwd: join(folder, "examples"), logs: folder, env: { ...env, ...more } },
    `step-${closers.length}`,
    script,
  );
  closers.push(() => killGroup(child));
  return child;
}
const sh = async (script: string, more?: NodeJS.ProcessEnv): Promise<string> => outputOf(await start(script, more));
const withExit = (script: string): string => `${script.trim()} || echo exit $?`;
const setVersion = (work: string, version: string): Promise<void> =>
  editYaml(join(work, "fleets/demo.yaml"), ["spec", "version", "target"], version);
const rolloutOf = async (commit: string) =>
  (
    await site.db.pool.query<{ n: number; state: string; ending: string | null }>(
      "select n, state, ending from rollouts where fleet = 'demo' and n > 0 and commit = $1",
      [commit],
    )
  ).rows[0];
const until = (commit: string, state: string): Promise<number> =>
  eventually(
    `the rollout is ${state}`,
    () => rolloutOf(commit).then((it) => (it?.state === state ? it.n : undefined)),
    PATIENCE_MS,
  );

describe.skipIf(!hasNode20)("the automation examples", { timeout: 2 * PATIENCE_MS }, () => {
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "myriarch-automation-"));
    closers.push(() => rm(folder, { recursive: true, force: true }));
    await cp(join(CLONE, "examples/automation"), join(folder, "examples"), { recursive: true });
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^(npm_(?!config_(registry|cache)$)|NODE_(ENV|OPTIONS|PATH)$|TEMPORAL_|MYRIARCH_)/.test(name),
    );
    env = {
      ...Object.fromEntries(inherited),
      PATH: `${await node20Folder()}${delimiter}${MACHINE_PATH}`,
      MYRIARCH_PACKAGE: await buildClientPackage(folder),
      npm_config_prefer_offline: "true",
      npm_config_audit: "false",
    };
    await sh(step("Build"));

    site = await prepareInstallation(["0.160.0", "0.161.0", "0.162.0"], (close) => void closers.push(close));
    await site.repository.commit("Two waves", async (work) => {
      await setVersion(work, "0.160.0");
      const waves = [
        { name: "canary", upTo: 1 },
        { name: "others", upTo: "100%", approval: "required" },
      ];
      await editYaml(join(work, "policies/demo.yaml"), ["spec"], { waves, maxConcurrent: HOSTS, healthWait: "1s" });
    });
    await Promise.all([site.start("api"), site.start("worker")]);
    const isReady = () =>
      fetch(`${site.server.url}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    await eventually("the server is ready", isReady, PATIENCE_MS);
    await site.simulate(HOSTS, () => undefined);
    const isConfigured = async () =>
      (await site.db.pool.query("select distinct host from attempts where phase = 'succeeded'")).rowCount === HOSTS;
    await eventually("the hosts have their first configuration", isConfigured, PATIENCE_MS);
    Object.assign(env, {
      MYRIARCH_SERVER: site.server.url,
      MYRIARCH_TOKEN: await readFile(site.env.MYRIARCH_TOKEN_FILE, "utf8"),
      TEMPORAL_ADDRESS: ownServices().temporalAddress,
      TEMPORAL_NAMESPACE: site.client.options.namespace,
    });
  }, 3 * PATIENCE_MS);
  afterAll(async () => {
    for (const close of closers.toReversed()) await close();
  }, PATIENCE_MS);

  test("the client package installs without the server's dependencies, has complete types, and follows events", async () => {
    expect(await sh("node --version")).toMatch(/^v20\./);
    await mkdir(join(folder, "alone"));
    await writeFile(join(folder, "alone/package.json"), "{}");
    await cp(join(CLONE, "test/fixtures/client-user.mts.txt"), join(folder, "alone/user.mts"));
    const installed = await sh('cd ../alone; npm install --silent "$MYRIARCH_PACKAGE"; ls node_modules');
    expect(installed.split("\n")).toEqual(["myriarch", "openapi-fetch", "openapi-typescript-helpers"]);
    // The examples compile with TypeScript 5. This is the current compiler, and it also checks the declarations.
    await sh(`cd ../alone
      "${CLONE}/node_modules/.bin/tsc" --strict --module nodenext --lib es2023 --typeRoots "${CLONE}/node_modules/@types" --types node user.mts
      node -e 'require("myriarch").createClient.name + require("myriarch/temporal").progress.name'`);
    const user = await start("node ../alone/user.mjs");
    await untilPrinted(user, "connected");
    const COMMIT = await site.repository.commit("A note", (work) => writeFile(join(work, "NOTE.md"), "A note"));
    expect(await outputOf(user)).toBe("not_found\nconnected");
    expect(await sh(WAIT, { COMMIT })).toMatch(/^no_change: /m);
  });

  test("a user's workflow pauses after a failed check and approves after a passed one, while the CI step waits", async () => {
    const check = createServer(({ url }, response) => response.writeHead(url === "/good" ? 200 : 503).end());
    await once(check.listen(0, "127.0.0.1"), "listening");
    closers.push(async () => check.close().closeAllConnections());
    const url = `http://127.0.0.1:${(check.address() as AddressInfo).port}`;
    const COMMIT = await site.repository.commit("Upgrade", (work) => setVersion(work, "0.161.0"));
    const waiting = await start(WAIT, { COMMIT });
    const n = await until(COMMIT, "waiting_approval");

    expect(await sh(APPROVE, { ROLLOUT: `demo/${n}`, CHECK_URL: `${url}/bad` })).toMatch(/^paused before others$/m);
    await until(COMMIT, "paused");
    expect(await sh(withExit(WAIT.replace(" 30", " 0")), { COMMIT })).toMatch(/^paused: .*exit 2$/s);
    await site.client.workflow.getHandle(workflowIds.rollout("demo", n)).signal(signals.resume, { by: "test" });
    await until(COMMIT, "waiting_approval");
    expect(waiting.exit()).toBeUndefined();

    expect(await sh(APPROVE, { ROLLOUT: `demo/${n}`, CHECK_URL: `${url}/good` })).toMatch(/^approved others$/m);
    expect(await outputOf(waiting)).toMatch(/^rolled_out: /m);
    const { rows } = await site.db.pool.query(
      "select principal, claimed, outcome from audit where action = 'rollout.approve'",
    );
    expect(rows).toEqual([{ principal: "temporal-update", claimed: "approve-wave", outcome: "accepted" }]);
  });

  test("only a new, firing alert of the fleet aborts its rollout, and the CI step then fails", async () => {
    const PORT = String(await lowPort());
    await untilPrinted(await start(step("Abort on an alert"), { PORT, WEBHOOK_TOKEN: "shared" }), "Listening");
    const COMMIT = await site.repository.commit("Upgrade again", (work) => setVersion(work, "0.162.0"));
    await until(COMMIT, "waiting_approval");
    const alert = {
      status: "firing",
      startsAt: new Date().toISOString(),
      labels: { alertname: "Drops", fleet: "demo" },
    };
    const send = async (alerts: unknown, token = "shared"): Promise<number> => {
      const headers = { authorization: `Bearer ${token}`, connection: "close" };
      return (await fetch(`http://127.0.0.1:${PORT}/`, { method: "POST", headers, body: JSON.stringify({ alerts }) }))
        .status;
    };
    const unrelated = [
      { status: "resolved" },
      { startsAt: "2020-01-01T00:00:00Z" },
      { labels: { fleet: "edge" } },
      { labels: {} },
    ];
    expect(await send([alert], "wrong")).toBe(401);
    expect(await send("none")).toBe(400);
    expect(await send(unrelated.map((change) => ({ ...alert, ...change })))).toBe(204);
    expect(await rolloutOf(COMMIT)).toMatchObject({ state: "waiting_approval", ending: null });

    expect(await send([alert, alert])).toBe(204);
    await until(COMMIT, "aborted");
    expect(await sh(withExit(WAIT), { COMMIT })).toMatch(/stopped: .*exit 1$/s);
  });
});
