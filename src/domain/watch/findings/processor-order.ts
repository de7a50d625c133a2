/** Checks for processors that run in an order that defeats one of them. */
import { listAt, textsAt, type Pipeline } from "../../collector/config.ts";
import { rowOf, typeOf } from "../../collector/id.ts";
import { buffers, keptHeaders, losesContext } from "../../collector/steps.ts";
import { valueAt } from "../../value-at.ts";
import { hiddenReason } from "../unseen.ts";
import type { Check, Finding } from "./finding.ts";
import { isUnset, type RunningConfig } from "./running-config.ts";

const pathOf = ({ id }: Pipeline): string => `service.pipelines.${id}.processors`;
const batches = (id: string): boolean => rowOf("processors", id).batchesBy !== undefined;

/** The first processor for which `isEarly` holds, and the processors that run after it. */
function after({ processors }: Pipeline, isEarly: (id: string) => boolean): { first: string; later: string[] } {
  const at = processors.findIndex(isEarly);
  return { first: processors[at] ?? "", later: at < 0 ? [] : processors.slice(at + 1) };
}

const batchBeforeSampling: Check = ({ pipelines }) =>
  pipelines.flatMap((pipeline): Finding[] => {
    const { first, later } = after(pipeline, batches);
    const sampler = later.find((id) => rowOf("processors", id).selects === "bySampling");
    if (sampler === undefined || batches(later.at(-1) ?? "")) return [];
    return [
      {
        code: "batch_before_sampling",
        risk: "low",
        path: pathOf(pipeline),
        message: `${first} runs before ${sampler}, which drops data and leaves small batches`,
        advice: `Move ${first} behind the sampler.`,
      },
    ];
  });

/** Whether a `k8s_attributes` processor has no rule that finds a pod without the sender's address. */
function needsConnection(config: RunningConfig, id: string): boolean {
  const settings = config.find("processors", id)?.settings;
  if (isUnset(config, settings, "pod_association")) return true;
  const rules = listAt(settings, "pod_association");
  const usesIt = (rule: unknown): boolean =>
    listAt(rule, "sources").some((it) => valueAt(it, ["from"]) === "connection");
  return rules.length > 0 && rules.every(usesIt);
}

const podsAfterBatching: Check = (config) =>
  config.pipelines.flatMap((pipeline): Finding[] => {
    const { first, later } = after(pipeline, (id) => buffers(id, config.find("processors", id)?.settings));
    const id = later.find((it) => typeOf(it) === "k8sattributes" && needsConnection(config, it));
    if (id === undefined) return [];
    return [
      {
        code: "k8s_attributes_too_late",
        risk: "medium",
        path: pathOf(pipeline),
        message: `${first} discards the sender's address before ${id} can use it to find the pod`,
        advice: `Move ${id} before ${first}. Keep the order if the data already names its pod.`,
      },
    ];
  });

/** The request metadata that an exporter's `headers_setter` copies into headers. */
function forwardedKeys({ find }: RunningConfig, exporter: string): string[] {
  const [id = ""] = textsAt(find("exporters", exporter)?.settings, "auth", "authenticator");
  const headers = typeOf(id) === "headerssetter" ? listAt(find("extensions", id)?.settings, "headers") : [];
  return headers.flatMap((it) => textsAt(it, "from_context")).filter((key) => key !== "" && !hiddenReason(key));
}

function dropsKey(config: RunningConfig, batch: string, key: string): boolean {
  const settings = config.find("processors", batch)?.settings;
  const kept = keptHeaders(batch, settings);
  if (!losesContext(batch, settings, key) || kept.some((it) => hiddenReason(it) !== undefined)) return false;
  return kept.length > 0 || isUnset(config, settings, rowOf("processors", batch).batchesBy ?? "");
}

const batchDropsMetadata: Check = (config) =>
  config.pipelines.flatMap((pipeline): Finding[] => {
    const batch = pipeline.processors.findLast(batches);
    if (batch === undefined) return [];
    const key = pipeline.exporters.flatMap((id) => forwardedKeys(config, id)).find((it) => dropsKey(config, batch, it));
    if (key === undefined) return [];
    return [
      {
        code: "batch_drops_metadata",
        risk: "high",
        path: pathOf(pipeline),
        message: `${batch} discards the request metadata ${key}, which headers_setter needs for a header`,
        advice: `Add ${key} to ${rowOf("processors", batch).batchesBy} of ${batch}.`,
      },
    ];
  });

export const ORDER_CHECKS = [batchBeforeSampling, podsAfterBatching, batchDropsMetadata];
