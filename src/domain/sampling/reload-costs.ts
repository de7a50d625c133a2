/** A reload builds every component anew. This says, from a configuration, when that is refused and what it costs. */
import { isMap } from "../agents/config-compare.ts";
import { listAt, respell, settingAt, textsAt, usedComponents, type Component } from "../collector/config.ts";
import { restartCosts } from "../collector/restart-costs.ts";
import { telemetrySettingsOf } from "../data-flow/metrics-endpoint.ts";
import { listText } from "../plural.ts";
import { expandVariables, type Environment } from "../updater/collector-launch.ts";
import { logsRetries } from "./reload.ts";

type Launch = { args?: readonly string[]; environment?: Environment | undefined };

export function whyNoReload(written: unknown, { args = [], environment }: Launch): string | undefined {
  const config = respell(written);
  const telemetry = telemetrySettingsOf(config, args);
  const pushed = ["metrics.readers", "logs.processors"].find((path) => mayPush(settingAt(telemetry, path)));
  if (pushed !== undefined)
    return `service.telemetry.${pushed} exports over OTLP, and a reload ends the collector if the last export fails, as one to its own receiver does; use a host without that setting`;
  const idsOf = (section: Component["section"], has: (settings: unknown) => boolean): string[] =>
    usedComponents(config).flatMap((it) => (it.section === section && has(it.settings) ? it.id : []));
  const rereading = idsOf("receivers", (it) => rereads(it, environment));
  if (rereading.length > 0)
    return `${listText(rereading)} could send all data again after each reload; set storage to a file_storage extension`;
  const unwatched = logsRetries({ service: { telemetry } }) ? [] : idsOf("exporters", retriesInCaller);
  if (unwatched.length === 0) return undefined;
  return `a retry of ${listText(unwatched)} would keep the receivers closed during a reload, and the log does not show retries; enable sending_queue, or log at level info to stderr`;
}

/** A reference in place of an entry may stand for any exporter. */
const mayPush = (entries: unknown): boolean =>
  listAt(entries).some(
    (it) => !isMap(it) || Object.values(it).some((kind) => settingAt(kind, "exporter.otlp") !== undefined),
  );

const retriesInCaller = (settings: unknown): boolean =>
  settingAt(settings, "sending_queue.enabled") === false && settingAt(settings, "retry_on_failure.enabled") !== false;

/** It also searches nested settings, such as the queries of `sql_query` and the templates of `receiver_creator`. */
function rereads(settings: unknown, environment: Environment | undefined): boolean {
  if (Array.isArray(settings)) return settings.some((it) => rereads(it, environment));
  if (!isMap(settings) || settings["storage"] != null || settings["delete_after_read"] === true) return false;
  const [written = "end"] = textsAt(settings, "start_at");
  const start = environment === undefined ? written : expandVariables(written, environment);
  return start !== "end" || settings["tracking_column"] != null || rereads(Object.values(settings), environment);
}

/** One clause for each component that loses or distorts data at a reload. A reload first waits for the queues. */
export const reloadCosts = (config: unknown): string[] =>
  restartCosts(config).flatMap(({ section, id, cost }) => (section === "exporters" ? [] : `${id} ${cost}`));
