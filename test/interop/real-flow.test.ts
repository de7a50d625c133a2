/** From a real collector's Prometheus endpoint, through the updater, to the server's rows. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { FlowSample } from "../../src/domain/data-flow/summary.ts";
import { readFlowSamples } from "../../src/store/data-flow/flow-reports.ts";
import { watchFlow } from "../../src/store/data-flow/flow-watches.ts";
import { eventually } from "../support/eventually.ts";
import { metricsArgs, OLD, openPeers, skipPeers } from "../support/processes/peers.ts";
import { InteropHost } from "../support/worlds/interop-host.ts";
import { startInteropServer, type InteropServer } from "../support/worlds/interop-server.ts";

describe.skipIf(skipPeers() !== undefined)("the data flow of a real collector", () => {
  let server: InteropServer;
  let host: InteropHost;
  let receiver: string;

  beforeAll(async () => {
    const peers = await openPeers();
    server = await startInteropServer();
    receiver = `127.0.0.1:${await server.ports.take("otlp")}`;
    const collectorArgs = metricsArgs(await server.ports.take("own-metrics"));
    host = await InteropHost.prepare({ server, peers, name: "flow", collectorArgs });
    await host.start();
  });
  afterAll(async () => {
    await host?.end();
    await server?.stop();
  });

  /** The second exporter gets a 404 from the collector's own receiver. */
  const configure = (exporters: readonly string[]): Promise<void> =>
    host.configure({
      receivers: { otlp: { protocols: { http: { endpoint: receiver } } } },
      exporters: { debug: {}, "otlp_http/wrong": { endpoint: `http://${receiver}/wrong` } },
      service: { pipelines: { logs: { receivers: ["otlp"], exporters } } },
    });

  async function send(records: number): Promise<void> {
    const logRecords = Array.from({ length: records }, () => ({ body: { stringValue: "a line" } }));
    const body = JSON.stringify({ resourceLogs: [{ scopeLogs: [{ logRecords }] }] });
    const headers = { "content-type": "application/json" };
    expect((await fetch(`http://${receiver}/v1/logs`, { method: "POST", headers, body })).status).toBe(200);
  }

  it("is counted exactly, a restart begins a new run, and only a crash is unexpected", async () => {
    const { uid } = await host.runs(OLD);
    await host.linked();
    await watchFlow(server.pool, [uid], { forMs: 600_000, everyMs: 1_000 });
    const samples = async (): Promise<FlowSample[]> => (await readFlowSamples(server.pool, [uid], 0)).get(uid) ?? [];
    const totals = async () => {
      const runs = Map.groupBy(await samples(), ({ run }) => run).values();
      return [...runs]
        .map((run) => ({
          accepted: run.flatMap((it) => it.receivers).reduce((sum, it) => sum + it.accepted, 0),
          sent: run.flatMap((it) => it.exporters).reduce((sum, it) => sum + it.sent, 0),
          failed: run.flatMap((it) => it.exporters).reduce((sum, it) => sum + it.failed, 0),
        }))
        .filter(({ accepted }) => accepted > 0);
    };
    const good = { accepted: 50, sent: 50, failed: 0 };
    await configure(["debug"]);
    await send(50);
    await expect.poll(totals, { timeout: 90_000 }).toEqual([good]);
    await configure(["otlp_http/wrong"]);
    await send(7);
    await expect.poll(totals, { timeout: 90_000 }).toEqual([good, { accepted: 7, sent: 0, failed: 7 }]);
    const last = await eventually("a sample", async () => (await samples()).at(-1));
    expect(last.exporters).toMatchObject([{ id: "otlp_http/wrong", signal: "logs", queueCapacity: 1_000 }]);
    expect(last.memoryBytes).toBeGreaterThan(10 * 1024 ** 2);
    // Neither the supervisor's bootstrap nor a new configuration is a crash.
    expect(last.restarts).toBe(0);
    process.kill((await host.pair()).collector.pid, "SIGKILL");
    await expect.poll(async () => (await samples()).at(-1)?.restarts, { timeout: 90_000 }).toBe(1);
  });
});
