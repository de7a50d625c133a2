/**
 * Describes the parts of Kubernetes objects that a blueprint cannot express. Lists only names, because values can be
 * secrets.
 */
import { isMap } from "../../agents/config-compare.ts";
import { valueAt } from "../../value-at.ts";
import type { Container } from "./containers.ts";
import { RESOURCE } from "./embedded.ts";
import { listAt, textAt, type Manifest } from "./manifests.ts";

const listed = (title: string, names: readonly string[]): string[] =>
  names.length === 0 ? [] : [`${title}: ${[...new Set(names)].join(", ")}`];
const keysOf = (value: unknown): string[] => (isMap(value) ? Object.keys(value) : []);

/** Without its checkpoints, `file_log` skips the unread lines or repeats all of them. */
function checkpointsOf({ spec, volumes }: Container): string[] {
  const mount = listAt(spec, "volumeMounts").find((it) => textAt(it, "mountPath") === "/var/lib/otelcol");
  const volume = mount === undefined ? undefined : volumes.find((it) => textAt(it, "name") === textAt(mount, "name"));
  const folder = textAt(volume, "hostPath", "path");
  if (folder === "") return [];
  return [`the log checkpoints on each node. To keep them, set presets.logsCollection.checkpointsHostPath: ${folder}`];
}

export function leftOutOfContainer(container: Container): string[] {
  const { spec, configVolumes } = container;
  const flags = [
    ...[...listAt(spec, "command"), ...listAt(spec, "args")].flatMap(
      (word) => /^--[a-z][a-z.-]*(?==|$)/.exec(textAt(word)) ?? [],
    ),
    ...keysOf(valueAt(spec, ["args"])).map((name) => `--${name}`),
  ];
  const mounts = listAt(spec, "volumeMounts").filter((mount) => !configVolumes.includes(textAt(mount, "name")));
  const sources = listAt(spec, "envFrom").map((it) =>
    textAt(it, "secretRef", "name") === ""
      ? `ConfigMap ${textAt(it, "configMapRef", "name")}`
      : `Secret ${textAt(it, "secretRef", "name")}`,
  );
  const isMerged = flags.filter((flag) => flag === "--config").length > 1 || flags.includes("--set");
  return [
    ...listed(
      "environment variables",
      listAt(spec, "env").map((it) => textAt(it, "name")),
    ),
    ...listed("environment variables from", sources),
    ...listed(
      "volumes at",
      mounts.map((it) => textAt(it, "mountPath")),
    ),
    ...checkpointsOf(container),
    ...listed(
      "command-line flags",
      flags.filter((flag) => flag !== "--config"),
    ),
    ...(isMerged ? ["settings from --set or a second --config. Merge them into the blueprint"] : []),
  ];
}

const REPORTED_ELSEWHERE = new Set(["config", "image", "env", "envFrom", "args", "volumeMounts", "targetAllocator"]);

/** Lists what was left out of an object whose configurations under `importedKeys` were imported. */
export function leftOutOfObject({ kind, data }: Manifest, importedKeys: readonly string[]): string[] {
  if (kind !== RESOURCE) {
    const keys = ["data", "binaryData"].flatMap((field) => keysOf(valueAt(data, [field])));
    return listed(
      "other keys",
      keys.filter((key) => !importedKeys.includes(key)),
    );
  }
  const hasAllocator =
    /^(?:true|yes|on)$/i.test(textAt(data, "spec", "targetAllocator", "enabled")) ||
    textAt(data, "metadata", "labels", "opentelemetry.io/target-allocator") !== "";
  return [
    ...listed(
      "fields of spec",
      keysOf(valueAt(data, ["spec"])).filter((key) => !REPORTED_ELSEWHERE.has(key)),
    ),
    ...(hasAllocator
      ? ["the target allocator. Without it, every pod scrapes all targets, and no ServiceMonitor or PodMonitor is read"]
      : []),
    "the Operator's default endpoints on 0.0.0.0, for receivers and the collector's metrics. Set each endpoint, or it listens on localhost only",
    "what the Operator creates: the workload, Services, service account, RBAC rules, probes and the variable POD_NAME",
  ];
}
