/** Validation rules for the `temporal` and `telemetry` sections. */
import type { DirectControls } from "../rollout/control-order.ts";
import { usesTemporalTls } from "./plaintext.ts";
import type { ServerFile } from "./server-schema.ts";

type Report = (path: string[], message: string) => void;

/** Reports credentials that would be sent unencrypted, and TLS settings that would have no effect. */
export function checkTemporal(it: ServerFile, report: Report): void {
  const { temporal } = it;
  const withoutTls = (key: keyof typeof temporal): boolean => !usesTemporalTls(it) && temporal[key] !== undefined;
  for (const key of (["apiKeyFile", "apiKeyEnv"] as const).filter(withoutTls))
    report(["temporal", key], "the API key would be sent unencrypted: set temporal.tls: true");
  for (const key of (["caFile", "certFile", "keyFile", "serverName"] as const).filter(withoutTls))
    report(["temporal", key], "has no effect without TLS: set temporal.tls: true");
  if ((temporal.certFile === undefined) !== (temporal.keyFile === undefined))
    report(["temporal"], "a client certificate needs both certFile and keyFile");
}

/** If the server needs a credential for Temporal, so does the sender of a signal. */
export const directControlsOf = (temporal: ServerFile["temporal"]): DirectControls =>
  temporal.directControls ??
  ((temporal.apiKeyFile ?? temporal.apiKeyEnv ?? temporal.certFile) === undefined ? "stop" : "all");

/** Reports an OTLP endpoint that is not a plain base URL, and a port conflict between the API and the worker. */
export function checkTelemetry({ telemetry, server }: ServerFile, report: Report): void {
  const { otlpEndpoint, metricsListen, workerMetricsListen } = telemetry;
  if (otlpEndpoint !== undefined && !isBaseUrl(URL.parse(otlpEndpoint)))
    report(
      ["telemetry", "otlpEndpoint"],
      "must be an http or https URL without query, fragment or credentials, for example http://collector:4318",
    );
  const port = workerMetricsListen?.port ?? 0;
  if (port !== 0 && [metricsListen.port, server.listen.port].includes(port))
    report(
      ["telemetry", "workerMetricsListen"],
      `the API process already listens on port ${port}: choose another port`,
    );
}

const isBaseUrl = (url: URL | null): boolean =>
  url !== null && ["http:", "https:"].includes(url.protocol) && url.href === url.origin + url.pathname;
