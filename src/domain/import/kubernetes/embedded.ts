/** Finds the collector configurations inside ConfigMaps and OpenTelemetryCollector resources. */
import { isMap, isScalar, parseDocument, Scalar, visit, type YAMLMap } from "yaml";
import { keyText, printConfig } from "../config-text.ts";
import { linesOf } from "../lines.ts";
import type { Source } from "../plan-import.ts";
import { toStandardYaml } from "../yaml/go-dialect.ts";
import { listAt, nodeAt, shareNamespace, textAt, type Manifest, type Manifests } from "./manifests.ts";

export const RESOURCE = "OpenTelemetryCollector";

/** `key` is the ConfigMap's key, and is empty for an OpenTelemetryCollector. */
export type Embedded = Pick<Source, "text" | "fileLine" | "lines"> & { object: Manifest; key: string };

export function findEmbedded({ objects, lineOf }: Manifests): Embedded[] {
  const ofString = (object: Manifest, key: string, node: Scalar): Embedded => ({
    object,
    key,
    text: String(node.value),
    // Only a literal block has the same line breaks as the file.
    fileLine: (line) => lineOf(node) + (node.type === Scalar.BLOCK_LITERAL ? line : 0),
  });
  return objects.flatMap((object): Embedded[] => {
    if (object.kind === RESOURCE) {
      const node = nodeAt(object, "spec", "config");
      if (isMap(node))
        return [{ object, key: "", text: textOfMap(node), fileLine: () => lineOf(node), lines: linesOf(node, lineOf) }];
      return isScalar(node) && node.value !== null ? [ofString(object, "", node)] : [];
    }
    const data = nodeAt(object, "data");
    if (object.kind !== "ConfigMap" || !isMap(data) || isGenerated(object, objects)) return [];
    return data.items.flatMap((pair) =>
      isScalar(pair.value) && isConfiguration(String(pair.value.value))
        ? [ofString(object, keyText(pair), pair.value)]
        : [],
    );
  });
}

/** The Operator keeps copies of a resource's configuration, including old ones, in ConfigMaps. */
const isGenerated = (configMap: Manifest, objects: readonly Manifest[]): boolean =>
  listAt(configMap.data, "metadata", "ownerReferences")
    .filter((owner) => textAt(owner, "kind") === RESOURCE)
    .some((owner) =>
      objects.some((it) => it.kind === RESOURCE && it.name === textAt(owner, "name") && shareNamespace(it, configMap)),
    );

/** Also true for a configuration with syntax errors, so that the import reports them. */
function isConfiguration(text: string): boolean {
  if (!text.includes("pipelines") || !text.includes("exporters")) return false;
  const { contents, errors } = parseDocument(toStandardYaml(text), {
    uniqueKeys: false,
    logLevel: "error",
    prettyErrors: false,
  });
  if (errors.length > 0) return /^ *(?:receivers|exporters): *$/m.test(text);
  const keys = isMap(contents) ? contents.items.map(keyText) : [];
  return keys.some((key) => /^service(?:::|$)/.test(key)) && !keys.includes("config");
}

function textOfMap(original: YAMLMap): string {
  const root = original.clone() as YAMLMap;
  const isJson = root.flow === true;
  visit(root, {
    Collection(_, node) {
      if (isJson) node.flow = node.items.length === 0;
    },
    Scalar(place, node) {
      const text = String(node.value);
      if (place === "key") {
        if (isJson && /^(?!(?:true|false|null)$)[a-z][\w./-]*$/.test(text)) node.type = Scalar.PLAIN;
      } else if (node.type === Scalar.PLAIN && node.tag === undefined) {
        // Kubernetes reads YAML 1.1, so the collector got booleans here.
        if (/^(?:[yY]|[yY]es|YES|[oO]n|ON)$/.test(text)) node.value = "true";
        if (/^(?:[nN]|[nN]o|NO|[oO]ff|OFF)$/.test(text)) node.value = "false";
      }
    },
  });
  return printConfig(root);
}
