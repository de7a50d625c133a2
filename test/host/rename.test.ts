/** A standalone server changes its URL, with a real supervisor and updater that know only the earlier one. */
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { it } from "vitest";
import { logTail } from "../../src/embedded/child.ts";
import { lowPort } from "../support/low-port.ts";
import { blockOf } from "../support/page-commands.ts";
import { PATIENCE_MS, stepOf } from "../support/page-steps.ts";
import { openStandaloneMachine } from "../support/worlds/standalone.ts";
import { bootHost } from "./support/host.ts";
import { SECOND } from "./support/releases.ts";
import { running } from "./support/running.ts";
import { until } from "./support/server.ts";
import { cannotBoot, site } from "./support/site.ts";

const PAGE = "docs/operate/standalone.md";
const tutorial = (heading: string): string => stepOf("docs/tutorial.md", heading);
const WAIT = { timeout: PATIENCE_MS, interval: 2_000 };

it.skipIf(cannotBoot)(
  "a host is updated through the earlier URL, and then moves to the new one",
  { timeout: 2 * PATIENCE_MS },
  async (test) => {
    const { expect } = test;
    const { folder, installation } = site();
    const ownServerPort = await lowPort();
    const [earlier, current] = [`https://localhost:${ownServerPort}`, `https://127.0.0.1:${ownServerPort}`];
    const { trustedRootFile, gitFolder } = installation;
    const artifacts = { sourceBaseUrl: `file://${dirname(gitFolder)}/mirror`, trustedRootFile, discoverEvery: "0s" };
    const home = join(folder, "rename-home");
    const machine = await openStandaloneMachine(
      home,
      { "https://fleet.example.com:8443": earlier, "npx ": "" },
      { artifacts },
    );
    test.onTestFinished(() => machine.stop(), 120_000);
    await writeFile(join(home, ".gitconfig"), "[user]\nname = Ada\nemail = ada@example.com\n");
    await machine.run(tutorial("Describe the fleet"));
    let server = await machine.serve(tutorial("Start the server"));
    const host = await bootHost(test, "renamed-1", { ownServerPort, backendToken: "backend" });
    for (const file of ["token", "ca.pem"])
      await host.run(`cat > ${file}`, await readFile(join(machine.data, "enroll", file), "utf8"));
    await host.run(`install -D -m 0644 trusted_root.json /etc/myriarch/trusted_root.json; dpkg --install ./*.deb
OTLP_TOKEN=backend myriarch-updater enroll --server ${earlier} --token-file token --ca-file ca.pem --env OTLP_TOKEN`);
    await until("the backend gets host metrics", () =>
      host.exports.some(({ body }) => body.includes("system.memory.usage")),
    );
    const urls = async (): Promise<unknown> =>
      JSON.parse(await machine.run(`${blockOf(PAGE, "myriarchd urls").trim()} --json`));
    const used = { hosts: [host.name], offline: [] };

    await server.stop();
    server = await machine.serve(`myriarchd standalone --data ~/myriarch-data --url ${current}`);
    expect(server.said).toContain(host.name);
    await expect.poll(urls, WAIT).toMatchObject({
      urls: [
        { url: current, hosts: [] },
        { url: earlier, ...used },
      ],
    });
    expect(
      JSON.parse(
        await machine.run("myriarchd doctor --config ~/myriarch-data/server.yaml --json --skip releases || true"),
      ),
    ).toMatchObject({
      findings: expect.arrayContaining([expect.objectContaining({ check: "urls", status: "warning" })]),
    });
    expect(await machine.run(tutorial("Roll out a new version"))).toContain("linux/1 succeeded");
    expect(await running(host)).toMatchObject({ version: SECOND });

    await host.run(blockOf(PAGE, "myriarch-updater enroll").replace("https://new.example.com:8443", current));
    await expect.poll(urls, WAIT).toMatchObject({
      urls: [
        { url: current, ...used },
        { url: earlier, hosts: [] },
      ],
    });
    expect(logTail(server, Infinity), "no part was restarted").toBe(server.said);
    await server.stop();
    await machine.serve(blockOf(PAGE, "--drop-url"));
    await expect.poll(urls, WAIT).toMatchObject({ urls: [{ url: current, ...used }] });
    // 60: the certificate is not valid for this name.
    expect(await host.run(`curl -s --cacert ca.pem ${earlier} || printf $?`)).toBe("60");
  },
);
