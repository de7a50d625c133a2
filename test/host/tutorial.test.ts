/**
 * Runs the tutorial's commands, in the clone and over SSH. Only the addresses of the server and of GitHub are replaced.
 */
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { it } from "vitest";
import { MACHINE } from "../../scripts/packaging/deb-contents.ts";
import { signalProcess } from "../../src/embedded/processes.ts";
import { defaultChoices, enrollCommand } from "../../web/src/features/enroll/enroll-command.ts";
import { lowPort } from "../support/low-port.ts";
import { CLONE, PATIENCE_MS, stepOf } from "../support/page-steps.ts";
import { openStandaloneMachine } from "../support/worlds/standalone.ts";
import { bootHost } from "./support/host.ts";
import { SECOND, SUPERVISOR_VERSIONS } from "./support/releases.ts";
import { running } from "./support/running.ts";
import { until } from "./support/server.ts";
import { cannotBoot, site } from "./support/site.ts";
import { allowSsh } from "./support/ssh.ts";

const PAGE = "docs/tutorial.md";
const STEPS = [
  "Get the packages",
  "Describe the fleet",
  "Start the server",
  "Enroll the host",
  "See the telemetry",
  "Roll out a new version",
].map((heading) => stepOf(PAGE, heading));
const [packages = "", fleet = "", start = "", enroll = "", see = "", rollOut = ""] = STEPS;
const SUPERVISOR_RELEASE = `https://github.com/open-telemetry/opentelemetry-collector-releases/releases/download/cmd%2Fopampsupervisor%2Fv${SUPERVISOR_VERSIONS.current}`;
const IN_CLONE = `umask 077; cd '${CLONE}'; export npm_config_offline=true npm_config_update_notifier=false\n`;
const TRUST_TEST_RELEASES = "install -D -m 0644 trusted_root.json /etc/myriarch/trusted_root.json";

it("the tutorial has twelve commands", async ({ expect }) => {
  const page = await readFile(join(CLONE, PAGE), "utf8");
  expect(Array.from(page.matchAll(/```\w*\n(.*?)```/gs), ([, text]) => text)).toEqual(STEPS);
  expect(
    STEPS.join("")
      .trim()
      .split(/[\n;&|`]+|[$<]\(/),
  ).toHaveLength(12);
});

it.skipIf(cannotBoot)(
  "the tutorial's commands deliver telemetry to a backend and complete a gated rollout [C15]",
  { timeout: 3 * PATIENCE_MS },
  async (test) => {
    const { expect } = test;
    const { folder, downloads, installation } = site();
    const ownServerPort = await lowPort();
    const url = `https://localhost:${ownServerPort}`;
    const places = {
      "https://fleet.example.com:8443": url,
      [SUPERVISOR_RELEASE]: `file://${downloads}`,
      amd64: MACHINE?.debian ?? "",
    };
    // A test authority signs the releases, so the server and the host get its trusted root first.
    const { trustedRootFile, gitFolder } = installation;
    const artifacts = { sourceBaseUrl: `file://${dirname(gitFolder)}/mirror`, trustedRootFile };
    const home = join(folder, "tutorial-home");
    const machine = await openStandaloneMachine(home, places, { artifacts });
    test.onTestFinished(() => machine.stop(), 120_000);
    await writeFile(join(home, ".gitconfig"), "[user]\nname = Ada\nemail = ada@example.com\n");
    const host = await bootHost(test, "web-1", { ownServerPort, ssh: true, backendToken: "your-backend-token" });
    await host.run(`${TRUST_TEST_RELEASES}; rm ./*`);
    await allowSsh(home, [host]);
    const get = async <T>(path: string): Promise<T> =>
      JSON.parse(
        await machine.run(`cd myriarch-data
curl -fsS --cacert enroll/ca.pem --oauth2-bearer "$(cat secrets/admin-token)" ${url}/api/v1${path}`),
      ) as T;
    const metricsArrive = (): Promise<boolean> => {
      host.exports.length = 0;
      return until("the backend accepts host metrics", () =>
        host.exports.some(({ body }) => body.includes("system.memory.usage") && body.includes(host.name)),
      );
    };
    expect(await host.run("curl -s -w '%{http_code}' --oauth2-bearer wrong -d x https://otlp.example.com")).toBe("401");

    await machine.run(IN_CLONE + packages + fleet);
    const { pid } = await machine.serve(IN_CLONE + start);
    // Signal the process group, as Ctrl-C does. A signal to npx alone would not reach the server.
    test.onTestFinished(async () => {
      signalProcess(-pid, "SIGINT");
      await until("the server stops", () => !existsSync(join(machine.data, "lock")));
    }, 120_000);
    await machine.run(IN_CLONE + enroll);
    await metricsArrive();
    await until("the command shows the exporter's rate", async () =>
      /^ +exporter otlp_?http +\S+ +[\d.]*[1-9]/m.test(await machine.run(IN_CLONE + see)),
    );

    expect(await machine.run(IN_CLONE + rollOut)).toContain("linux/1 succeeded");
    expect(await get("/rollouts/linux/1/targets")).toMatchObject({ items: [{ dataFlow: { state: "passed" } }] });
    expect(await running(host)).toMatchObject({ version: SECOND });
    await metricsArrive();

    // A second host needs only the default command of "Add host", although the CA is private.
    const second = await bootHost(test, "web-2", { ownServerPort });
    await second.run(`${TRUST_TEST_RELEASES}; dpkg --install ./*.deb`);
    const snippet = await get<{ enroll: Parameters<typeof enrollCommand>[0] }>("/tokens/enrollment/snippet");
    const token = await readFile(join(machine.data, "enroll/token"), "utf8");
    await second.run(enrollCommand(snippet.enroll, defaultChoices(snippet.enroll)), token);
    expect(await machine.run("myrctl get agents")).toMatch(/^web-2 /m);
  },
);
