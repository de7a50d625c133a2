/** Builds our Dockerfiles unchanged and offline, on local stand-ins for their base images. */
import { globSync } from "node:fs";
import { dirname, join } from "node:path";
import { FIRST } from "../../host/support/releases.ts";
import { CLONE, stepOf } from "../../support/page-steps.ts";
import { box, boxFolder } from "./box.ts";
import { podman, run, sh, succeeds } from "./shell.ts";

/** The name that the guide's values use. */
export const COLLECTOR_IMAGE = "registry.example.com/otelcol-managed";
const SUPERVISOR_IMAGE =
  "ghcr.io/open-telemetry/opentelemetry-collector-releases/opentelemetry-collector-opampsupervisor";
const STAND_INS = join(import.meta.dirname, "../images");

const exists = (image: string): Promise<boolean> => succeeds(podman("image", "exists", image));

async function build(args: readonly string[]): Promise<void> {
  const { packages, keepsLayers } = box();
  const npmCache = await run(["npm", "config", "get", "cache"]);
  const offline = [
    "--pull-never",
    "--network=host",
    `-v=${packages}:/mnt/packages:ro`,
    `-v=${npmCache}:/mnt/npm-cache:O`,
  ];
  await run(["podman", "build", "--format=docker", `--layers=${keepsLayers}`, ...offline, ...args], { cwd: CLONE });
}

async function standIn(name: string, tags: readonly string[], args: readonly string[] = []): Promise<void> {
  if (await exists(tags[0] ?? "")) return;
  await build([`--file=${STAND_INS}/${name}.Dockerfile`, ...tags.map((tag) => `--tag=${tag}`), ...args, STAND_INS]);
}

async function importFolder(image: string, folder: string, ...settings: string[]): Promise<void> {
  if (await exists(image)) return;
  const path = "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  const changes = [path, ...settings].map((it) => `--change '${it}'`).join(" ");
  await sh(`tar -c . | podman import --quiet ${changes} - ${image}`, { cwd: folder });
}

/** Makes an image of one static program. `settings` are Dockerfile instructions. */
export async function importProgram(
  image: string,
  program: string,
  path: string,
  ...settings: string[]
): Promise<void> {
  const folder = await boxFolder("image");
  await run(["install", "-D", program, join(folder, path)]);
  await importFolder(image, folder, ...settings);
}

async function baseImages(): Promise<void> {
  await importFolder("localhost/root", box().rootFs);
  await standIn("debian", ["docker.io/library/debian:bookworm-slim"]);
  const [node = ""] = globSync(`${CLONE}/node_modules/{node/node_modules/,}node-linux-${process.arch}`);
  const npm = dirname(dirname(await sh('realpath "$(command -v npm)"')));
  // npm's cache is keyed by the registry's address.
  const registry = await run(["npm", "config", "get", "registry"]);
  await standIn(
    "node",
    ["docker.io/library/node:24-bookworm", "docker.io/library/node:24-bookworm-slim"],
    [`-v=${node}:/mnt/node:ro`, `-v=${npm}:/mnt/npm:ro`, `--build-arg=REGISTRY=${registry}`],
  );
}

function releaseOf(version: string): string {
  const release = box().releases.find((it) => it.version === version);
  if (release === undefined) throw new Error(`the box has no collector ${version}`);
  return release.binary;
}

/** Stands in for upstream's image of the plain collector, and resolves with its name. */
export async function importUpstreamImage(version: string, binary = releaseOf(version)): Promise<string> {
  const image = `docker.io/otel/opentelemetry-collector-contrib:${version}`;
  await importProgram(image, binary, "otelcol-contrib", 'ENTRYPOINT ["/otelcol-contrib"]', "USER 10001:10001");
  return image;
}

const built = new Set<string>();

/** Builds the image with the arguments that the docs print, once for each version. */
export async function buildCollectorImage(version = FIRST, binary = releaseOf(version)): Promise<void> {
  if (built.has(version)) return;
  await baseImages();
  await importUpstreamImage(version, binary);
  await importProgram(`${SUPERVISOR_IMAGE}:${FIRST}`, box().supervisor, "usr/local/bin/opampsupervisor");
  const printed = stepOf("docs/guides/kubernetes.md", "Build the image").replaceAll(FIRST, version);
  await build(printed.replace("docker build", "").trim().split(" "));
  const name = `otelcol-managed:${version}`;
  await podman("tag", `localhost/${name}`, `docker.io/library/${name}`, `${COLLECTOR_IMAGE}:${version}`);
  built.add(version);
}

/** Provides the image of every service: ours from the Dockerfile, and one stand-in for the others. */
export async function buildComposeImages(services: Readonly<Record<string, { image?: string }>>): Promise<void> {
  await baseImages();
  const { postgresql = "", "temporalio-cli": temporal } = box().programs;
  const postgres = dirname(postgresql);
  await standIn(
    "services",
    Object.values(services).flatMap(({ image }) => (image === undefined ? [] : [`docker.io/${image}`])),
    [`-v=${postgres}:/mnt/postgres:ro`, `-v=${temporal}:/mnt/temporal:ro`, `--build-arg=POSTGRES=${postgres}`],
  );
  const ours = Object.keys(services).filter((name) => services[name]?.image === undefined);
  await build([...ours.map((name) => `--tag=docker.io/library/myriarch-${name}`), "."]);
}
