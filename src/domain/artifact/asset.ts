/**
 * File names of a release. The server stores every archive as `<distribution>_<version>_<os>_<arch>.tar.gz`. At its
 * source, an archive is at the distribution's `archivePath`, with `.sha256` and `.sigstore.json` files next to it.
 */
export type Platform = { os: string; arch: string };
export type ArtifactRef = { distribution: string; version: string; os: string; arch: string };

export const SYSTEMS: ReadonlySet<string> = new Set(["linux", "darwin", "windows", "freebsd", "aix"]);
export const ARCHES: ReadonlySet<string> = new Set([
  "amd64",
  "arm64",
  "386",
  "armv7",
  "ppc64le",
  "s390x",
  "riscv64",
  "ppc64",
]);
/** Maps Node.js and OpenTelemetry architecture names to Go's. */
const ARCH_ALIASES: Readonly<Record<string, string>> = {
  x64: "amd64",
  x86_64: "amd64",
  aarch64: "arm64",
  ia32: "386",
  x86: "386",
  arm: "armv7",
  arm32: "armv7",
};
const SYSTEM_ALIASES: Readonly<Record<string, string>> = { win32: "windows" };

/** Maps the OS and architecture that an agent reports to an archive's platform. Undefined if it is unsupported. */
export function platformOf(os: string, arch: string): Platform | undefined {
  const system = own(SYSTEM_ALIASES, os.toLowerCase()) ?? os.toLowerCase();
  const machine = own(ARCH_ALIASES, arch.toLowerCase()) ?? arch.toLowerCase();
  return SYSTEMS.has(system) && ARCHES.has(machine) ? { os: system, arch: machine } : undefined;
}

const own = (table: Readonly<Record<string, string>>, key: string): string | undefined =>
  Object.hasOwn(table, key) ? table[key] : undefined;

/** The form used in workflow IDs and the web UI: `linux_amd64`. */
export const platformText = ({ os, arch }: Platform): string => `${os}_${arch}`;

export const DEFAULT_DISTRIBUTION = "otelcol-contrib";
export const DISTRIBUTION_NAME = /^[a-z0-9][a-z0-9-]{0,62}$/;
export const BINARY_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;
const VERSION = /^\d{1,6}\.\d{1,6}\.\d{1,6}(-[0-9A-Za-z.-]{1,64})?$/;

/** Whether these parts are safe in a file name and a URL: no path traversal, and nothing that needs escaping. */
export const isArtifactRef = ({ distribution, version, os, arch }: ArtifactRef): boolean =>
  DISTRIBUTION_NAME.test(distribution) && VERSION.test(version) && platformOf(os, arch) !== undefined;

export const assetName = ({ distribution, version, os, arch }: ArtifactRef): string =>
  `${distribution}_${version}_${os}_${arch}.tar.gz`;

const ASSET = /^([^_/]+)_([^_/]+)_([^_/.]+)_([^_/.]+)\.tar\.gz$/;

/** Parses an archive name as `assetName` writes it. Aliases that agents may report, such as `x64`, are rejected. */
export function parseAssetName(
  name: string,
):
  | { ok: true; ref: ArtifactRef }
  | { ok: false; because: "name" }
  | { ok: false; because: "platform"; platform: string } {
  const [, distribution = "", version = "", os = "", arch = ""] = ASSET.exec(name) ?? [];
  if (!DISTRIBUTION_NAME.test(distribution) || !VERSION.test(version)) return { ok: false, because: "name" };
  const platform = platformOf(os, arch);
  if (platform === undefined || platform.os !== os || platform.arch !== arch)
    return { ok: false, because: "platform", platform: platformText({ os, arch }) };
  return { ok: true, ref: { distribution, version, os, arch } };
}

export type AssetUrls = { archive: string; checksum: string; bundle: string };

export const UPSTREAM_RELEASES = "https://github.com/open-telemetry/opentelemetry-collector-releases/releases/download";
export const UPSTREAM_ARCHIVE_PATH = "v{version}/{name}_{version}_{os}_{arch}.tar.gz";
const PLACEHOLDER = /\{(name|version|os|arch)\}/g;

const lastSegment = (path: string): string => path.slice(path.lastIndexOf("/") + 1);

/** Explains why an `archivePath` template is invalid. Undefined if it is valid. */
export function archivePathProblem(template: string): string | undefined {
  const segments = template.replaceAll(PLACEHOLDER, "x").split("/");
  if (!segments.every((segment) => /^[\w.+-]+$/.test(segment) && !/^\.+$/.test(segment)))
    return "must be a relative path of letters, digits, . _ + - and the placeholders {name}, {version}, {os}, {arch}";
  const file = lastSegment(template);
  const needed = ["{version}", "{arch}", ...(template.includes("{os}") ? ["{os}"] : [])];
  if (!file.endsWith(".tar.gz") || !needed.every((placeholder) => file.includes(placeholder)))
    return `must end in a .tar.gz file name that contains ${needed.join(", ")}`;
  return undefined;
}

/** A template without `{os}` describes Linux archives only. */
export const hasArchiveFor = (archivePath: string, { os }: Platform): boolean =>
  os === "linux" || archivePath.includes("{os}");

function fillPath(template: string, { distribution: name, version, os, arch }: ArtifactRef): string {
  const values = { name, version, os, arch };
  return template.replaceAll(PLACEHOLDER, (_, key: keyof typeof values) => values[key]);
}

/** Parses a file name from the distribution's source. Undefined if it does not match the `archivePath` template. */
export function parseSourceName(name: string, distribution: string, archivePath: string): ArtifactRef | undefined {
  const anyOf = (words: Iterable<string>): string => [...words].join("|");
  const patterns = {
    name: distribution,
    version: VERSION.source.slice(1, -1),
    os: anyOf(SYSTEMS),
    arch: anyOf(ARCHES),
  };
  const seen = new Set<string>();
  const pattern = lastSegment(archivePath)
    .replaceAll(/[.+]/g, String.raw`\$&`)
    .replaceAll(PLACEHOLDER, (_, key: keyof typeof patterns) =>
      seen.size === seen.add(key).size ? `\\k<${key}>` : `(?<${key}>${patterns[key]})`,
    );
  const { version, os = "linux", arch } = new RegExp(`^${pattern}$`).exec(name)?.groups ?? {};
  return version === undefined || arch === undefined ? undefined : { distribution, version, os, arch };
}

/** The URLs of an archive, its checksum file and its signature bundle. */
export function assetUrls(sourceBaseUrl: string, ref: ArtifactRef, archivePath = UPSTREAM_ARCHIVE_PATH): AssetUrls {
  const archive = `${sourceBaseUrl.replace(/\/+$/, "")}/${fillPath(archivePath, ref)}`;
  return { archive, checksum: `${archive}.sha256`, bundle: `${archive}.sigstore.json` };
}

const CHECKSUM = /^([0-9a-fA-F]{64})(?:$|\s)/;

/**
 * Reads the digest from a checksum file: 64 hexadecimal characters, optionally followed by whitespace and a file name.
 */
export const parseChecksum = (text: string): string | undefined => CHECKSUM.exec(text)?.[1]?.toLowerCase();
