import { expect, it } from "vitest";
import { isHostBound, leavesDeltas, makesDeltas, scrapeIntervalsMs, whyBlind } from "./components.ts";

it.each<[string, object, string | null]>([
  ["datadog/eu", {}, "datadog/eu counts data as sent before it sends it"],
  ["azure_monitor", {}, "azure_monitor counts data as sent before it sends it"],
  ["azuremonitor", {}, "azuremonitor counts data as sent before it sends it"],
  ["pulsar", {}, "pulsar counts data as sent before it sends it"],
  ["syslog", { network: "udp" }, "syslog sends over UDP, which confirms nothing"],
  ["syslog", {}, null],
  ["otlp_http/datadog", {}, null],
])("says whether the counters of %s %j prove a delivery", (id, settings, why) => {
  expect(whyBlind(id, settings)).toBe(why);
});

it("knows the sources of delta metrics", () => {
  const receivers = ["statsd/a", "datadog", "signalfx", "otlp", "prometheus"];
  expect(receivers.filter((id) => makesDeltas(id, {}))).toEqual(["statsd/a", "datadog", "signalfx"]);
  const others = ["signal_to_metrics", "signaltometrics/a", "span_metrics"];
  expect(others.filter((id) => leavesDeltas(id, {}, false))).toEqual(["signal_to_metrics", "signaltometrics/a"]);
});

it.each<[string, object, number]>([
  ["kafka_metrics", {}, 60],
  ["vcenter/a", {}, 120],
  ["vcenter", { collection_interval: "30s" }, 30],
  ["snowflake", {}, 1_800],
  ["kafka", {}, 0],
])("knows the interval of %s %j", (id, settings, seconds) => {
  expect(scrapeIntervalsMs(id, settings)).toEqual([seconds * 1_000]);
});

it.each<[string, object | undefined, boolean]>([
  ["host_metrics/disk", undefined, true],
  ["file_log", undefined, true],
  ["journald", undefined, true],
  ["windows_event_log", undefined, true],
  ["prometheus", { config: {} }, true],
  ["prometheus", { target_allocator: {} }, false],
  ["k8s_cluster", { k8s_leader_elector: "k8s_leader_elector" }, false],
  ["otlp", undefined, false],
  ["kafka", undefined, false],
  ["syslog", undefined, false],
  ["custom", undefined, false],
])("says whether the traffic of %s %j stays on its host", (id, settings, expected) => {
  expect(isHostBound(id, settings)).toBe(expected);
});
