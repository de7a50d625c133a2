/** A stream is one signal at one receiver or exporter. */
import type { FlowReport, Signal } from "./summary.ts";
import type { Site } from "./finding.ts";
import { ORIGINS, type Origin } from "./entrances.ts";

export const streamKey = (side: "in" | "out", signal: Signal, id: string): string => `${side} ${signal} ${id}`;

/** A site's stream as the baseline names it. Without an ID, it stands for any stream of the signal. */
export const streamOf = ({ kind, signal, was = "" }: Site): string =>
  signal === null ? "" : streamKey(kind === "receiver" ? "in" : "out", signal, was);

/** The keys of the streams that accepted or delivered something. */
export function activeStreams(report: FlowReport): string[] {
  if ("unavailable" in report) return [];
  const keys: string[] = [];
  for (const { id, signal, accepted } of report.receivers) if (accepted > 0) keys.push(streamKey("in", signal, id));
  for (const { id, signal, sent } of report.exporters) if (sent > 0) keys.push(streamKey("out", signal, id));
  return keys;
}

export const sendersKey = (origin: Origin, port: number): string => `senders ${origin} ${port}`;

/** The keys of the active streams, and of the ports that have connected senders. */
export function trafficKeys(report: FlowReport): string[] {
  const ports = "unavailable" in report ? [] : (report.offered?.ports ?? []);
  const keys = activeStreams(report);
  for (const it of ports) for (const origin of ORIGINS) if (it[origin] > 0) keys.push(sendersKey(origin, it.port));
  return keys;
}
