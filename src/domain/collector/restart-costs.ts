/** What the components of a configuration lose or distort when the collector restarts. */
import { isMap } from "../agents/config-compare.ts";
import { listText, MAX_NAMED, plural, shortList } from "../plural.ts";
import { valueAt } from "../value-at.ts";
import { QUEUE_STORAGE } from "./catalog/exporters.ts";
import { pipelinesOf, respell, settingAt, usedComponents, type Component } from "./config.ts";
import { rowOf } from "./id.ts";
import { listenersOf } from "./listeners.ts";
import { bufferMs } from "./steps.ts";

/** `cost` follows the component's ID in a sentence. `setting` prevents it. */
type Cost = { cost: string; setting?: string };
export type RestartCost = Component & Cost;

export function restartCosts(written: unknown): RestartCost[] {
  const config = respell(written);
  return usedComponents(config).flatMap(({ settings, ...component }) => {
    const found = costOf(component, settings, config);
    if (typeof found === "string") return { ...component, cost: found };
    // A reference in place of all settings may have the one that prevents it.
    return found === undefined || typeof settings === "string" ? [] : { ...component, ...found };
  });
}

function costOf({ section, id }: Component, settings: unknown, config: unknown): Cost | string | undefined {
  if (section === "extensions") return undefined;
  if (section === "receivers") return receiverCost(id, settings);
  if (section === "exporters") return exporterCost(id, settings, config);
  const { warmsUp, restartCost } = rowOf(section, id);
  if (!warmsUp || restartCost !== undefined) return restartCost;
  return settingAt(settings, "initial_value") === "keep"
    ? "sends each counter's whole total as one delta"
    : "can lose one interval of each series";
}

function receiverCost(id: string, settings: unknown): Cost | string | undefined {
  const { isHostBound, sample, restartCost, dropsAtStop } = rowOf("receivers", id);
  const templates = settingAt(settings, "receivers");
  if (isMap(templates))
    return Object.entries(templates).flatMap(([name, it]) => receiverCost(name, settingAt(it, "config")) ?? [])[0];
  const listeners = listenersOf("receivers", id, settings);
  if (listeners.some((it) => it.isUdp))
    return listText([restartCost ?? [], "loses the datagrams that arrive while it is closed"].flat());
  if (dropsAtStop && listeners.length > 0) return "can lose the lines that senders write as their connections close";
  const hasPosition = settingAt(settings, "storage") != null || settingAt(settings, "delete_after_read") === true;
  if (!isHostBound || sample !== "hostLogs" || hasPosition) return restartCost;
  const rereads = settingAt(settings, "start_at") === "beginning";
  return { cost: rereads ? "sends all logs again" : "skips what is logged meanwhile", setting: "storage" };
}

const DROPS = "drops what it is sending if the backend is down or slow";
const INNER_QUEUE = "protocol.otlp.sending_queue";

function exporterCost(id: string, settings: unknown, config: unknown): Cost | undefined {
  const { queues, storesQueueBy, sendsTo, blind } = rowOf("exporters", id);
  const queue = settingAt(settings, "sending_queue");
  const isOff = (part: string): boolean => settingAt(settings, `${part}.enabled`) === false;
  if (blind.includes("innerQueue") && !isOff(INNER_QUEUE))
    return {
      cost: "loses the queue of a backend that is down or slow",
      setting: `${QUEUE_STORAGE}, and turn off ${INNER_QUEUE}`,
    };
  const setting = storesQueueBy ?? (queues || isMap(queue) ? QUEUE_STORAGE : undefined);
  if (sendsTo === "log" || typeof queue === "string") return undefined;
  if (setting === undefined) {
    const hasBackend = sendsTo !== "anywhere" && sendsTo !== "nothing" && !blind.includes("isScraped");
    return hasBackend && getsOnlyCopy(config, id) ? { cost: DROPS } : undefined;
  }
  const offQueue = ["sending_queue", "remote_write_queue"].find(isOff);
  // The caller then waits for the backend, and a sender that gets no answer still has its data.
  if (offQueue !== undefined || settingAt(queue, "wait_for_result") === true) {
    const advice = offQueue ? `${offQueue}.enabled and ${setting}` : `${setting} instead of wait_for_result`;
    return getsOnlyCopy(config, id) ? { cost: DROPS, setting: advice } : undefined;
  }
  if (settingAt(settings, setting) == null) return { cost: "loses its queue if the backend is down or slow", setting };
  // A queue on disk keeps a request that fails during the stop only if that waits for a retry.
  return isOff("retry_on_failure")
    ? { cost: "drops the requests that fail", setting: "retry_on_failure.enabled" }
    : undefined;
}

/** Whether a pipeline gives the exporter data that no sender would repeat. */
const getsOnlyCopy = (config: unknown, exporter: string): boolean =>
  pipelinesOf(config).some(
    ({ receivers, processors, exporters }) =>
      exporters.includes(exporter) &&
      (receivers.some((id) => rowOf("receivers", id).dropsAtStop) ||
        processors.some((id) => bufferMs(id, valueAt(config, ["processors", id])) > 0)),
  );

/** The costs of the configuration that hosts run, null if that is unknown, and of the one that they get. */
export type RestartCosts = { before: RestartCost[] | null; after: RestartCost[] };

const clauseOf = ({ id, cost }: RestartCost): string => `${id} ${cost}`;

/** One line for a plan. It has the IDs of components, and no value of a setting. */
export function describeRestarts(groups: readonly RestartCosts[]): string | undefined {
  const after = groups.flatMap((it) => it.after);
  const before = groups.flatMap((it) => it.before ?? it.after);
  const [now, later] = [new Set(before.map(clauseOf)), new Set(after.map(clauseOf))];
  const textOf = (it: RestartCost): string => {
    if (!later.has(clauseOf(it))) return `${it.cost} (only in this rollout)`;
    const advice = it.setting === undefined ? "" : ` (set ${it.setting})`;
    return `${it.cost}${now.has(clauseOf(it)) ? "" : ", after this rollout"}${advice}`;
  };
  // Those that a setting prevents come first.
  const all = [...after, ...before].toSorted((a, b) => Number("setting" in b) - Number("setting" in a));
  const clauses = Array.from(Map.groupBy(all, textOf), ([text, same]) => {
    const ids = [...new Set(same.map(({ id }) => id))];
    return `${ids.length > 1 ? "each of " : ""}${shortList(ids)} ${text}`;
  });
  const more = clauses.length > MAX_NAMED ? [`and ${plural(clauses.length - MAX_NAMED, "more effect")}`] : [];
  return clauses.length === 0 ? undefined : [...clauses.slice(0, MAX_NAMED), ...more].join("; ");
}
