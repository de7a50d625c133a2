/** A real collector must accept the configuration that is imported from its own reported effective configuration. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { WebSocketServer } from "ws";
import { parse } from "yaml";
import { configOfReport, garbledSettingsOf } from "../../src/domain/import/effective-config.ts";
import { decodeAgentToServer } from "../../src/protocol/codec.ts";
import { eventually } from "../support/eventually.ts";
import { buildCollector, buildPipelineCollector } from "../support/processes/go-peers.ts";

type Config = Record<string, unknown>;
const inline = (config: object): string => `--config=yaml:${JSON.stringify(config)}`;

/** Runs a collector with these components in one pipeline, and imports the effective configuration that it reports. */
async function importOf(binary: string, components: Record<string, object>): Promise<Config> {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  await once(server, "listening");
  let dump: Uint8Array | undefined;
  server.on("connection", (socket) =>
    socket.on("message", (data: Buffer) => {
      dump ??= decodeAgentToServer(data, data.length).effectiveConfig?.configMap.get("")?.body;
    }),
  );
  const sections = { receivers: { nop: {} }, exporters: { debug: { verbosity: "detailed" } }, ...components };
  const logs = Object.fromEntries(Object.entries(sections).map(([name, section]) => [name, Object.keys(section)]));
  const ws = { endpoint: `ws://127.0.0.1:${(server.address() as AddressInfo).port}`, tls: { insecure: true } };
  const service = { extensions: ["opamp"], pipelines: { logs }, telemetry: { metrics: { level: "none" } } };
  const config = { ...sections, extensions: { opamp: { server: { ws } } }, service };
  const collector = spawn(binary, [inline(config)], { stdio: "ignore" });
  onTestFinished(() => {
    collector.kill("SIGKILL");
    server.close();
  });
  const effective = parse(Buffer.from(await eventually("its report", async () => dump)).toString()) as Config;
  return configOfReport({ effective, isRaw: false, applied: undefined, attributes: [], isWatched: true }).config;
}

const validate = (binary: string, config: Config) => promisify(execFile)(binary, ["validate", inline(config)]);

test("collector 0.149.0 accepts the debug exporter imported from its report", async () => {
  const binary = await buildCollector({ generation: "old", version: "0.149.0" });
  const config = await importOf(binary, {});
  expect(config).toMatchObject({ exporters: { debug: { use_internal_logger: true } } });
  await validate(binary, config);
});

test("imported filter and transform processors keep their rules", async () => {
  const binary = await buildPipelineCollector("0.164.1");
  const [condition, statement] = ["severity_number < 9", 'set(log.attributes["a"], "")'];
  const processors = { filter: { logs: { log_record: [condition] } }, transform: { log_statements: [statement] } };
  const config = await importOf(binary, { processors });
  expect(config["processors"]).toMatchObject({
    filter: processors.filter,
    transform: { log_statements: [{ statements: [statement] }] },
  });
  expect(garbledSettingsOf(config)).toEqual([]);
  await validate(binary, config);
});

test("log operators imported from a collector's report are recognized as unusable", async () => {
  const binary = await buildPipelineCollector("0.164.1");
  const operators = [{ type: "move", from: "attributes.msg", to: "body" }];
  const config = await importOf(binary, { receivers: { file_log: { include: ["/nonexistent/*.log"], operators } } });
  expect(garbledSettingsOf(config)).toEqual(["receivers.file_log.operators"]);
  await expect(validate(binary, config)).rejects.toThrow("operators");
});
