/** The rules of the data flow gate, in the order of a pipeline. docs/reference/data-flow-rules.md is generated from them. */
import type { RuleName } from "../finding.ts";
import { failures, firstFailures, queues, recurringFailures } from "./exporters.ts";
import { complaints } from "./complaints.ts";
import { addedFiles, droppedFiles, lostLines, repeatedLines } from "./files.ts";
import { misses } from "./forecast.ts";
import { blindExporters, missingMetrics, silences } from "./gaps.ts";
import { addedReceivers, copies, memory, volumes } from "./growth.ts";
import { floors, shifts, steps } from "./intake.ts";
import { nextFleets } from "./next-fleet.ts";
import { firstLosses, losses, selections, smallLosses } from "./output.ts";
import { drops, evictions } from "./processors.ts";
import { closedPorts, lastingRefusals, refusals, rejectedRequests } from "./receivers.ts";
import type { CountTest, Test, WaitTest } from "./rule.ts";
import { lostServices, unseenServices } from "./services/findings.ts";

type Columns = [CountTest["over"], CountTest["result"], Test["evidence"], Test["effect"], CountTest["gauges"]];
const row = (name: `${RuleName}.${string}`, ...[over, result, evidence, effect, gauges]: Columns): CountTest => {
  const [rule, test] = name.split(".") as [RuleName, string];
  return { rule, test, over, result, evidence, effect, gauges };
};
const gap = (rule: RuleName, evidence: Test["evidence"], gaps: WaitTest["gaps"]): WaitTest => {
  return { rule, test: "wait", over: "wait", result: "unknown", evidence, effect: "hold", gaps };
};

/** A rule has one row for each length of time or kind of evidence by which it finds its loss. */
export const RULES: readonly Test[] = [
  // A port that had senders is closed, or open only to localhost.
  row("port_closed.sum", "sum", "lost", "count", "hold", closedPorts),
  // The share of a status that senders do not retry has doubled, plus 1%. At an edited receiver, a new one is enough.
  row("requests_rejected.sum", "sum", "lost", "count", "hold", rejectedRequests),
  // Receivers refuse `maxDeliveryDrop` more of their items, and accept less than before.
  row("items_refused.window", "window", "lost", "count", "revert", refusals),
  // The share of refused items has doubled, plus 1%.
  row("items_refused.sum", "sum", "lost", "count", "hold", lastingRefusals),
  // A log file that gets lines is no longer read, or a new one is left out.
  row("files_dropped.sum", "sum", "lost", "count", "hold", droppedFiles),
  // 1% of the new lines become no record. Joined lines may vary by `maxStep`, plus three times their usual variation.
  row("lines_lost.sum", "sum", "lost", "count", "hold", lostLines),
  // There are `maxStep` more records than new lines.
  row("lines_repeated.sum", "sum", "grown", "count", "hold", repeatedLines),
  // Further files add `maxStep` to the lines.
  row("files_added.sum", "sum", "grown", "count", "hold", addedFiles),
  // For 90 seconds, even traffic ends or a scrape is `maxRateDrop` smaller. Other traffic that far below its low only holds.
  row("intake_fell.floor", "window", "lost", "rate", "revert", floors),
  // At an edited receiver, even traffic or a scrape is `maxStep` smaller, for two minutes or three scrapes.
  row("intake_fell.step", "window", "lost", "rate", "hold", (it) => steps(it, -1)),
  // After 6 or 15 minutes, uneven traffic is lower by 2.5 times its usual variation, and by a factor of 1.25 at an
  // edited receiver or 1.4 after a new version.
  row("intake_fell.shift", "sum", "lost", "history", "hold", (it) => shifts(it, -1)),
  // Like `intake_fell.step`, but larger.
  row("intake_rose.step", "window", "grown", "rate", "hold", (it) => steps(it, 1)),
  // Like `intake_fell.shift`, but higher.
  row("intake_rose.shift", "sum", "grown", "history", "hold", (it) => shifts(it, 1)),
  // A new receiver adds `maxGrowth` to its signal, or a second scraper of a type adds `maxStep`.
  row("receiver_added.window", "window", "grown", "rate", "hold", addedReceivers),
  // The share of traces that a tail sampler has no room for has doubled, plus 1%.
  row("traces_evicted.sum", "sum", "lost", "count", "hold", evictions),
  // A new or edited processor drops 1% more than before, or than its sampling percentage says.
  row("processor_drops.sum", "final", "lost", "count", "hold", drops),
  // An exporter fails for `maxDeliveryDrop` more of its items.
  row("export_fails.window", "window", "lost", "count", "revert", failures),
  // The same over six windows, for failures that come and go.
  row("export_fails.long", "long", "lost", "count", "hold", (it) => failures(it, 6)),
  // Exports fail again and again, and their share has doubled, plus 1%. The failures of the two tests above are left out.
  row("export_fails.sum", "sum", "lost", "count", "hold", recurringFailures),
  // On a host without earlier traffic, an exporter gets items and delivers none.
  row("export_fails.first", "sum", "lost", "silence", "hold", firstFailures),
  // An exporter queues its items, and sends none or too few, or its queue has grown by `maxQueueGrowth` of its capacity.
  // If the exporter is unchanged and still sends, that only holds.
  row("queue_grows.window", "window", "delayed", "count", "revert", queues),
  // An exporter sends `maxDeliveryDrop` less per accepted item. If the change removes a path to it, that only holds.
  row("output_fell.window", "window", "lost", "count", "revert", losses),
  // The same over 6 minutes, behind an edited filter or sampler whose share varies.
  row("output_fell.long", "long", "lost", "count", "revert", selections),
  // An exporter sends none of the first 200 items of a signal that had no traffic.
  row("output_fell.first", "window", "lost", "count", "revert", firstLosses),
  // An exporter without a filter sends 1% less than was accepted, or an unedited filter passes half for 6 minutes.
  row("output_fell.sum", "sum", "lost", "count", "hold", smallLosses),
  // An exporter sends `maxGrowth` more items per accepted item, or `maxStep` more behind an edited filter.
  row("output_grew.items", "window", "grown", "count", "hold", (it) => volumes(it, "items")),
  // An exporter sends `maxGrowth` more bytes per accepted item.
  row("output_grew.bytes", "window", "grown", "count", "hold", (it) => volumes(it, "bytes")),
  // An exporter has sent `maxGrowth` more than was accepted, however rare the traffic is.
  row("output_grew.sum", "sum", "grown", "count", "hold", copies),
  // The canary sends fewer items than its forecast's margin allows.
  row("forecast_missed.fewer", "window", "lost", "count", "hold", (it) => misses(it, "items", -1)),
  // The canary sends more items than that margin allows.
  row("forecast_missed.more", "window", "grown", "count", "hold", (it) => misses(it, "items", 1)),
  // The canary sends fewer bytes than twice that margin allows.
  row("forecast_missed.smaller", "window", "lost", "rate", "hold", (it) => misses(it, "bytes", -1)),
  // The canary sends more bytes than twice that margin allows.
  row("forecast_missed.larger", "window", "grown", "rate", "hold", (it) => misses(it, "bytes", 1)),
  // The collector's memory is `maxMemoryGrowth` and 100 MiB above its earlier peak, without more load.
  row("memory_grew.window", "window", "grown", "count", "revert", memory),
  // A regular [service](../guides/services.md) is silent, and a processor's new, undeclared drops account for it.
  row("service_silent.dropped", "sum", "lost", "count", "revert", lostServices("silent", "count")),
  // A service is silent for four times its longest pause, and no changed host delivers it.
  row("service_silent.quiet", "sum", "lost", "silence", "hold", lostServices("silent", "silence")),
  // The same although another changed host delivers it.
  row("service_silent.host", "sum", "lost", "history", "hold", lostServices("silent", "host")),
  // A regular service is silent, and data without a name has taken its place.
  row("service_unnamed.replaced", "sum", "lost", "count", "revert", lostServices("unnamed", "count")),
  // The same for an irregular one, or with a new name.
  row("service_unnamed.quiet", "sum", "lost", "silence", "hold", lostServices("unnamed", "silence")),
  // A service keeps less than half of the share that its exporter keeps, measured by its lowest earlier rate.
  // At an edited scraper without a declared drop, 15% less is enough.
  row("service_fell.level", "sum", "lost", "rate", "hold", lostServices("fell", "silence")),
  // The same although another changed host delivers it.
  row("service_fell.host", "sum", "lost", "history", "hold", lostServices("fell", "host")),
  // A new warning, error or failure count is in three reports that span two windows. One is enough at a new receiver or
  // exporter that moves nothing. See [complaints](#complaints).
  row("component_complains.sum", "sum", "failing", "count", "hold", complaints),
  // A host that gets an exporter's data begins to drop it, to fail or to complain. See [linked hosts](#linked-hosts).
  row("next_fleet_fails.sum", "sum", "failing", "count", "hold", nextFleets),
  // A receiver or exporter had traffic, and has none for `maxWait` after the change. Rare traffic is awaited for six
  // times as long, at most 30 minutes, and only until one changed host has delivered it.
  gap("silent", "silence", silences),
  // A service has not sent yet, or is too rare to miss. That holds only if no count arrives for `maxWait`.
  gap("service_unseen", "silence", unseenServices),
  // An exporter counts data as sent before a backend has it. That holds if its destination or credentials change.
  gap("blind_exporter", "configuration", blindExporters),
  // The change turns the collector's metrics off, or none arrive for `maxWait`.
  gap("no_metrics", "silence", missingMetrics),
];

/** Errors are never intended, so no user can accept them. */
export const isError = (rule: RuleName): boolean =>
  ["requests_rejected", "items_refused", "traces_evicted", "export_fails", "queue_grows"].includes(rule);
