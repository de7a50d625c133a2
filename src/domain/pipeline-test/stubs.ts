/** A processor's stub passes all data on, and adds the resource attributes that the test gives it. */
import { typeOf } from "../collector/id.ts";
import type { Plain, PlainMap } from "../gitops/parse/plain-json.ts";
import { valueAt } from "../value-at.ts";
import { mapAt, mapsAt } from "./otlp.ts";
import { isSetTo, literal } from "./references.ts";
import type { Rules } from "./replacement.ts";
import type { TestSpec } from "./test-schema.ts";

export const isStubbed = ({ stubs = {} }: TestSpec, id: string): boolean => Object.hasOwn(stubs, id);

/** The settings of a `resource` processor, unless the stub adds nothing. */
export function stubSettings(onHost: PlainMap, { stubs }: TestSpec, id: string): Plain | undefined {
  const keepsExisting = typeOf(id) === "k8sattributes" || isSetTo(onHost["override"], false);
  const action = keepsExisting ? "insert" : "upsert";
  const attributes = Object.entries(mapAt(stubs, id, "resource")).map(([key, value]) => ({ key, value, action }));
  return attributes.length === 0 ? undefined : literal({ attributes });
}

/** A stub must not add what the real processor is configured to leave out. */
export function stubRules(onHost: PlainMap, { stubs }: TestSpec, id: string): Rules {
  const added = Object.keys(mapAt(stubs, id, "resource"));
  const omitted = (setting: string, omits: (key: string) => boolean): string | false => {
    const keys = added.filter(omits);
    return keys.length > 0 && `its stub adds ${keys.join(", ")}, but a host does not, because of ${setting}`;
  };
  if (typeOf(id) === "k8sattributes")
    return {
      passthrough: (value) => isSetTo(value, true) && omitted("passthrough", (key) => key !== "k8s.pod.ip"),
      extract: (value) => omitted("extract", (key) => !mayExtract(mapAt(value), key)),
    };
  if (typeOf(id) !== "resourcedetection") return {};
  const detectors = [onHost["detectors"]].flat().filter((it) => typeof it === "string");
  const switchesOf = (key: string): unknown[] =>
    detectors.map((name) => valueAt(onHost, [name, "resource_attributes", key, "enabled"]));
  const isOff = (key: string): boolean =>
    switchesOf(key).some((it) => isSetTo(it, false)) && !switchesOf(key).some((it) => isSetTo(it, true));
  return { detectors: () => omitted("resource_attributes", isOff) };
}

function mayExtract(extract: PlainMap, key: string): boolean {
  const { metadata, otel_annotations } = extract;
  if (!Array.isArray(metadata) || metadata.length === 0 || metadata.includes(key) || key === "k8s.pod.ip") return true;
  const named = ({ tag_name: tag }: PlainMap): boolean =>
    typeof tag === "string" ? tag === key || tag.includes("$") : /\.(?:label|annotation)s?\./.test(key);
  return (
    isSetTo(otel_annotations, true) || [...mapsAt(extract, "labels"), ...mapsAt(extract, "annotations")].some(named)
  );
}
