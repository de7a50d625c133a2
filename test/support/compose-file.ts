/** docker-compose.yml as Compose reads it: anchors merged, variables filled in. */
import { parse } from "yaml";
import { z } from "zod";

const service = z.object({
  build: z.string().optional(),
  image: z.string().optional(),
  command: z.array(z.string()).optional(),
  entrypoint: z.array(z.string()).optional(),
  hostname: z.string().optional(),
  environment: z.record(z.string(), z.string()).default({}),
  networks: z.object({ default: z.object({ ipv4_address: z.string() }) }).optional(),
  ports: z.array(z.string()).default([]),
  secrets: z.array(z.string()).default([]),
  volumes: z.array(z.string()).default([]),
  healthcheck: z.object({ test: z.array(z.string()) }).optional(),
  depends_on: z.record(z.string(), z.object({ condition: z.string() })).default({}),
});
const file = z.object({
  services: z.record(z.string(), service),
  volumes: z.record(z.string(), z.unknown()),
  secrets: z.record(z.string(), z.object({ file: z.string() })),
});
export type Service = z.output<typeof service>;
export type ComposeFile = z.output<typeof file>;

/** Supports `${NAME:-default}`, `${NAME:?message}` and `$$`. Throws when a required variable is missing. */
export function parseCompose(text: string, variables: NodeJS.Dict<string>): ComposeFile {
  const fill = (_: string, name: string | undefined, kind: string, otherwise: string): string => {
    if (name === undefined) return "$";
    if (kind === "?" && !variables[name]) throw new Error(`${name} is not set: it ${otherwise}`);
    return variables[name] || otherwise;
  };
  const filled = (_: unknown, value: unknown): unknown =>
    typeof value === "string" ? value.replaceAll(/\$\$|\$\{(\w+):([-?])([^}]*)\}/g, fill) : value;
  return file.parse(parse(text, filled, { merge: true }));
}

/** Source and target of each volume. */
export const mounts = (it: Pick<Service, "volumes">) =>
  it.volumes.map((volume) => volume.split(":") as [source: string, target: string]);
