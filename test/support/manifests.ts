/**
 * Renders the subset of kustomize that our manifests use, and fails on anything else. Unlike kustomize, it adds no
 * content hash to the names of generated ConfigMaps.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { parse, parseAllDocuments } from "yaml";
import { z } from "zod";

const names = z.array(z.string()).default([]);
const kustomization = z.strictObject({
  apiVersion: z.string(),
  kind: z.enum(["Kustomization", "Component"]),
  namespace: z.string().optional(),
  resources: names,
  images: z.array(z.strictObject({ name: z.string(), newName: z.string(), newTag: z.string() })).default([]),
  configMapGenerator: z
    .array(z.strictObject({ name: z.string(), behavior: z.literal("merge").optional(), files: names, envs: names }))
    .default([]),
  patches: z
    .array(z.strictObject({ target: z.strictObject({ kind: z.string(), name: z.string() }), patch: z.string() }))
    .default([]),
});
const operations = z.array(z.strictObject({ op: z.literal("replace"), path: z.string(), value: z.unknown() }));
const resource = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({ name: z.string() }),
});
type Resource = z.output<typeof resource>;

const named = z.object({ name: z.string() });
const labels = z.record(z.string(), z.string());
const probe = z.object({ httpGet: z.object({ path: z.string(), port: z.string() }) });
const container = z.object({
  args: z.array(z.string()),
  envFrom: z.array(z.object({ configMapRef: named })).default([]),
  ports: z.array(z.object({ name: z.string(), containerPort: z.int() })).default([]),
  startupProbe: probe.optional(),
  livenessProbe: probe.optional(),
  readinessProbe: probe.optional(),
  volumeMounts: z.array(z.object({ name: z.string(), mountPath: z.string(), readOnly: z.boolean().default(false) })),
  securityContext: z.unknown(),
});
const volume = z.object({
  name: z.string(),
  configMap: named.optional(),
  secret: z.object({ secretName: z.string() }).optional(),
  emptyDir: z.object({}).optional(),
});
/** The workload fields that tests inspect. Each workload has one container. */
export const workload = z.object({
  kind: z.enum(["Deployment", "StatefulSet"]),
  metadata: named,
  spec: z.object({
    serviceName: z.string().optional(),
    replicas: z.int(),
    selector: z.object({ matchLabels: labels }),
    template: z.object({
      metadata: z.object({ labels }),
      spec: z.object({
        automountServiceAccountToken: z.literal(false),
        enableServiceLinks: z.literal(false),
        terminationGracePeriodSeconds: z.int(),
        securityContext: z.unknown(),
        containers: z.tuple([container]),
        volumes: z.array(volume),
      }),
    }),
    volumeClaimTemplates: z.array(z.object({ metadata: named })).default([]),
  }),
});
export type Workload = z.output<typeof workload>;

/** Renders the resources of `folder`, with the patches of the given component folders applied. */
export function renderManifests(folder: string, components: readonly string[] = []): Resource[] {
  const { namespace, images, ...own } = kustomization.parse(parse(textOf(folder, "kustomization.yaml")));
  const found = own.resources.flatMap((name) =>
    name.endsWith(".yaml") ? readResources(folder, name) : renderManifests(join(folder, name)),
  );
  for (const { name, behavior, files, envs } of own.configMapGenerator) {
    const data = Object.assign(
      Object.fromEntries(files.map((file) => [file, textOf(folder, file)])),
      ...envs.map((file) => parseEnv(textOf(folder, file))),
    ) as Record<string, string>;
    if (behavior === undefined) found.push({ apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data });
    else Object.assign(find(found, "ConfigMap", name)["data"] as object, data);
  }
  for (const from of components)
    for (const { target, patch } of kustomization.parse(parse(textOf(from, "kustomization.yaml"))).patches)
      for (const { path, value } of operations.parse(parse(patch)))
        replace(find(found, target.kind, target.name), path.split("/").slice(1), value);
  const renamed = images.reduce(
    (text, { name, newName, newTag }) => text.replaceAll(`"image":"${name}"`, `"image":"${newName}:${newTag}"`),
    JSON.stringify(found),
  );
  const all = z.array(resource).parse(JSON.parse(renamed));
  return namespace === undefined ? all : all.map((it) => ({ ...it, metadata: { ...it.metadata, namespace } }));
}

const textOf = (folder: string, name: string): string => readFileSync(join(folder, name), "utf8");

const readResources = (folder: string, name: string): Resource[] =>
  parseAllDocuments(textOf(folder, name)).map((document) => resource.parse(document.toJS()));

function find(resources: readonly Resource[], kind: string, name: string): Resource {
  const found = resources.find((it) => it.kind === kind && it.metadata.name === name);
  if (found === undefined) throw new Error(`there is no ${kind} ${name}`);
  return found;
}

/** Applies a JSON Patch `replace`. Throws if the path does not exist. */
function replace(within: object, [key = "", ...rest]: readonly string[], value: unknown): void {
  const at = within as Record<string, unknown>;
  if (!(key in at)) throw new Error(`there is no ${key} to replace`);
  if (rest.length === 0) at[key] = value;
  else replace(at[key] as object, rest, value);
}
