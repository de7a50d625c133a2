import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { draw } from "../../sim/draw.ts";
import { compareConfig } from "../agents/config-compare.ts";
import { topologyOf } from "../data-flow/topology.ts";
import type { SamplingFacts } from "../rollout/admission/admit.ts";
import { blocker, type BlockerKind } from "../rollout/blockers.ts";
import { chooseHost } from "./choose-host.ts";
import { isTap } from "./limits.ts";
import { maskRequest } from "./mask.ts";
import { Reservoir, servicesIn } from "./reservoir.ts";
import { withoutTap, withTap } from "./tap.ts";
import { keptUpAfter, logsRetries, queueStateOf, reloadDelayMs, type KeptUp } from "./reload.ts";

describe("the tap", () => {
  const pipelines = {
    logs: { receivers: ["otlp", "file_log/a: b"], exporters: ["debug", "count"] },
    metrics: { receivers: ["otlp", "count"], exporters: ["debug"] },
  };
  const base = { connectors: { count: null }, exporters: { debug: null }, service: { pipelines } };

  test.each<[string, object]>([
    ["no processors", {}],
    ["empty processors", { processors: {} }],
    ["null processors", { processors: null }],
    ["a processor", { processors: { batch: { a: "x\ny: 1\n" } } }],
  ])("copies each receiver of a configuration with %s, and its removal restores every byte", (_, more) => {
    const text = `${stringify({ ...more, ...base }, { indent: 4 })}ratio: 1.0\n`;
    const tapped = withTap(text, "http://127.0.0.1:1", "token");
    const { outputs } = topologyOf(parse(tapped?.text ?? ""));
    expect(tapped?.receivers).toEqual(["otlp", "file_log/a: b"]);
    expect(
      outputs.flatMap(({ id, signal, inputs }) => (isTap(id) ? `${signal} ${inputs.join()}` : [])).toSorted(),
    ).toEqual(["logs file_log/a: b", "logs otlp", "metrics otlp"]);
    expect(outputs.filter(({ id }) => !isTap(id))).toEqual(topologyOf(parse(text)).outputs);
    expect(withoutTap(tapped?.text ?? "")).toBe(text);
  });

  test.each<[string[], object, string[]]>([
    [["memory_limiter", "k8s_attributes", "resourcedetection", "filter"], {}, ["k8s_attributes", "resourcedetection"]],
    [["k8s_attributes", "transform", "resourcedetection"], {}, ["k8s_attributes"]],
    [["transform", "k8s_attributes"], {}, []],
    [["k8s_attributes"], { "logs/raw": { receivers: ["otlp"], exporters: ["debug"] } }, []],
  ])("for an enriched sample of %j beside %j is behind %j, and is no drift", (processors, more, expected) => {
    const config = {
      ...base,
      service: { pipelines: { ...pipelines, logs: { ...pipelines.logs, processors }, ...more } },
    };
    const { text = "", behind = [] } = withTap(stringify(config), "", "", undefined, true) ?? {};
    expect(behind.flatMap((it) => it?.processors ?? [])).toEqual(expected);
    expect(compareConfig(config, parse(text)).differences).toEqual([]);
    expect(withoutTap(text)).toBe(stringify(config));
  });

  test.each(["", "a: [", "service: {}\n", JSON.stringify(base)])("is not added to %j", (text) => {
    expect(withTap(text, "", "")).toBeUndefined();
  });
});

test("a full reservoir is spread over time, and has the rare service", () => {
  let drawn = 0;
  const reservoir = new Reservoir<number>(20_000, () => draw(1, "rank", "", drawn++));
  const json = (name: string) => `{"key":"service.name","value":{"stringValue":"${name}"}}`;
  for (let at = 0; at < 10_000; at++)
    reservoir.add({
      item: at,
      bytes: 100,
      source: "logs",
      services: servicesIn(json(at === 7_777 ? "audit" : "shop")),
    });
  const items = reservoir.items();
  expect([reservoir.keptBytes, reservoir.offeredBytes, items.includes(7_777)]).toEqual([20_000, 1_000_000, true]);
  expect(items.filter((it) => it < 5_000).length / items.length).toBeCloseTo(0.5, 0.7);
});

describe("the host for a sample", () => {
  const candidates = [
    { host: "busy", hostName: "", streams: ["logs"], rate: 900 },
    { host: "idle", hostName: "", streams: [], rate: 0 },
    { host: "broad", hostName: "", streams: ["metrics", "traces"], rate: 10 },
  ];
  const choose = (kinds: BlockerKind[], busy = "") =>
    chooseHost(candidates, async ({ host }): Promise<SamplingFacts> => {
      const facts = { isConnected: true, isBusy: host === busy, backlog: null, congestion: null };
      return {
        stage: "sampling",
        updatedBy: [],
        intent: "sample",
        blockers: kinds.map((it) => blocker(it, "fleet")),
        nowMs: 0,
        host: facts,
      };
    });

  test("has the most kinds of traffic, unless it is being updated", async () => {
    expect(await choose([])).toMatchObject({ is: "chosen", candidate: { host: "broad" }, unsampled: ["logs"] });
    expect(await choose([], "broad")).toMatchObject({ is: "chosen", candidate: { host: "busy" } });
  });

  test.each<[BlockerKind, string]>([
    ["freeze", "waits"],
    ["window", "waits"],
    ["operator", "waits"],
    ["restore", "waits"],
    ["data_flow", "chosen"],
  ])("under the blocker %s %s", async (kind, is) => {
    expect((await choose([kind])).is).toBe(is);
  });
});

test("a mask keeps names, severities and shapes, and no value", () => {
  const text = (key: string, stringValue: string) => ({ key, value: { stringValue } });
  const record = {
    severityNumber: 9,
    severityText: "planted",
    traceId: "ab".repeat(16),
    body: { stringValue: '{"user":"Planted Müller 秘密","card":4111111111111111,"level":"debug","planted@a.b":[1.5]}' },
    attributes: [
      text("url", "/planted/4111"),
      text("same", "/planted/4111"),
      { key: "n", value: { intValue: "4111" } },
    ],
    later: "planted",
  };
  const resource = { attributes: [text("service.name", "shop"), text("host.name", "planted")] };
  const request = { resourceLogs: [{ resource, scopeLogs: [{ scope: { name: "log4j" }, logRecords: [record] }] }] };
  const noise = (value: string, outputLength: number) =>
    createHash("shake256", { outputLength }).update(value).digest();
  const masked = maskRequest(request, noise) as typeof request;
  expect(JSON.stringify(masked)).not.toMatch(/planted|4111|ller|秘|abab/i);
  const attributes = [{ key: "url", value: { stringValue: expect.stringMatching(/^\/[a-z]{7}\/\d{4}$/) } }, {}, {}];
  expect(masked.resourceLogs).toMatchObject([
    {
      resource: { attributes: [text("service.name", "shop"), { key: "host.name" }] },
      scopeLogs: [{ scope: { name: "log4j" }, logRecords: [{ severityNumber: 9, attributes }] }],
    },
  ]);
  const [own] = masked.resourceLogs[0]?.scopeLogs[0]?.logRecords ?? [];
  expect(own?.attributes[0]?.value).toEqual(own?.attributes[1]?.value);
  expect(JSON.parse(own?.body.stringValue ?? "")).toMatchObject({ level: "debug", card: expect.any(Number) });
});

test.each([
  ["is empty", { sent: 5, queueSize: 0 }, []],
  ["moves", { sent: 9, queueSize: 2 }, []],
  ["stands", { sent: 5, queueSize: 2 }, ["out"]],
  ["grows", { sent: 6, queueSize: 3 }, ["out"]],
])("a reload waits only for a queue that does not keep up: one that %s", (_, now, expected) => {
  const stream = { id: "out", signal: "logs", queueCapacity: 1_000 };
  const state = queueStateOf([[{ ...stream, sent: 5, queueSize: 2 }], [{ ...stream, ...now }]]);
  expect(state).toEqual({ waiting: expected, isEmpty: now.queueSize === 0 });
});

test.each([
  ["is empty", "0e", 0],
  ["has just begun to move", "0m", 60],
  ["has moved for a minute", "0m 15m 30m 45m 60m", 0],
  ["stood in between", "0m 15m 30s 45m 60m", 45],
  ["was not watched in between", "0m 15m 50m 60m", 50],
  ["stands again", "0m 15m 30m 45m 60m 65s", 60],
])("a reload of a queue that %s", (_, checks, seconds) => {
  let keptUp: KeptUp | undefined;
  const delays = checks.split(" ").map((check) => {
    const state = { isEmpty: check.endsWith("e"), waiting: check.endsWith("s") ? ["out"] : [] };
    keptUp = keptUpAfter(keptUp, state, Number.parseInt(check) * 1_000);
    return reloadDelayMs(state, keptUp);
  });
  expect(delays.at(-1)).toBe(seconds * 1_000);
});

test("a queue that moves is refused if it is long, or if its exporter retries", () => {
  const readings = (queueSize: number) =>
    [5, 9].map((sent) => [{ id: "out", signal: "logs", queueCapacity: 1_000, sent, queueSize }]);
  const states = [
    queueStateOf(readings(10), ["other"]),
    queueStateOf(readings(40)),
    queueStateOf(readings(3), ["out"]),
  ];
  expect(states.map(({ waiting }) => waiting)).toEqual([[], ["out"], ["out"]]);
  const settings = [{}, { level: "INFO" }, { level: "warn" }, { output_paths: ["/var/log/own"] }];
  expect(settings.map((logs) => logsRetries({ service: { telemetry: { logs } } }))).toEqual([true, true, false, false]);
});
