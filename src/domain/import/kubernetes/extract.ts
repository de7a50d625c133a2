/** Turns Kubernetes objects into sources for an import, and lists everything that is not imported. */
import { ImportRefused } from "../refused.ts";
import { namesOfObjects } from "../names.ts";
import type { Source } from "../plan-import.ts";
import { containersOf, isStateful, versionOf } from "./containers.ts";
import { findEmbedded, type Embedded } from "./embedded.ts";
import { HELM_ROUTE, refuseHelmTemplate } from "./helm.ts";
import { leftOutOfContainer, leftOutOfObject } from "./left-out.ts";
import { textAt, titleOf, type Manifest, type Manifests } from "./manifests.ts";

/** `parts` is empty if there is nothing to say beyond that the object was not imported. */
export type LeftOut = { file: string; line: number; object: string; parts: string[] };
type Found = Embedded & { file: string };

/** A workload may be in another file than its ConfigMap. `only` names the objects to import. Throws ImportRefused. */
export function extractSources(
  files: readonly Manifests[],
  only: readonly string[],
): { sources: Source[]; leftOut: LeftOut[] } {
  const all = files.flatMap((it) => findEmbedded(it).map((embedded) => ({ ...embedded, file: it.file })));
  if (all.length === 0 && files.length > 0) throw nothingFound(files);
  const found = select(all, only);
  const objects = files.flatMap((it) => it.objects);
  const names = namesOfObjects(found.map(({ object, key, file }) => ({ ...object, key, file })));
  const parts = new Map<Manifest, string[]>();
  const note = (object: Manifest, more: string[]): unknown =>
    parts.set(object, [...(parts.get(object) ?? []), ...more]);
  const sources = found.map((embedded, index): Source => {
    const { object, key, file, ...content } = embedded;
    refuseHelmTemplate(content.text, file);
    const keys = found.filter((it) => it.object === object).map((it) => it.key);
    const containers = containersOf(embedded, objects);
    const version = versionOf(containers);
    for (const it of containers)
      note(it.workload, [...(it.workload === object ? [] : ["the workload"]), ...leftOutOfContainer(it)]);
    note(object, [
      ...leftOutOfObject(object, keys),
      ...(typeof version === "string" ? [`the collector version: ${version}`] : []),
    ]);
    const label = `${titleOf(object)}${keys.length > 1 ? ` (${key})` : ""} in ${file}`;
    return {
      ...content,
      name: names[index] ?? "",
      label,
      isMasked: false,
      isEphemeral: !containers.some(isStateful),
      pods: {
        containers: containers.map(({ spec }) => textAt(spec, "name")),
        workloads: containers.map(({ workload }) => workload.name),
      },
      ...(typeof version !== "string" && { version }),
    };
  });
  const leftOut = files.flatMap(({ file, objects: own, lineOf }) =>
    own
      .filter((it) => parts.get(it)?.length !== 0)
      .map((it) => ({ file, line: lineOf(it.node), object: titleOf(it), parts: [...new Set(parts.get(it))] })),
  );
  return { sources, leftOut };
}

function select(all: Found[], only: readonly string[]): Found[] {
  const isNamed = ({ object: { name, namespace } }: Found, text: string): boolean =>
    text === name || text === `${namespace}/${name}`;
  const unknown = only.find((text) => !all.some((it) => isNamed(it, text)));
  if (unknown === undefined) return all.filter((it) => only.length === 0 || only.some((text) => isNamed(it, text)));
  const known = all.map(({ object }) => titleOf(object)).join(", ") || "none";
  throw new ImportRefused(`no object named ${unknown} has a collector configuration. Objects that have one: ${known}`);
}

function nothingFound(files: readonly Manifests[]): ImportRefused {
  const kinds = new Set(files.flatMap(({ objects }) => objects.map(({ kind }) => kind || "a document without a kind")));
  const lines = [
    `found no collector configuration in ${files.map(({ file }) => file).join(", ")} (kinds: ${[...kinds].join(", ") || "none"}).`,
    "Pass the OpenTelemetryCollector, or the ConfigMap whose configuration has service.pipelines.",
    ...(kinds.has("Secret")
      ? ["Secrets are never read. If one contains the configuration, save that as a file and import it."]
      : []),
    `For a Helm chart, run: ${HELM_ROUTE}`,
  ];
  return new ImportRefused(lines.join("\n  "));
}
