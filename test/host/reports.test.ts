/** What the server reports about a real collector: drift, its name and version, and why it refused a configuration. */
import { readFile } from "node:fs/promises";
import { Client, Connection } from "@temporalio/client";
import { describe, it } from "vitest";
import { parse } from "yaml";
import { RETRY_FOR_CAUSE } from "../../src/domain/agents/agent-error.ts";
import { provokeLoggedFailure } from "../support/processes/lost-output.ts";
import { enrolledHost } from "./support/enrolled-host.ts";
import { collectorConfig } from "./support/fleet.ts";
import { BACKEND_URL } from "./support/network.ts";
import { DISTRIBUTION, FIRST, SECOND } from "./support/releases.ts";
import { api } from "./support/server.ts";
import { cannotBoot, site } from "./support/site.ts";

const STARTER = new URL("../../examples/starter/blueprints/base.yaml", import.meta.url);
const SECRET = "plantedsecret";

describe.skipIf(cannotBoot).concurrent("the reports about a host", () => {
  it("show no false drift, the binary's own name and version, and the cause of a refused configuration", async (test) => {
    const { expect } = test;
    const starter = parse(await readFile(STARTER, "utf8")) as { spec: object };
    const { host, fleet } = await enrolledHost(test, "reports", {
      blueprint: starter.spec,
      // Without the pinned service.name, like a host that release 0.1.0 enrolled.
      supervisorSettings: { "agent.env.OTLP_TOKEN": SECRET, "agent.description.identifying_attributes": {} },
    });
    const checked = () => host.collector(({ remoteConfig }) => remoteConfig.drift !== null);
    expect((await checked()).remoteConfig.drift).toEqual([]);
    await host.explain(({ verdict }) => verdict === "in_sync");

    // The collector omits or rewrites these settings, and reports the resource as its identity.
    const exporter = { endpoint: BACKEND_URL, tls: { insecure: false }, sending_queue: { enabled: false } };
    const renamed = collectorConfig(
      {},
      {
        exporters: { otlp_http: exporter },
        service: {
          telemetry: { resource: { "service.name": "edge-collector", "service.version": "9.9.9", team: "a" } },
          pipelines: { logs: { receivers: ["otlp"], exporters: ["otlp_http"] } },
        },
      },
    );
    const isRenamed = ({ attributes }: { attributes: Record<string, unknown> }): boolean =>
      attributes["service.name"] === "edge-collector" && attributes["service.version"] === "9.9.9";
    const held = (await fleet.rollOut({ blueprint: {}, config: renamed })).rollout;
    // It gives up the starter's queue on disk.
    expect(Object.keys(held.holds)).toEqual(["data_flow"]);
    expect((await fleet.control(held, "resume")).rollout.state).toBe("succeeded");
    expect(await host.collector(isRenamed)).toMatchObject({ serviceName: DISTRIBUTION, version: FIRST });
    expect((await fleet.rollOut({ version: SECOND })).rollout.state).toBe("succeeded");
    expect(await host.collector(isRenamed)).toMatchObject({ serviceName: DISTRIBUTION, version: SECOND });
    expect((await checked()).remoteConfig.drift).toEqual([]);

    const expectInEach = (views: unknown[], text: string): void => {
      for (const shown of views) {
        expect(JSON.stringify(shown)).toContain(text);
        expect(JSON.stringify(shown)).not.toContain(SECRET);
      }
    };
    const refuse = async (sections: object, cause: string): Promise<void> => {
      const views = await provokeLoggedFailure({
        cause,
        log: () => host.journal("opampsupervisor"),
        provoke: async (n) => {
          const config = collectorConfig({ [`batch/${n}`]: {} }, sections);
          const { rollout, target } = await fleet.rollOut({ config });
          const path = `/rollouts/${fleet.name}/${rollout.n}`;
          const { says } = await host.explain(({ verdict }) => verdict === "failed");
          return [says, target, await api(`${path}/failures`), await api(`${path}/log?kinds=host`)];
        },
        whenLost: (lost) => expectInEach(lost, RETRY_FOR_CAUSE),
      });
      expectInEach(views, cause);
    };
    const privileged = { otlp: { protocols: { http: { endpoint: "127.0.0.1:81" } } } };
    await refuse({ receivers: privileged }, "bind: permission denied");
    const leaking = { otlp_http: { endpoint: BACKEND_URL, compression: "${env:OTLP_TOKEN}" } };
    await refuse({ exporters: leaking }, "unsupported compression type");

    expect(await host.journal("opampsupervisor")).toContain(SECRET);
    expect(JSON.stringify(await host.collector())).not.toContain(SECRET);
    const kept = {
      log: await readFile(site().installation.logFile, "utf8"),
      histories: await historiesOf(fleet.name),
    };
    const foundIn = (text: string): boolean[] =>
      [fleet.name, SECRET, "unsupported compression type"].map((it) => text.includes(it));
    expect(foundIn(kept.log)).toEqual([true, false, false]);
    // A history says why a host failed, with the same redaction as the API.
    expect(foundIn(kept.histories)).toEqual([true, false, true]);
  });
});

/** The payloads of every workflow whose id names the fleet, and of every notification. */
async function historiesOf(fleet: string): Promise<string> {
  const connection = await Connection.connect({ address: site().installation.temporalAddress });
  try {
    const { workflow } = new Client({ connection });
    const payloads: string[] = [];
    for await (const { workflowId, runId } of workflow.list()) {
      if (!workflowId.includes(fleet) && !workflowId.startsWith("notif")) continue;
      const history = JSON.stringify(await workflow.getHandle(workflowId, runId).fetchHistory());
      for (const [, data = ""] of history.matchAll(/"data":"([^"]*)"/g))
        payloads.push(Buffer.from(data, "base64").toString("utf8"));
    }
    return payloads.join("\n");
  } finally {
    await connection.close();
  }
}
