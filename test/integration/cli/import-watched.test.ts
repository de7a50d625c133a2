/** Imports watched hosts with myrctl and the real API. The resulting fleet must render correctly for each host. */
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { parse } from "yaml";
import { agentConfigRoutes } from "../../../src/api/routes/agent/agent-config.ts";
import { watchedRoutes } from "../../../src/api/routes/agent/watched.ts";
import type { ImportReport } from "../../../src/cli/import/import-text.ts";
import type { WatchedReport } from "../../../src/domain/api-schemas/watched.ts";
import { myrctl } from "../../support/myrctl.ts";
import { TEST_KEYS } from "../../support/rows/fleet-rows.ts";
import { insertWatchedHost, reportedConfig } from "../../support/rows/watched-hosts.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";

let api: TestApi;
let folder: string;
let env: NodeJS.ProcessEnv;
let machines: string;
let pods: string;

async function json<T>(...argv: string[]): Promise<T> {
  const { code, out, err } = await myrctl([...argv, "-o", "json"], env);
  expect([code, err]).toEqual([0, ""]);
  return JSON.parse(out) as T;
}

function exactReport(address: string, attributes: Record<string, string>): { config: unknown; raw: unknown } {
  const config = reportedConfig(address, attributes);
  return { config, raw: { ...config, receivers: { otlp: { protocols: { grpc: { endpoint: `${address}:4317` } } } } } };
}

beforeAll(async () => {
  api = await createTestApi({
    guarded: (pool) => [watchedRoutes, agentConfigRoutes].map((routes) => routes({ pool, keys: TEST_KEYS })),
  });
  const { pool } = api.database;
  for (const [k, hostName] of ["web-1", "web-2"].entries()) {
    const id = `0190a000-0000-7000-8000-00000000000${k}`;
    const report = exactReport(`10.0.0.${k + 1}`, { host: hostName, odd: `{{ a }} $$ {${hostName}}`, id });
    await insertWatchedHost(pool, {
      hostName,
      fingerprint: "web",
      ...report,
      attributes: { "service.instance.id": id },
    });
  }
  await insertWatchedHost(pool, {
    hostName: "gateway-x7",
    fingerprint: "gateway",
    version: "0.150.0",
    ...exactReport("10.1.0.7", { pod: "gateway-x7", node: "node-3" }),
    attributes: { "k8s.pod.name": "gateway-x7", "k8s.pod.ip": "10.1.0.7", "k8s.node.name": "node-3" },
  });
  await insertWatchedHost(pool, { hostName: "lossy-1", fingerprint: "lossy", config: reportedConfig("10.2.0.1", {}) });
  folder = await mkdtemp(join(tmpdir(), "myriarch-import-watched-"));
  await writeFile(join(folder, "token"), api.tokens.viewer);
  const server = await api.app.listen({ host: "127.0.0.1", port: 0 });
  env = { MYRIARCH_SERVER: server, MYRIARCH_TOKEN_FILE: join(folder, "token") };
  const exact = (await json<WatchedReport>("watch", "report")).groups.filter(({ isExact }) => isExact);
  [machines = "", pods = ""] = [2, 1].map((size) => exact.find(({ hosts }) => hosts === size)?.id);
});
afterAll(async () => {
  api.app.server.closeAllConnections();
  await api.close();
  await rm(folder, { recursive: true, force: true });
});

/** Renders the imported fleet's configuration for a new host that was not in the group. */
async function renderFor(repo: string, fleet: string): Promise<unknown> {
  const attributes = { "host.name": "web-9" };
  const agent = join(folder, `${fleet}.yaml`);
  await writeFile(agent, JSON.stringify({ name: "new", attributes, tokenLabels: { imported: fleet } }));
  return parse((await myrctl(["render", "--fleet", fleet, "--agent", agent, repo])).out);
}

function expectedConfig(address: string, attributes: Record<string, string>): unknown {
  const { processors, exporters, service } = reportedConfig(address, attributes);
  const receivers = { otlp: { protocols: { grpc: { endpoint: `${address}:4317` } } } };
  return { receivers, processors, exporters, service: { pipelines: service.pipelines } };
}

it("imports a group of machines, so that each host gets its own values", async () => {
  const repo = join(folder, "machines");
  const { fleets, watched, warnings } = await json<ImportReport>("import", "--group", machines, "--into", repo);
  const name = `group-${machines}`;
  const version = { distribution: "otelcol-contrib", target: "0.161.0" };
  expect(fleets).toEqual([{ name, source: `group ${machines}`, label: `imported=${name}`, version }]);
  expect(watched?.hostValues.filter(({ mustBeSet }) => mustBeSet)).toMatchObject([
    { replacement: "${env:SERVICE_INSTANCE_ID}" },
    { replacement: "${env:HOST_IP}" },
  ]);
  expect(warnings.filter(({ code }) => code === "unrendered_template")).toHaveLength(1);
  expect(await renderFor(repo, name)).toEqual(
    expectedConfig("${env:HOST_IP}", { host: "web-9", odd: "{{ a }} $$ {web-9}", id: "${env:SERVICE_INSTANCE_ID}" }),
  );
  // The host's page and the import must name the same fleet and label.
  const { steps } = await json<{ steps: unknown[] }>("explain", "agent", "web-1");
  expect(steps).toMatchObject([
    { command: `myrctl import --group ${machines} --into fleet` },
    ...(watched?.steps ?? []),
  ]);
});

it("imports a watched pod by its name, with the chart's variables and without a version that is too old", async () => {
  const repo = join(folder, "pods");
  const { code, out } = await myrctl(["import", "--agent", "gateway-x7", "--name", "gateway", "--into", repo], env);
  expect(code).toBe(0);
  expect(out.replaceAll(repo, "fleet").replaceAll(pods, "ID")).toMatchSnapshot();
  const { spec } = parse(await readFile(join(repo, "fleets/gateway.yaml"), "utf8")) as { spec: object };
  expect(spec).toMatchObject({ hosts: { ephemeral: true } });
  expect(spec).not.toHaveProperty("version");
  expect(await renderFor(repo, "gateway")).toEqual(
    expectedConfig("${env:MY_POD_IP}", { pod: "${env:OTEL_K8S_POD_NAME}", node: "${env:K8S_NODE_NAME}" }),
  );
});

it("refuses a host without an exact report, writes nothing, and names both ways to an exact import", async () => {
  const repo = join(folder, "lossy");
  const { code, out, err } = await myrctl(["import", "--agent", "lossy-1", "--into", repo], env);
  expect([code, out, existsSync(repo)]).toEqual([1, "", false]);
  expect(err).toMatch(/myrctl import FILE.*--raw-config/s);
});

it.each([
  [["import", "--group", "000000000000", "--dry-run"], 1],
  [["import", "--group", "web"], 2],
  [["import", "--group", "000000000000", "--agent", "web-1"], 2],
  [["import", "--group", "000000000000", "--merge"], 2],
  [["watch", "report", "--group", "000000000000"], 2],
  [["watch", "report", "--upgrade-to", "latest"], 2],
])("refuses %j with exit code %i", async (argv, code) =>
  expect(await myrctl(argv, env)).toMatchObject({ code, out: "" }),
);

it("shows the group of a host", async () => {
  expect(await json("watch", "report", "--group", "WEB-2")).toMatchObject({ groups: [{ id: machines }] });
});

it.each([["agents list"], ["get agents"], ["get agent web-1"], ["describe agent web-1"], ["hosts versions"]])(
  "%s shows a watched host, and never as healthy",
  async (command) => {
    const { out } = await myrctl(command.split(" "), env);
    expect(out).toMatch(/web-1.*watched.*delivery unknown/s);
    expect(out).not.toMatch(/healthy|unassigned/i);
  },
);

it("lists the hosts of one group, and no watched host as a managed collector", async () => {
  expect(await json("agents", "list", "--group", pods)).toMatchObject([{ hostName: "gateway-x7" }]);
  expect(await json("agents", "list")).toEqual([]);
});

it("keeps every digit, masks suspected secrets, and tells the collectors of one host apart", async () => {
  const secret = "Xq81LmZp0Rt5Vb7NZk3j9Q";
  const builds = ["9007199254740993", "9007199254740992"];
  const report = exactReport("127.0.0.1", { build: "BUILD", hook: `https://a.test/${secret}` });
  const [uid = ""] = await Promise.all(
    builds.map((build) =>
      insertWatchedHost(api.database.pool, {
        hostName: "vm",
        fingerprint: build,
        config: report.config,
        raw: JSON.stringify(report.raw).replace('"BUILD"', build),
        attributes: { "service.instance.id": `instance-${build}` },
      }),
    ),
  );
  const { groups } = await json<WatchedReport>("watch", "report", "--group", "vm");
  expect(groups.flatMap(({ comparison }) => comparison?.differences ?? [])).toContainEqual(
    expect.objectContaining({ here: expect.toBeOneOf(builds) as string, there: expect.toBeOneOf(builds) as string }),
  );
  const id = groups.find(({ examples }) => examples[0]?.uid === uid)?.id ?? "";
  const repo = join(folder, "digits");
  const screens: string[] = [];
  for (const argv of [
    ["watch", "report", "--group", id],
    ["describe", "agent", uid],
    ["agents", "config", uid],
    ["import", "--group", id, "--name", "digits", "--into", repo],
  ])
    screens.push((await myrctl(argv, env)).out);
  expect(screens).toEqual(
    [`vm (${uid})`, `instance-${builds[0]}`, "a.test/[masked]", "RESOURCE_HOOK"].map(
      (it) => expect.stringContaining(it) as string,
    ),
  );
  expect(screens.join()).not.toContain(secret);
  expect(await readFile(join(repo, "blueprints/digits.yaml"), "utf8")).toContain(`value: ${builds[0]}`);
});
