/** Keeps an imported agent from reading its own log, which has another path in the new pods. */
import { rowOf } from "../../collector/id.ts";
import { isMap } from "../../agents/config-compare.ts";
import { valueAt } from "../../value-at.ts";
import type { Config, Path } from "../collector-file.ts";
import { listAt } from "./manifests.ts";

export type PodNames = { containers: string[]; workloads: string[] };

/** The chart sets both variables. The pattern also covers a replaced pod, whose log stays on the node for a while. */
export const OWN_LOGS = "/var/log/pods/${env:OTEL_K8S_NAMESPACE}_${env:K8S_OWN_PODS}_*/*/*.log";

/** The container names of upstream's chart and of the Operator, for an input without the workload. */
const USUAL_CONTAINERS = ["opentelemetry-collector", "otc-container"];

/** The `exclude` lists that name the log of one of these containers, or of the pods of one of these workloads. */
export function listsThatExclude(config: Config, own: PodNames): Path[] {
  const containers = new Set([...own.containers, ...USUAL_CONTAINERS].filter(Boolean));
  const isOwn = (pattern: unknown): boolean => {
    const [, pod = "", container = ""] = /^\/var\/log\/pods\/([^/]+)\/([^/]+)\//.exec(String(pattern)) ?? [];
    const podName = pod.split("_")[1]?.replace(/-?\*$/, "") ?? "";
    return containers.has(container) || (container.startsWith("*") && own.workloads.includes(podName));
  };
  const receivers = valueAt(config, ["receivers"]);
  return Object.keys(isMap(receivers) ? receivers : {})
    .filter((id) => rowOf("receivers", id).readsLines)
    .map((id) => ["receivers", id, "exclude"])
    .filter((path) => listAt(config, ...path).some(isOwn) && !listAt(config, ...path).includes(OWN_LOGS));
}
